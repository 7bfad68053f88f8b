# The parts of backup and restore that the broker, the operator and the command-line tool share.
dohle_library(backup_messages PROFILE compact SRCS messages.cc DEPS base absl::time nlohmann_json::nlohmann_json)
dohle_library(backup_client PROFILE compact SRCS client.cc DEPS backup_messages kafka_client)

dohle_test(backup_messages_test SRCS messages_test.cc DEPS backup_messages)
