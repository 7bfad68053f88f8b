// Commits rounds through real journals, and reads the points back.
#include "broker/archive/history/history.h"

#include <gmock/gmock.h>

#include <optional>
#include <random>

#include "broker/archive/catalog/backup_change.h"
#include "broker/archive/chunk/chunk_footer.h"
#include "broker/archive/history/verify.h"
#include "broker/archive/journal/testing/journal_fixture.h"
#include "lib/backup/messages.h"
#include "lib/base/crc32c.h"
#include "lib/base/testing/without_rule.h"

namespace dohle::archive {
namespace {

MATCHER_P2(FailsAndNamesPoint, code, point, "") {
  *result_listener << arg.status();
  return arg.status().code() == code &&
         arg.status().ToString().find(fmt::format("is {} at ", point)) != std::string::npos;
}

class HistoryTest : public JournalFixture {
 protected:
  using enum StatusCode;

  HistoryTest() {
    options_.restore_demands = [this](const metadata::MetadataImage&) { return demands_; };
    AddTopic(initial_, kFirst, "first");
    AddTopic(initial_, kSecond, "second");
    image().topics = initial_.topics;
    SetRetention(absl::Seconds(400));
  }

  void SetRetention(std::optional<absl::Duration> retention) {
    options_.backup_retention = retention;
    FailOver();
  }
  Journal& journal() { return *active_->journal; }
  int64_t Now() { return host_.env().clock.WallTimeMs(); }

  PackRange StorePack() {
    const PackId pack{catalog_.sequence, ++nonce_};
    objects_[PackKey(pack)] = "0123456789";
    return {pack, 2, 8, Crc32c("23456789")};
  }
  // Returns a round that appends ten records to each topic. With `replace`, they supersede all older ones.
  RoundCommit Round(bool replace = false) {
    catalog_ = journal().SettledCatalog().value_or(catalog_);
    RoundCommit round{catalog_.sequence, std::make_shared<metadata::MetadataImage>(image())};
    round.point = {.time_ms = Now(),
                   .metadata = catalog_.point && !replace ? catalog_.point->metadata : StorePack()};
    for (const PartitionId& id : {kFirst, kSecond}) {
      const BackupLog log = catalog_.FindBackup(id) ? *catalog_.FindBackup(id) : BackupLog();
      const Offset end(log.end_offset.value() + 10);
      round.changes.push_back({kLeader,
                               {id,
                                LeaderEpoch(0),
                                log.sequence,
                                replace ? log.end_offset : log.start_offset,
                                log.chunks_end,
                                end,
                                {{log.end_offset, end, StorePack()}}}});
    }
    return round;
  }
  StatusOr<RestorePoint> TryRound(RoundCommit round) {
    return Await(journal().CommitRound(std::move(round))).value();
  }
  RestorePoint Point(RoundCommit round) {
    const RestorePoint point = TryRound(std::move(round)).value();
    Wait(5);
    return point;
  }
  // Returns the last one of `count` points.
  RestorePoint Points(int count, std::vector<StalePartition> stale = {}) {
    RestorePoint point;
    for (int i = 0; i < count; ++i) {
      RoundCommit round = Round(/*replace=*/true);
      round.point.stale = stale;
      point = Point(round);
    }
    return point;
  }
  // Starts a new cluster, which restores `point` on the same prefix.
  void Restore(int64_t point, std::string from, std::optional<int64_t> time_ms = {}) {
    demands_.reset = {Open().state().last.archive_id, point, time_ms, std::move(from)};
    options_.cluster_id += "+";
    options_.owner += "+";
    StartOtherCluster(initial_, 1);
  }

  History Open() { return Await(History::Open(*inspector_, nullptr)).value().value(); }
  StatusOr<SelectedPoint> Select(PointQuery query) {
    query.now_ms = Now();
    return Await(Open().Select(query)).value();
  }
  int64_t Selected(PointQuery query) { return Select(std::move(query)).value().point.sequence; }
  StatusOr<VerifyProgress> Verify(int64_t point, VerifyOptions options = {}) {
    const History history = Open();
    DOHLE_ASSIGN_OR_RETURN(const Catalog catalog, Await(history.Load(point)).value());
    return Await(VerifyPoint(history, catalog, options)).value();
  }
  Status VerifyWindow(bool only_complete = false) {
    const History history = Open();
    for (const PointSummary& point : history.points()) {
      if (only_complete && !point.complete()) continue;
      const Status status = Verify(point.sequence).status();
      if (!status.ok() && Open().state().window.HasPoint(point.sequence)) return status;
    }
    return OkStatus();
  }

