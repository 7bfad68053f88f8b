# The units of the everyday build. A unit is a set of sources from several libraries, or from several test programs, that
# the compiler reads together, so that it parses their headers and instantiates their templates once. docs/building.md
# explains the design.
#
# Each pattern is a regular expression for the whole name of a target, or for the path of a library's source without its
# suffix. A source belongs to the first unit that matches, and gets that unit's profile. The sources without a unit are
# compiled library by library, which is slower. A unit should have 250 to 600 KB of sources, or up to 900 KB without
# optimisation, because a larger one saves little more and leaves cores idle.

# Only the sources that are hot in the broker's profile, cmake/broker.proftext, are optimised for speed.
dohle_unit(foundation common
  base env env_posix kafka kafka_connection kafka_encoding lib/kafka/client/node_client "lib/tls/(session|tls_connection)")
dohle_unit(data_path common
  broker/metadata/image
  "broker/replica/fetcher/(fetch_plan|followed_partitions|replica_fetcher|replication_quota)"
  "broker/replica/isr/.*"
  "broker/replica/partition/(fetched_batches|leader_state|local_log|log_reader|partition|partition_registry|replica_.*)"
  "broker/server/(api|fetch|metrics)/[a-z_]*"
  "broker/server/handlers/(fetch|metadata_lookup|produce|produce_validator)"
  "broker/server/network/(client_connection|dispatcher|frame_reader|memory_.*|message_codec|request_context|response_.*)"
  broker/server/network/connection_usage
  "broker/storage/(batch_validator|files/segment_place|flush_schedule|log|log_reader|producers/producer_state)"
  "broker/storage/segment/(append|batch_.*|index_file|leader_epoch_cache|segment|segment_index|segment_list)")
# Consumers commit their offsets, and tools describe topics, every few seconds. The benchmark routine-requests shows
# whether a request needs a place here.
dohle_unit(offsets_and_settings common
  "broker/coordinator/(group_offsets|offset_requests|runtime/write_queue|state/offset_store)"
  broker/server/config/config_view "broker/server/handlers/(describe_config|log_offset)_apis")

# The operator spends much of its time in the JSON templates, and the linker takes their copies from this small unit.
dohle_unit(json json "operator/k8s/(json|object|object_filter)")

# Clients and links use these sources routinely, so they are optimised for size. They precede their rare neighbours below.
dohle_unit(sessions broker_compact
  "broker_(authentication|client_metrics|tls)" "broker_link(_control|_offsets)?"
  "broker_(share_coordinator|share_persister|share_state_client)" "broker/coordinator/streams/.*"
  "broker/server/handlers/(client_metrics|cluster|share_group|streams_group)_apis")

# These sources run rarely, so they are not optimised. They precede the units of their neighbours.
dohle_unit(administration broker_unoptimised
  "broker_(admin_handlers|dynamic_config)"
  "broker_archive_(history|refill|restore|restore_control)"
  "broker/archive/journal/(garbage_collector|journal_reader|object_checker|takeover|window|window_keeper)"
  "broker/controller/(acls|client_quotas|create_topics|delegation_tokens|delete_topics|features|key_growth)"
  "broker/controller/(restart_permits|scram_credentials|user_registry_rules)"
  broker "broker_(client_security|command_line|commands|config|container|format|migrate|process|startup)")

# These sources are optimised for size, which compiles faster. Without any optimisation, they would slow down the
# simulations. The first two units of the operator also supply the optimised JSON templates to the rest of it.
dohle_unit(clients compact
  backup_client http "kafka_(client|cluster_lag|health.*|lag|loss.*|manager_mark|settings|topic_readers)"
  link_source "object_store_(keys|url)" recovery regex sasl tls)
dohle_unit(replicas broker_compact "broker_(replica.*|storage.*)")
dohle_unit(coordinators compact
  "broker_(assignors|coordinator|share_delivery|transaction_coordinator)")
dohle_unit(metadata broker_compact "broker_(authorizer|controller|metadata|raft)")
dohle_unit(archive broker_compact "broker_archive_.*" broker_link_copy link_broker_messages)
dohle_unit(server broker_compact
  "broker_(adapters|dead_letters|handlers|monitoring|network|node|participant|quotas|share_fetch)")
dohle_unit(resources operator k8s "operator_(api|pki|reflector|resources|runtime)")
dohle_unit(api_store operator operator_local reconcile_balancing "operator/reconcile/observe/scraping/(broker_page|metrics_parser)")

# These sources run rarely or mostly wait for the network, so they are not optimised. The operator must need nothing of the
# first unit, because its image would then include libcurl.
dohle_unit(external_services operator_unoptimised kerberos oauth object_store_open)
dohle_unit(json_messages operator_unoptimised backup_messages "link_(client|messages)")
dohle_unit(reconcile_topics operator_unoptimised
  "reconcile_(autoscaling|backup|balancer|kafka|marks|ownership|scalers|scraping|tiering|topic|user)"
  operator "operator_(command_line|console|metering)")
dohle_unit(reconcile_nodes operator_unoptimised "reconcile_.*")
dohle_unit(rest_client operator_unoptimised k8s_rest "operator_(commands|local_api|local_mode)")
dohle_unit(tool operator_unoptimised "cli_.*" operator_strimzi)

dohle_unit(simulated_world common env_sim object_store_sim broker_raft_sim)
dohle_unit(simulated_clients broker_compact "sim_.*")
dohle_unit(operator_fixtures operator "operator_.*_fixture")
dohle_unit(simulated_product operator_unoptimised "product_.*")

dohle_test_unit(storage common_test "broker_(archive_chunk|raft|raft_simulation|storage)_test")
dohle_test_unit(coordinators common_test
  "broker_(assignors|coordinator|share_coordinator|share_delivery|share_persister|transaction_coordinator)_test")
dohle_test_unit(metadata broker_test "broker_(authorizer|controller.*|metadata.*)_test")
dohle_test_unit(replication broker_test "broker_(archive.*|link.*|replica.*)_test")
dohle_test_unit(server broker_test "broker_.*_test")
dohle_test_unit(simulations broker_test sim_test "sim_.*_test")
dohle_test_unit(operator_simulations operator_test
  topics_test kubectl_dohle_test
  "operator_(autoscaling|certificates|feature_levels|live_config|runtime_faults|stop)_test")
dohle_test_unit(reconcile operator_test "reconcile_.*_test")
dohle_test_unit(operator operator_test "(k8s|k8s_rest|operator_.*)_test")
dohle_test_unit(tool operator_test "cli_.*_test")
dohle_test_unit(libraries common_test
  "(backup_messages|base|env.*|http|kafka|kafka_(client|health|lag|loss|settings|topic_readers))_test"
  "(kerberos|link|oauth|object_store.*|recovery|sasl|tls)_test")
