#include "broker/coordinator/preserved/preserved_groups.h"

#include "lib/kafka/codec.h"

namespace dohle::coordinator {
namespace {

// The heartbeats of the members are not served, so their sessions are assumed to end this long after the
// group was loaded. It is the longest session timeout that Apache Kafka allows for share and streams groups
// by default.
constexpr int64_t kUnservedSessionTimeoutMs = 60'000;

struct PreservedGroup final : Group {
  using Group::Group;

  bool AllowsExpiry() const override { return false; }
  bool IsInUse(int64_t now_ms) const override { return now_ms < sessions_end_ms; }
  // The positions of a share group are not committed offsets, so a classic group could not continue from
  // them.
  bool MayBecomeClassic() const override { return type() != GroupType::kShare; }

  int64_t sessions_end_ms = INT64_MIN;
};

}  // namespace

std::unique_ptr<Group> PreservedGroups::NewGroup(std::string id) const {
  return std::make_unique<PreservedGroup>(type_, std::move(id));
}

std::vector<Record> PreservedGroups::Restore(Group& any, const NewestRecords& records) {
  auto& group = static_cast<PreservedGroup&>(any);
  for (const auto& [key, record] : records) {
    group.other_record_keys.insert(key);
    if (kafka::CoordinatorRecordType(key) == member_record_type_)
      group.sessions_end_ms = core_.now.wall_ms + kUnservedSessionTimeoutMs;
  }
  return {};
}

}  // namespace dohle::coordinator
