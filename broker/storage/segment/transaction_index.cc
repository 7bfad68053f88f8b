#include "broker/storage/segment/transaction_index.h"

#include <algorithm>

#include "broker/storage/segment/transaction_index_format.h"
#include "lib/base/crc32c.h"

namespace dohle::storage {
namespace {

// Calls `visit` for the entries [first, end) of `file` until it returns false.
Status VisitEntries(const env::File& file, const std::string& path, uint64_t first, uint64_t end,
                    AbortedVisitor visit) {
  constexpr uint64_t kEntriesPerRead = 120;
  char buffer[kEntriesPerRead * kAbortedEntryBytes];
  for (; first < end; first += kEntriesPerRead) {
    const auto bytes = static_cast<size_t>(std::min(kEntriesPerRead, end - first) * kAbortedEntryBytes);
    DOHLE_ASSIGN_OR_RETURN(const size_t read, file.ReadAt(first * kAbortedEntryBytes, buffer, bytes));
    if (read != bytes) return DataLossError("{} ends within an entry", path);
    for (const char* entry = buffer; entry < buffer + bytes; entry += kAbortedEntryBytes) {
      if (const auto version = kafka::LoadBigEndian<int16_t>(entry); version != 0)
        return DataLossError("{} has an entry with the unsupported version {}", path, version);
      if (!visit(DecodeAbortedEntry(entry))) return OkStatus();
    }
  }
  return OkStatus();
}

StatusOr<Offset> MarkerOffsetAt(const env::File& file, const std::string& path, uint64_t index) {
  Offset marker;
  const auto keep_marker = [&marker](const AbortedTransactionEntry& entry) {
    marker = entry.last_offset;
    return true;
  };
  DOHLE_RETURN_IF_ERROR(VisitEntries(file, path, index, index + 1, keep_marker));
  return marker;
}

}  // namespace

StatusOr<Offset> VisitTransactionIndex(const SegmentPlace& place, Offset from, bool allow_partial,
                                       AbortedVisitor visit) {
  const std::string path = place.Path(kTransactionIndexSuffix);
  const auto file = place.file_system->Open(path, env::OpenMode::kReadOnly);
  if (file.status().code() == StatusCode::kNotFound) return kNoOffset;
  if (!file.ok()) return file.status();
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, (*file)->Size());
  if (size % kAbortedEntryBytes != 0 && !allow_partial) return DataLossError("{} ends within an entry", path);
  const uint64_t count = size / kAbortedEntryBytes;
  if (count == 0) return kNoOffset;
  uint64_t first = 0;
  for (uint64_t end = count; first < end;) {
    const uint64_t middle = first + (end - first) / 2;
    DOHLE_ASSIGN_OR_RETURN(const Offset marker, MarkerOffsetAt(**file, path, middle));
    if (marker < from) {
      first = middle + 1;
    } else {
      end = middle;
    }
  }
  DOHLE_RETURN_IF_ERROR(VisitEntries(**file, path, first, count, visit));
  return MarkerOffsetAt(**file, path, count - 1);
}

Status AppendToTransactionIndex(const SegmentPlace& place, const AbortedTransactionEntry& entry,
                                std::shared_ptr<env::File>& file) {
  if (file == nullptr) {
    DOHLE_ASSIGN_OR_RETURN(
        file, place.file_system->Open(place.Path(kTransactionIndexSuffix), env::OpenMode::kCreate));
  }
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  // If a full disk has left an incomplete last entry, it is overwritten.
  return file->WriteAt(size - size % kAbortedEntryBytes, EncodeAbortedEntry(entry));
}

Status TruncateTransactionIndex(const SegmentPlace& place, Offset offset) {
  const std::string path = place.Path(kTransactionIndexSuffix);
  auto file = place.file_system->Open(path, env::OpenMode::kReadWrite);
  if (file.status().code() == StatusCode::kNotFound) return OkStatus();
  if (!file.ok()) return file.status();
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, (*file)->Size());
  uint64_t keep = size - size % kAbortedEntryBytes;
  // The search runs backwards, because a crash can only have damaged the end, for example by leaving zeros there.
  // A marker follows its records, so such an entry is implausible.
  char bytes[kAbortedEntryBytes];
  for (; keep > 0; keep -= kAbortedEntryBytes) {
    DOHLE_ASSIGN_OR_RETURN(const size_t read,
                           (*file)->ReadAt(keep - kAbortedEntryBytes, bytes, sizeof(bytes)));
    if (read != sizeof(bytes)) continue;
    const AbortedTransactionEntry entry = DecodeAbortedEntry(bytes);
    if (entry.first_offset < entry.last_offset && entry.last_offset < offset) break;
  }
  if (keep == 0) return place.file_system->Remove(path);
  if (keep == size) return OkStatus();
  DOHLE_RETURN_IF_ERROR((*file)->Truncate(keep));
  return (*file)->Sync();
}

FileDigest ExtendDigest(const FileDigest& digest, const AbortedTransactionEntry& entry) {
  return {digest.bytes + kAbortedEntryBytes, Crc32cExtend(digest.crc, EncodeAbortedEntry(entry))};
}

StatusOr<FileDigest> ReadTransactionIndexDigest(const SegmentPlace& place) {
  const auto bytes = place.file_system->ReadFileToString(place.Path(kTransactionIndexSuffix), UINT64_MAX);
  if (absl::IsNotFound(bytes.status())) return FileDigest();
  if (!bytes.ok()) return bytes.status();
  return FileDigest{bytes->size(), Crc32c(*bytes)};
}

Status ShortenTransactionIndex(const SegmentPlace& place, uint64_t bytes) {
  const auto file = place.file_system->Open(place.Path(kTransactionIndexSuffix), env::OpenMode::kReadWrite);
  if (!file.ok()) return absl::IsNotFound(file.status()) ? OkStatus() : file.status();
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, (*file)->Size());
  return size > bytes ? (*file)->Truncate(bytes) : OkStatus();
}

}  // namespace dohle::storage
