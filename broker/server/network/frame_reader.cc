#include "broker/server/network/frame_reader.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/server/network/limits.h"
#include "broker/server/network/memory_account.h"
#include "lib/base/reallocate.h"
#include "lib/kafka/endian.h"

namespace dohle::server {
namespace {

constexpr size_t kFrameSizeBytes = 4;
// The size of a read while memory is short, and the smallest step by which a buffer grows.
constexpr size_t kMinReadBytes = 1024;

// Returns an explanation if the first four bytes of a stream belong to a well-known protocol.
std::optional<std::string_view> ExplainOtherProtocol(std::string_view start) {
  if (start.starts_with("\x16\x03")) {
    return "The client started a TLS (SSL) handshake, but this listener is not encrypted. Set "
           "security.protocol=PLAINTEXT in the client.";
  }
  for (const char* method : {"GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI", "PATC", "CONN", "PRI "}) {
    if (start != method) continue;
    return "The client sent an HTTP request, but this listener serves the Kafka protocol. Metrics and health "
           "probes are served on metrics.port.";
  }
  if (start == "PROX" || start == "\r\n\r\n") {
    return "The client sent a PROXY protocol header, which is not supported. Disable the PROXY protocol in "
           "the load balancer.";
  }
  return std::nullopt;
}

Status ConnectionEnded() { return UnavailableError("The connection failed or ended inside a request."); }

// All connections of a thread share this buffer. The caller must copy its content out before the next suspension, after
// which the event loop may run on another thread.
std::span<char> ThreadChunk() {
  thread_local std::array<char, kReadChunkBytes> chunk;
  return chunk;
}

}  // namespace

Frame::Frame(Frame&& other) noexcept
    : data_(std::move(other.data_)),
      size_(std::exchange(other.size_, 0)),
      charged_bytes_(std::exchange(other.charged_bytes_, 0)),
      account_(other.account_) {}

Frame& Frame::operator=(Frame&& other) noexcept {
  std::swap(data_, other.data_);
  std::swap(size_, other.size_);
  std::swap(charged_bytes_, other.charged_bytes_);
  std::swap(account_, other.account_);
  return *this;
}

void Frame::Grow(size_t bytes) {
  size_ += bytes;
  charged_bytes_ += bytes;
  // For a large buffer, realloc remaps the pages instead of copying them.
  data_.reset(static_cast<char*>(Reallocate(data_.release(), std::max<size_t>(size_, 1))));
}

void Frame::Free(size_t kept_bytes) {
  data_ = nullptr;
  size_ = 0;
  if (kept_bytes >= charged_bytes_) return;
  account_->Release(std::exchange(charged_bytes_, kept_bytes) - kept_bytes);
}

FrameReader::FrameReader(env::Connection& connection, size_t max_frame_bytes, MemoryAccount& account,
                         std::string received)
    : connection_(connection),
      configured_max_bytes_(max_frame_bytes),
      max_frame_bytes_(max_frame_bytes),
      account_(account),
      buffered_(std::move(received)) {}

void FrameReader::Consume(size_t bytes) {
  consumed_ += bytes;
  if (consumed_ < buffered_.size()) return;
  // An idle connection holds no buffer. Assigning an empty string would keep the capacity.
  std::string().swap(buffered_);
  consumed_ = 0;
  UpdateBufferCharge();
}

void FrameReader::UpdateBufferCharge() {
  const size_t now = buffered_.empty() ? 0 : buffered_.capacity();
  const size_t before = std::exchange(buffer_charge_bytes_, now);
  if (now > before) account_.Charge(now - before);
  if (now < before) account_.Release(before - now);
}

std::optional<Frame> FrameReader::TryBeginFrame(std::string_view bytes) {
  if (bytes.size() <= kFrameSizeBytes) return std::nullopt;
  const std::string_view start = bytes.substr(kFrameSizeBytes);
  const size_t size = kafka::LoadBigEndian<uint32_t>(bytes.data());
  if (size < start.size() || size > std::min(max_frame_bytes_, kMaxMediumRequestBytes) ||
      !account_.TryChargeAhead(size))
    return std::nullopt;
  Frame frame(account_);
  frame.Grow(size);
  start.copy(frame.writable().data(), start.size());
  return frame;
}

Status FrameReader::InvalidSize(int32_t size) const {
  if (const auto explanation = ExplainOtherProtocol(unconsumed().substr(0, kFrameSizeBytes)))
    return Status(StatusCode::kUnimplemented, std::string(*explanation));
  return InvalidArgumentError(
      "The client announced a request of {} bytes, but the size must be between 1 and {} "
      "({}).",
      size, max_frame_bytes_, limited_ ? "the limit during SASL authentication" : "socket.request.max.bytes");
}

env::Task<StatusOr<Frame>> FrameReader::ReadBufferedFrame(size_t size) {
  const size_t buffered_bytes = std::min(size, unconsumed().size() - kFrameSizeBytes);
  Frame frame(account_);
  size_t first_step = size;
  if (size > kMaxMediumRequestBytes || !account_.TryChargeAhead(size)) {
    first_step = std::min(size, std::max(buffered_bytes, kMinReadBytes));
    const bool charged = co_await account_.ChargeForRequest(first_step, size, size);
    if (!charged) co_return ConnectionEnded();
  }
  frame.Grow(first_step);
  unconsumed().copy(frame.writable().data(), buffered_bytes, kFrameSizeBytes);
  Consume(kFrameSizeBytes + buffered_bytes);
  if (buffered_bytes == size) co_return std::move(frame);
  co_return co_await FinishFrame(std::move(frame), buffered_bytes, size);
}

env::Task<StatusOr<Frame>> FrameReader::FinishFrame(Frame frame, size_t filled, size_t size) {
  while (filled < size) {
    if (filled == frame.bytes().size()) {
      const size_t step = std::min(size - filled, filled);
      const bool charged = co_await account_.ChargeForRequest(step, size, size - filled);
      if (!charged) co_return ConnectionEnded();
      frame.Grow(step);
    }
    const std::span<char> space = frame.writable().subspan(filled);
    const env::IoResult got = connection_.TryRead(space.data(), space.size());
    if (got.kind == env::IoResult::Kind::kWouldBlock) {
      // With TLS, librdkafka writes a request in several pieces, and some versions use Nagle's algorithm.
      connection_.AcknowledgeNow();
      account_.BeginWait(MemoryAccount::Wait::kInput);
      co_await env::Readable{&connection_};
      continue;
    }
    if (got.kind != env::IoResult::Kind::kDone) co_return ConnectionEnded();
    filled += got.bytes;
    account_.AddProgress(MemoryAccount::Wait::kInput, got.bytes);
  }
  co_return std::move(frame);
}

env::Task<StatusOr<Frame>> FrameReader::Next() {
  while (unconsumed().size() < kFrameSizeBytes) {
    const std::span<char> chunk = ThreadChunk();
    const size_t max_bytes = limited_ || account_.memory_is_short() ? kMinReadBytes : chunk.size();
    const env::IoResult got = connection_.TryRead(chunk.data(), max_bytes);
    if (got.kind == env::IoResult::Kind::kWouldBlock) {
      waited_ = true;
      if (!buffered_.empty()) {
        connection_.AcknowledgeNow();
        account_.BeginWait(MemoryAccount::Wait::kInput);
      }
      co_await env::Readable{&connection_};
      continue;
    }
    if (got.kind == env::IoResult::Kind::kEndOfStream && buffered_.empty())
      co_return absl::OutOfRangeError("The client closed the connection.");
    if (got.kind != env::IoResult::Kind::kDone) co_return ConnectionEnded();
    if (std::optional<Frame> begun =
            buffered_.empty() ? TryBeginFrame({chunk.data(), got.bytes}) : std::nullopt) {
      const size_t size = begun->bytes().size();
      if (size == got.bytes - kFrameSizeBytes) co_return *std::move(begun);
      StatusOr<Frame> frame = co_await FinishFrame(*std::move(begun), got.bytes - kFrameSizeBytes, size);
      account_.EndRequest();
      co_return std::move(frame);
    }
    buffered_.erase(0, std::exchange(consumed_, 0));
    buffered_.append(chunk.data(), got.bytes);
    UpdateBufferCharge();
  }
  const int32_t size = kafka::LoadBigEndian<int32_t>(unconsumed().data());
  if (size == 0 && allow_empty_) {
    Consume(kFrameSizeBytes);
    account_.EndRequest();
    co_return Frame(account_);
  }
  if (size <= 0 || static_cast<size_t>(size) > max_frame_bytes_) co_return InvalidSize(size);
  StatusOr<Frame> frame = co_await ReadBufferedFrame(static_cast<size_t>(size));
  account_.EndRequest();
  co_return std::move(frame);
}

}  // namespace dohle::server
