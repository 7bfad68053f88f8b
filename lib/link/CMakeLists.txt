# The parts of the link that the broker, the operator and the command-line tool share.
dohle_library(link_messages PROFILE compact SRCS messages.cc DEPS base nlohmann_json::nlohmann_json)
dohle_library(link_broker_messages PROFILE compact SRCS broker_messages.cc DEPS link_messages kafka)
dohle_library(link_client PROFILE compact SRCS client.cc DEPS link_messages kafka_client)
dohle_library(link_source PROFILE compact SRCS rules.cc source.cc DEPS kafka_client kafka_settings regex)

dohle_test(link_test SRCS broker_messages_test.cc DEPS link_broker_messages)
