#include "broker/storage/time_index.h"

#include "broker/storage/big_endian.h"

namespace dohle::storage {

namespace {

TimestampOffset DecodeTime(const SegmentPlace& place, const char* entry) {
  return {LoadBig<int64_t>(entry), place.base_offset + LoadBig<int32_t>(entry + 8)};
}

}  // namespace

StatusOr<TimestampOffset> TimeIndex::Entry(const SegmentPlace& place, uint64_t i) {
  char buffer[kEntryBytes];
  DOHLE_ASSIGN_OR_RETURN(const std::string_view bytes, file_.Entry(place, i, buffer));
  return DecodeTime(place, bytes.data());
}

StatusOr<TimestampOffset> TimeIndex::Lookup(const SegmentPlace& place, int64_t timestamp_ms) {
  const auto belongs = [&](std::string_view entry) {
    return DecodeTime(place, entry.data()).timestamp_ms <= timestamp_ms;
  };
  DOHLE_ASSIGN_OR_RETURN(const IndexFile::Prefix prefix, file_.FindPrefix(place, belongs));
  return prefix.count == 0 ? TimestampOffset{-1, place.base_offset} : DecodeTime(place, prefix.last.data());
}

StatusOr<TimestampOffset> TimeIndex::Last(const SegmentPlace& place) {
  if (file_.count() == 0) return TimestampOffset{-1, place.base_offset};
  return Entry(place, file_.count() - 1);
}

StatusOr<TimestampOffset> TimeIndex::LastBelow(const SegmentPlace& place, Offset offset) {
  const auto below = [&](std::string_view entry) { return DecodeTime(place, entry.data()).offset < offset; };
  DOHLE_ASSIGN_OR_RETURN(const IndexFile::Prefix prefix, file_.FindPrefix(place, below));
  return prefix.count == 0 ? TimestampOffset{-1, place.base_offset} : DecodeTime(place, prefix.last.data());
}

Status TimeIndex::MaybeAppend(const SegmentPlace& place, TimestampOffset entry) {
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset last, Last(place));
  if (entry.timestamp_ms <= last.timestamp_ms) return OkStatus();
  char bytes[kEntryBytes];
  StoreBig<int64_t>(bytes, entry.timestamp_ms);
  StoreBig<int32_t>(bytes + 8, static_cast<int32_t>(entry.offset - place.base_offset));
  file_.Append({bytes, kEntryBytes});
  return OkStatus();
}

Status TimeIndex::Truncate(const SegmentPlace& place, Offset offset) {
  const auto stays = [&](std::string_view entry) { return DecodeTime(place, entry.data()).offset < offset; };
  DOHLE_ASSIGN_OR_RETURN(const IndexFile::Prefix prefix, file_.FindPrefix(place, stays));
  return file_.Truncate(place, prefix.count);
}

}  // namespace dohle::storage
