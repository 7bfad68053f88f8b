#include "broker/storage/segment/index_file.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "broker/storage/segment/sparse_index.h"
#include "broker/storage/testing/test_directory.h"
#include "broker/storage/testing/test_segments.h"
#include "lib/env/posix/posix_file_system.h"

namespace dohle::storage {
namespace {

// A file for which a non-blocking read stops at the next page boundary, as if only one page were cached.
class PagedFile : public env::File {
 public:
  explicit PagedFile(std::unique_ptr<env::File> file) : file_(std::move(file)) {}

  StatusOr<size_t> ReadAt(uint64_t position, char* buffer, size_t n) const override {
    return file_->ReadAt(position, buffer, n);
  }
  StatusOr<size_t> ReadAtIfCached(uint64_t position, char* buffer, size_t n) const override {
    return file_->ReadAt(position, buffer, std::min<size_t>(n, 4096 - position % 4096));
  }
  using env::File::WriteAt;
  Status WriteAt(uint64_t position, std::span<const std::string_view> parts) override {
    return file_->WriteAt(position, parts);
  }
  Status Truncate(uint64_t size) override { return file_->Truncate(size); }
  StatusOr<uint64_t> Size() const override { return file_->Size(); }
  Status Sync() override { return file_->Sync(); }

 private:
  const std::unique_ptr<env::File> file_;
};

class PagedFileSystem : public env::PosixFileSystem {
 public:
  StatusOr<std::unique_ptr<env::File>> Open(const std::string& path, env::OpenMode mode) override {
    DOHLE_ASSIGN_OR_RETURN(std::unique_ptr<env::File> file, env::PosixFileSystem::Open(path, mode));
    return std::make_unique<PagedFile>(std::move(file));
  }
};

OffsetPosition EntryOf(int i) { return {Offset(100 + 10 * i), static_cast<uint32_t>(50 * i)}; }

// The index consists of written entries, Kafka's preallocated zeros, and entries that are still buffered.
TEST(IndexFileTest, FindsWrittenAndBufferedEntries) {
  testing::TestDirectory directory;
  PagedFileSystem files;
  constexpr int kPending = 40;
  for (const int written : {0, 1, 511, 512, 513, 3000}) {
    SegmentPlace place{&files, &directory.path(), Offset(100), ""};
    SparseIndex<OffsetPosition> made;
    ASSERT_TRUE(made.Create(place).ok());
    for (int i = 1; i <= written; ++i) made.Add(place, EntryOf(i));
    ASSERT_TRUE(made.Write(place).ok());
    ASSERT_TRUE((*made.Open(place))->Truncate(64 * 1024).ok());
    SparseIndex<OffsetPosition> index;
    ASSERT_TRUE(index.Load(place).ok());
    for (int i = written + 1; i <= written + kPending; ++i) index.Add(place, EntryOf(i));
    for (const bool may_block : {true, false}) {
      place.may_block = may_block;
      for (int i = 0; i <= written + kPending; ++i) {
        ASSERT_EQ(*index.LastWhere(
                      place, [i](OffsetPosition entry) { return entry.offset <= EntryOf(i).offset + 9; }),
                  EntryOf(i))
            << written;
        ASSERT_EQ(
            *index.LastWhere(
                place, [i](OffsetPosition entry) { return entry.position <= EntryOf(i).position + 49; }),
            EntryOf(i))
            << written;
      }
    }
  }
}

class IndexSearchTest : public testing::SegmentsFixture {
 protected:
  static constexpr int kEntries = 20'000;

  IndexSearchTest() {
    EXPECT_TRUE(index_.Create(place_).ok());
    for (int i = 1; i <= kEntries; ++i) index_.Add(place_, EntryOf(i));
    EXPECT_TRUE(index_.Write(place_).ok());
  }
  StatusOr<OffsetPosition> Search(int i) {
    return index_.LastWhere(place_, [i](OffsetPosition entry) { return entry.offset <= EntryOf(i).offset; });
  }

  const SegmentPlace place_ = directory_.PlaceOf(Offset(100));
  SparseIndex<OffsetPosition> index_;
};

TEST_F(IndexSearchTest, ASequentialReaderNeedsOneReadForEachSearch) {
  ASSERT_TRUE(Search(1).ok());
  for (int i = 256; i <= kEntries; i += 256) {
    for (const int wanted : {i, i - 1}) {
      const int second_read_fails = disk_.AddFault({.op = env::DiskOp::kRead, .skip = 1});
      ASSERT_EQ(Search(wanted).value_or(OffsetPosition()), EntryOf(wanted)) << wanted;
      disk_.RemoveFault(second_read_fails);
    }
  }
}

TEST_F(IndexSearchTest, TheResultDoesNotDependOnThePreviousSearch) {
  const std::vector<int> entries = {0,       1, 7, 8, 9, 503, 504, 505, 513, 10'000, 10'504, kEntries - 1,
                                    kEntries};
  for (const int previous : entries) {
    for (const int wanted : entries) {
      ASSERT_TRUE(Search(previous).ok());
      ASSERT_EQ(*Search(wanted), EntryOf(wanted)) << previous << " " << wanted;
    }
  }
  index_.Rewind(10'000);
  EXPECT_EQ(*Search(kEntries), EntryOf(10'000));
}

}  // namespace
}  // namespace dohle::storage
