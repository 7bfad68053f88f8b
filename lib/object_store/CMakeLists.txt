# The interface, which consists only of object_store.h.
dohle_library(object_store DEPS env)

dohle_library(object_store_url PROFILE compact SRCS url.cc DEPS base)

dohle_library(object_store_keys PROFILE compact
  SRCS key_ring.cc object_cipher.cc
  DEPS object_store_url OpenSSL::Crypto)

# libcurl is not linked, because curl_client.cc loads it on demand.
dohle_library(object_store_open PROFILE compact
  SRCS content_reader.cc credential_cache.cc credentials.cc curl_client.cc dialect.cc directory_store.cc
    encrypting_store.cc http.cc http_store.cc open.cc sealed_content.cc signing.cc
  DEPS object_store object_store_keys OpenSSL::Crypto PkgConfig::JANSSON PkgConfig::PUGIXML ${CMAKE_DL_LIBS})

add_subdirectory(sim)

dohle_test(object_store_test
  SRCS contract_test.cc dialect_test.cc directory_store_test.cc encrypting_store_test.cc signing_test.cc url_test.cc
  DEPS object_store_open env_posix env_sim)

if(DOHLE_TESTS)
  dohle_program(object_store_driver PROFILE common_test
    SRCS testing/test_driver.cc
    DEPS object_store_open env_posix GTest::gmock)
endif()
