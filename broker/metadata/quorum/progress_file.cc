#include "broker/metadata/quorum/progress_file.h"

#include <utility>

#include "broker/raft/json_object.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"

namespace dohle::metadata {
namespace {

// Each slot has its own page, so that a torn write cannot affect the other one.
constexpr size_t kSlotDistance = 4096;
constexpr size_t kSlotBytes = 512;
constexpr size_t kSlotChecksumBytes = 9;

struct ProgressSlot {
  int64_t sequence = 0;
  QuorumProgress progress;
};

std::string SlotChecksum(std::string_view cluster_id, std::string_view body) {
  return fmt::format("{:08x}\n", Crc32c(body) ^ Crc32c(cluster_id));
}

// A slot has three lines: the checksum, a JSON object, and a copy of quorum-state that is padded with spaces.
std::string EncodeSlot(const ProgressSlot& slot, std::string_view cluster_id) {
  const LogProgress& log = slot.progress.log;
  std::string body =
      fmt::format(R"({{"sequence":{},"syncedOffset":{},"syncedEpoch":{},"committedOffset":{},"voters":{},)"
                  R"("otherVoters":{},"abstains":{:d}}})",
                  slot.sequence, log.synced.offset.value(), log.synced.epoch.value(), log.committed.value(),
                  log.voters, log.other_voters, slot.progress.abstains);
  body += '\n' + raft::FormatQuorumState(slot.progress.election, /*kraft_version=*/1);
  DOHLE_CHECK(kSlotChecksumBytes + body.size() < kSlotBytes);
  body.resize(kSlotBytes - kSlotChecksumBytes, ' ');
  body.back() = '\n';
  return SlotChecksum(cluster_id, body) + body;
}

std::optional<ProgressSlot> DecodeSlot(std::string_view bytes, std::string_view cluster_id) {
  if (bytes.size() != kSlotBytes) return std::nullopt;
  const std::string_view body = bytes.substr(kSlotChecksumBytes);
  if (!bytes.starts_with(SlotChecksum(cluster_id, body))) return std::nullopt;
  const std::string_view first_line = body.substr(0, body.find('\n'));
  const StatusOr<raft::JsonObject> json = raft::ParseJsonObject(first_line);
  const StatusOr<raft::ElectionState> election = raft::ParseQuorumState(body.substr(first_line.size()));
  if (!json.ok() || !election.ok()) return std::nullopt;
  const auto int64 = [&](const char* name) { return json->Int(name).value_or(0); };
  const auto int32 = [&](const char* name) { return static_cast<int32_t>(int64(name)); };
  const raft::OffsetAndEpoch synced{Offset(int64("syncedOffset")), LeaderEpoch(int32("syncedEpoch"))};
  const LogProgress log{synced, Offset(int64("committedOffset")), int32("voters"), int32("otherVoters")};
  return ProgressSlot{int64("sequence"), {log, *election, int64("abstains") != 0}};
}

}  // namespace

ProgressFile::ProgressFile(env::FileSystem& file_system, std::string_view log_dir, std::string cluster_id)
    : file_system_(file_system),
      path_(env::JoinPath(log_dir, "metadata-progress")),
      cluster_id_(std::move(cluster_id)) {}

StatusOr<std::optional<QuorumProgress>> ProgressFile::Load() {
  const MutexLock lock(mutex_);
  std::optional<QuorumProgress> newest;
  const StatusOr<std::string> bytes = file_system_.ReadFileToString(path_);
  if (absl::IsNotFound(bytes.status())) return newest;
  DOHLE_RETURN_IF_ERROR(bytes.status());
  for (size_t position = 0; position < bytes->size(); position += kSlotDistance) {
    const std::optional<ProgressSlot> slot = DecodeSlot(bytes->substr(position, kSlotBytes), cluster_id_);
    if (!slot || slot->sequence < next_sequence_) continue;
    next_sequence_ = slot->sequence + 1;
    newest = current_ = slot->progress;
  }
  return newest;
}

Status ProgressFile::Update(const std::function<void(QuorumProgress&)>& change) {
  const MutexLock lock(mutex_);
  QuorumProgress changed = current_;
  change(changed);
  if (changed == current_ && next_sequence_ > 0 && !last_write_failed_) return OkStatus();
  const Status written = WriteSlot(EncodeSlot({next_sequence_, changed}, cluster_id_));
  last_write_failed_ = !written.ok();
  DOHLE_RETURN_IF_ERROR(written);
  current_ = changed;
  ++next_sequence_;
  return OkStatus();
}

Status ProgressFile::WriteSlot(std::string_view slot) {
  if (next_sequence_ == 0)
    return file_system_.WriteFileAtomically(path_, fmt::format("{0:<{1}}{0}", slot, kSlotDistance));
  if (file_ == nullptr) {
    DOHLE_ASSIGN_OR_RETURN(file_, file_system_.Open(path_, env::OpenMode::kCreate));
  }
  DOHLE_RETURN_IF_ERROR(file_->WriteAt(next_sequence_ % 2 == 0 ? 0 : kSlotDistance, slot));
  return file_->Sync();
}

}  // namespace dohle::metadata
