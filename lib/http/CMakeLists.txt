dohle_library(http
  SRCS connection_table.cc http_client.cc http_server.cc http_request.cc
  DEPS env)

dohle_test(http_test
  SRCS http_client_test.cc http_server_test.cc http_request_test.cc
  DEPS http env_posix env_sim)

dohle_fuzz(http_answer_fuzz SRCS http_answer_fuzz.cc DEPS http)
dohle_fuzz(http_request_fuzz SRCS http_request_fuzz.cc DEPS http)
