// Tests the encodings of the journal, and the messages and the feed with which the brokers copy the catalog.
#include "broker/archive/journal/journal_format.h"

#include <gtest/gtest.h>

#include "broker/archive/catalog/log_change.h"
#include "broker/archive/journal/catalog_feed.h"
#include "broker/archive/journal/testing/journal_fixture.h"
#include "lib/base/crc32c.h"
#include "lib/kafka/endian.h"

namespace dohle::archive {
namespace {

TEST(CatalogFeedTest, KeepsOldCommitsOnlyDuringTheDownloadOfACheckpoint) {
  CatalogFeed feed;
  CommitHeader last;
  const auto add = [&](int count) {
    for (int i = 0; i < count; ++i) {
      ++last.sequence;
      last.previous_id = last.id++;
      last.age_ms += kCatalogFeedAgeMs;
      feed.Add({last, "commit"});
    }
  };
  const auto commits_after = [&](uint64_t id) {
    CatalogRequest request;
    request.known.id = id;
    CatalogResponse response;
    return feed.Fill(request, &response) ? response.commits.size() : size_t{0};
  };
  add(4);
  EXPECT_EQ(commits_after(1), 0u);
  EXPECT_EQ(commits_after(2), 2u);
  feed.SetCheckpoint(4, "checkpoint");
  add(5);
  EXPECT_EQ(commits_after(4), 5u);
  feed.DropUnusedCheckpoint();
  add(1);
  EXPECT_EQ(commits_after(4), 0u);
}

TEST(JournalFormatTest, AnUnknownRecordIsNotSkipped) {
  std::string object = EncodeCommit({.header = {.sequence = 0}});
  object.replace(object.size() - 4, 4, std::string{100, 0});
  char checksum[4];
  kafka::StoreBigEndian(checksum, Crc32c(object));
  EXPECT_TRUE(absl::IsUnimplemented(Replay({}, object.append(checksum, 4)).status()));
}

TEST(JournalFormatTest, AnHourOfRoundsWith500PartitionsIsCompact) {
  JournalState state;
  std::string object;
  for (int64_t round = 0; round < 720; ++round) {
    JournalCommit commit{.header = {.sequence = round}};
    for (uint32_t i = 0; i < 500; ++i) {
      const Extent extent{Offset(round * 100),
                          Offset(round * 100 + 100),
                          {{round, uint64_t{INT64_MAX} - i % 3}, i * 30'000, 100'000, UINT32_MAX},
                          1'800'000'000'000 + round * 5000,
                          true};
      commit.backups.push_back({.partition = {Uuid(7, i / 50), PartitionIndex(i % 50)},
                                .expected_sequence = round - 1,
                                .end_offset = extent.end_offset,
                                .extents = {extent}});
    }
    object = EncodeCommit(commit);
    state = Replay(std::move(state), object).value();
  }
  EXPECT_LT(object.size(), 500u * 40);
  object = EncodeCheckpoint(state).value();
  EXPECT_LT(object.size(), 720u * 500 * 24);
  EXPECT_EQ(*Replay({}, object).value().catalog.FindBackup({Uuid(7, 3)}),
            *state.catalog.FindBackup({Uuid(7, 3)}));
}

TEST(JournalFormatTest, ACommitOfAnotherHistoryIsRefused) {
  const std::string object = EncodeCommit({.header = {.sequence = 5, .previous_id = 1}});
  EXPECT_TRUE(Replay({.last = {.sequence = 4, .id = 1}}, object).ok());
  EXPECT_FALSE(Replay({.last = {.sequence = 4, .id = 2}}, object).ok());
  EXPECT_FALSE(Replay({.last = {.sequence = 3, .id = 1}}, object).ok());
}

TEST(JournalProblemTest, OnlyTheCauseOfAnErrorBlamesTheArchive) {
  EXPECT_EQ(ProblemOf(WrongArchiveError("a")), ArchiveProblem::kWrongArchive);
  for (const StatusCode code : {StatusCode::kNotFound, StatusCode::kAlreadyExists, StatusCode::kOutOfRange})
    EXPECT_EQ(ProblemOf(Status(code, "one object")), ArchiveProblem::kUnreachable);
}

TEST(CatalogMessagesTest, IgnoresAppendedFieldsButRefusesMissingOnes) {
  const std::string bytes =
      Encode(CatalogRequest{.broker = NodeId(7), .changes = {LogChange{.expected_sequence = 5}}});
  EXPECT_EQ(Encode(DecodeCatalogRequest(bytes + "later").value_or(CatalogRequest())), bytes);
  EXPECT_FALSE(DecodeCatalogRequest(bytes.substr(0, bytes.size() - 1)).ok());
}

TEST(CatalogMessagesTest, AnErrorKeepsItsCause) {
  const Status error = WrongArchiveError("a");
  const std::string bytes = Encode(CatalogResponse{.status = error, .results = {OkStatus(), error}});
  const CatalogResponse decoded = DecodeCatalogResponse(bytes).value_or(CatalogResponse());
  EXPECT_EQ(decoded.status, error);
  EXPECT_EQ(decoded.results, std::vector<Status>({OkStatus(), error}));
}

}  // namespace
}  // namespace dohle::archive
