// Limits on the requests that the controller serves. A decision runs in the metadata lane, where it delays
// heartbeats, and every node keeps its result in memory. All functions are pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "broker/controller/api_error.h"
#include "broker/metadata/record.h"
#include "lib/kafka/messages/declarations.h"

namespace dohle::controller {

// The largest number of array elements in a client's request, summed over all levels. A request may produce
// only kMaxRecordsPerRequest records, so larger requests are of no use.
inline constexpr size_t kMaxRequestElements = 250'000;
// The largest number of replicas that one request may create. More would not fit into one batch.
inline constexpr size_t kMaxReplicasPerRequest = 300'000;
// The largest number of registered brokers, and also of registered controllers.
inline constexpr size_t kMaxRegisteredNodes = 10'000;
inline constexpr size_t kMaxLogDirectories = 1'000;
inline constexpr size_t kMaxFeatures = 100;
inline constexpr size_t kMaxFeatureNameBytes = 255;
inline constexpr size_t kMaxRackBytes = 1'024;
// The largest number of client quotas and SCRAM credentials that the metadata may hold together.
// Delegation tokens that Apache Kafka has stored count too.
inline constexpr size_t kMaxSecurityRecords = 20'000;
// The largest size of a user name, a client id or a salt in a quota or a credential.
inline constexpr size_t kMaxSecurityFieldBytes = 1'024;

// Estimates the work that a request causes. The controller refuses the request if the result exceeds
// kMaxRequestElements. The result is the number of array elements at all levels, such as topics, partitions,
// replicas and settings, with three adjustments. A setting counts once more for every 32 bytes of its value.
// Ten partitions of a ListPartitionReassignments request count as one element. A change to an ACL, a quota or a
// credential counts as so many elements that a request cannot hold more than kMaxRecordsPerRequest changes.
size_t CountElements(const kafka::AlterClientQuotasRequest& request);
size_t CountElements(const kafka::AlterConfigsRequest& request);
size_t CountElements(const kafka::AlterPartitionReassignmentsRequest& request);
size_t CountElements(const kafka::AlterUserScramCredentialsRequest& request);
size_t CountElements(const kafka::CreateAclsRequest& request);
size_t CountElements(const kafka::CreatePartitionsRequest& request);
size_t CountElements(const kafka::CreateTopicsRequest& request);
size_t CountElements(const kafka::DeleteAclsRequest& request);
size_t CountElements(const kafka::DeleteTopicsRequest& request);
size_t CountElements(const kafka::DescribeQuorumRequest& request);
size_t CountElements(const kafka::ElectLeadersRequest& request);
size_t CountElements(const kafka::IncrementalAlterConfigsRequest& request);
size_t CountElements(const kafka::ListPartitionReassignmentsRequest& request);

// Checks the id, the listeners, the features and the other sizes of a registration. Returns
// INVALID_REGISTRATION if no real node would send it.
ApiError CheckLimits(const kafka::BrokerRegistrationRequest& request);
ApiError CheckLimits(const kafka::ControllerRegistrationRequest& request);

// Returns whether the strings that a peer has chosen in `record` are valid UTF-8. Apache Kafka would read other
// strings differently, and could then fail to replay the metadata log.
bool HasValidText(const metadata::VersionedRecord& record);

// Returns INVALID_REGISTRATION with `message`.
ApiError InvalidRegistration(std::string message);

// Returns Apache Kafka's error for a request that would produce too many records.
ApiError TooManyRecords();

// Returns the error for a new quota or credential that would exceed kMaxSecurityRecords.
ApiError TooManySecurityRecords();

// Returns `name`, shortened if it is longer than a valid topic name. Use it in an error message that is
// repeated for every partition.
std::string AbbreviateTopicName(std::string_view name);

}  // namespace dohle::controller
