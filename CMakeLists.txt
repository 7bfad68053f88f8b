cmake_minimum_required(VERSION 3.25)

# Clang 19 is the only compiler that Dohle is tested with.
if(NOT DEFINED CMAKE_CXX_COMPILER AND NOT DEFINED ENV{CXX})
  find_program(DOHLE_CLANG NAMES clang++-19 clang++)
  if(DOHLE_CLANG)
    set(CMAKE_CXX_COMPILER ${DOHLE_CLANG} CACHE FILEPATH "The C++ compiler")
  endif()
endif()

# CMake's default for releases is -O3, whereas Dohle is tested and measured with -O2.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG" CACHE STRING "The compiler options of release builds")

project(dohle VERSION 0.1.0 LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(DohleOptions)
include(DohleDependencies)
include(DohleTargets)

enable_testing()
add_subdirectory(lib)
add_subdirectory(broker)
add_subdirectory(operator)
add_subdirectory(cli)
if(DOHLE_TESTS)
  add_subdirectory(tests)
endif()
dohle_define_units()
dohle_write_test_programs()
