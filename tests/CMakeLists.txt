add_subdirectory(bench)
add_subdirectory(sim)
add_subdirectory(topics)

# Checks the include layers and the style rules of the whole tree.
add_test(NAME tidy COMMAND ${CMAKE_SOURCE_DIR}/tests/tidy/run)
set_tests_properties(tidy PROPERTIES LABELS "tidy;long")

add_test(NAME harness COMMAND ${CMAKE_SOURCE_DIR}/tests/support/harness/history_test.py)
set_tests_properties(harness PROPERTIES LABELS unit)

add_test(NAME group_history COMMAND ${CMAKE_SOURCE_DIR}/tests/support/harness/group_history_test.py)
set_tests_properties(group_history PROPERTIES LABELS unit)

add_test(NAME client_checker COMMAND ${CMAKE_SOURCE_DIR}/tests/clients/checker_test.py)
set_tests_properties(client_checker PROPERTIES LABELS unit)

add_test(NAME test_catalog COMMAND ${CMAKE_SOURCE_DIR}/tests/support/harness/catalog_test.py)
set_tests_properties(test_catalog PROPERTIES LABELS unit)

add_test(NAME run_suites COMMAND ${CMAKE_SOURCE_DIR}/tests/support/run_suites_test.py)
set_tests_properties(run_suites PROPERTIES LABELS unit)

add_test(NAME compiler_launcher COMMAND ${CMAKE_SOURCE_DIR}/cmake/compile_test.py)
set_tests_properties(compiler_launcher PROPERTIES LABELS unit ENVIRONMENT CXX=${CMAKE_CXX_COMPILER})

add_test(NAME charts COMMAND ${CMAKE_SOURCE_DIR}/charts/charts_test.py)
set_tests_properties(charts PROPERTIES LABELS unit)

add_test(NAME crd_coverage COMMAND ${CMAKE_SOURCE_DIR}/tests/crd_coverage/crd_coverage_test.py)
add_test(NAME crd_compatibility COMMAND ${CMAKE_SOURCE_DIR}/tests/crd_coverage/crd_compatibility_test.py)
set_tests_properties(crd_coverage crd_compatibility PROPERTIES LABELS unit)

# The `fuzzers` target builds every fuzz target. fuzzers.txt lists them for tests/fuzz/run.
if(DOHLE_FUZZ)
  get_property(fuzzers GLOBAL PROPERTY DOHLE_FUZZERS)
  add_custom_target(fuzzers DEPENDS ${fuzzers})
  list(JOIN fuzzers "\n" fuzzer_lines)
  file(WRITE ${CMAKE_BINARY_DIR}/fuzzers.txt "${fuzzer_lines}\n")
endif()
add_subdirectory(conformance)

# The image tests need the binaries as they are shipped, so builds with sanitizers or fuzzers omit them.
foreach(program dohle-broker dohle-operator)
  if(TARGET ${program} AND NOT DOHLE_SANITIZE AND NOT DOHLE_FUZZ)
    add_test(NAME image-${program}
             COMMAND ${CMAKE_SOURCE_DIR}/packaging/image_test.py --program ${program} --binary $<TARGET_FILE:${program}>)
    set_tests_properties(image-${program} PROPERTIES LABELS "image;long" TIMEOUT 120)
  endif()
endforeach()
add_subdirectory(operator)
add_subdirectory(product)
