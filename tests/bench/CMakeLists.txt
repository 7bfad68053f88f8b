add_subdirectory(autoscaling)
add_subdirectory(load)

# Tests the scheduling and the reports, and checks that the documentation shows the committed results.
add_test(NAME bench_engine COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/engine/engine_test.py)
add_test(NAME bench_report COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/report/report_test.py)
set_tests_properties(bench_engine bench_report PROPERTIES LABELS unit)
