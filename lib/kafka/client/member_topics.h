// Decodes the topics in the subscription and the assignment of a member of a classic consumer group.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

namespace dohle::kafka::client {

// Adds the topics of a ConsumerProtocolSubscription and of a ConsumerProtocolAssignment to `topics`. Each
// starts with its version, and any version is accepted. Empty or malformed input adds nothing beyond the
// topics that precede the fault. The function is pure. A topic of the assignment is added only if at least
// one of its partitions is assigned.
void AddMemberTopics(std::string_view subscription, std::string_view assignment,
                     std::set<std::string, std::less<>>* topics);

// Returns whether a ConsumerProtocolAssignment has no partition. A malformed assignment may count as empty.
bool IsEmptyAssignment(std::string_view assignment);

}  // namespace dohle::kafka::client
