// A metadata record together with the version in which it is to be encoded. This header includes all record
// types and is slow to compile. Include it only in sources, and forward-declare VersionedRecord in headers.
#pragma once

#include <vector>

#include "lib/kafka/messages/metadata_record.h"

namespace dohle::metadata {

struct VersionedRecord {
  kafka::MetadataRecord record;
  int16_t version = 0;
};
using RecordList = std::vector<VersionedRecord>;

}  // namespace dohle::metadata
