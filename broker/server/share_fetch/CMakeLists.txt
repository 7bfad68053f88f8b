# Delivers records to share groups: the sessions of the members, and the leaders of the share partitions.
dohle_library(broker_share_fetch
  SRCS checked_state.cc fetched_batches.cc share_leader.cc share_leaders.cc share_metrics.cc share_sessions.cc
    share_settings.cc
  DEPS broker_dead_letters broker_fetch broker_share_delivery broker_share_persister)

dohle_test(broker_share_fetch_test
  SRCS fetched_batches_test.cc share_metrics_test.cc share_sessions_test.cc waiting_fetches_test.cc
  DEPS broker_share_fetch env_sim)
