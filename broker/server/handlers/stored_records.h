// Reads the metadata records that Dohle keeps for Apache Kafka but does not act on, such as client quotas.
// Records that cannot be decoded are skipped.
#pragma once

#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/metadata/image.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/record_workers.h"
#include "broker/server/network/request_context.h"
#include "lib/env/task.h"
#include "lib/kafka/messages/metadata_record.h"

namespace dohle::server {

// Returns the stored records of one type, in no particular order. They borrow their text from `image`, which
// must outlive them. May be called on any thread.
template <typename Record>
std::vector<Record> StoredRecords(const metadata::MetadataImage& image) {
  std::vector<Record> records;
  for (const auto& [identity, raw] : image.others) {
    if (raw.type != Record::kMetadataRecordType) continue;
    auto decoded = kafka::DecodeMetadataRecord(raw.value);
    if (auto* record = decoded.ok() ? std::get_if<Record>(&*decoded) : nullptr)
      records.push_back(std::move(*record));
  }
  return records;
}

// Calls `describe` with the current image, and keeps that image alive until the response has been encoded.
// The call runs on a worker thread, because clients decide how many records there are. If memory is
// exhausted, the function closes the connection instead.
env::Task<void> DescribeStoredRecords(RequestContext& context, const metadata::MetadataCache& metadata,
                                      RecordWorkers& workers,
                                      absl::FunctionRef<void(const metadata::MetadataImage&)> describe);

}  // namespace dohle::server
