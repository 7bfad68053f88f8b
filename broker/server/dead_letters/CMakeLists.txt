# Writes the dead letters of share groups.
dohle_library(broker_dead_letters
  SRCS dead_letter_writer.cc dead_letters.cc
  DEPS broker_adapters broker_dynamic_config broker_fetch broker_share_delivery kafka_client)

dohle_test(broker_dead_letters_test SRCS dead_letters_test.cc DEPS broker_dead_letters)
