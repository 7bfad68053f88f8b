// The inputs and outputs of a shard's state machine. An operation performs no I/O. It gets the current time,
// and returns the records to append and the responses to send.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/runtime/versioned.h"
#include "lib/env/clock.h"
#include "lib/kafka/append_verification.h"
#include "lib/kafka/transaction_marker.h"

namespace dohle::coordinator {

// Identifies a request that is waiting for its response. The shard's driver assigns the IDs.
using RequestId = uint64_t;

struct Instant {
  int64_t wall_ms = 0;
  env::MonotonicTime monotonic;
};

inline constexpr std::string_view kAddressHeader = "dohle.address";

struct Record {
  std::string key;
  std::optional<std::string> value;  // A record without a value is a tombstone.
  // True if a field was too long to be encoded. The key and the value are then meaningless, and the driver
  // refuses the write that contains the record.
  bool encoding_failed = false;
  // If true, the write counts as committed only when it would survive a power failure of all replicas. That also
  // covers all earlier writes of the shard. It has no effect in a transaction.
  bool durable = false;
  // The client address to which the memory of the record's group, id or state is charged, or an empty string. It is
  // stored in the header kAddressHeader, which Apache Kafka ignores, so that a failover does not reset the client's share.
  std::string address;

  size_t size() const { return key.size() + (value ? value->size() : 0); }
};

// Makes a write part of a producer's transaction (KIP-98). Such a write gets a batch of its own, and the log may
// reject it without affecting other writes. No later write may therefore depend on it.
struct TransactionalWrite {
  ProducerId producer_id = kNoProducerId;
  ProducerEpoch producer_epoch{-1};
  kafka::AppendVerification verification;
  // If this is set, the marker is appended instead of the write's only record, and the other fields are not used.
  std::optional<kafka::TransactionMarker> marker;
};

// Records that must be appended atomically, in one batch.
struct Write {
  WritePosition position = 0;
  std::vector<Record> records;
  std::shared_ptr<const TransactionalWrite> transaction = nullptr;  // Null for an ordinary write.
};

// A response for the request with the given ID. The response owns its strings.
template <typename Response>
struct BasicReply {
  RequestId request = 0;
  Response response;
};

template <typename Response>
struct BasicEffects {
  std::vector<Write> writes;  // To be appended in order, after the writes of earlier operations.
  std::vector<BasicReply<Response>> replies;  // To be sent immediately.
};

}  // namespace dohle::coordinator