  // Commits a round or a change of the chunks, under faults of the store.
  void RandomStep(std::mt19937& random, std::vector<RestorePoint>& acknowledged) {
    if (random() % 15 == 0) FailOver();
    if (!Refresh().ok()) return Wait(5);
    RoundCommit round = Round(/*replace=*/random() % 4 == 0);
    BackupChange& tiered = round.changes[0].change;
    tiered.chunks_end = Offset(End());
    if (random() % 5 == 0) round.point.stale = {{kSecond}};
    LogChange chunk = Upload();
    chunk.append->footer_bytes = 1;
    chunk.advance_start_to = std::min(tiered.start_offset, tiered.chunks_end);
    Wait(random() % 10 == 0 ? 40 : 3);
    const StatusOr<RestorePoint> point = TryRound(round);
    if (point.ok()) acknowledged.push_back(*point);
    if (point.ok() && chunk.append->end_offset < tiered.end_offset) Commit(chunk).IgnoreError();
  }
  Status RunRandomHistory(int seed) {
    std::mt19937 random(seed);
    options_.delete_delay = absl::Seconds(4);
    SetRetention(absl::Seconds(200));
    std::vector<RestorePoint> acknowledged;
    for (int phase = 0; phase < 16; ++phase) {
      bucket_.faults() = {.max_lateness = absl::Minutes(2),
                          .error = 0.01,
                          .lost_response = 0.01,
                          .late = 0.003,
                          .corrupt_read = 0.01,
                          .empty_page = 0.05,
                          .page_size = 50};
      for (int step = 0; step < 12; ++step) RandomStep(random, acknowledged);
      bucket_.faults() = {.max_delay = absl::Milliseconds(2)};
      Wait(20);
      DOHLE_RETURN_IF_ERROR(VerifyWindow());
      const History history = Open();
      for (const RestorePoint& point : acknowledged)
        EXPECT_TRUE(point.time_ms < Now() - 200'000 || history.state().window.HasPoint(point.sequence));
      if (phase % 4 != 1) continue;
      Restore(history.points().at(history.points().size() / 2).sequence, options_.owner);
      Point(Round());
    }
    EXPECT_GT(acknowledged.size(), 80u);
    return OkStatus();
  }

  RestoreDemands demands_;
  Catalog catalog_;
};

TEST_F(HistoryTest, ARefusedChangeMakesOnlyItsPartitionStale) {
  const auto expect_stale = [&](StaleCause cause, const std::function<void(BackupChange&)>& spoil) {
    RoundCommit round = Round();
    spoil(round.changes[0].change);
    EXPECT_THAT(Point(round).stale, testing::ElementsAre(StalePartition{kFirst, cause}));
  };
  expect_stale(StaleCause::kLeaderChanging, [](BackupChange& change) { ++change.leader_epoch; });
  expect_stale(StaleCause::kUploading, [](BackupChange& change) { ++change.expected_sequence; });
  expect_stale(StaleCause::kUploadFailed, [](BackupChange& change) { ++change.extents[0].range.bytes; });
  const PackRange inherited = StorePack();
  const RoundCommit outdated = Round();
  FailOver();
  EXPECT_EQ(TryRound(outdated).status().code(), kAborted);
  expect_stale(StaleCause::kUploadFailed, [&](BackupChange& change) { change.extents[0].range = inherited; });
  EXPECT_EQ(broker().Current()->FindBackup(kFirst), nullptr);
  EXPECT_EQ(broker().Current()->FindBackup(kSecond)->end_offset, Offset(40));
  expect_stale(StaleCause::kUploading, [](BackupChange& change) { change.chunks_end = Offset(10); });
  Append();
  EXPECT_TRUE(Point(Round()).stale.empty());
}

TEST_F(HistoryTest, TheBackupHasAProblemWhileUploadsOrCommitsFail) {
  Points(1, {{kFirst, StaleCause::kOffline}});
  EXPECT_EQ(journal().BackupProblem(), "");
  Points(1, {{kFirst, StaleCause::kUploadFailed}});
  EXPECT_THAT(journal().BackupProblem(), testing::HasSubstr("uploads of 1 partition"));
  Points(1);
  bucket_.faults().outage = absl::PermissionDeniedError("denied");
  EXPECT_FALSE(TryRound(Round()).ok());
  Wait(5);
  EXPECT_THAT(journal().BackupProblem(), testing::HasSubstr("denied"));
  bucket_.faults().outage = OkStatus();
  Wait(20);
  EXPECT_EQ(journal().BackupProblem(), "");
}

TEST_F(HistoryTest, ATopicThatIsDeletedDuringARoundStaysInItsPoint) {
  Point(Round());
  const RoundCommit round = Round();
  image().topics.by_id.Erase(kSecond.topic_id);
  PublishImage();
  Wait(1);
  const int64_t last = Point(round).sequence;
  Points(30);
  EXPECT_EQ(broker().Current()->FindBackup(kSecond), nullptr);
  EXPECT_EQ(Selected({.topic = "second"}), last);
  EXPECT_EQ(Verify(last, {.topic = kSecond.topic_id}).value().objects, 3);
  EXPECT_THAT(Select({.time_ms = Now(), .topic = "second"}), FailsAndNamesPoint(kNotFound, last));
  EXPECT_EQ(Select({.topic = "third"}).status().code(), kNotFound);
  AddTopic(image(), {Uuid(7, 3)}, "second");
  Points(1);
  EXPECT_EQ(Select({.topic = "second"}).value().topic_id, Uuid(7, 3));
  EXPECT_EQ(Select({.point = last, .topic = "second"}).value().topic_id, kSecond.topic_id);
}

TEST_F(HistoryTest, SelectsByTimeAndFallsBackForOneMinute) {
  const RestorePoint first = Points(1);
  const RestorePoint complete = Points(1);
  EXPECT_EQ(Selected({.time_ms = complete.time_ms}), complete.sequence);
  EXPECT_EQ(Selected({.time_ms = complete.time_ms - 1}), first.sequence);
  EXPECT_THAT(Select({.time_ms = first.time_ms - 1}), FailsAndNamesPoint(kOutOfRange, first.sequence));
  EXPECT_THAT(Select({.time_ms = Now() + 1}), FailsAndNamesPoint(kOutOfRange, complete.sequence));
  EXPECT_FALSE(Select({.point = Points(10, {{kSecond}}).sequence}).ok());
  EXPECT_EQ(Selected({}), complete.sequence);
  const int64_t partial = Points(3, {{kSecond}}).sequence;
  EXPECT_THAT(Select({}), FailsAndNamesPoint(kFailedPrecondition, complete.sequence));
  EXPECT_FALSE(Select({.topic = "second"}).ok());
  EXPECT_EQ(Selected({.topic = "first"}), partial);
  EXPECT_EQ(Select({.allow_partial = true}).value().stale.size(), 1u);
  Wait(120);
  EXPECT_THAT(Select({.time_ms = Now()}), FailsAndNamesPoint(kOutOfRange, complete.sequence));
  Points(1, {{kSecond}});
  EXPECT_EQ(Open().Periods().size(), 3u);
}

TEST_F(HistoryTest, DamageNamesAnUnaffectedPoint) {
  options_.delete_delay = absl::Hours(1);
  FailOver();
  const int64_t intact = Points(1).sequence;
  const RoundCommit round = Round();
  const int64_t point = Point(round).sequence;
  const int64_t last = Point(Round()).sequence;
  int64_t reports = 0;
  EXPECT_EQ(Verify(point, {.full = true, .progress = [&](const auto&) { ++reports; }}).value().bytes, 40u);
  EXPECT_EQ(reports, 5);
  std::string& pack = objects_.at(PackKey(round.changes[0].change.extents[0].range.pack));
  pack[5] ^= 1;
  EXPECT_TRUE(Verify(last).ok());
  EXPECT_THAT(Verify(last, {.full = true}), FailsAndNamesPoint(kDataLoss, intact));
  pack.pop_back();
  EXPECT_THAT(Verify(last), FailsAndNamesPoint(kDataLoss, intact));
  EraseCommit(point);
  EXPECT_THAT(Select({}), FailsAndNamesPoint(kDataLoss, intact));
  EXPECT_TRUE(Verify(Selected({.point = intact})).ok());
  const int64_t later = Points(15).sequence;  // A new base follows the damage.
  EXPECT_TRUE(Verify(later).ok());
  EXPECT_THAT(Verify(last), FailsAndNamesPoint(kDataLoss, intact));
}

TEST_F(HistoryTest, DamageNamesNoPointWhoseOwnPacksAreDamaged) {
  options_.delete_delay = absl::Hours(1);
  FailOver();
  const int64_t intact = Points(1).sequence;
  const std::vector<RestorePoint> damaged = {Points(1), Points(1), Points(1)};
  for (const RestorePoint& point : damaged) objects_.at(PackKey(point.metadata.pack))[5] ^= 1;
  EXPECT_THAT(Verify(damaged.back().sequence, {.full = true}), FailsAndNamesPoint(kDataLoss, intact));
}

TEST_F(HistoryTest, ExactlyThePointsThatNeedALostCommitAreNotComplete) {
  const RestorePoint intact = Points(2);
  const RestorePoint lost = Points(1);
  const RestorePoint dependent = Points(1);
  const int64_t later = Points(15).sequence;
  const auto original = objects_;
  EraseCommit(lost.sequence);
  History reader = Open();
  reader.ReportDamageTo([&](int64_t point) { journal().SuspectPoint(point); });
  EXPECT_EQ(Await(reader.Load(dependent.sequence)).value().status().code(), kDataLoss);
  Wait(5);
  FailOver();
  EXPECT_EQ(VerifyWindow(/*only_complete=*/true), OkStatus());
  const std::vector<Period> periods = Open().Periods();
  ASSERT_EQ(periods.size(), 3u);
  EXPECT_EQ(periods[0].last.sequence, intact.sequence);
  EXPECT_EQ(periods[2].last.sequence, later);
  EXPECT_EQ(Selected({.time_ms = dependent.time_ms}), intact.sequence);
  EXPECT_THAT(Select({.point = dependent.sequence}), FailsAndNamesPoint(kDataLoss, intact.sequence));

  objects_.insert(*original.find(JournalKey(kCommitPrefix, lost.sequence)));
  EXPECT_EQ(Selected({.point = dependent.sequence}), dependent.sequence);
  Wait(20);
  EXPECT_EQ(Open().Periods().size(), 1u);
}

TEST_F(HistoryTest, TheStatusNamesNoPointBehindALostCommit) {
  options_.check_in_background = true;
  std::optional<WithoutRule> without(RuleId::complete_only_replayable);
  FailOver();
  const int64_t first = Points(1).sequence;
  const int64_t last = Points(2).sequence;
  EraseCommit(first);
  Wait(30);
  EXPECT_EQ(journal().Restorable()->last_complete.sequence, last);
  EXPECT_EQ(VerifyWindow(/*only_complete=*/true).code(), kDataLoss);
  without.reset();
  FailOver();
  EXPECT_EQ(journal().Restorable()->last_complete.sequence, -1);
  const int64_t next = Points(1).sequence;
  EXPECT_EQ(journal().Restorable()->first_complete.sequence, next);
  EXPECT_EQ(VerifyWindow(/*only_complete=*/true), OkStatus());
}

TEST_F(HistoryTest, ALostBaseMattersOnlyBehindOtherDamage) {
  const int64_t first = Points(1).sequence;
  Points(25);
  const Window window = Open().state().window;
  ASSERT_GE(window.spans.size(), 3u);
  for (const bool copy : {false, true})
    objects_.at(JournalKey(kBasePrefix, window.spans[1]->base, copy))[9] ^= 1;
  journal().CheckWindow(/*full=*/true);
  Wait(5);
  EXPECT_EQ(Open().Periods().size(), 1u);
  EXPECT_EQ(VerifyWindow(), OkStatus());
  EraseCommit(first);
  journal().CheckWindow(/*full=*/false);
  Wait(5);
  EXPECT_EQ(journal().Restorable()->first_complete.sequence, window.spans[2]->points.at(0).sequence);
  EXPECT_EQ(VerifyWindow(/*only_complete=*/true), OkStatus());
}

TEST_F(HistoryTest, AFullVerificationCoversEveryByteOfAChunk) {
  const std::string records(100, 'r');
  const std::string footer = EncodeFooter({.partition = kFirst,
                                           .end_offset = Offset(10),
                                           .blocks = {{Offset(10), 100, -1, Crc32c(records)}},
                                           .snapshot_bytes = 1,
                                           .snapshot_crc = Crc32c("s")});
  LogChange change = Upload();
  change.append->record_bytes = records.size();
  change.append->footer_bytes = footer.size();
  change.append->footer_crc = Crc32c(footer);
  std::string& object = objects_[Key(change)] = records + footer + "s";
  ASSERT_EQ(Commit(change), OkStatus());
  RoundCommit round = Round();
  round.changes[0].change.chunks_end = Offset(10);
  const int64_t point = Point(round).sequence;
  ASSERT_EQ(Verify(point, {.full = true}).status(), OkStatus());
  for (char& byte : object) {
    byte ^= 1;
    EXPECT_EQ(Verify(point, {.full = true}).status().code(), kDataLoss);
    byte ^= 1;
  }
}

TEST_F(HistoryTest, ALostPackIsReportedAndItsBackupBeginsAnew) {
  const RoundCommit round = Round();
  ASSERT_TRUE(TryRound(round).ok());
  objects_.erase(PackKey(round.changes[0].change.extents[0].range.pack));
  Wait(20);
  EXPECT_EQ(problem(), ArchiveProblem::kDamaged);
  EXPECT_EQ(Point(Round()).stale.size(), 1u);
  EXPECT_TRUE(Verify(Point(Round()).sequence).ok());
}

TEST_F(HistoryTest, ABackupWithALostPackStaysWhileItMayBeTheOnlyCopy) {
  const RoundCommit round = Round();
  ASSERT_TRUE(TryRound(round).ok());
  objects_.erase(PackKey(round.changes[0].change.extents[0].range.pack));
  image().topics.by_id.FindMutable(kFirst.topic_id)->partitions.Set(kFirst.index, {.leader = kNoNode});
  PublishImage();
  Wait(20);
  EXPECT_EQ(Point(Round()).stale.size(), 1u);
  EXPECT_NE(Stored()->FindBackup(kFirst), nullptr);
}

TEST_F(HistoryTest, ExactlyThePointsThatNeedALostPackAreNotComplete) {
  const int64_t before = Point(Round()).sequence;
  const RoundCommit round = Round();
  const int64_t first = Point(round).sequence;
  const int64_t last = Point(Round()).sequence;
  auto pack = objects_.extract(PackKey(round.changes[0].change.extents[0].range.pack));
  Wait(20);
  EXPECT_EQ(journal().Restorable()->last_complete.sequence, before);
  Point(Round());
  EXPECT_EQ(broker().Current()->FindBackup(kFirst)->end_offset, Offset(10));  // The intact part stays.
  const int64_t repaired = Point(Round()).sequence;
  FailOver();
  EXPECT_EQ(problem(), ArchiveProblem::kNone);
  const auto complete_points = [&] {
    std::vector<int64_t> points;
    const History history = Open();
    for (const PointSummary& point : history.points()) {
      if (point.complete()) points.push_back(point.sequence);
    }
    return points;
  };
  EXPECT_THAT(complete_points(), testing::ElementsAre(before, repaired));
  objects_.insert(std::move(pack));
  Wait(20);
  EXPECT_THAT(complete_points(), testing::ElementsAre(before, first, last, repaired));
}

TEST_F(HistoryTest, TheBackgroundCheckCoversObjectsThatOnlyEarlierPointsNeed) {
  const int64_t before = Point(Round()).sequence;
  const RoundCommit round = Round();
  const int64_t first = Point(round).sequence;
  Point(Round());
  const int64_t after = Points(1).sequence;
  Points(2);
  const std::string key = PackKey(round.changes[0].change.extents[0].range.pack);
  objects_.at(key)[5] ^= 1;
  const History unchecked = Open();
  EXPECT_EQ(Await(unchecked.EndOfNeed(first, {key})).value(), after);
  options_.check_in_background = true;
  FailOver();
  Wait(200);
  const std::vector<Period> periods = Open().Periods();
  ASSERT_EQ(periods.size(), 3u);
  EXPECT_EQ(periods[0].last.sequence, before);
  EXPECT_FALSE(periods[1].first.complete());
  EXPECT_EQ(periods[2].first.sequence, after);
}

TEST_F(HistoryTest, TheBackgroundCheckCoversThePartOfASharedPackThatWasRetiredFirst) {
  RoundCommit shared = Round();
  PackRange& first = shared.changes[0].change.extents[0].range;
  shared.changes[1].change.extents[0].range = first;
  first = {first.pack, 0, 2, Crc32c("01")};
  const int64_t point = Point(shared).sequence;
  RoundCommit half = Round(/*replace=*/true);
  half.changes.pop_back();
  Point(half);
  Points(2);
  objects_.at(PackKey(first.pack))[0] ^= 1;
  options_.check_in_background = true;
  FailOver();
  Wait(200);
  EXPECT_GT(journal().Restorable()->first_complete.sequence, point);
}

TEST_F(HistoryTest, ALostChunkMakesItsPartitionStaleUntilItIsTrimmed) {
  const LogChange upload = UploadIntact();
  ASSERT_EQ(Commit(upload), OkStatus());
  RoundCommit round = Round();
  round.changes[0].change.chunks_end = Offset(10);
  const int64_t source = Point(round).sequence;
  objects_.erase(Key(upload));
  Wait(20);
  EXPECT_THAT(broker().Health().message, testing::HasSubstr("topic trim first --partition 0 --offset 10`"));
  EXPECT_THAT(Point(Round()).stale,
              testing::ElementsAre(StalePartition{kFirst, StaleCause::kObjectUnusable}));
  EXPECT_EQ(journal().Restorable()->last_complete.sequence, -1);
  Points(1);
  LogChange trim = Change();
  trim.advance_start_to = Offset(10);
  ASSERT_EQ(Commit(trim), OkStatus());
  EXPECT_EQ(problem(), ArchiveProblem::kNone);
  const int64_t complete = Points(1).sequence;
  EXPECT_EQ(journal().Restorable()->last_complete.sequence, complete);
  // A reset brings the chunk back into use, and its cluster knows of the loss at once.
  Restore(source, options_.owner);
  EXPECT_TRUE(broker().Current()->unusable->begin()->second.in_use());
}

TEST_F(HistoryTest, SelectsAPointAgainOnceItsChunkIsRestored) {
  const int64_t before = Point(Round()).sequence;
  const LogChange upload = UploadIntact();
  ASSERT_EQ(Commit(upload), OkStatus());
  RoundCommit round = Round();
  round.changes[0].change.chunks_end = Offset(10);
  Point(round);
  const std::string original = objects_.at(Key(upload));
  objects_.erase(Key(upload));
  journal().Suspect({{kFirst, upload.append}});
  Wait(20);
  const RestorePoint marked = Point(Round());
  ASSERT_THAT(marked.stale, testing::ElementsAre(StalePartition{kFirst, StaleCause::kObjectUnusable}));
  round = Round();
  round.point.stale = {{kSecond, StaleCause::kOffline}};
  const int64_t last = Point(round).sequence;
  journal().Stop();
  // Only the user may give up the intact records that the older point lacks.
  EXPECT_THAT(Select({}).status().ToString(), testing::HasSubstr(Key(upload) + ". Recover them"));
  EXPECT_EQ(Select({.topic = "first"}).status().code(), kFailedPrecondition);
  EXPECT_EQ(Selected({.allow_partial = true}), last);
  EXPECT_EQ(Selected({.point = before}), before);
  objects_[Key(upload)] = std::string(original.size(), 'x');
  EXPECT_EQ(Select({}).status().code(), kFailedPrecondition);
  EXPECT_THAT(Select({.point = marked.sequence}).status().ToString(),
              testing::HasSubstr(Key(upload) + ". Recover them"));
  // A verification accepts the point, and even a quick one finds the known damage.
  EXPECT_EQ(Selected({.known_damage = KnownDamage::kIgnore}), marked.sequence);
  EXPECT_EQ(Verify(marked.sequence, {.read_known_damage = true}).status().code(), kDataLoss);

  objects_[Key(upload)] = original;
  EXPECT_EQ(Verify(marked.sequence, {.read_known_damage = true}).status(), OkStatus());
  // A list does not read the chunk, so it cannot notice the repair.
  EXPECT_EQ(Selected({.allow_partial = true, .known_damage = KnownDamage::kAssume}), last);
  EXPECT_EQ(Selected({}), marked.sequence);
  EXPECT_EQ(Selected({.topic = "first"}), last);
  EXPECT_TRUE(Select({.point = marked.sequence}).value().stale.empty());
  EXPECT_EQ(Select({.point = last}).status().code(), kFailedPrecondition);

  // The point keeps its mark after a controller has found the chunk intact.
  FailOver(/*notified=*/false);
  Wait(20);
  EXPECT_FALSE(Open().state().catalog.IsUnusable(*upload.append));
  EXPECT_EQ(Selected({}), marked.sequence);
  EXPECT_EQ(Selected({.allow_partial = true, .known_damage = KnownDamage::kAssume}), marked.sequence);
}

TEST_F(HistoryTest, KeepsTheLastCompletePointAndHeldPoints) {
  const int64_t expired = Points(1).sequence;
  const int64_t point = Points(20).sequence;
  Points(120, {{kFirst}});
  EXPECT_EQ(journal().Hold(expired).status().code(), kOutOfRange);
  EXPECT_EQ(journal().Restorable()->last_complete.sequence, point);
  PointHold hold = journal().Hold(point).value();
  Points(20);
  demands_.held_points = {point};
  hold = nullptr;
  FailOver();
  Points(20);
  EXPECT_EQ(Verify(point).status(), OkStatus());
  demands_ = {};
  Points(5);
  EXPECT_EQ(Verify(point).status().code(), kOutOfRange);
}

TEST_F(HistoryTest, WrongClocksAndSettingsDoNotShortenTheRetention) {
  const int64_t point = Points(1).sequence;
  host_.SetWallClock(absl::Hours(10'000));
  SetRetention(absl::Seconds(1));
  Points(20);
  SetRetention(std::nullopt);
  Wait(200);
  EXPECT_EQ(Verify(point).status(), OkStatus());
}

TEST_F(HistoryTest, OnlyALastingAbsenceOfTheBackupEndsTheWindow) {
  const int64_t point = Points(1).sequence;
  Points(100, {{kFirst}});
  SetRetention(std::nullopt);
  Wait(350);
  EXPECT_EQ(Verify(point).status(), OkStatus());
  Wait(900);
  EXPECT_EQ(objects_.size(), 5u);  // A commit, a checkpoint, their copies and the write check remain.
  SetRetention(absl::Hours(1));
  EXPECT_EQ(Verify(Points(1).sequence).status(), OkStatus());
}

TEST_F(HistoryTest, ALongWindowNeedsNoMoreRequests) {
  options_.delete_delay = absl::Hours(1);
  SetRetention(absl::Hours(100));
  Points(5100);
  bucket_.counts() = {};
  EXPECT_EQ(Open().points().size(), 5100u);
  EXPECT_LE(bucket_.counts().lists, 6);
  EXPECT_LT(bucket_.counts().gets, 400);
  bucket_.counts() = {};
  ASSERT_TRUE(TryRound(Round()).ok());
  EXPECT_LE(bucket_.counts().total(), 8);
}

TEST_F(HistoryTest, AResetFencesTheOwnerAndKeepsAllPoints) {
  Append();
  Append();
  RoundCommit round = Round();
  round.changes[0].change.chunks_end = Offset(10);
  const RestorePoint source = Point(round);
  Points(3);
  Node* const original = active_;
  Restore(source.sequence, "", source.time_ms);
  Wait(200);  // The silence of the owner changes nothing.
  EXPECT_THAT(broker().Health().message, testing::HasSubstr("take.over.from=a."));
  EXPECT_EQ(CauseOf(CheckReset(Open().state(), *demands_.reset)), ErrorCause::kTakeoverNeedsConsent);
  demands_.reset->take_over_from = "a";
  DeposeAtNextCommit();  // The controller fails between its reset and the confirmation of the anchor.
  Wait(20);
  EXPECT_EQ(AnchoredArchiveId(image()), "");
  FailOver();
  EXPECT_EQ(End(), 10);
  EXPECT_EQ(broker().Current()->Find(kFirst)->highest_end_offset, Offset(10));
  Point(Round());
  FailOver();
  EXPECT_EQ(Stored()->FindBackup(kSecond)->end_offset, Offset(20));
  Node* const restored = std::exchange(active_, original);
  EXPECT_FALSE(TryRound(Round()).ok());
  restored->journal->Stop();
  Wait(120);
  EXPECT_EQ(Open().points().size(), 5u);
  EXPECT_EQ(VerifyWindow(), OkStatus());

  Restore(source.sequence, "", source.time_ms);
  EXPECT_THAT(broker().Health().message, testing::HasSubstr("already been restored"));
  journal().Stop();
  Restore(Selected({}), "a+");
  EXPECT_EQ(problem(), ArchiveProblem::kNone);
  // The first restored cluster returns, and still has its request.
  options_.cluster_id = "c+";
  demands_.reset->take_over_from = options_.owner;
  StartOtherCluster(initial_, 3);
  EXPECT_EQ(problem(), ArchiveProblem::kForeignOwner);
}

TEST_F(HistoryTest, WithoutItsRuleAResetKeepsTheChunksFromAfterThePoint) {
  const WithoutRule without(RuleId::reset_cuts_chunks);
  Append();
  Append();
  RoundCommit round = Round();
  round.changes[0].change.chunks_end = Offset(10);
  const RestorePoint source = Point(round);
  journal().Stop();
  Restore(source.sequence, "a");
  EXPECT_EQ(Open().state().window.resets.size(), 1u);
  EXPECT_EQ(End(), 20);
}

TEST_F(HistoryTest, TheLatestPointIsNeverOneThatAResetHasUndone) {
  const RestorePoint good = Points(1);
  const RestorePoint bad = Points(2);
  Points(1);
  Restore(good.sequence, options_.owner);
  EXPECT_EQ(Selected({}), good.sequence);
  EXPECT_EQ(Selected({.topic = "first"}), good.sequence);
  EXPECT_EQ(Selected({.time_ms = bad.time_ms}), bad.sequence);
  Points(1, {{kFirst, StaleCause::kRestoring}});
  EXPECT_THAT(Select({}), FailsAndNamesPoint(kFailedPrecondition, good.sequence));
  Restore(bad.sequence, options_.owner);
  EXPECT_EQ(Selected({}), bad.sequence);
  const int64_t newest = Points(1).sequence;
  EXPECT_EQ(Selected({}), newest);
}

TEST_F(HistoryTest, LockedObjectsNeitherStopTheExpiryNorCauseConstantListings) {
  using object_store::SimOperation;
  options_.delete_delay = absl::Seconds(400);
  FailOver();
  int listings = 0;
  bucket_.faults().decide = [&](SimOperation operation, const std::string& key) {
    if (operation == SimOperation::kList && key == kPackPrefix) ++listings;
    const bool locked = operation == SimOperation::kDelete && !key.starts_with(kPackPrefix);
    return locked ? object_store::SimOutcome::kError : object_store::SimOutcome::kSuccess;
  };
  const RestorePoint expired = Points(150);
  Points(450);
  EXPECT_FALSE(Open().state().window.HasPoint(expired.sequence));
  EXPECT_FALSE(objects_.contains(PackKey(expired.metadata.pack)));
  EXPECT_LT(listings, 60);
  EXPECT_TRUE(broker().Health().only_maintenance);
  bucket_.faults().decide = nullptr;
  Points(50);
  EXPECT_EQ(problem(), ArchiveProblem::kNone);
}

TEST_F(HistoryTest, WritesNothingWhileTheMetadataIsBeingRestored) {
  demands_.metadata_incomplete = true;
  bucket_.counts() = {};
  FailOver();
  EXPECT_EQ(bucket_.counts().total(), 0);
  demands_ = {};
  PublishImage();
  Wait(5);
  EXPECT_TRUE(TryRound(Round()).ok());
}

TEST_F(HistoryTest, EveryPointInTheWindowStaysReadableAndNothingLeaks) {
  for (int seed = 0; seed < 3; ++seed) ASSERT_EQ(RunRandomHistory(seed), OkStatus());
  const auto older = objects_;
  image().topics.by_id.Erase(kFirst.topic_id);
  Points(150);
  for (const auto& [key, bytes] : older) EXPECT_TRUE(key == "write-check" || !objects_.contains(key)) << key;
  EXPECT_EQ(problem(), ArchiveProblem::kNone);
}

TEST_F(HistoryTest, TheRandomHistoryDetectsACollectionInsideTheWindow) {
  const WithoutRule without(RuleId::collect_outside_window);
  EXPECT_EQ(RunRandomHistory(0).code(), kDataLoss);
}

TEST_F(HistoryTest, TheRandomHistoryDetectsAnExpiredSourceOfAReset) {
  const WithoutRule without(RuleId::window_keeps_reset_source);
  EXPECT_EQ(RunRandomHistory(0).code(), kDataLoss);
}

}  // namespace
}  // namespace dohle::archive
