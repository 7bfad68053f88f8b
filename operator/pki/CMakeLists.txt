# Creates certificate authorities and issues certificates with OpenSSL.
dohle_library(operator_pki
  SRCS certificate.cc issuer.cc
  DEPS tls OpenSSL::Crypto)

