// Builds the ReplicationContext, through which partitions access the cluster metadata, the replication
// settings and the ISR metrics.
#pragma once

#include "broker/metadata/publisher.h"
#include "broker/replica/isr/replication_context.h"

namespace dohle::env {
struct Env;
}
namespace dohle::server {

struct BrokerConfig;
struct ServerMetrics;

// Partitions propose ISR changes through `isr_updates`. If it is null, an ISR changes only through metadata
// updates. All arguments must outlive the returned context. The function copies replica.lag.time.max.ms from
// `config`, so later changes do not affect the context.
replica::ReplicationContext MakeReplicationContext(env::Env& env, const BrokerConfig& config,
                                                   const metadata::MetadataCache& metadata,
                                                   const ServerMetrics& metrics,
                                                   replica::IsrUpdates* isr_updates = nullptr);

}  // namespace dohle::server
