#include "broker/storage/unverified_copy.h"

#include <algorithm>

#include "broker/storage/segment/whole_batch_reader.h"
#include "broker/storage/set_aside.h"
#include "lib/base/crc32c.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::storage {
namespace {

// The file starts with the CRC-32C of all later bytes.
constexpr size_t kUnverifiedCrcBytes = 4;
constexpr int16_t kUnverifiedVersion = 1;

std::string EncodeUnverified(const UnverifiedCopy& copy) {
  kafka::Writer writer;
  writer.Uint32(0);  // The CRC is filled in below.
  writer.Int16(kUnverifiedVersion);
  writer.WriteUuid(copy.topic_id);
  writer.Bool(copy.gaps_expected);
  for (const Offset offset : {copy.first_offset, copy.uploaded_end, copy.stable_end})
    writer.Varlong(offset.value());
  writer.Varlong(std::ssize(copy.segments));
  for (const UnverifiedCopy::Part& segment : copy.segments) {
    writer.Varlong(segment.base_offset.value());
    writer.Varlong(segment.end_offset.value());
    writer.Varlong(static_cast<int64_t>(segment.bytes));
  }
  writer.Varlong(std::ssize(copy.aborted));
  for (const AbortedTransactionEntry& entry : copy.aborted) {
    writer.Varlong(entry.producer_id.value());
    for (const Offset offset : {entry.first_offset, entry.last_offset, entry.last_stable_offset})
      writer.Varlong(offset.value());
  }
  std::string bytes = writer.Finish().bytes;
  kafka::StoreBigEndian<uint32_t>(bytes.data(), Crc32c(std::string_view(bytes).substr(kUnverifiedCrcBytes)));
  return bytes;
}

// Returns a default value if `bytes` is damaged.
UnverifiedCopy ParseUnverified(std::string_view bytes) {
  kafka::Reader reader(bytes);
  if (bytes.size() <= kUnverifiedCrcBytes || reader.Uint32() != Crc32c(bytes.substr(kUnverifiedCrcBytes)) ||
      reader.Int16() != kUnverifiedVersion)
    return {};
  UnverifiedCopy copy;
  copy.topic_id = reader.ReadUuid();
  copy.gaps_expected = reader.Bool();
  for (Offset* offset : {&copy.first_offset, &copy.uploaded_end, &copy.stable_end})
    *offset = Offset(reader.Varlong());
  for (int64_t left = reader.Varlong(); left > 0 && reader.ok(); --left)
    copy.segments.push_back(
        {Offset(reader.Varlong()), Offset(reader.Varlong()), static_cast<uint64_t>(reader.Varlong())});
  for (int64_t left = reader.Varlong(); left > 0 && reader.ok(); --left)
    copy.aborted.push_back({ProducerId(reader.Varlong()), Offset(reader.Varlong()), Offset(reader.Varlong()),
                            Offset(reader.Varlong())});
  return reader.ok() ? copy : UnverifiedCopy();
}

}  // namespace

std::string UnverifiedCopy::PathOf(const Part& segment) const {
  return env::JoinPath(directory, SegmentFileName(segment.base_offset, kLogSuffix));
}

Status MarkUnverified(Log& log, const std::string& directory, Offset uploaded_end) {
  UnverifiedCopy copy{.first_offset = log.local_start_offset(),
                      .uploaded_end = uploaded_end,
                      .stable_end = log.first_unstable_offset().value_or(log.log_end_offset()),
                      .gaps_expected = log.config().cleanup_compact || log.compaction().compacted};
  copy.topic_id = ReadPartitionMetadata(log.file_system(), log.directory()).value_or(TopicId());
  const SegmentList& segments = log.segments();
  for (const UndecidedRange& range : segments.undecided())
    copy.stable_end = std::min(copy.stable_end, range.first_offset);
  const auto collect = [&copy](const AbortedTransactionEntry& entry) {
    copy.aborted.push_back(entry);
    return true;
  };
  for (size_t i = 0; i < segments.size(); ++i) {
    Segment& segment = segments.at(i);
    copy.segments.push_back({segment.base_offset(), segments.EndOf(i, log.log_end_offset()), segment.size()});
    copy.stable_end = std::min(copy.stable_end, segment.lost_from().value_or(copy.stable_end));
    if (!segment.VisitAbortedTransactions(copy.first_offset, collect).ok())
      copy.stable_end = copy.first_offset;
  }
  return log.file_system().WriteFileAtomically(env::JoinPath(directory, kUnverifiedFile),
                                               EncodeUnverified(copy));
}

StatusOr<std::vector<UnverifiedCopy>> ListUnverifiedCopies(env::FileSystem& file_system,
                                                           const std::string& log_directory) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system.List(log_directory));
  std::vector<UnverifiedCopy> copies;
  for (const env::DirectoryEntry& entry : entries) {
    if (!entry.name.ends_with("-stray")) continue;
    const std::optional<PartitionDirectoryName> name = ParsePartitionDirectoryName(entry.name);
    const std::string path = env::JoinPath(log_directory, entry.name);
    if (!name || !file_system.Exists(env::JoinPath(path, kSettledFile))) continue;
    const StatusOr<std::string> bytes = file_system.ReadFileToString(env::JoinPath(path, kUnverifiedFile));
    if (!bytes.ok()) continue;
    UnverifiedCopy& copy = copies.emplace_back(ParseUnverified(*bytes));
    copy.directory = path;
    copy.partition = name->partition.partition;
    std::erase_if(copy.segments, [&](const UnverifiedCopy::Part& segment) {
      return !file_system.Exists(copy.PathOf(segment));
    });
  }
  return copies;
}

StatusOr<SegmentExport> ExportUnverified(env::FileSystem& file_system, const UnverifiedCopy& copy,
                                         const UnverifiedCopy::Part& segment, Offset from, Offset end) {
  DOHLE_CHECK(segment.base_offset <= from && from < end && end <= segment.end_offset);
  const std::string path = copy.PathOf(segment);
  if (end > copy.stable_end) return DataLossError("{} lacks records or the outcome of a transaction", path);
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, file_system.Open(path, env::OpenMode::kReadOnly));
  WholeBatchReader reader(*file, 0, segment.bytes);
  reader.ConfirmLargeLengths();
  uint64_t start = 0, limit = 0;
  while (limit < segment.bytes) {
    DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader.Next());
    if (batch.empty()) return DataLossError("{} is damaged at position {}", path, limit);
    const BatchHeader header = DecodeBatchHeader(batch.data());
    if (header.base_offset >= end) break;
    limit = reader.position();
    if (header.next_offset() <= from) start = limit;
  }
  SegmentExport exported{from, end, {std::move(file), start, limit - start}, copy.gaps_expected};
  for (const AbortedTransactionEntry& entry : copy.aborted) {
    if (entry.first_offset < end && entry.last_offset >= from) exported.aborted.push_back(entry);
  }
  return exported;
}

}  // namespace dohle::storage
