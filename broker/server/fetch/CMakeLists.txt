# Fetch sessions, and the other parts of a Fetch request that need no connection.
dohle_library(broker_fetch
  SRCS fetch_authorization.cc
       fetch_item.cc fetch_session.cc fetch_session_cache.cc fetch_session_use.cc grown_topic_readers.cc
       read_replica.cc
  DEPS broker_api)

dohle_test(broker_fetch_test
  SRCS fetch_session_cache_test.cc fetch_session_test.cc grown_topic_readers_test.cc read_replica_test.cc
  DEPS broker_fetch env_sim)
