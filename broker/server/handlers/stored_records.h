// Describes the metadata that the image keeps as raw records, such as client quotas and SCRAM credentials.
#pragma once

#include "absl/functional/function_ref.h"
#include "broker/metadata/image.h"
#include "broker/metadata/publisher.h"
#include "broker/metadata/raw_records.h"
#include "broker/server/api/record_workers.h"
#include "broker/server/network/request_context.h"
#include "lib/env/task.h"

namespace dohle::server {

using metadata::StoredRecords;

// Calls `describe` with the current image, and keeps that image alive until the response has been encoded.
// The call runs on a worker thread, because clients decide how many records there are. If memory is
// exhausted, the function closes the connection instead.
env::Task<void> DescribeStoredRecords(RequestContext& context, const metadata::MetadataCache& metadata,
                                      RecordWorkers& workers,
                                      absl::FunctionRef<void(const metadata::MetadataImage&)> describe);

}  // namespace dohle::server
