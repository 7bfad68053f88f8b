# spdlog and the JSON library throw exceptions, so their adapter has a profile that allows them.
dohle_library(base_log PROFILE plain
  SRCS log.cc log_limits.cc
  DEPS absl::time fmt::fmt spdlog::spdlog)

dohle_library(base
  SRCS aligned_text.cc check.cc client_budget.cc crc32c.cc error_cause.cc heap.cc java_text.cc metrics.cc metrics_cells.cc metrics_exposition.cc
    screen_text.cc shell_word.cc text_list.cc utf16.cc uuid.cc
  DEPS absl::status absl::statusor absl::strings absl::flat_hash_map absl::flat_hash_set absl::any_invocable
       absl::time base_log PkgConfig::ISAL)

# CLI11 also throws exceptions. Only the programs link its adapter.
dohle_library(base_command_line PROFILE plain
  SRCS command_line.cc
  DEPS base CLI11::CLI11)

dohle_test(base_test
  SRCS aligned_text_test.cc backoff_test.cc client_budget_test.cc command_line_test.cc crc32c_test.cc metrics_test.cc log_limits_test.cc
    atomic_shared_ptr_test.cc error_cause_test.cc on_demand_test.cc patience_test.cc rule_test.cc strong_int_test.cc
    text_list_test.cc uuid_test.cc
  DEPS base base_command_line prometheus-cpp::core)
