# The command `dohle ui`. The files in page/ and Chart.js are embedded in the program.
set(DOHLE_PROFILE operator)

set(page api.js group.js icon.svg index.html link.js map.js operator.js page.css page.js records.js tables.js view.js)
list(TRANSFORM page PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/page/)
add_custom_command(OUTPUT page_files.cc
  COMMAND ${CMAKE_COMMAND} "-DFILES=${page};${CHART_JS}" -DOUTPUT=page_files.cc -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS ${page} ${CHART_JS} embed.cmake
  VERBATIM)
dohle_library(cli_ui_files PROFILE plain SRCS ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc)

dohle_library(cli_ui
  SRCS collector.cc record_sample.cc routes.cc snapshot.cc ui_command.cc
  DEPS cli_decode cli_link_status cli_plugin cli_topic_records cli_ui_files http kafka_cluster_lag kafka_health_observer kafka_scram)

dohle_test(cli_ui_test SRCS ui_test.cc DEPS cli_ui)
