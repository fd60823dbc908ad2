# SPDX-License-Identifier: BSL-1.0
# shellcheck shell=bash
#
# The steps of `./dev check platforms`, for ./dev to source. CONTRIBUTING.md says what each one covers.

# shellcheck disable=SC2034  # ./dev reads it.
platform_steps="newest aarch64 s390x armhf posix windows macos"

# conda_tools <name> <package>...: installs the newest of each from conda-forge, into the folder that `tools` then names.
conda_tools() {
    if ! command -v micromamba >/dev/null; then
        echo "This step takes its tools from conda-forge. Install micromamba: https://mamba.readthedocs.io" >&2
        return 1
    fi
    tools=${XDG_CACHE_HOME:-$HOME/.cache}/coterie/conda/$1
    micromamba create --yes --quiet --prefix "$tools" --override-channels --channel conda-forge "${@:2}" &&
        micromamba list --prefix "$tools" | awk -v asked=" ${*:2} " 'asked ~ " " $1 "[ =]" { print $1, $2 }' | paste -sd ,
}

# build_for <name> <targets> <option of CMake>...
build_for() {
    local headers=/usr tools targets
    read -ra targets <<<"$2"
    # Catch2 3 is a library, which would have to be built for each platform. Version 2 is one header.
    if [[ ! -f /usr/include/catch2/catch.hpp ]]; then
        conda_tools catch2 catch2=2 || return
        headers=$tools
    fi
    cmake --preset platform -B "build/$1" "-DCMAKE_INCLUDE_PATH=$headers/include" "${@:3}" &&
        cmake --build "build/$1" --target "${targets[@]}"
}

# The same, and runs the targets that are tests.
test_on() {
    build_for "$@" && ctest --test-dir "build/$1" --tests-regex "^(${2// /|})\$" --no-tests=error --output-on-failure -j 2
}

# test_on_qemu <name> <Debian's triplet> [<targets>]
test_on_qemu() {
    local processor=${2%%-*}
    need "check platforms" "g++-$2:$2-g++" "qemu-user:qemu-$processor"
    test_on "$1" "${3:-every_header runs bytes values stores}" -DCMAKE_SYSTEM_NAME=Linux \
        "-DCMAKE_SYSTEM_PROCESSOR=$processor" "-DCMAKE_CXX_COMPILER=$2-g++" \
        "-DCMAKE_CXX_FLAGS=-Wno-psabi -D_FILE_OFFSET_BITS=64" "-DCMAKE_CROSSCOMPILING_EMULATOR=qemu-$processor;-L;/usr/$2"
}

# build_for_macos <processor> <targets>, by the zig and the Asio in `tools`.
# The libc++ of zig would declare std::unexpected as a function.
build_for_macos() {
    CXX="$tools/bin/zig c++ -target $1-macos" build_for "macos-$1" "$2" -DCMAKE_SYSTEM_NAME=Darwin \
        "-DCMAKE_PREFIX_PATH=$tools" -DCMAKE_CXX_FLAGS=-U_LIBCPP_ENABLE_CXX17_REMOVED_UNEXPECTED_FUNCTIONS
}

# readme_commands <name> <compiler> <its flags> <package>...: in a copy of the checkout, with no library of the system.
readme_commands() {
    local copy=$PWD/build/$1 tools
    conda_tools "$1" cmake ninja pkg-config sysroot_linux-64=2.34 asio cli11 cpp-httplib fmt libsodium nlohmann_json sqlite \
        xxhash zlib "${@:4}" || return
    rm -rf "$copy" && mkdir -p "$copy" || return
    git ls-files -z --cached --others --exclude-standard | tar --null --files-from=- --create | tar --extract -C "$copy"
    echo 'set(CMAKE_IGNORE_PREFIX_PATH /usr /usr/local /)' >"$copy/toolchain.cmake"
    # Without CI, a test whose library conda-forge lacks is skipped, and reported.
    (cd "$copy" && env --unset=CI "PATH=$tools/bin:$PATH" "CXX=$tools/bin/$2" "CXXFLAGS=$3" "CMAKE_PREFIX_PATH=$tools" \
        "CMAKE_TOOLCHAIN_FILE=$copy/toolchain.cmake" "PKG_CONFIG_LIBDIR=$tools/lib/pkgconfig" \
        "LDFLAGS=-Wl,-rpath,$tools/lib" bash -c './dev demo && ./dev test')
}

# These libraries have a folder of their own, because conda-forge's CMake would hold OpenSSL at the version that it links.
test_newest_libraries() {
    local folder=build/newest-libraries tools
    conda_tools newest-libraries asio libboost-headers openssl || return
    PKG_CONFIG_PATH=$tools/lib/pkgconfig cmake --preset test -B "$folder" -DCOTERIE_TEST_NEWEST_LIBRARIES=ON \
        "-DASIO_INCLUDE_DIR=$tools/include" "-DCOTERIE_BOOST_ASIO_DIR=$tools/include" || return
    cmake --build "$folder" --target adapt_boost_tests adapt_newest_tests || return
    ctest --test-dir "$folder" --tests-regex '^adapt\.(boost_asio|newest)$' --no-tests=error --output-on-failure -j 2
}

