# Each API has its own file, and all.cc lists them.
file(GLOB handler_sources RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *.cc)
list(FILTER handler_sources EXCLUDE REGEX "^all\\.cc$|_test\\.cc$")
dohle_library(broker_handlers
  SRCS ${handler_sources}
  LARGE_SRCS all.cc
  DEPS broker_services broker_connections)

dohle_test(broker_handlers_test
  SRCS all_test.cc metadata_test.cc replication_test.cc served_replication_test.cc throttled_fetch_test.cc
  DEPS broker_handlers env_sim)
