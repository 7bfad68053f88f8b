dohle_library(operator_api
  SRCS cluster_fields.cc cluster_status_fields.cc condition.cc config_keys.cc config_value.cc controller_fields.cc crd.cc
       decode.cc encode.cc fields.cc kinds.cc nearest_name.cc owned_config.cc quantity.cc reference.cc
       regular_expression.cc storage_fields.cc string_formats.cc time_text.cc topic_fields.cc validate.cc
       external_access.cc kubernetes_types.cc maintenance_fields.cc pod_template.cc security_checks.cc security_fields.cc writer.cc
       link_fields.cc object_storage_fields.cc user_fields.cc field_tree.cc protections.cc
  THROWING_SRCS yaml.cc
  DEPS env kafka_settings k8s object_store_url regex nlohmann_json::nlohmann_json absl::int128 absl::function_ref yaml-cpp PkgConfig::RE2)

dohle_test(operator_api_test
  SRCS condition_test.cc config_keys_test.cc config_value_test.cc crd_test.cc decode_test.cc regular_expression_test.cc
       string_formats_test.cc yaml_test.cc
       external_access_test.cc pod_template_test.cc protections_test.cc security_fields_test.cc
  DEPS operator_api)

dohle_fuzz(operator_decode_fuzz SRCS decode_fuzz.cc DEPS operator_api)
