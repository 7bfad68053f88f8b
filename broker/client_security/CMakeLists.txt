# Connects with the security settings of a Java client's properties.
dohle_library(broker_client_security PROFILE compact
  SRCS client_security.cc
  DEPS broker_authentication broker_tls)
