// Applies every kind of damage to every file of a log directory, and compares the loaded log with an intact copy.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>
#include <random>

#include "broker/storage/repair/segment_repair.h"
#include "broker/storage/repair/segment_verifier.h"
#include "broker/storage/retention.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_directory.h"
#include "broker/storage/testing/test_replica.h"
#include "lib/base/log.h"
#include "lib/kafka/control_record.h"
#include "tests/support/test_scale.h"

namespace dohle::storage {
namespace {

constexpr const char* kManifestPath = "/d/dohle-log-manifest";

class LogDamageTest : public ::testing::Test {
 protected:
  LogDamageTest() { log::SetLevel(log::Level::kError); }
  ~LogDamageTest() override { log::SetLevel(level_); }

  int64_t Draw(size_t limit) { return static_cast<int64_t>(random_() % limit); }

  std::string NextBatch(int step) {
    const int64_t producer = Draw(3) - 1;
    if (producer >= 0 && Draw(5) < 2) {
      kafka::BatchOptions options;
      options.producer_id = ProducerId(producer);
      options.producer_epoch = ProducerEpoch(0);
      return kafka::EndTransactionBatch(options, /*commit=*/Draw(3) == 0, 0, 2000 + 10 * step);
    }
    testing::TestBatch batch{.attributes = static_cast<int16_t>(producer < 0 ? 0 : kafka::kTransactionalBit),
                             .producer_id = ProducerId(producer),
                             .producer_epoch = ProducerEpoch(0),
                             .base_sequence = 0};
    for (int64_t i = Draw(3); i >= 0; --i)
      batch.records.push_back(
          {.key = std::to_string(Draw(20)), .value = "v", .timestamp_ms = 2000 + 10 * step});
    return testing::Encode(batch);
  }

  // Writes a log with transactions, leader changes, deletions and flushes. Fills `older_` and `image_`.
  void GenerateHistory(StopKind stop) {
    auto replica = std::make_unique<TestReplica>(DiskImage(), compacted_, random_());
    const bool flushes = Draw(4) > 0;
    int epoch = 0;
    older_.clear();
    for (int step = 0; step < 45; ++step) {
      Log& log = *replica->log;
      if (Draw(8) == 0) epoch += 1 + static_cast<int>(Draw(2));
      std::string batch = NextBatch(step);
      ASSERT_TRUE(log.Append(batch, AppendOrigin::kCoordinator, LeaderEpoch(epoch), 0).ok());
      if (Draw(25) == 0) {
        ASSERT_TRUE(log.AdvanceLogStartOffset(Offset(step / 2)).ok() &&
                    log.ApplyRetention(0, replica->end()).ok());
      }
      if (flushes && Draw(8) == 0) DOHLE_CHECK(log.Flush(0).ok());
      if (flushes && Draw(6) == 0) replica->Checkpoint();
      if (compacted_ && step == 30) replica->Compact();
      if (step % 13 == 2) older_.push_back(replica->Image());
      if (!flushes || step != 20) continue;
      older_.push_back(replica->Stop(StopKind::kClean));
      replica = std::make_unique<TestReplica>(older_.back(), compacted_, random_());
    }
    true_start_ = replica->log->log_start_offset();
    true_end_ = replica->end();
    image_ = replica->Stop(stop);
    peer_ = std::make_unique<TestReplica>(image_, compacted_);
    ASSERT_TRUE(peer_->status.ok()) << peer_->status;
    ASSERT_TRUE(peer_->missing.empty());
    ASSERT_EQ(peer_->claims_clean, stop == StopKind::kClean);
    ASSERT_TRUE(stop == StopKind::kPowerLoss || peer_->end() == true_end_);
  }

