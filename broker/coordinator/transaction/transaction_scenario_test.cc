// Runs the transcripts in testdata/*.txt. testing/transaction_harness.h lists their commands.
#include <gtest/gtest.h>

#include "broker/coordinator/transaction/testing/transaction_harness.h"
#include "tests/support/transcript.h"

namespace dohle::coordinator {
namespace {

class TransactionScenario : public testing::TestWithParam<std::filesystem::path> {};

TEST_P(TransactionScenario, MatchesTranscript) {
  CheckTranscript(GetParam(),
                  [](const std::string& line) { return std::make_unique<TransactionHarness>(line); });
}

INSTANTIATE_TEST_SUITE_P(Files, TransactionScenario,
                         testing::ValuesIn(TranscriptFiles("broker/coordinator/transaction/testdata")),
                         [](const auto& file) { return file.param.stem().string(); });

}  // namespace
}  // namespace dohle::coordinator
