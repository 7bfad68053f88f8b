# The generator knows only the standard library: it is built first and everything waits for it.
add_executable(kafka_generator
  generator/main.cc generator/schema.cc generator/emit.cc generator/emit_header.cc generator/emit_source.cc
  generator/emit_tables.cc)
target_link_libraries(kafka_generator PRIVATE dohle_options)

file(GLOB schemas CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/schema/*.schema)
set(messages_dir ${CMAKE_BINARY_DIR}/generated/lib/kafka/messages)
set(message_sources ${messages_dir}/api_keys.cc ${messages_dir}/metadata_record.cc ${messages_dir}/registry.cc)
set(message_headers ${messages_dir}/api_keys.h ${messages_dir}/metadata_record.h)
foreach(schema IN LISTS schemas)
  file(STRINGS ${schema} removed REGEX "^versions none" LIMIT_COUNT 1)
  if(NOT removed)
    get_filename_component(name ${schema} NAME_WE)
    list(APPEND message_sources ${messages_dir}/${name}.cc)
    list(APPEND message_headers ${messages_dir}/${name}.h)
  endif()
endforeach()
add_custom_command(
  OUTPUT ${message_sources} ${message_headers}
  COMMAND kafka_generator ${CMAKE_CURRENT_SOURCE_DIR}/schema ${messages_dir}
  DEPENDS kafka_generator ${schemas}
  COMMENT "Generating the Kafka protocol"
  VERBATIM)

add_custom_target(kafka_protocol DEPENDS ${message_sources} ${message_headers})

# 270 small sources with the same headers.
set(batches ${message_sources})
list(REMOVE_ITEM batches ${messages_dir}/registry.cc ${messages_dir}/metadata_record.cc)
list(TRANSFORM batches REPLACE "^.*/generated/" "")
dohle_join(batches 12 ${CMAKE_BINARY_DIR}/generated/lib/kafka/batches/batch)

dohle_library(kafka_messages
  SRCS ${batches} ${messages_dir}/registry.cc ${messages_dir}/metadata_record.cc
    message_source.cc metadata_frame.cc printer.cc reader.cc records.cc writer.cc
  DEPS base env)
add_dependencies(kafka_messages kafka_protocol)

# What users link: the messages and everything around them.
dohle_library(kafka
  SRCS compression.cc compression_streams.cc control_record.cc error_code.cc record.cc record_batch.cc record_batch_builder.cc
    group_partition.cc
  DEPS kafka_messages PkgConfig::LZ4 PkgConfig::ZSTD ZLIB::ZLIB ${SNAPPY_LIBRARY})

dohle_test(kafka_test
  SRCS codec_test.cc compression_test.cc error_code_test.cc malformed_test.cc messages_test.cc record_batch_test.cc text_test.cc
  DEPS kafka)

dohle_fuzz(kafka_messages_fuzz SRCS messages_fuzz.cc DEPS kafka)
dohle_fuzz(kafka_record_batch_fuzz SRCS record_batch_fuzz.cc DEPS kafka)
add_subdirectory(client)
add_subdirectory(lag)
