# SPDX-License-Identifier: BSL-1.0
#
# The code that protoc generates for the tests and the examples. The target `protos` generates it, and compiles nothing.

set(COTERIE_PROTO_DIR ${PROJECT_BINARY_DIR}/generated/protos)
file(MAKE_DIRECTORY ${COTERIE_PROTO_DIR})
add_custom_target(protos)

# coterie_add_proto(<folder> <name> [GRPC]): the library <name>_proto of <folder>/<name>.proto, if its tools are installed.
function(coterie_add_proto folder name)
    set(stem ${COTERIE_PROTO_DIR}/${name})
    set(outputs ${stem}.pb.h ${stem}.pb.cc)
    set(options --proto_path=${folder} --cpp_out=${COTERIE_PROTO_DIR})
    set(programs protobuf::protoc)
    set(libraries coterie::protobuf)
    if("GRPC" IN_LIST ARGN)
        list(APPEND outputs ${stem}.grpc.pb.h ${stem}.grpc.pb.cc)
        list(APPEND options --grpc_out=${COTERIE_PROTO_DIR} --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>)
        list(APPEND programs gRPC::grpc_cpp_plugin)
        list(APPEND libraries coterie::grpc)
    endif()
    coterie_find_missing(missing ${programs} ${libraries})
    if(missing)
        return()
    endif()
    add_custom_command(
        OUTPUT ${outputs}
        COMMAND protobuf::protoc ${options} ${folder}/${name}.proto
        DEPENDS ${folder}/${name}.proto ${programs}
        VERBATIM
    )
    add_custom_target(${name}_proto_sources DEPENDS ${outputs})
    add_dependencies(protos ${name}_proto_sources)
    add_library(${name}_proto STATIC EXCLUDE_FROM_ALL ${outputs})
    add_dependencies(${name}_proto ${name}_proto_sources)
    target_include_directories(${name}_proto SYSTEM PUBLIC ${COTERIE_PROTO_DIR})
    target_compile_options(${name}_proto PRIVATE -w)
    target_link_libraries(${name}_proto PUBLIC ${libraries})
endfunction()

coterie_add_proto(${PROJECT_SOURCE_DIR}/examples/quickstart greeter GRPC)
if(COTERIE_BUILD_TESTS OR COTERIE_BUILD_CHECKS)
    coterie_add_proto(${PROJECT_SOURCE_DIR}/tests/libraries values)
endif()
