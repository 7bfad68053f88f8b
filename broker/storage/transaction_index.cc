#include "broker/storage/transaction_index.h"

#include "lib/kafka/writer.h"

namespace dohle::storage {
namespace {

constexpr size_t kEntryBytes = 34;

std::string EncodeEntry(const AbortedTransactionEntry& entry) {
  kafka::Writer writer(kEntryBytes);
  writer.Int16(0);
  writer.Int64(entry.producer_id.value());
  for (const Offset offset : {entry.first_offset, entry.last_offset, entry.last_stable_offset})
    writer.Int64(offset.value());
  return writer.Finish().bytes;
}

AbortedTransactionEntry DecodeEntry(const char* entry) {
  const auto field = [entry](size_t i) { return kafka::LoadBigEndian<int64_t>(entry + 2 + 8 * i); };
  return {ProducerId(field(0)), Offset(field(1)), Offset(field(2)), Offset(field(3))};
}

}  // namespace

StatusOr<std::vector<AbortedTransactionEntry>> ReadTransactionIndex(const SegmentPlace& place) {
  const std::string path = place.Path(kTransactionIndexSuffix);
  std::vector<AbortedTransactionEntry> entries;
  auto content = place.file_system->ReadFileToString(path);
  if (content.status().code() == StatusCode::kNotFound) return entries;
  if (!content.ok()) return content.status();
  if (content->size() % kEntryBytes != 0)
    return MakeStatus(StatusCode::kDataLoss, "{} ends within an entry", path);
  for (size_t at = 0; at < content->size(); at += kEntryBytes) {
    const char* entry = content->data() + at;
    if (const auto version = kafka::LoadBigEndian<int16_t>(entry); version != 0)
      return MakeStatus(StatusCode::kDataLoss, "{} has an entry with the unsupported version {}", path,
                        version);
    entries.push_back(DecodeEntry(entry));
  }
  return entries;
}

Status AppendToTransactionIndex(const SegmentPlace& place, const AbortedTransactionEntry& entry,
                                std::shared_ptr<env::File>& file) {
  if (file == nullptr) {
    DOHLE_ASSIGN_OR_RETURN(
        file, place.file_system->Open(place.Path(kTransactionIndexSuffix), env::OpenMode::kCreate));
  }
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  // If a full disk has left an incomplete last entry, it is overwritten.
  return file->WriteAt(size - size % kEntryBytes, EncodeEntry(entry));
}

Status TruncateTransactionIndex(const SegmentPlace& place, Offset offset) {
  const std::string path = place.Path(kTransactionIndexSuffix);
  auto file = place.file_system->Open(path, env::OpenMode::kReadWrite);
  if (file.status().code() == StatusCode::kNotFound) return OkStatus();
  if (!file.ok()) return file.status();
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, (*file)->Size());
  uint64_t keep = 0;
  char entry[kEntryBytes];
  while (keep + kEntryBytes <= size) {
    DOHLE_ASSIGN_OR_RETURN(const size_t read, (*file)->ReadAt(keep, entry, sizeof(entry)));
    if (read != sizeof(entry) || DecodeEntry(entry).last_offset >= offset) break;
    keep += kEntryBytes;
  }
  if (keep == 0) return place.file_system->Remove(path);
  if (keep == size) return OkStatus();
  DOHLE_RETURN_IF_ERROR((*file)->Truncate(keep));
  return (*file)->Sync();
}

}  // namespace dohle::storage
