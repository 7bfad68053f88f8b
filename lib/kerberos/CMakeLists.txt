# The SASL mechanism GSSAPI, with MIT Kerberos.
dohle_library(kerberos PROFILE compact
  SRCS gss.cc gssapi_client.cc gssapi_server.cc name_rules.cc replay_cache.cc serial_pool.cc
  DEPS regex sasl PkgConfig::KRB5)

dohle_test(kerberos_test SRCS kerberos_test.cc DEPS kerberos)

dohle_fuzz(kerberos_fuzz SRCS kerberos_fuzz.cc DEPS kerberos)
