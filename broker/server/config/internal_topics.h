// Makes the names of Kafka's internal topics available in the server's namespace.
#pragma once

#include "lib/kafka/internal_topics.h"

namespace dohle::server {

using kafka::IsInternalTopic;
using kafka::kConsumerOffsetsTopic;
using kafka::kShareGroupStateTopic;
using kafka::kTransactionStateTopic;

}  // namespace dohle::server
