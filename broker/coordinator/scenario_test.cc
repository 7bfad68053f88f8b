// Runs the transcripts in testdata/*.txt. tests/support/transcript.h describes their format.
#include <gtest/gtest.h>

#include <sstream>

#include "broker/coordinator/testing/shard_harness.h"
#include "tests/support/transcript.h"

namespace dohle::coordinator {
namespace {

GroupConfig ConfigFrom(const std::string& line) {
  GroupConfig config;
  std::istringstream words(line);
  for (std::string word; words >> word;) {
    const size_t equals = word.find('=');
    if (equals == std::string::npos) continue;
    const std::string key = word.substr(0, equals);
    if (key == "policy") {
      const std::map<std::string, MigrationPolicy> policies = {{"upgrade", MigrationPolicy::kUpgrade},
                                                               {"downgrade", MigrationPolicy::kDowngrade},
                                                               {"disabled", MigrationPolicy::kDisabled}};
      config.consumer_migration_policy = policies.at(word.substr(equals + 1));
      continue;
    }
    const int value = std::stoi(word.substr(equals + 1));
    if (key == "max-size") config.group_max_size = value;
    if (key == "consumer-max-size") config.group_consumer_max_size = value;
    if (key == "delay") config.group_initial_rebalance_delay_ms = value;
    if (key == "retention-minutes") config.offsets_retention_minutes = value;
    if (key == "metadata-max") config.offset_metadata_max_bytes = value;
  }
  return config;
}

class Scenario : public testing::TestWithParam<std::filesystem::path> {};

TEST_P(Scenario, MatchesTranscript) {
  CheckTranscript(GetParam(),
                  [](const std::string& line) { return std::make_unique<ShardHarness>(ConfigFrom(line)); });
}

INSTANTIATE_TEST_SUITE_P(Files, Scenario, testing::ValuesIn(TranscriptFiles("broker/coordinator/testdata")),
                         [](const auto& file) { return file.param.stem().string(); });

}  // namespace
}  // namespace dohle::coordinator
