// The evidence that a partition's leader requires before a batch may open a transaction (KIP-890).
//
// The leader issues a guard, and the broker then asks the transaction coordinator whether the partition belongs
// to the transaction. A marker that ends the transaction in the meantime revokes the guard. A batch that arrives
// late therefore cannot open a transaction that no coordinator would end.
#pragma once

#include <memory>

#include "lib/base/ids.h"

namespace dohle::kafka {

// The partition recognizes a guard by its address.
struct VerificationGuard {
  LeaderEpoch leader_epoch;  // The leader epoch in which the guard was issued.
};

struct AppendVerification {
  // If this is false, a transactional batch is appended without any evidence.
  bool required = false;
  // True if the producer gets a new epoch for each transaction, so that its first sequence number must be 0.
  bool bumps_epoch = false;
  // It is null if the transaction was already open in the partition, or if the batch is not transactional.
  std::shared_ptr<const VerificationGuard> guard;
};

}  // namespace dohle::kafka
