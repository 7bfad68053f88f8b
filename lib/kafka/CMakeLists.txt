# The generator uses only the standard library. It is not optimised, because most other targets wait for it.
dohle_program(kafka_generator PROFILE tool
  SRCS generator/main.cc generator/schema.cc generator/emit.cc generator/emit_header.cc generator/emit_printers.cc
    generator/emit_source.cc generator/emit_tables.cc)

file(GLOB schemas CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/schema/*.schema)
set(messages_dir ${CMAKE_BINARY_DIR}/generated/lib/kafka/messages)
set(message_sources ${messages_dir}/api_keys.cc)
set(inspection_sources ${messages_dir}/printers.cc ${messages_dir}/registry.cc)
set(message_headers ${messages_dir}/api_keys.h ${messages_dir}/declarations.h ${messages_dir}/metadata_record.h)
foreach(schema IN LISTS schemas)
  file(STRINGS ${schema} removed REGEX "^versions none" LIMIT_COUNT 1)
  if(NOT removed)
    get_filename_component(name ${schema} NAME_WE)
    list(APPEND message_sources ${messages_dir}/${name}.cc)
    list(APPEND message_headers ${messages_dir}/${name}.h)
  endif()
endforeach()
add_custom_command(
  OUTPUT ${message_sources} ${messages_dir}/metadata_record.cc ${messages_dir}/metadata_printers.cc
    ${inspection_sources} ${message_headers}
  COMMAND kafka_generator ${CMAKE_CURRENT_SOURCE_DIR}/schema ${messages_dir}
  DEPENDS kafka_generator ${schemas}
  COMMENT "Generating the Kafka protocol"
  VERBATIM)

add_custom_target(kafka_protocol DEPENDS ${message_sources} ${message_headers})

# Replaces the generated sources in the list with files that include 120 of them each. Their names never conflict.
function(join_messages list)
  list(TRANSFORM ${list} REPLACE "^.*/generated/" "" OUTPUT_VARIABLE sources)
  set(units)
  while(sources)
    list(SUBLIST sources 0 120 members)
    list(REMOVE_ITEM sources ${members})
    list(LENGTH units number)
    dohle_write_includes(${CMAKE_CURRENT_BINARY_DIR}/${list}_${number}.cc ${members})
    list(APPEND units ${CMAKE_CURRENT_BINARY_DIR}/${list}_${number}.cc)
  endwhile()
  set(${list} ${units} PARENT_SCOPE)
endfunction()

# No program uses these messages, so they are compiled only for the tests that compare all schemas with Apache Kafka's.
set(unused "/[a-z_]*(aborted_txn|remote_|producer_snapshot|quorum_state_data)[a-z_]*\\.cc$")
set(unused_messages ${message_sources})
list(FILTER unused_messages INCLUDE REGEX ${unused})
list(FILTER message_sources EXCLUDE REGEX ${unused})
join_messages(unused_messages)

# Only the messages that are frequent or large are optimised for speed.
set(frequent "/(api_keys|(produce|(share_)?fetch|share_acknowledge|write_share_group_state|metadata|offset_commit|alter_partition)_re[a-z]+|share_update_[a-z]+|[a-z]+_header|(topic|partition[a-z_]*)_record)\\.cc$")
set(frequent_messages ${message_sources})
set(other_messages ${message_sources})
list(FILTER frequent_messages INCLUDE REGEX ${frequent})
list(FILTER other_messages EXCLUDE REGEX ${frequent})
join_messages(frequent_messages)
join_messages(other_messages)

dohle_library(kafka_encoding
  SRCS decode_limit.cc message_source.cc metadata_frame.cc reader.cc records.cc writer.cc
  DEPS base env)
dohle_library(kafka_other_messages PROFILE compact
  SRCS ${other_messages}
  DEPS kafka_encoding)
dohle_library(kafka_messages
  SRCS ${frequent_messages} ${messages_dir}/metadata_record.cc
  DEPS kafka_other_messages)
add_dependencies(kafka_encoding kafka_protocol)

# The library that other targets link. It contains the messages, record batches and compression.
dohle_library(kafka
  SRCS compression.cc compression_streams.cc control_record.cc error_code.cc record.cc record_batch.cc record_batch_builder.cc
    compressor.cc crc32.cc group_partition.cc acl.cc user_registry.cc partition_history.cc subscribed_topics.cc
    key_order.cc private_request.cc
  DEPS kafka_messages kafka_settings PkgConfig::LZ4 PkgConfig::ZSTD ZLIB::ZLIB ${SNAPPY_LIBRARY})

dohle_library(kafka_loss PROFILE compact
  SRCS loss.cc
  DEPS kafka)

dohle_test(kafka_loss_test
  SRCS loss_test.cc
  DEPS kafka_loss)

dohle_library(kafka_manager_mark PROFILE compact
  SRCS manager_mark.cc
  DEPS base)

dohle_library(kafka_scram PROFILE plain
  SRCS scram.cc
  DEPS base OpenSSL::Crypto)

# Prints the records of the metadata log.
dohle_library(kafka_metadata_printers PROFILE compact
  SRCS printer.cc ${messages_dir}/metadata_printers.cc
  DEPS kafka)

# Prints all messages and finds them by name (message_registry.h). Only tests and tools need this library.
dohle_library(kafka_inspection PROFILE tool
  SRCS ${inspection_sources} ${unused_messages}
  DEPS kafka_metadata_printers)

dohle_test(kafka_test
  SRCS codec_test.cc compression_test.cc compressor_test.cc decode_limit_test.cc error_code_test.cc malformed_test.cc messages_test.cc record_batch_test.cc text_test.cc
    key_order_test.cc partition_history_test.cc private_request_test.cc user_registry_test.cc
  DEPS kafka_inspection)

dohle_fuzz(kafka_messages_fuzz SRCS messages_fuzz.cc DEPS kafka_inspection)
dohle_fuzz(kafka_record_batch_fuzz SRCS record_batch_fuzz.cc DEPS kafka)
add_subdirectory(client)
add_subdirectory(health)
add_subdirectory(lag)
add_subdirectory(settings)
