// Decides the creation and the deletion of ACLs (KIP-140, KIP-801). The error codes and messages are Apache
// Kafka's. The functions are pure, and their results borrow nothing.
#pragma once

#include "broker/controller/decision.h"
#include "lib/kafka/messages/create_acls_request.h"
#include "lib/kafka/messages/create_acls_response.h"
#include "lib/kafka/messages/delete_acls_request.h"
#include "lib/kafka/messages/delete_acls_response.h"

namespace dohle::controller {

// The largest number of ACLs to which CreateAcls adds. Every node keeps all of them in memory.
inline constexpr size_t kMaxAcls = 200'000;
// The largest number of comparisons between a filter and an ACL that one DeleteAcls request may need. A filter
// that names a principal is compared only with the ACLs of that principal.
inline constexpr size_t kMaxAclComparisons = 2'000'000;

// Returns one result for each requested ACL. An ACL that already exists succeeds without a record.
Decision<kafka::CreateAclsResponse> CreateAcls(const DecisionContext& context,
                                               const kafka::CreateAclsRequest& request);

// Returns the matching ACLs for each filter. If the filters match more than kMaxRecordsPerRequest ACLs or need
// too many comparisons, all filters fail and nothing is deleted.
Decision<kafka::DeleteAclsResponse> DeleteAcls(const DecisionContext& context,
                                               const kafka::DeleteAclsRequest& request);

}  // namespace dohle::controller
