#include "broker/server/node/producer_id_allocator.h"

#include "broker/server/node/controller_channel.h"
#include "broker/server/node/own_broker_epoch.h"
#include "lib/base/check.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/allocate_producer_ids_request.h"
#include "lib/kafka/messages/allocate_producer_ids_response.h"

namespace dohle::server {
namespace {

// The timeout can be short, because producers retry.
constexpr absl::Duration kAllocationTimeout = absl::Seconds(5);

}  // namespace

env::Task<Status> ProducerIdAllocator::FetchBlock() {
  kafka::AllocateProducerIdsRequest request;
  request.broker_id = node_id_.value();
  request.broker_epoch = broker_epoch_.Get().value();
  auto response = co_await controller_.Call<kafka::AllocateProducerIdsResponse>(request, kAllocationTimeout);
  if (!response.ok()) co_return response.status();
  const kafka::AllocateProducerIdsResponse& block = response->message;
  if (block.error_code != 0) {
    co_return UnavailableError("the controller did not allocate producer ids: {}",
                               kafka::Name(static_cast<kafka::ErrorCode>(block.error_code)));
  }
  if (block.producer_id_start < 0 || block.producer_id_len <= 0 ||
      block.producer_id_start > INT64_MAX - block.producer_id_len)
    co_return UnavailableError("the controller has allocated an invalid block of producer ids");
  env::LaneGuard in_lane = co_await lane_.Enter();
  // Concurrent callers may each fetch a block. The later block replaces the earlier one, whose remaining ids
  // are never used. That is harmless, because ids only need to be unique.
  next_ = block.producer_id_start;
  end_ = block.producer_id_start + block.producer_id_len;
  co_return OkStatus();
}

env::Task<StatusOr<ProducerId>> ProducerIdAllocator::Next() {
  for (;;) {
    {
      env::LaneGuard in_lane = co_await lane_.Enter();
      DOHLE_CHECK(next_ >= 0 && next_ <= end_);
      if (next_ < end_) co_return ProducerId(next_++);
    }
    Status fetched = co_await controller_.RunForDataPath(FetchBlock());
    if (!fetched.ok()) co_return fetched;
  }
}

}  // namespace dohle::server
