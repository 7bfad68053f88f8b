# Judges the health of a cluster. The operator and the tool both use this library.
dohle_library(kafka_health PROFILE compact
  SRCS health.cc
  DEPS kafka_loss)

dohle_library(kafka_health_observer PROFILE compact
  SRCS observer.cc
  DEPS kafka_health kafka_loss_admin)

dohle_test(kafka_health_test
  SRCS health_test.cc
  DEPS kafka_health)
