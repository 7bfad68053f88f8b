# The options of the build, and the compiler and linker settings that apply to every target.
option(DOHLE_TESTS "Build the tests, which need GoogleTest, RapidCheck and jemalloc" ON)
# The tree is free of warnings with Clang 19. A warning from another compiler must not stop a user's build.
string(REGEX MATCH "^Clang 19" tested_compiler "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}")
string(COMPARE NOTEQUAL "${tested_compiler}" "" is_tested_compiler)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 13)
  message(FATAL_ERROR "GCC ${CMAKE_CXX_COMPILER_VERSION} miscompiles coroutines, so the broker could damage data. "
    "Install Clang 19, unset CXX, delete ${CMAKE_BINARY_DIR}, and build again.")
elseif(NOT is_tested_compiler)
  message(WARNING "Dohle is tested only with Clang 19. Run `make test-all` before you trust the programs of this compiler.")
endif()
option(DOHLE_WERROR "Treat warnings as errors" ${is_tested_compiler})
option(DOHLE_HARDEN "Build with a stack protector, checked library calls and control-flow protection" ON)
option(DOHLE_RULE_SWITCHES "Let the tests disable the safety rules of lib/base/rules.inc" ON)
option(DOHLE_FUZZ "Build the fuzz targets (Clang only)" OFF)
set(DOHLE_SANITIZE "" CACHE STRING "Sanitizers to build with: empty, 'address;undefined' or 'thread'")
option(DOHLE_LTO "Optimise across sources when linking (Clang only)" OFF)
set(DOHLE_PGO "" CACHE STRING "Profile-guided optimisation (Clang only): empty, 'use' or 'generate'")

# Object files do not contain the path of the checkout, so that all checkouts can share one compiler cache.
add_compile_options(-ffile-prefix-map=${CMAKE_SOURCE_DIR}=.)

# A call of a shared library's function then needs one jump instead of two.
add_compile_options(-fno-plt)

# A char is unsigned on arm64. The tests run on x86-64, where it is signed, and their results must hold for both.
if(NOT CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  add_compile_options(-fsigned-char)
endif()

add_library(dohle_options INTERFACE)
target_include_directories(dohle_options INTERFACE ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR}/generated)
target_compile_options(dohle_options INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor
  -Woverloaded-virtual -Wno-missing-field-initializers -fno-omit-frame-pointer)
# Only Clang checks the annotations of lib/base/mutex.h.
target_compile_options(dohle_options INTERFACE $<$<CXX_COMPILER_ID:Clang>:-Wthread-safety>)
# std::stable_sort in libstdc++ 12 calls a function that the same library has deprecated.
target_compile_options(dohle_options INTERFACE -Wno-deprecated-declarations)
if(DOHLE_WERROR)
  target_compile_options(dohle_options INTERFACE -Werror)
endif()
if(NOT DOHLE_RULE_SWITCHES)
  add_compile_options(-DDOHLE_NO_RULE_SWITCHES)
endif()
if(DOHLE_SANITIZE)
  list(JOIN DOHLE_SANITIZE "," sanitizers)
  add_compile_options(-fsanitize=${sanitizers} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${sanitizers})
endif()
if(DOHLE_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all)
  add_link_options(-fsanitize=address,undefined)
endif()

if(DOHLE_LTO)
  add_compile_options(-flto=thin)
  add_link_options(-flto=thin LINKER:-plugin-opt=cache-dir=${CMAKE_BINARY_DIR}/lto-cache)
  # Only LLVM's archiver can index the objects.
  set(CMAKE_AR ${CMAKE_CXX_COMPILER_AR})
  set(CMAKE_RANLIB ${CMAKE_CXX_COMPILER_RANLIB})
endif()
# The profile names a private function by its source's name without the directory, so that it fits every checkout.
if(DOHLE_PGO)
  add_compile_options("SHELL:-mllvm -static-func-full-module-prefix=false")
endif()
if(DOHLE_PGO STREQUAL "generate")
  add_compile_options(-fprofile-generate)
  add_link_options(-fprofile-generate)
elseif(DOHLE_PGO STREQUAL "use")
  # The name of the converted profile contains its checksum, so that a new profile recompiles all sources.
  set(text_profile ${CMAKE_SOURCE_DIR}/cmake/broker.proftext)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${text_profile})
  file(SHA1 ${text_profile} checksum)
  set(binary_profile ${CMAKE_BINARY_DIR}/${checksum}.profdata)
  find_program(DOHLE_PROFDATA NAMES llvm-profdata-19 llvm-profdata REQUIRED)
  execute_process(COMMAND ${DOHLE_PROFDATA} merge -o ${binary_profile} ${text_profile} COMMAND_ERROR_IS_FATAL ANY)
  # A function that has changed since the training is compiled as if it had no profile, which is no error.
  add_compile_options(-fprofile-use=${binary_profile} -Wno-backend-plugin)
endif()

# Hardening turns many memory errors into a crash that cannot be exploited. docs/robustness.md describes the options, and
# tests/robustness/test_hardening.py checks the programs.
if(DOHLE_HARDEN)
  add_compile_options(-fPIE -fstack-protector-strong -fstack-clash-protection -D_GLIBCXX_ASSERTIONS)
  add_link_options(-pie LINKER:-z,relro,-z,now,-z,noexecstack)
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
    add_compile_options(-fcf-protection=full)
  elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64|arm64")
    add_compile_options(-mbranch-protection=standard)
  endif()
endif()

# The system's Python is preferred, because the wrappers of version managers start slowly.
find_program(DOHLE_PYTHON python3 HINTS /usr/bin REQUIRED)

find_program(DOHLE_MOLD mold)
if(DOHLE_MOLD)
  add_link_options(-fuse-ld=mold)
  set(CMAKE_CXX_LINKER_LAUNCHER ${DOHLE_PYTHON} -I -S ${CMAKE_SOURCE_DIR}/cmake/link.py)
endif()

# Every compilation goes through compile.py, which handles batches and then calls the user's own launcher or ccache.
find_program(DOHLE_CCACHE ccache)
if(DOHLE_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${DOHLE_CCACHE})
endif()
set(CMAKE_CXX_COMPILER_LAUNCHER ${DOHLE_PYTHON} -I -S ${CMAKE_SOURCE_DIR}/cmake/compile.py ${CMAKE_SOURCE_DIR}
  ${CMAKE_CXX_COMPILER_LAUNCHER} --)