  // Checks what read_committed consumers receive. `may_refuse` allows errors and reported gaps.
  void CheckReads(TestReplica& replica, bool may_refuse) {
    for (Offset offset = true_start_; offset < std::min(replica.end(), peer_->StableEnd());) {
      const std::string first = peer_->ReadCommitted(offset).first;
      if (first.empty()) break;
      const BatchHeader header = DecodeBatchHeader(first.data());
      const auto [batch, aborted] = replica.ReadCommitted(header.last_offset());
      offset = header.next_offset();
      if (batch == first) {
        ASSERT_EQ(aborted, peer_->ReadCommitted(header.last_offset()).second) << header.base_offset.value();
        continue;
      }
      // A segment from before the compaction has more records in the same batches.
      if (compacted_ && !batch.empty() && DecodeBatchHeader(batch.data()).next_offset() == offset) continue;
      ASSERT_TRUE(may_refuse) << "offset " << header.base_offset.value() << " is not served";
      const auto covers = [&](const Damage& lost) {
        return lost.first_offset < offset && offset <= lost.end_offset;
      };
      ASSERT_TRUE(batch.empty() || flipped_batch_ || std::ranges::any_of(replica.missing, covers))
          << "offset " << header.base_offset.value() << " is skipped silently";
    }
  }

  // Reads the log as a consumer does until the first damage that the consumer or the broker can notice.
  void CheckConsumer(TestReplica& replica) {
    for (Offset next = true_start_; next < replica.end();) {
      const auto read =
          replica.log->Read({.offset = next, .max_bytes = 1 << 20, .upper_bound = replica.end()});
      if (!read.ok() || (read->irregularity && !compacted_) || !replica.missing.empty()) return;
      const std::string bytes = testing::ReadSlice(read->records);
      const Offset requested = next;
      for (kafka::BatchCursor cursor(bytes); const auto batch = cursor.Next(); next = batch->next_offset()) {
        if (!batch->CrcMatches()) return;
        ASSERT_EQ(batch->base_offset().value(),
                  DecodeBatchHeader(peer_->Read(next).data()).base_offset.value());
      }
      if (next == requested) return;
    }
  }

  void CheckTimestamps(TestReplica& replica) {
    LogConfig config;
    config.retention_ms = 0;
    for (int64_t now_ms = 1995; now_ms < 2460; now_ms += Scaled(40, 10)) {
      const auto first_kept = [&](const Log& log) {
        const LogOffsets offsets(log.log_start_offset(), replica.end(), replica.end(), 0);
        const size_t deleted =
            PlanRetention(log.segments(), offsets, config, now_ms, replica.end())->segments;
        return std::max(true_start_,
                        deleted == 0 ? Offset(0) : log.segments().EndOf(deleted - 1, replica.end()));
      };
      ASSERT_LE(first_kept(*replica.log), first_kept(*peer_->log)) << "retention at " << now_ms;
      const auto search = [&](Log& log) {
        const auto found = log.OffsetForTimestamp(now_ms, replica.end()).value();
        return found ? found->offset : kNoOffset;
      };
      ASSERT_EQ(search(*replica.log), search(*peer_->log)) << "search for " << now_ms;
    }
  }

  void Repair(TestReplica& replica, Offset offset) {
    const auto repair = SegmentRepair::Start(*replica.log, offset, compacted_, 0).value();
    while (!repair->done()) {
      ASSERT_TRUE(repair->Step(1 << 20).ok());
      const std::optional<Offset> needed = repair->needed_offset();
      ASSERT_TRUE(!needed || repair->Offer(peer_->Read(*needed)).value()) << "repair of " << needed->value();
    }
    ASSERT_TRUE(repair->Install(*replica.log).ok());
  }

