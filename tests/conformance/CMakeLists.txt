# These tests compare Dohle's protocol and configuration with Apache Kafka's jars. Their first run needs
# Maven.
add_test(NAME kafka_schema_conformance COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/schema/run.sh)
set_tests_properties(kafka_schema_conformance PROPERTIES LABELS conformance TIMEOUT 900)
add_test(NAME kafka_release_conformance COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/compare_release.py)
set_tests_properties(kafka_release_conformance PROPERTIES LABELS "conformance;long" TIMEOUT 900)
add_test(NAME compare_release COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/compare_release_test.py)
set_tests_properties(compare_release PROPERTIES LABELS unit)

# This is not a dohle_test, because codec/run.sh must first generate its input.
dohle_program(kafka_vectors_test ON_REQUEST PROFILE common_test
  SRCS codec/vectors_test.cc DEPS kafka_inspection GTest::gtest GTest::gtest_main)
add_test(NAME kafka_codec_conformance
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/codec/run.sh $<TARGET_FILE:kafka_vectors_test> ${CMAKE_BINARY_DIR}/kafka_vectors)
set_tests_properties(kafka_codec_conformance PROPERTIES LABELS "conformance;long" TIMEOUT 900)
dohle_program(config_dump ON_REQUEST SRCS config/config_dump.cc DEPS broker_config)
add_test(NAME kafka_config_conformance COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/config/run.sh $<TARGET_FILE:config_dump>)
set_tests_properties(kafka_config_conformance PROPERTIES LABELS "conformance;long" TIMEOUT 900)
dohle_program(config_values ON_REQUEST SRCS config/config_values.cc DEPS broker_config)
add_test(NAME kafka_config_values_conformance
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/config/run_values.sh $<TARGET_FILE:config_values>)
set_tests_properties(kafka_config_values_conformance PROPERTIES LABELS "conformance;long" TIMEOUT 900)

# Checks that a broker can load the configuration that the operator writes.
dohle_test(operator_server_properties_test
  SRCS operator/server_properties_test.cc
  DEPS operator_resources broker_config)
