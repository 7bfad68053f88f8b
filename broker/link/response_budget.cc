#include "broker/link/response_budget.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "lib/env/executor.h"
#include "lib/kafka/endian.h"

namespace dohle::link {
namespace {

// Other executors release charges too, so a response that does not fit asks again after this time.
constexpr absl::Duration kBudgetPollInterval = absl::Milliseconds(20);

}  // namespace

class ResponseBudget::LimitedConnection final : public env::Connection {
 public:
  LimitedConnection(std::shared_ptr<ResponseBudget> budget, std::unique_ptr<env::Connection> inner)
      : budget_(std::move(budget)), inner_(std::move(inner)) {}

  env::IoResult TryRead(char* buffer, size_t n) override {
    if (inner_->closed()) return {};
    while (unread_bytes_ == 0 && prefix_bytes_ < prefix_.size()) {
      const env::IoResult got =
          inner_->TryRead(prefix_.data() + prefix_bytes_, prefix_.size() - prefix_bytes_);
      if (got.kind != env::IoResult::Kind::kDone) return got;
      prefix_bytes_ += got.bytes;
    }
    if (unread_bytes_ == 0 && !Admit()) return {env::IoResult::Kind::kWouldBlock};
    env::IoResult got{env::IoResult::Kind::kDone, std::min(n, prefix_bytes_)};
    if (prefix_bytes_ > 0) {
      std::copy_n(prefix_.end() - static_cast<ptrdiff_t>(prefix_bytes_), got.bytes, buffer);
      prefix_bytes_ -= got.bytes;
    } else {
      got = inner_->TryRead(buffer, std::min(n, unread_bytes_));
    }
    if (got.kind == env::IoResult::Kind::kDone) unread_bytes_ -= got.bytes;
    if (unread_bytes_ == 0) charge_ = nullptr;
    return got;
  }
  void WhenReadable(std::coroutine_handle<> waiter) override {
    if (unread_bytes_ > 0 || prefix_bytes_ < prefix_.size()) return inner_->WhenReadable(waiter);
    // This also ends the wait soon after Close().
    executor().RunAfter(kBudgetPollInterval, [waiter] { waiter.resume(); });
  }
  void Close() override {
    inner_->Close();
    charge_ = nullptr;
  }

  env::IoResult TryWrite(std::span<const std::string_view> parts) override { return inner_->TryWrite(parts); }
  env::IoResult TrySend(const env::FileSlice& slice, uint64_t done) override {
    return inner_->TrySend(slice, done);
  }
  void WhenWritable(std::coroutine_handle<> waiter) override { inner_->WhenWritable(waiter); }
  bool closed() const override { return inner_->closed(); }
  const env::Endpoint& peer() const override { return inner_->peer(); }
  env::Executor& executor() override { return inner_->executor(); }

 private:
  // Begins the response whose size is in `prefix_`, unless it must wait.
  bool Admit() {
    const size_t size = kafka::LoadBigEndian<uint32_t>(prefix_.data());
    if (size > kFreeResponseBytes && size <= budget_->limit_bytes_) {
      charge_ = budget_->TryTake(size);
      if (charge_ == nullptr) return false;
    }
    unread_bytes_ = prefix_.size() + size;
    return true;
  }

  const std::shared_ptr<ResponseBudget> budget_;
  const std::unique_ptr<env::Connection> inner_;
  std::array<char, sizeof(int32_t)> prefix_ = {};
  size_t prefix_bytes_ = 0;  // The bytes of the size that have arrived, and that the reader has not got.
  size_t unread_bytes_ = 0;  // The rest of the admitted response, including `prefix_bytes_`.
  Charge charge_;
};

ResponseBudget::Charge ResponseBudget::ChargeOf(size_t bytes) {
  return Charge(this, [self = shared_from_this(), bytes](const void*) { self->used_bytes_ -= bytes; });
}

ResponseBudget::Charge ResponseBudget::Take(size_t bytes) {
  used_bytes_ += bytes;
  return ChargeOf(bytes);
}

ResponseBudget::Charge ResponseBudget::TryTake(size_t bytes) {
  for (size_t used = used_bytes_; used + bytes <= limit_bytes_;) {
    if (used_bytes_.compare_exchange_weak(used, used + bytes)) return ChargeOf(bytes);
  }
  return nullptr;
}

size_t ResponseBudget::free_bytes() const {
  return limit_bytes_ - std::min(limit_bytes_, used_bytes_.load());
}

std::unique_ptr<env::Connection> ResponseBudget::Limit(std::unique_ptr<env::Connection> connection) {
  return std::make_unique<LimitedConnection>(shared_from_this(), std::move(connection));
}

}  // namespace dohle::link
