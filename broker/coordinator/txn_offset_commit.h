// Converts TxnOffsetCommit to OffsetCommit and back, so that both share one implementation. The functions are
// pure.
#pragma once

#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_commit_response.h"
#include "lib/kafka/messages/txn_offset_commit_request.h"
#include "lib/kafka/messages/txn_offset_commit_response.h"

namespace dohle::coordinator {

// Returns the group, the member and the offsets of `request`, which must outlive the result.
kafka::OffsetCommitRequest ToOffsetCommit(const kafka::TxnOffsetCommitRequest& request);
// Returns the results of `response` with the error codes that this version of TxnOffsetCommit allows.
kafka::TxnOffsetCommitResponse ToTxnOffsetCommit(kafka::OffsetCommitResponse response, int16_t version);

}  // namespace dohle::coordinator
