# The functions that define libraries, programs, tests and fuzzers. docs/building.md explains the design.

set(DOHLE_BATCH_BYTES 140000 CACHE STRING "Sources of about this total size are compiled as one unit; 0 compiles each alone")
option(DOHLE_PRECOMPILE "Use precompiled headers" ON)

# A profile is a set of compiler options with a precompiled header. A directory selects the profile of its targets by
# setting DOHLE_PROFILE, and its tests use the profile of the same name with the suffix _test. The tests of `compact`
# use common_test.
set(DOHLE_PROFILE common)

# dohle_profile(name [HEADERS name ...] [OPTIMIZE option] [NO_EXCEPTIONS] [DEPS target ...] [AFTER target])
# HEADERS names the files in cmake/precompiled that form the precompiled header. DEPS names the libraries that those
# files include, and AFTER names a target that generates headers for them. OPTIMIZE replaces the build type's
# optimisation level, except in debug builds. NO_EXCEPTIONS compiles with -fno-exceptions.
function(dohle_profile name)
  cmake_parse_arguments(ARG "NO_EXCEPTIONS" "OPTIMIZE;AFTER" "HEADERS;DEPS" ${ARGN})
  add_library(${name}_profile INTERFACE)
  target_link_libraries(${name}_profile INTERFACE dohle_options)
  target_compile_options(${name}_profile INTERFACE $<$<NOT:$<CONFIG:Debug>>:${ARG_OPTIMIZE}>)
  # The C library's checked functions need optimisation, and they hide calls from the sanitizers.
  if(DOHLE_HARDEN AND NOT ARG_OPTIMIZE STREQUAL "-O0" AND NOT DOHLE_SANITIZE AND NOT DOHLE_FUZZ)
    target_compile_options(${name}_profile INTERFACE $<$<NOT:$<CONFIG:Debug>>:-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2>)
  endif()
  # LLVM's fast instruction selector saves a sixth of the time, and makes the code one percent larger.
  if(ARG_OPTIMIZE STREQUAL "-Oz" AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND NOT DOHLE_BATCH_BYTES EQUAL 0)
    target_compile_options(${name}_profile INTERFACE "SHELL:-mllvm -fast-isel")
  endif()
  if(ARG_NO_EXCEPTIONS)
    target_compile_options(${name}_profile INTERFACE -fno-exceptions)
  endif()
  if(NOT DOHLE_PRECOMPILE OR NOT ARG_HEADERS)
    return()
  endif()
  set(target ${name}_precompiled)
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/cmake/precompiled/empty.cc)
  target_link_libraries(${target} PRIVATE ${name}_profile ${ARG_DEPS} absl::statusor fmt::fmt spdlog::spdlog)
  list(TRANSFORM ARG_HEADERS REPLACE ".+" "<cmake/precompiled/\\0.h>")
  target_precompile_headers(${target} PRIVATE ${ARG_HEADERS})
  if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    target_compile_options(${target} PRIVATE "SHELL:-Xclang -fno-pch-timestamp")
  endif()
  if(ARG_AFTER)
    add_dependencies(${target} ${ARG_AFTER})
  endif()
endfunction()