  // Does what a follower does with the help of the repairer and the scrubber.
  void RestoreFromPeer(TestReplica& replica) {
    Log& log = *replica.log;
    const Offset start = peer_->log->log_start_offset();
    if (replica.end() <= start && start < peer_->end())
      DOHLE_CHECK(log.TruncateFullyAndStartAt(
                         std::min(start, DecodeBatchHeader(peer_->Read(start).data()).base_offset))
                      .ok());
    while (replica.end() < peer_->end() && start < peer_->end())
      ASSERT_TRUE(log.AppendReplicated(peer_->Read(std::max(replica.end(), start)), 0).ok());
    ASSERT_TRUE(log.AdvanceLogStartOffset(std::min(start, replica.end())).ok());
    for (const Damage& lost : replica.missing) {
      if (lost.end_offset <= log.log_start_offset()) continue;
      ASSERT_NO_FATAL_FAILURE(Repair(replica, std::max(lost.first_offset, log.log_start_offset())));
    }
    for (Offset from = log.log_start_offset(); flipped_batch_ && from < replica.end();) {
      const auto verifier = SegmentVerifier::Start(log, {from, compacted_, true}).value();
      while (!verifier->done()) ASSERT_TRUE(verifier->Step(1 << 20).ok());
      from = verifier->end_offset();
      if (const std::optional<Damage> damage = verifier->Finish(log).value()) {
        ASSERT_NO_FATAL_FAILURE(Repair(replica, damage->first_offset));
      }
    }
    ASSERT_TRUE(log.SaveDamage({}).ok());
  }

  // Checks that every batch of the damaged image is still in the log or has been set aside.
  void CheckNothingDiscarded(const DiskImage& before, const DiskImage& after) {
    const auto contains = [](const DiskImage& image, const std::string& batch) {
      return std::ranges::any_of(image, [&](const auto& file) {
        return file.first.ends_with(kLogSuffix) && file.second.find(batch) != std::string::npos;
      });
    };
    for (Offset offset = true_start_; offset < peer_->end();) {
      std::string batch = peer_->Read(offset);
      batch.resize(static_cast<size_t>(DecodeBatchHeader(batch.data()).size()));
      ASSERT_TRUE(contains(after, batch) || !contains(before, batch))
          << "offset " << offset.value() << " is discarded";
      offset = DecodeBatchHeader(batch.data()).next_offset();
    }
  }

  // `loses_batches` is false if only derived files are damaged.
  void Check(const DiskImage& damaged, bool loses_batches) {
    ++combinations_;
    TestReplica replica(damaged, compacted_);
    ASSERT_TRUE(replica.status.ok()) << replica.status;
    ASSERT_FALSE(replica.stray &&
                 (replica.claims_clean || (peer_->claims_clean && damaged.contains(kManifestPath))));
    ASSERT_LE(replica.log->log_start_offset(), true_start_);
    // Without the manifest, nothing can verify the high watermark or the cleaner offset.
    ASSERT_TRUE(!damaged.contains(kManifestPath) ||
                (replica.high_watermark <= true_end_ && replica.cleaned_to <= peer_->cleaned_to));
    // An older version can contain records that the power failure has destroyed in the intact copy.
    ASSERT_LE(replica.end(), true_end_);
    if (replica.end() > peer_->end() && peer_->end() < true_end_ && !flipped_batch_) return;
    ASSERT_TRUE(replica.end() == peer_->end() || (loses_batches && replica.end() < peer_->end()))
        << replica.end().value();
    ASSERT_FALSE(replica.claims_clean && peer_->claims_clean &&
                 (replica.end() < peer_->end() || !replica.missing.empty()));
    if (replica.end() > true_start_) {
      ASSERT_EQ(replica.log->latest_epoch(), peer_->log->EpochForOffset(replica.end() - 1));
    }
    ASSERT_NO_FATAL_FAILURE(CheckNothingDiscarded(damaged, replica.Image()));
    ASSERT_NO_FATAL_FAILURE(CheckReads(replica, loses_batches));
    if (flipped_batch_) CheckConsumer(replica);
    if (!loses_batches) {
      if (replica.log->log_start_offset() == peer_->log->log_start_offset()) CheckTimestamps(replica);
      return;
    }
    SCOPED_TRACE("after a restart");
    TestReplica restarted(replica.Stop(Draw(2) == 0 ? StopKind::kClean : StopKind::kKill), compacted_);
    ASSERT_TRUE(restarted.status.ok()) << restarted.status;
    ASSERT_NO_FATAL_FAILURE(CheckReads(restarted, /*may_refuse=*/true));
    SCOPED_TRACE("after the repair");
    ASSERT_NO_FATAL_FAILURE(RestoreFromPeer(restarted));
    CheckReads(restarted, /*may_refuse=*/false);
  }

