#include "broker/storage/registry/future_log.h"

#include <string>
#include <utility>

#include "broker/storage/tiered/remote_prefix.h"
#include "lib/base/check.h"

namespace dohle::storage {
namespace {

// The copy is flushed after this many bytes, so that the final sync, which holds the lane, is short.
constexpr uint64_t kFlushBytes = 16 << 20;

}  // namespace

StatusOr<FutureLog::Chunk> FutureLog::Next(Log& current, bool may_block) {
  DOHLE_CHECK(current.partition() == log_->partition() && &current != log_.get());
  Chunk chunk;
  chunk.current_start = current.local_start_offset();
  chunk.truncate_to = truncate_to_;
  ReadOptions read;
  read.offset = std::max(std::min(log_->log_end_offset(), truncate_to_), chunk.current_start);
  read.max_bytes = kChunkBytes;
  read.upper_bound = current.log_end_offset();
  read.may_block = may_block;
  if (current.has_remote_prefix() && read.offset == chunk.current_start) {
    // The transaction indexes of the copy depend on the transactions that began in the remote records.
    if (!may_block) return UnavailableError("the producer snapshot must be read");
    DOHLE_ASSIGN_OR_RETURN(RemotePrefix prefix, current.PrefixBelow(read.offset));
    chunk.prefix = std::make_shared<const RemotePrefix>(std::move(prefix));
  }
  DOHLE_ASSIGN_OR_RETURN(ReadResult found, current.Read(read));
  const Segment& active = current.segments().active();
  chunk.last = found.segment_base_offset == active.base_offset() &&
               found.position + found.records.length >= active.size();
  chunk.records = std::move(found.records);
  truncate_to_ = Offset(INT64_MAX);
  return chunk;
}

void FutureLog::FinishCopy(const Chunk& chunk, const Outcome& copied) {
  if (!copied.ok()) OnTruncation(chunk.truncate_to);
  progress_ = {log_->log_end_offset(), std::min(log_->recovery_point(), truncate_to_), log_->size_bytes()};
}

FutureLog::Outcome FutureLog::Copy(const Chunk& chunk, int64_t now_ms) {
  Outcome copied = Write(chunk, now_ms);
  if (copied.ok() && (chunk.last || log_->unflushed_bytes() >= kFlushBytes))
    copied.future = log_->Flush(now_ms);
  return copied;
}

FutureLog::Outcome FutureLog::Write(const Chunk& chunk, int64_t now_ms) {
  if (log_->log_end_offset() > chunk.truncate_to) {
    if (Status cut = log_->TruncateTo(chunk.truncate_to); !cut.ok()) return {OkStatus(), cut};
  }
  DOHLE_CHECK(log_->log_end_offset() <= chunk.truncate_to);
  const StatusOr<std::string> records = ReadIntoMemory(chunk.records);
  if (!records.ok()) return {records.status(), OkStatus()};
  Status appended = Append(*records, chunk, now_ms);
  const bool corrupt =
      absl::IsInvalidArgument(appended) || (absl::IsDataLoss(appended) && !env::IsDeviceFailure(appended));
  return corrupt ? Outcome{appended, OkStatus()} : Outcome{OkStatus(), appended};
}

Status FutureLog::Append(std::string_view records, const Chunk& chunk, int64_t now_ms) {
  // The log start offset may be in the middle of a batch, but the first segment of the copy must start at
  // that batch's base offset.
  Offset begin = chunk.current_start;
  if (records.size() >= kBatchHeaderBytes)
    begin = std::min(begin, DecodeBatchHeader(records.data()).base_offset);
  const Offset end = log_->log_end_offset();
  // The copy starts at `begin` if it is still empty, or if retention has deleted records that it has not
  // copied yet.
  const bool begins = log_->size_bytes() == 0 || end < chunk.current_start;
  if (begins && chunk.prefix != nullptr) {
    DOHLE_RETURN_IF_ERROR(log_->RestartAfter(*chunk.prefix));
  } else if (begins && end != begin) {
    DOHLE_RETURN_IF_ERROR(log_->TruncateFullyAndStartAt(begin));
  }
  for (const std::string& path : log_->TakeDeletedFiles())
    DOHLE_RETURN_IF_ERROR(log_->file_system().Remove(path));
  if (records.empty()) return OkStatus();
  DOHLE_RETURN_IF_ERROR(log_->AppendReplicated({records.data(), records.size()}, now_ms).status());
  // The copy's producer state is only kept small here. Replace() exchanges it for that of the current log.
  log_->OnHighWatermark(log_->log_end_offset());
  log_->ExpireProducers(now_ms);
  return OkStatus();
}

FutureLog::Outcome FutureLog::CopyRest(Log& current, int64_t now_ms) {
  for (uint64_t copied = 0; copied <= kMaxFinalCopyBytes;) {
    const StatusOr<Chunk> chunk = Next(current, /*may_block=*/true);
    if (!chunk.ok()) return {chunk.status(), OkStatus()};
    const Outcome written = Write(*chunk, now_ms);
    FinishCopy(*chunk, written);
    if (!written.ok()) return written;
    copied += chunk->records.length;
    if (!chunk->last) continue;
    if (log_->log_end_offset() == current.log_end_offset()) return {};
    // An old version of Kafka has compacted away the last offsets of the current log, so the copy ends
    // earlier. The move has to wait for the next record, because the new log would otherwise assign those
    // offsets again.
    break;
  }
  return {OkStatus(),
          MakeStatus(StatusCode::kAborted, "{} has too much uncopied data to finish the move in one step",
                     ToString(current.partition()))};
}

FutureLog::Outcome FutureLog::Replace(std::unique_ptr<Log>& current, const Uuid& unique, int64_t now_ms) {
  Outcome done = CopyRest(*current, now_ms);
  if (!done.ok()) return done;
  done.future = log_->CopyMetadataFrom(*current);
  if (done.ok()) done.future = log_->Flush(now_ms);
  if (!done.ok()) return done;
  // The current log is deleted next, so the copy must be durable.
  DOHLE_CHECK(log_->recovery_point() == current->log_end_offset());
  const std::string future_path = log_->directory();
  const std::string current_path = current->directory();
  const std::string removed =
      RenamedPartitionDirectory(current_path, current->partition(), PartitionDirectoryKind::kDelete, unique);
  // The old directory is durably renamed first, because a broker cannot start if two directories have the
  // name of the same partition.
  done.current = current->RenameDurably(removed);
  if (done.ok()) {
    done.future =
        log_->RenameDurably(env::JoinPath(env::ParentPath(future_path), ToString(current->partition())));
    if (done.ok()) {
      log_->SwapProducers(*current);
      std::swap(current, log_);
      return done;
    }
    (void)log_->RenameDirectory(future_path);
  }
  const Status back = current->RenameDurably(current_path);
  if (back.ok()) return done;
  // The next start deletes a directory with this name, so the log must go offline before it accepts more
  // records.
  done.current = env::MarkDeviceFailure(
      DataLossError("cannot rename {} back to {}: {}", removed, current_path, Message(back)));
  return done;
}

}  // namespace dohle::storage
