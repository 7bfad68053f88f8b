dohle_library(k8s
  SRCS event_recorder.cc json.cc namespace_shares.cc object.cc object_filter.cc requests.cc status.cc
  DEPS env nlohmann_json::nlohmann_json)

# This library is separate, so that only the programs that connect to a real API server link cpprestsdk.
dohle_library(k8s_rest
  SRCS credential_plugin.cc credentials.cc line_buffer.cc request_path.cc rest_client.cc
       rest_watch.cc
  THROWING_SRCS kubeconfig.cc rest_client_http.cc
  DEPS k8s yaml-cpp)
target_link_libraries(k8s_rest PRIVATE cpprestsdk::cpprest OpenSSL::SSL OpenSSL::Crypto)
# Debian's cpprestsdk hides the type information that the vptr sanitizer compares.
if(DOHLE_SANITIZE OR DOHLE_FUZZ)
  target_compile_options(k8s_rest PRIVATE -fno-sanitize=vptr)
endif()

dohle_test(k8s_test
  SRCS event_recorder_test.cc namespace_shares_test.cc object_filter_test.cc object_test.cc status_test.cc
  DEPS k8s env_sim)

dohle_library(k8s_testing SRCS testing/scripted_server.cc DEPS env)

dohle_test(k8s_rest_test
  SRCS credentials_test.cc kubeconfig_test.cc line_buffer_test.cc request_path_test.cc rest_client_test.cc
       rest_watch_test.cc
  DEPS k8s_rest k8s_testing env_posix env_sim)

dohle_test(k8s_tls_test
  SRCS rest_client_tls_test.cc
  DEPS k8s_rest env_posix TIMEOUT 600
  DEFINES TLS_SERVER="${CMAKE_CURRENT_SOURCE_DIR}/testing/tls_server.py"
  ENVIRONMENT LSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/testing/lsan_suppressions.txt)

dohle_fuzz(k8s_object_fuzz SRCS object_fuzz.cc DEPS k8s)
