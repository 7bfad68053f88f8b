// Serves CreateDelegationToken (key 38), RenewDelegationToken (key 39), ExpireDelegationToken (key 40) and
// DescribeDelegationToken (key 41) of KIP-48 and KIP-373. A client may use them only if it has authenticated,
// and not with a token.
#pragma once

#include "broker/controller/controller.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/api/record_workers.h"

namespace dohle::server {

// The components that the handlers use. They must outlive the dispatchers.
struct DelegationTokenComponents {
  controller::Controller& controller;
  const metadata::MetadataCache& metadata;
  RecordWorkers& workers;
  std::string secret_key;  // The value of delegation.token.secret.key. It is empty if tokens are disabled.
};

void AddDelegationTokenApis(ApiTable& table, const Forwarder& forwarder,
                            DelegationTokenComponents components);

}  // namespace dohle::server