  // Replaces the files whose paths start with `prefix` by those of `source`, and checks the result with and
  // without the manifest.
  void Replace(const std::string& prefix, const DiskImage& source, const std::string& description) {
    if (HasFailure()) return;
    SCOPED_TRACE(prefix + " is " + description);
    const bool several = prefix.ends_with('/') || prefix.ends_with('.');
    const auto matches = [&](const auto& file) {
      return several ? file.first.starts_with(prefix) : file.first == prefix;
    };
    DiskImage damaged = image_;
    std::erase_if(damaged, matches);
    std::ranges::copy_if(source, std::inserter(damaged, damaged.end()), matches);
    if (damaged == image_) return;
    const bool loses_batches = several || prefix.ends_with(kLogSuffix);
    Check(damaged, loses_batches);
    // Only the manifest can always distinguish a loss from compaction.
    if (compacted_ && loses_batches) return;
    SCOPED_TRACE("without the manifest");
    if (!HasFailure() && !several && !flipped_batch_ && damaged.erase(kManifestPath) > 0)
      Check(damaged, loses_batches);
  }

  // Returns true if it may be impossible to notice a change at `position` of a segment. This holds for base
  // offsets in a compacted log, and for leader epochs near the ends of an epoch that no checkpoint covers.
  bool IsUndetectable(const std::string& segment, size_t position) {
    const auto epochs = image_.find("/d/t-0/leader-epoch-checkpoint");
    const bool has_epochs = epochs != image_.end() && ParseEpochCheckpoint(epochs->second).ok();
    for (size_t at = 0; at + kBatchHeaderBytes <= segment.size() && at <= position;) {
      const BatchHeader header = DecodeBatchHeader(segment.data() + at);
      if (!header.plausible()) break;
      if (position == at + 7) return header.base_offset < peer_->cleaned_to;
      if (position >= at + 12 && position < at + 16)
        return (!has_epochs || header.next_offset() > peer_->log->recovery_point()) &&
               (header.next_offset() + 3 >= peer_->end() ||
                peer_->log->EpochForOffset(header.base_offset - 4) !=
                    peer_->log->EpochForOffset(header.next_offset() + 3));
      at += static_cast<size_t>(header.size());
    }
    return false;
  }

  void DamageFile(const std::string& path, const std::string& content) {
    const bool is_segment = path.ends_with(kLogSuffix);
    Replace(path, {}, "removed");
    for (const DiskImage& older : older_) {
      if (older.contains(path)) Replace(path, older, "replaced by an older version");
    }
    if (content.empty()) return;
    // The second size removes whole entries or batches.
    size_t entry_bytes = path.ends_with(kTransactionIndexSuffix) ? 34 : path.ends_with(kIndexSuffix) ? 8 : 12;
    if (is_segment && content.size() >= kBatchHeaderBytes)
      entry_bytes = static_cast<size_t>(DecodeBatchHeader(content.data()).size());
    for (const size_t size : {size_t{0}, entry_bytes, static_cast<size_t>(Draw(content.size()))})
      Replace(path, {{path, content.substr(0, size)}}, fmt::format("shortened to {} bytes", size));
    if (is_segment) Replace(path.substr(0, path.size() - 3), {}, "removed with its indexes");
    flipped_batch_ = is_segment;
    for (int flips = is_segment ? Scaled(8, 40) : Scaled(1, 6); flips > 0; --flips) {
      const auto position = static_cast<size_t>(Draw(content.size()));
      const int64_t bit = Draw(8);
      if (is_segment && IsUndetectable(content, position)) continue;
      std::string flipped = content;
      flipped[position] = static_cast<char>(flipped[position] ^ (1 << bit));
      Replace(path, {{path, flipped}}, fmt::format("changed in bit {} of byte {}", bit, position));
    }
    flipped_batch_ = false;
  }

