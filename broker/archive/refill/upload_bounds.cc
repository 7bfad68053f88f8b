#include "broker/archive/refill/upload_bounds.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::archive {
namespace {

// The file starts with the CRC-32C of all later bytes.
constexpr size_t kUploadBoundsCrcBytes = 4;
constexpr int16_t kUploadBoundsVersion = 0;
// A crash of the only replica raises the leader epoch twice: once when the partition loses its leader, and
// once when the replica is elected again. If the epoch has grown by more than that, a process that did not
// update this file may have led in between, so the recorded bound proves nothing.
constexpr int64_t kEpochsOfOneCrash = 2;

// Returns nothing for a file that is damaged or has another version.
std::vector<UploadBound> ParseUploadBounds(std::string_view bytes) {
  kafka::Reader reader(bytes);
  if (bytes.size() <= kUploadBoundsCrcBytes ||
      reader.Uint32() != Crc32c(bytes.substr(kUploadBoundsCrcBytes)) ||
      reader.Int16() != kUploadBoundsVersion)
    return {};
  std::vector<UploadBound> bounds;
  while (!reader.empty()) {
    bounds.push_back({{reader.ReadUuid(), PartitionIndex(reader.Varint())},
                      LeaderEpoch(reader.Varint()),
                      Offset(reader.Varlong()),
                      Offset(reader.Varlong())});
  }
  if (!reader.ok()) bounds.clear();
  return bounds;
}

// Returns the new content of the file.
StatusOr<std::string> ReplaceUploadBounds(env::FileSystem& files, const std::string& path,
                                          std::string bytes) {
  if (!bytes.empty()) {
    const Status written = files.WriteFileAtomically(path, bytes);
    if (written.ok()) return bytes;
    // If the file cannot be written, remove it and continue. An error would stop the uploads, which may be
    // needed to free a full disk.
    log::LimitedWarning("refill",
                        "After a crash, the partitions with one replica will wait for the bucket: {}",
                        Message(written));
  }
  DOHLE_RETURN_IF_ERROR(files.Remove(path));
  DOHLE_RETURN_IF_ERROR(files.SyncDirectory(env::ParentPath(path)));
  return std::string();
}

}  // namespace

UploadBound BoundOf(const LogChange& change) {
  const Offset start = change.advance_start_to.value_or(Offset(0));
  return {change.partition, change.leader_epoch, start, change.append ? change.append->end_offset : start};
}

UploadBound BoundOf(const BackupChange& change) {
  return {change.partition, change.leader_epoch, change.start_offset, change.end_offset};
}

UploadBounds::UploadBounds(env::Env& env, const std::string& directory)
    : env_(env), path_(env::JoinPath(directory, kUploadBoundsFile)) {
  StatusOr<std::string> bytes = env.file_system.ReadFileToString(path_);
  if (absl::IsNotFound(bytes.status())) return;
  // If the file is unreadable, set `stored_` to a placeholder, so that the next Store() replaces or removes
  // it. Otherwise a later start might be able to read its outdated bounds.
  stored_ = bytes.ok() ? *std::move(bytes) : "unreadable";
  for (const UploadBound& bound : ParseUploadBounds(stored_)) entries_[bound.partition] = {bound, true};
}

UploadBounds::Entry& UploadBounds::Merge(const UploadBound& bound) {
  Entry& entry = entries_[bound.partition];
  // A new leader epoch starts with a new bound. The log may be shorter than in the earlier epoch, because it
  // can lose records that were never uploaded.
  if (entry.bound.leader_epoch < bound.leader_epoch) entry = {bound};
  entry.bound.start = std::max(entry.bound.start, bound.start);
  entry.bound.end = std::max(entry.bound.end, bound.end);
  return entry;
}

void UploadBounds::Raise(const UploadBound& upload) { Merge(upload); }

void UploadBounds::Begin(const UploadBound& log) {
  Entry& entry = Merge(log);
  if (entry.bound.leader_epoch == log.leader_epoch) entry.begun = true;
}

bool UploadBounds::HasBegun(const PartitionId& partition, LeaderEpoch leader_epoch) const {
  const auto found = entries_.find(partition);
  return found != entries_.end() && found->second.begun && found->second.bound.leader_epoch == leader_epoch;
}

void UploadBounds::Prune(const metadata::MetadataImage& image) {
  std::erase_if(entries_, [&](const auto& entry) {
    const metadata::TopicImage* topic = image.topics.Find(entry.first.topic_id);
    const auto* partition = topic == nullptr ? nullptr : topic->Partition(entry.first.index);
    return partition == nullptr || partition->replicas.size() != 1;
  });
}

std::string UploadBounds::Encode() const {
  if (std::ranges::none_of(entries_, [](const auto& entry) { return entry.second.begun; })) return "";
  kafka::Writer writer;
  writer.Uint32(0);  // The CRC is filled in below.
  writer.Int16(kUploadBoundsVersion);
  for (const auto& [id, entry] : entries_) {
    if (!entry.begun) continue;
    writer.WriteUuid(id.topic_id);
    writer.Varint(id.index.value());
    writer.Varint(entry.bound.leader_epoch.value());
    writer.Varlong(entry.bound.start.value());
    writer.Varlong(entry.bound.end.value());
  }
  std::string bytes = writer.Finish().bytes;
  DOHLE_CHECK(bytes.size() > kUploadBoundsCrcBytes);
  kafka::StoreBigEndian<uint32_t>(bytes.data(),
                                  Crc32c(std::string_view(bytes).substr(kUploadBoundsCrcBytes)));
  return bytes;
}

env::Task<Status> UploadBounds::Store() {
  while (const auto ended = write_ended_) co_await ended->SleepFor(absl::InfiniteDuration());
  std::string bytes = Encode();
  if (bytes == stored_) co_return OkStatus();
  write_ended_ = std::make_shared<env::StopSignal>();
  auto replace = [&files = env_.file_system, path = path_, bytes = std::move(bytes)] {
    return ReplaceUploadBounds(files, path, bytes);
  };
  const StatusOr<std::string> content =
      co_await env::RunBlocking<StatusOr<std::string>>(env_.blocking_pool, std::move(replace));
  DOHLE_CHECK(write_ended_ != nullptr);
  stored_ = content.ok() ? *content : "unknown";
  std::exchange(write_ended_, nullptr)->Stop();
  co_return content.status();
}

bool UploadBounds::Covers(const PartitionId& partition, const replica::ObservedLog& log) const {
  const auto found = entries_.find(partition);
  if (found == entries_.end() || !found->second.begun) return false;
  const UploadBound& bound = found->second.bound;
  const int64_t epochs = int64_t{log.leader_epoch.value()} - bound.leader_epoch.value();
  // An empty log that starts above the recorded start offset proves nothing. Its offsets may only be the
  // result of lost segment files.
  const bool emptied = log.log_start == log.log_end && log.log_start > bound.start;
  return epochs > 0 && epochs <= kEpochsOfOneCrash && log.start_is_certain && !emptied &&
         log.log_end >= bound.end;
}

}  // namespace dohle::archive
