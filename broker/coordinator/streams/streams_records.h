// Encodes and decodes the records of streams groups like Kafka's StreamsCoordinatorRecordHelpers. The functions are
// pure. If a field is too long to be encoded, they set Record::encoding_failed. The decoders return an error for a
// value that is malformed, has an unknown version or exceeds the limits in streams_task.h.
#pragma once

#include <string_view>

#include "broker/coordinator/streams/streams_group.h"

namespace dohle::coordinator {

Record StreamsEpochRecord(const StreamsGroup& group);                                 // Type 17.
Record StreamsMemberRecord(std::string_view group_id, const StreamsMember& member);   // Type 19.
Record StreamsTargetRecord(std::string_view group_id, const StreamsMember& member);   // Type 21.
Record StreamsCurrentRecord(std::string_view group_id, const StreamsMember& member);  // Type 22.
Record StreamsTopologyRecord(std::string_view group_id, const Topology& topology);    // Type 23.

// Sets the epoch, the metadata hash and the epoch's inputs of `group`.
Status ApplyStreamsEpochRecord(std::string_view value, StreamsGroup& group);
StatusOr<StreamsMemberMetadata> DecodeStreamsMemberRecord(std::string_view value);
StatusOr<StreamsTasks> DecodeStreamsTargetRecord(std::string_view value);
StatusOr<StreamsMember::Assignment> DecodeStreamsCurrentRecord(std::string_view value);

}  // namespace dohle::coordinator