# The tests of tests/libraries and of their components, on the newest versions. These need a newer libstdc++ than Debian's.
test_current_libraries() {
    local folder=build/current-libraries tools
    conda_tools current-libraries cpp-httplib libabseil libgrpc libpqxx libprotobuf gxx_impl_linux-64 sysroot_linux-64=2.34 \
        catch2 cli11 fmt nlohmann_json xxhash zlib || return
    local -x CXX=$tools/bin/x86_64-conda-linux-gnu-g++ LDFLAGS=-Wl,-rpath,$tools/lib CMAKE_PREFIX_PATH=$tools
    local -x CMAKE_TOOLCHAIN_FILE=$tools/toolchain.cmake PKG_CONFIG_LIBDIR=$tools/lib/pkgconfig
    # This Abseil lacks a function that its headers call without NDEBUG. COTERIE_ASSERT does not depend on the macro.
    local -x CXXFLAGS=-DNDEBUG
    echo 'set(CMAKE_IGNORE_PREFIX_PATH /usr /usr/local /)' >"$CMAKE_TOOLCHAIN_FILE"
    cmake --preset test -B "$folder" --fresh || return
    cmake --build "$folder" --target tests_of_libraries || return
    ctest --test-dir "$folder" --label-regex '^libraries$' --no-tests=error --output-on-failure -j 2 || return
    report_skips "$folder"
    python3 tests/support/run_unittest.py tests/consumers/components_test.py
}

check_platform() {
    local tools
    case $1 in
        newest)
            test_newest_libraries || return
            readme_commands newest-gcc x86_64-conda-linux-gnu-g++ "" gxx_impl_linux-64 catch2 rapidcheck || return
            # The libraries of conda-forge are built for libstdc++, so libc++ takes only those that are headers.
            # Catch2 2 forgets to include <new>.
            readme_commands newest-clang clang++ "-stdlib=libc++ -DFMT_HEADER_ONLY -include new" clangxx libcxx-devel catch2=2
            ;;
        aarch64) test_on_qemu aarch64 aarch64-linux-gnu ;;
        s390x) test_on_qemu s390x s390x-linux-gnu ;;
        armhf) test_on_qemu armhf arm-linux-gnueabihf ;;
        # Linux does not know this command of fcntl, and so refuses F_FULLFSYNC as a network file system of macOS does.
        posix) test_on posix adapters "-DCMAKE_CXX_FLAGS=-DCOTERIE_PORTABLE_POSIX -DF_FULLFSYNC=51" ;;
        windows)
            need "check platforms" g++-mingw-w64-x86-64-posix:x86_64-w64-mingw32-g++-posix wine:wine wine64:
            local -x WINEPREFIX=$PWD/build/windows/wine WINEDEBUG=-all
            # Two tests that start together would race to create the prefix.
            mkdir -p "$WINEPREFIX" && wine wineboot --init || return
            test_on windows "every_header runs bytes values" \
                -DCMAKE_SYSTEM_NAME=Windows -DCMAKE_CXX_COMPILER=x86_64-w64-mingw32-g++-posix -DCMAKE_CXX_FLAGS=-Wa,-mbig-obj \
                -DCMAKE_EXE_LINKER_FLAGS=-static -DCMAKE_CROSSCOMPILING_EMULATOR=wine
            ;;
        macos)
            conda_tools zig zig asio || return
            build_for_macos aarch64 "every_header adapters" || return
            # The runtime library of zig has no __cpu_model, so the vector code for x86-64 is compiled but not linked.
            build_for_macos x86_64 "every_header bytes_objects"
            ;;
    esac
}

# What ./dev check full runs: 32 bits with an unsigned char, and the portable POSIX paths.
sample_platforms() { test_on_qemu armhf arm-linux-gnueabihf "every_header runs" && check_platform posix; }

# test_as_cxx20 <compiler> <regular expression for tests of the quick tier> <their target>...
test_as_cxx20() {
    local folder=build/floor-$1
    local run=(ctest --test-dir "$folder" --no-tests=error --output-on-failure -j 2)
    "$1" -std=c++20 -fsyntax-only -I include tests/consumers/late_includes.cpp || return
    cmake --preset floor -B "$folder" "-DCMAKE_CXX_COMPILER=$1" || return
    cmake --build "$folder" --target "${@:3}" platforms_slow_tests same_results_plain || return
    "${run[@]}" --label-regex '^quick$' --tests-regex "$2" || return
    report_skips "$folder"
    "${run[@]}" --tests-regex '^(platforms\.seeded_runs|same_results\.plain)' || return
    COTERIE_COMPILER=$1 python3 tests/support/run_unittest.py tests/consumers/programs_test.py Programs.test_include_cxx20
}

# exchange_structs <compiler>...: the program of each one writes its structs to a folder, and reads all that are there.
# In the second round, those of all compilers are there.
exchange_structs() {
    local compiler
    local -x COTERIE_TEST_EXCHANGE=$PWD/build/floor-structs
    rm -rf "$COTERIE_TEST_EXCHANGE" && mkdir "$COTERIE_TEST_EXCHANGE" || return
    for compiler in "$@" "$@"; do
        ctest --test-dir "build/floor-$compiler" --tests-regex '^crdt\.struct_kinds$' --no-tests=error --output-on-failure || return
    done
}

# The oldest supported compilers. g++ 11 is promised for six modules.
check_floor() {
    local status=0
    need check g++-11:g++-11 g++-12:g++-12 clang-16:clang++-16
    test_as_cxx20 g++-11 '^(core|id|causality|crdt|quorum|retry)\.' {core,id,causality,crdt,quorum,retry}_tests || status=1
    test_as_cxx20 g++-12 . quick_tests || status=1
    test_as_cxx20 clang++-16 . quick_tests || status=1
    exchange_structs g++-11 g++-12 clang++-16 || status=1
    return "$status"
}