  void DamageEverything(StopKind stop) {
    for (const uint64_t seed : SimulationSeeds(2, 40)) {
      if (HasFailure()) break;
      SCOPED_TRACE(fmt::format("DOHLE_SEED={}", seed));
      random_.seed(seed);
      compacted_ = seed % 2 == 0;
      ASSERT_NO_FATAL_FAILURE(GenerateHistory(stop));
      for (const auto& [path, content] : image_) {
        if (!path.ends_with(kDeletedSuffix)) DamageFile(path, content);
      }
      Replace("/d/t-0/", {}, "removed");
      Replace("/d/t-0/", {{"/d/t-0/dohle-unrelated", ""}}, "emptied");
      for (const DiskImage& older : older_) {
        Replace("/d/t-0/", older, "replaced by an older version");
        Replace("/d/.kafka_cleanshutdown", older, "restored");
      }
      if (HasFailure()) PrintImage();
    }
    fmt::print("Checked {} damaged directories.\n", combinations_);
  }

  void PrintImage() const {
    for (const auto& [path, content] : image_) {
      if (!path.ends_with(kLogSuffix)) continue;
      size_t position = 0;
      for (kafka::BatchCursor cursor(content); const auto batch = cursor.Next(); position += batch->size())
        fmt::print("{} at {}: offsets {} to {}, epoch {}, producer {}{}\n", path, position,
                   batch->base_offset().value(), batch->last_offset().value(),
                   batch->partition_leader_epoch().value(), batch->producer_id().value(),
                   batch->is_control() ? ", marker" : "");
    }
    for (const auto& [path, content] : image_)
      fmt::print("{}: {} bytes {}\n", path, content.size(),
                 path.ends_with("checkpoint") ? ::testing::PrintToString(content) : "");
  }

