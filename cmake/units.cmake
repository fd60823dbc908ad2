# SPDX-License-Identifier: BSL-1.0
#
# Unity builds. Most of a source file's compile time goes to templates that its neighbours instantiate as well, so several
# files are compiled as one translation unit.
#
# CMake's UNITY_BUILD does not fit. Test files reuse names, so each needs a namespace of its own. Its units also hold
# absolute paths, which makes ccache miss in every other checkout.

option(COTERIE_UNITY "Compile the files of a test module, or of an example, as one translation unit" ON)

# coterie_units(<variable> <name> [NAMESPACES] SOURCES <file>...)
#
# Sets the variable to the translation units that hold the sources. These are relative to the current folder, which must
# be on the include path. With NAMESPACES each file is put into a namespace of its own, and its #include lines are
# repeated ahead of that. A file that defines a macro, or has SKIP_UNITY_BUILD_INCLUSION, is a unit of its own.
function(coterie_units variable name)
    cmake_parse_arguments(PARSE_ARGV 2 arg NAMESPACES "" SOURCES)
    set(units)
    set(includes "")
    set(enclosed "")
    set(global "")
    foreach(source IN LISTS arg_SOURCES)
        set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
        file(READ ${source} text)
        set(body "#include \"${source}\"\n")
        get_source_file_property(alone ${source} SKIP_UNITY_BUILD_INCLUSION)
        if(NOT COTERIE_UNITY OR alone OR text MATCHES "\n#define ")
            list(APPEND units ${source})
            continue()
        endif()
        if(arg_NAMESPACES)
            string(REGEX MATCHALL "\n#(include [<\"][^>\"]*[>\"]|(if|el|endif)[^\n/]*)" directives "${text}")
            # The unit lies elsewhere, so what is relative to the file gets its folder.
            cmake_path(GET source PARENT_PATH folder)
            string(REGEX REPLACE "include \"(\\.\\./|[a-z_]+\\.hpp)" "include \"${folder}/\\1" directives "${directives}")
            string(APPEND includes ${directives})
        endif()
        if(NOT arg_NAMESPACES OR NOT source MATCHES "_(test|fuzz|bench)\\.cpp$"
           OR text MATCHES "\n(namespace (coterie|std)[ :]|(template[^\n]* )?struct (coterie|std)::)")
            # Shared code cannot be enclosed, nor can a file that adds to another namespace. It comes last, where the
            # others do not see it.
            string(APPEND global "${body}")
            continue()
        endif()
        if(source MATCHES "([^/]*)_fuzz\\.cpp$")
            # Every fuzzer defines this function, and a namespace does not change the name of a C function.
            set(body "#define LLVMFuzzerTestOneInput fuzz_${CMAKE_MATCH_1}\n${body}#undef LLVMFuzzerTestOneInput\n")
        endif()
        string(MAKE_C_IDENTIFIER ${source} space)
        string(APPEND enclosed "namespace ${space} {\n${body}}\n")
    endforeach()
    if(enclosed OR global)
        set(unit ${CMAKE_CURRENT_BINARY_DIR}/units/${name}.cpp)
        file(CONFIGURE OUTPUT ${unit} CONTENT "${includes}\n${enclosed}${global}" @ONLY)
        list(APPEND units ${unit})
    endif()
    set(${variable} ${units} PARENT_SCOPE)
endfunction()