# The broker's data path is optimised for speed. Code that runs rarely or mostly waits, such as the operator, is optimised for
# size, which compiles faster. Optimising a test would take longer than running it.
#
# Exceptions add a quarter to the compiler's time, so production code has them only where it calls a library that throws.
# `plain` is for such adapters, and `tool` is for code that only the build or the tests run.
dohle_profile(common HEADERS common NO_EXCEPTIONS)
dohle_profile(broker HEADERS common broker NO_EXCEPTIONS AFTER kafka_protocol)
dohle_profile(broker_compact HEADERS common broker OPTIMIZE -Oz NO_EXCEPTIONS AFTER kafka_protocol)
dohle_profile(compact HEADERS common client OPTIMIZE -Oz NO_EXCEPTIONS AFTER kafka_protocol)
dohle_profile(operator HEADERS common client operator OPTIMIZE -Oz NO_EXCEPTIONS AFTER kafka_protocol)
# Without exceptions, a misuse of nlohmann-json would abort the program without any message.
target_compile_options(operator_profile INTERFACE "-DJSON_THROW_USER(error)=std::__throw_logic_error(__PRETTY_FUNCTION__)")
dohle_profile(plain OPTIMIZE -Oz)
dohle_profile(tool OPTIMIZE -O0)
if(DOHLE_TESTS)
  dohle_profile(common_test HEADERS common test OPTIMIZE -O0 DEPS GTest::gmock)
  dohle_profile(broker_test HEADERS common broker test OPTIMIZE -O0 DEPS GTest::gmock AFTER kafka_protocol)
  dohle_profile(operator_test HEADERS common client operator test operator_fixtures OPTIMIZE -O0 DEPS GTest::gmock
    AFTER kafka_protocol)
endif()

# dohle_write_includes(file source ...) writes a file that includes the sources. CMake's own unity files contain
# absolute paths, which would keep other checkouts from using the cached objects.
function(dohle_write_includes file)
  list(TRANSFORM ARGN REPLACE ".+" "#include \"\\0\"\n")
  list(JOIN ARGN "" text)
  file(CONFIGURE OUTPUT ${file} CONTENT "${text}" @ONLY)
endfunction()

# Adds the sources to the target in batches (see compile.py), and applies the profile. A source with an absolute path is
# compiled alone.
function(dohle_add_sources target profile)
  set(batched)
  set(total_bytes 0)
  foreach(source IN LISTS ARGN)
    if(IS_ABSOLUTE ${source} OR DOHLE_BATCH_BYTES EQUAL 0)
      target_sources(${target} PRIVATE ${source})
    else()
      file(SIZE ${CMAKE_CURRENT_SOURCE_DIR}/${source} bytes)
      list(APPEND batched ${source})
      set(start_of_${source} ${total_bytes})
      math(EXPR total_bytes "${total_bytes} + ${bytes}")
    endif()
  endforeach()
  # The batches of a target have about the same size, so that they finish together.
  set(numbers)
  foreach(source IN LISTS batched)
    math(EXPR number "1 + (1 + ${total_bytes} / ${DOHLE_BATCH_BYTES}) * ${start_of_${source}} / (${total_bytes} + 1)")
    file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${source})
    list(APPEND batch_${number} ${path})
    list(APPEND numbers ${number})
  endforeach()
  list(REMOVE_DUPLICATES numbers)
  foreach(number IN LISTS numbers)
    set(file ${CMAKE_CURRENT_BINARY_DIR}/${target}_${number}.batch.cc)
    dohle_write_includes(${file} ${batch_${number}})
    target_sources(${target} PRIVATE ${file})
  endforeach()

  target_link_libraries(${target} PRIVATE ${profile}_profile)
  if(TARGET ${profile}_precompiled)
    target_precompile_headers(${target} REUSE_FROM ${profile}_precompiled)
  endif()
endfunction()

# dohle_library(name SRCS file ... [THROWING_SRCS file ...] DEPS target ... [PROFILE name])
# Defines a static library. It is built only if a program or a test needs it. THROWING_SRCS names the sources that call a
# library which throws. They are compiled alone and with exceptions, and no exception may leave them.
function(dohle_library name)
  cmake_parse_arguments(ARG "" "PROFILE" "SRCS;THROWING_SRCS;DEPS" PROFILE ${DOHLE_PROFILE} ${ARGN})
  list(TRANSFORM ARG_THROWING_SRCS PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  if(ARG_SRCS OR ARG_THROWING_SRCS)
    add_library(${name} STATIC EXCLUDE_FROM_ALL)
    target_link_libraries(${name} PUBLIC dohle_options ${ARG_DEPS})
    dohle_add_sources(${name} ${ARG_PROFILE} ${ARG_THROWING_SRCS} ${ARG_SRCS})
    set_source_files_properties(${ARG_THROWING_SRCS} PROPERTIES COMPILE_OPTIONS -fexceptions SKIP_PRECOMPILE_HEADERS ON)
  else()
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE dohle_options ${ARG_DEPS})
  endif()