  const log::Level level_ = log::CurrentLevel();
  std::mt19937_64 random_;
  bool compacted_ = false;
  bool flipped_batch_ = false;  // True if the damage is a flipped bit in a segment.
  int combinations_ = 0;
  Offset true_start_;  // The offsets of the log just before it was stopped.
  Offset true_end_;
  std::vector<DiskImage> older_;
  DiskImage image_;
  std::unique_ptr<TestReplica> peer_;  // It was loaded from the undamaged image.
};

// Returns a cleanly stopped log whose batches have the given timestamps.
DiskImage ImageWithTimestamps(const std::vector<int64_t>& timestamps) {
  TestReplica replica({}, /*compacted=*/false);
  for (const int64_t timestamp_ms : timestamps) {
    std::string batch = testing::SimpleBatch(1, timestamp_ms);
    DOHLE_CHECK(replica.log->Append(batch, AppendOrigin::kClient, LeaderEpoch(0), 0).ok());
  }
  return replica.Stop(StopKind::kClean);
}

TEST_F(LogDamageTest, RetentionKeepsANewRecordThatTheTimeIndexHasLost) {
  DiskImage image = ImageWithTimestamps({100, 100, 100, 9000, 100, 100, 100, 100});
  image.at("/d/t-0/00000000000000000000.timeindex").resize(TimestampOffset::kBytes);
  TestReplica replica(image, /*compacted=*/false);
  replica.config->retention_ms = 1000;
  EXPECT_EQ(replica.log->ApplyRetention(5000, replica.end()).value(), 0);
  EXPECT_EQ(replica.log->ApplyRetention(11'000, replica.end()).value(), 1);
}

TEST_F(LogDamageTest, TheLogOfADeletedTopicIsNotAdopted) {
  DiskImage image = ImageWithTimestamps({100});
  image.at("/d/t-0/partition.metadata") = EncodePartitionMetadata(TopicId(6, 6));
  EXPECT_FALSE(TestReplica(image, /*compacted=*/false).stray);
  image.at(kManifestPath) = ImageWithTimestamps({200}).at(kManifestPath);
  const TestReplica replica(image, /*compacted=*/false);
  EXPECT_TRUE(replica.stray);
  EXPECT_FALSE(replica.claims_clean);
}

TEST_F(LogDamageTest, ASegmentFromBeforeTheCompactionExposesNoAbortedRecord) {
  constexpr const char* kFirstSegment = "/d/t-0/00000000000000000000.log";
  TestReplica original({}, /*compacted=*/true);
  original.config->segment_bytes = 100;
  for (std::string batch :
       {testing::ProducerBatchOf(1, 0, 0, 1, true), testing::MarkerBatch(1, 0, /*abort=*/true),
        testing::ProducerBatchOf(1, 0, 1, 1, true), testing::MarkerBatch(1, 0, /*abort=*/false)})
    ASSERT_TRUE(original.log->Append(batch, AppendOrigin::kCoordinator, LeaderEpoch(0), 0).ok());
  const std::string uncompacted = original.Image().at(kFirstSegment);
  // The second round drops the entry of the transaction index, because the aborted batch was removed.
  original.Compact();
  ASSERT_TRUE(original.log->Roll(0).ok());
  original.config->segment_bytes = 50;
  original.Compact();
  DiskImage image = original.Stop(StopKind::kClean);
  image.at(kFirstSegment) = uncompacted;
  EXPECT_EQ(TestReplica(image, /*compacted=*/true).ReadCommitted(Offset(0)), std::pair(uncompacted, true));
}

// Apache Kafka updates neither the manifest nor the marker of the first segment.
TEST_F(LogDamageTest, ChangesByApacheKafkaAreNotDamage) {
  for (const uint64_t seed : Seeds(10, 200)) {
    SCOPED_TRACE(fmt::format("DOHLE_SEED={}", seed));
    random_.seed(seed);
    compacted_ = seed % 2 == 0;
    ASSERT_NO_FATAL_FAILURE(GenerateHistory(StopKind::kClean));
    for (const DiskImage& older : older_) {
      const auto is_ours = [](const auto& file) { return file.first.find("/dohle-") != std::string::npos; };
      std::erase_if(image_, is_ours);
      std::ranges::copy_if(older, std::inserter(image_, image_.end()), is_ours);
      TestReplica replica(image_, compacted_);
      ASSERT_TRUE(replica.claims_clean && replica.missing.empty());
      ASSERT_EQ(replica.log->log_start_offset(), true_start_);
      CheckReads(replica, /*may_refuse=*/false);
    }
  }
}

TEST_F(LogDamageTest, AfterACleanStop) { DamageEverything(StopKind::kClean); }
TEST_F(LogDamageTest, AfterAKill) { DamageEverything(StopKind::kKill); }
TEST_F(LogDamageTest, AfterAPowerLoss) { DamageEverything(StopKind::kPowerLoss); }

TEST(LogKeysTest, TheManifestVouchesOnlyForTheRecordsThatItDescribes) {
  const auto append = [](TestReplica& replica, int32_t epoch, bool has_key) {
    const testing::TestBatch batch{.records = {{has_key ? "key" : "", "value"}}};
    std::string bytes = testing::Assemble(batch, testing::EncodeRecords(batch));
    ASSERT_TRUE(replica.log->Append(bytes, AppendOrigin::kClient, LeaderEpoch(epoch), 5000, has_key).ok());
  };
  TestReplica first({}, false);
  append(first, 0, false);
  append(first, 0, false);
  const DiskImage keyless = first.Stop(StopKind::kClean);
  for (const Offset kept : {Offset(2), Offset(1)}) {
    TestReplica restarted(keyless, false);
    EXPECT_EQ(restarted.log->HasKeys(), false);
    EXPECT_EQ(restarted.log->history().arrivals.Of(1).value().time_ms, 5000);
    ASSERT_TRUE(restarted.log->TruncateTo(kept).ok());
    append(restarted, 1, true);
    DiskImage keyed = restarted.Stop(StopKind::kClean);
    EXPECT_EQ(TestReplica(keyed, false).log->HasKeys(), true);
    // Apache Kafka appends and replaces records without updating the manifest.
    keyed[kManifestPath] = keyless.at(kManifestPath);
    EXPECT_EQ(TestReplica(keyed, false).log->HasKeys(), std::nullopt);
  }
}

}  // namespace
}  // namespace dohle::storage
