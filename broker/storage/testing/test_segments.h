// Defines a fixture for testing the parts of a log without a Log.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/storage/segment/segment_list.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_clock.h"
#include "lib/env/sim/sim_disk.h"
#include "lib/env/sim/sim_file_system.h"

namespace dohle::storage::testing {

// Provides an initially empty list of segments in the directory "/d/t-0" of a simulated disk.
class SegmentsFixture : public ::testing::Test {
 protected:
  SegmentsFixture() { EXPECT_TRUE(file_system_.CreateDirectories(directory_.path()).ok()); }

  // Appends `batch` to the active segment, and gives it an index entry unless it is the first one.
  void Append(std::string batch, int32_t epoch = 0) {
    ParsedBatches batches = ParsedBatches::Parse(batch).value();
    ASSERT_TRUE(batches.AssignOffsets(batch, end_, LeaderEpoch(epoch), std::nullopt).ok());
    ASSERT_TRUE(segments_.active().Append(batches, /*index_interval_bytes=*/0).ok());
    end_ = batches.headers.back().next_offset();
  }
  // Adds a sealed segment with one batch of one record for each of the timestamps.
  void AddSegment(const std::vector<int64_t>& timestamps_ms, int32_t epoch = 0) {
    ASSERT_TRUE(segments_.Create(end_, 0).ok());
    for (const int64_t timestamp_ms : timestamps_ms) Append(SimpleBatch(1, timestamp_ms), epoch);
    ASSERT_TRUE(segments_.active().Seal().ok());
  }
  std::string PathOf(int64_t base_offset, std::string_view suffix) const {
    return directory_.PlaceOf(Offset(base_offset)).Path(suffix);
  }
  // Overwrites bytes of an existing file.
  void Overwrite(const std::string& path, uint64_t position, std::string_view bytes) {
    ASSERT_TRUE(file_system_.Open(path, env::OpenMode::kReadWrite).value()->WriteAt(position, bytes).ok());
  }

  const uint64_t batch_bytes_ = SimpleBatch(1).size();  // The size of each batch from AddSegment().
  env::SimDisk disk_{1};
  StoppedClock clock_;
  env::SimFileSystem file_system_{disk_, clock_};
  PartitionDirectory directory_{file_system_, {"t", PartitionIndex(0)}, "/d/t-0"};
  SegmentList segments_{directory_};
  Offset end_{0};
};

}  // namespace dohle::storage::testing
