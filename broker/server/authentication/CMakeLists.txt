# Authenticates the connections of SASL listeners, and provides the logins of a node.
dohle_library(broker_authentication PROFILE broker_compact
  SRCS gssapi_factory.cc mechanism_factory.cc node_authentication.cc oauth_factory.cc sasl_session.cc stored_accounts.cc
       user_revocation.cc
  DEPS broker_api oauth kerberos sasl)

dohle_test(broker_authentication_test
  SRCS sasl_session_test.cc
  DEPS broker_authentication env_sim)

dohle_fuzz(sasl_session_fuzz SRCS sasl_session_fuzz.cc DEPS broker_authentication env_sim)