endfunction()

# dohle_program(name [ON_REQUEST] SRCS file ... DEPS target ... [PROFILE name])
# Defines an executable. ON_REQUEST leaves it out of the default build, and adds it to the target `tools`.
add_custom_target(tools)
function(dohle_program name)
  cmake_parse_arguments(ARG "ON_REQUEST" "PROFILE" "SRCS;DEPS" PROFILE ${DOHLE_PROFILE} ${ARGN})
  add_executable(${name})
  target_link_libraries(${name} PRIVATE ${ARG_DEPS})
  dohle_add_sources(${name} ${ARG_PROFILE} ${ARG_SRCS})
  if(ARG_ON_REQUEST)
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    add_dependencies(tools ${name})
  endif()
endfunction()

if(DOHLE_TESTS)
  dohle_library(test_main PROFILE common_test SRCS tests/support/test_main.cc DEPS GTest::gmock)
endif()

# dohle_test(name SRCS file ... DEPS target ... [LABELS label ...] [TIMEOUT seconds] [DEFINES name=value ...]
#            [ENVIRONMENT name=value ...])
# Defines a GoogleTest program, which ctest knows by the same name. The default label is `unit`. If the directory has a
# subdirectory testdata, the macro DOHLE_TESTDATA is its path.
function(dohle_test name)
  if(NOT DOHLE_TESTS)
    return()
  endif()
  cmake_parse_arguments(ARG "" "TIMEOUT" "SRCS;DEPS;LABELS;DEFINES;ENVIRONMENT" TIMEOUT 300 ${ARGN})
  if(NOT ARG_LABELS)
    set(ARG_LABELS unit)
  endif()
  if(DOHLE_SANITIZE OR DOHLE_FUZZ)
    math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} * 5")
  endif()
  if(IS_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/testdata)
    list(APPEND ARG_DEFINES DOHLE_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
  endif()
  string(REGEX REPLACE "^compact$" common profile ${DOHLE_PROFILE})
  dohle_program(${name} PROFILE ${profile}_test SRCS ${ARG_SRCS} DEPS ${ARG_DEPS} test_main)
  target_compile_definitions(${name} PRIVATE ${ARG_DEFINES})
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES LABELS "${ARG_LABELS}" TIMEOUT ${ARG_TIMEOUT} ENVIRONMENT "${ARG_ENVIRONMENT}")

  file(RELATIVE_PATH directory ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  list(TRANSFORM ARG_SRCS PREPEND ${directory}/)
  list(JOIN ARG_SRCS " " sources)
  list(JOIN ARG_LABELS "," labels)
  set_property(GLOBAL APPEND_STRING PROPERTY DOHLE_TEST_PROGRAMS "${name}\t${labels}\t${sources}\n")
endfunction()

# Writes test_programs.txt, in which tests/run finds the name, the labels and the sources of each test program.
function(dohle_write_test_programs)
  get_property(lines GLOBAL PROPERTY DOHLE_TEST_PROGRAMS)
  file(WRITE ${CMAKE_BINARY_DIR}/test_programs.txt "${lines}")
endfunction()

# dohle_fuzz(name SRCS file ... DEPS target ...)
# Defines a libFuzzer program. Only the preset `fuzz` builds it.
function(dohle_fuzz name)
  if(NOT DOHLE_FUZZ)
    return()
  endif()
  dohle_program(${name} ${ARGN})
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  set_property(GLOBAL APPEND PROPERTY DOHLE_FUZZERS ${name})
endfunction()
