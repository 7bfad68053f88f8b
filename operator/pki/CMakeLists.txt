# Creates certificate authorities and issues certificates with OpenSSL.
dohle_library(operator_pki
  SRCS certificate.cc issuer.cc
  DEPS tls OpenSSL::Crypto)

dohle_test(operator_pki_test
  SRCS issuer_test.cc
  DEPS operator_pki)
