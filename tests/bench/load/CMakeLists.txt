dohle_library(bench_load
  SRCS bare.cc bare_leader.cc bare_node.cc bare_session.cc channel.cc client.cc listener.cc transaction_load.cc wire.cc
    workloads.cc
  DEPS base kafka OpenSSL::SSL PkgConfig::LZ4)
dohle_program(dohle-load ON_REQUEST SRCS load_main.cc DEPS bench_load)

dohle_program(dohle-image-load ON_REQUEST SRCS image_load.cc DEPS broker_controller env_posix)

dohle_test(bench_test SRCS bare_leader_test.cc bench_test.cc DEPS bench_load)

dohle_program(dohle-balance-bench ON_REQUEST SRCS balance_bench.cc DEPS reconcile_balancer reconcile_rolling)
