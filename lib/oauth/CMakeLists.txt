# The SASL mechanism OAUTHBEARER, with the validation of tokens and the requests to an identity provider.
dohle_library(oauth PROFILE compact
  SRCS bearer_client.cc bearer_message.cc bearer_server.cc jwt.cc refresher.cc source.cc
  DEPS sasl http tls env PkgConfig::CJOSE PkgConfig::JANSSON OpenSSL::Crypto)

dohle_test(oauth_test SRCS oauth_test.cc DEPS oauth)

dohle_fuzz(oauth_fuzz SRCS oauth_fuzz.cc DEPS oauth)
