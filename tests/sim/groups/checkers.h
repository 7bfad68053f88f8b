// Checks the guarantees of consumer groups. The functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/groups/history.h"

namespace dohle::sim::groups {

// Returns the violations that the workload has recorded, and the first violation of each of these rules for
// each partition:
//  - No two tenures overlap.
//  - Every record is processed before any later record.
//  - Neither a fetched nor an accepted offset is lower than a commit that was acknowledged before.
std::vector<std::string> CheckGroupHistory(const GroupHistory& history);

// The state of one living member.
struct MemberSnapshot {
  std::string name;
  std::set<std::string> topics;  // The topics that it subscribes to.
  std::set<TopicPartition> owned;

  friend bool operator==(const MemberSnapshot&, const MemberSnapshot&) = default;
};

// Returns an empty string if the members own exactly the partitions of their topics, each of them once.
// Otherwise it describes one difference. `partitions` maps the name of each topic to its size. If `balanced`
// is true, the members' numbers of partitions must also differ by at most one.
std::string FindUnsettledAssignment(const std::vector<MemberSnapshot>& members,
                                    const std::map<std::string, int32_t>& partitions, bool balanced);

// Returns an empty string if the group has processed and committed all records of `partition` before the
// offset `end`. Otherwise it describes the backlog.
std::string FindBacklog(const GroupHistory& history, const TopicPartition& partition, int64_t end);

}  // namespace dohle::sim::groups
