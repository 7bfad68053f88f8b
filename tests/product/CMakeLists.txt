set(DOHLE_PROFILE operator)

dohle_library(product_world PROFILE operator_unoptimised
  SRCS api_server.cc checks.cc commands.cc control_plane.cc faults.cc machines.cc network.cc operator_process.cc runner.cc
    sandbox.cc scheduler.cc script.cc service_routes.cc tool.cc world.cc
  DEPS broker_process cli_subjects operator operator_api_fixture object_store_sim absl::failure_signal_handler
    absl::symbolize OpenSSL::Crypto)

dohle_library(product_promises PROFILE operator_unoptimised
  SRCS promises/administrator.cc promises/application.cc promises/bucket_damage.cc promises/checker.cc
    promises/commands.cc promises/copies.cc promises/fault_model.cc promises/generator.cc
    promises/key_order_checker.cc promises/key_order_generator.cc promises/keyed_producer.cc promises/link_checker.cc promises/link_generator.cc
    promises/platform_generator.cc promises/reader.cc promises/sequence_generator.cc promises/standby.cc
    promises/writer.cc promises/zone_generator.cc
  DEPS product_world kafka_loss_admin link_client sim_shares)

dohle_library(product_cluster PROFILE operator_unoptimised
  SRCS cluster/admission_commands.cc cluster/guard.cc cluster/inspector.cc cluster/kafka_commands.cc
    cluster/kubernetes_commands.cc cluster/loop_commands.cc cluster/node_commands.cc cluster/zone_commands.cc
  DEPS product_world)

dohle_test(product_test
  SRCS extensions.cc promises/checker_test.cc promises/fault_model_test.cc promises/link_checker_test.cc
    promises/random_test.cc promises/reverted_fixes_test.cc scenario_test.cc script_test.cc
  DEPS product_cluster product_promises product_world sim_allocator
  LABELS sim
  TIMEOUT 10800)
