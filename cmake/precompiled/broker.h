// The part of the precompiled header that the broker adds: the metadata, the replicas and the context of a
// request.
#pragma once

#include "broker/controller/controller.h"
#include "broker/metadata/metadata_log.h"
#include "broker/metadata/record.h"
#include "broker/replica/partition/partition.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/replica/replica_set.h"
#include "broker/server/api/api_table.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/network/dispatcher.h"
#include "broker/server/network/request_context.h"
#include "cmake/precompiled/common.h"
#include "lib/kafka/client/connection.h"
#include "lib/kafka/messages/fetch_request.h"
#include "lib/kafka/messages/fetch_response.h"

namespace dohle::precompiled {

// Nothing calls this function. See common.h for its purpose.
inline void UseMetadataTemplates(metadata::MetadataImage& image, metadata::RecordList& records,
                                 kafka::FetchRequest& request, kafka::FetchResponse& response) {
  UseValue(image);
  UseValue(records);
  UseValue(request);
  UseValue(response);
  records.push_back(std::move(records.front()));
  Use(std::make_shared<const metadata::MetadataImage>(image));
}

}  // namespace dohle::precompiled
