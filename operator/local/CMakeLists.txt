dohle_library(operator_local
  SRCS admission_error.cc api_store.cc cel.cc cel_parser.cc claim_directories.cc container_log.cc container_runner.cc
       deletion_request.cc field_ownership.cc file_set.cc garbage_collector.cc kinds.cc manifest_directory.cc object_fields.cc
       object_follower.cc object_log.cc object_registry.cc object_store.cc pod_plan.cc pod_runner.cc
       schema_validator.cc secret_files.cc secret_rules.cc selector.cc service_proxy.cc store_watch.cc
       yaml_document.cc yaml_scalar.cc
  THROWING_SRCS yaml_builder.cc
  DEPS operator_reflector operator_api http nlohmann_json::nlohmann_json yaml-cpp)

dohle_test(operator_local_test
  SRCS api_store_test.cc cel_test.cc crd_admission_test.cc field_ownership_test.cc garbage_collector_test.cc
       manifest_directory_test.cc manifest_mistakes_test.cc object_registry_test.cc pod_plan_test.cc pod_runner_test.cc
       schema_validator_test.cc secret_files_test.cc service_proxy_test.cc yaml_document_test.cc
  DEPS operator_local env_sim env_posix)

dohle_fuzz(cel_fuzz SRCS cel_fuzz.cc DEPS operator_local)
dohle_fuzz(schema_validator_fuzz SRCS schema_validator_fuzz.cc DEPS operator_local)
dohle_fuzz(yaml_document_fuzz SRCS yaml_document_fuzz.cc DEPS operator_local)
