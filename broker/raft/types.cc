#include "broker/raft/types.h"

#include <algorithm>

#include "broker/raft/json_object.h"
#include "lib/base/check.h"

namespace dohle::raft {
namespace {

// All numbers in `quorum-state` are signed 32-bit integers, so any other value means that the file is
// corrupt.
StatusOr<int32_t> Int32Member(const JsonObject& json, const std::string& name) {
  const std::optional<int64_t> value = json.Int(name);
  if (!value.has_value() || *value < INT32_MIN || *value > INT32_MAX) {
    return DataLossError("quorum-state has no valid \"{}\"", name);
  }
  return static_cast<int32_t>(*value);
}

}  // namespace

void VoterSet::Sort() { std::ranges::sort(voters, {}, &Voter::id); }

const Voter* VoterSet::Find(NodeId id) const {
  const auto found = std::ranges::find(voters, id, &Voter::id);
  return found == voters.end() ? nullptr : &*found;
}

bool VoterSet::Contains(const ReplicaKey& key) const {
  const Voter* voter = Find(key.id);
  if (voter == nullptr) return false;
  return voter->key.directory_id.is_zero() || key.directory_id.is_zero() ||
         voter->key.directory_id == key.directory_id;
}

std::string FormatQuorumState(const ElectionState& state, int16_t kraft_version) {
  DOHLE_CHECK(state.epoch >= LeaderEpoch(0));  // ParseQuorumState() would reject the file.
  const int32_t voted_id = state.voted.has_value() ? state.voted->id.value() : -1;
  if (kraft_version == 0) {
    return fmt::format(
        R"({{"clusterId":"","leaderId":{},"leaderEpoch":{},"votedId":{},"appliedOffset":0,"currentVoters":[],)"
        R"("data_version":0}})",
        state.leader_id.value(), state.epoch.value(), voted_id);
  }
  const DirectoryId voted_directory = state.voted.has_value() ? state.voted->directory_id : DirectoryId();
  return fmt::format(
      R"({{"leaderId":{},"leaderEpoch":{},"votedId":{},"votedDirectoryId":"{}","data_version":1}})",
      state.leader_id.value(), state.epoch.value(), voted_id, ToString(voted_directory));
}

StatusOr<ElectionState> ParseQuorumState(std::string_view content) {
  DOHLE_ASSIGN_OR_RETURN(const JsonObject json, ParseJsonObject(content));
  DOHLE_ASSIGN_OR_RETURN(const int32_t data_version, Int32Member(json, "data_version"));
  if (data_version < 0 || data_version > 1) {
    return DataLossError("quorum-state has data_version {}, but only 0 and 1 are supported", data_version);
  }
  ElectionState state;
  DOHLE_ASSIGN_OR_RETURN(const int32_t epoch, Int32Member(json, "leaderEpoch"));
  DOHLE_ASSIGN_OR_RETURN(const int32_t leader_id, Int32Member(json, "leaderId"));
  DOHLE_ASSIGN_OR_RETURN(const int32_t voted_id, Int32Member(json, "votedId"));
  if (epoch < 0) return DataLossError("quorum-state has the invalid leaderEpoch {}", epoch);
  state.epoch = LeaderEpoch(epoch);
  state.leader_id = NodeId(leader_id);
  if (voted_id < 0) return state;
  state.voted = ReplicaKey{NodeId(voted_id), DirectoryId()};
  if (const auto directory = json.strings.find("votedDirectoryId"); directory != json.strings.end()) {
    const std::optional<Uuid> id = Uuid::Parse(directory->second);
    if (!id.has_value()) return DataLossError("quorum-state has no valid votedDirectoryId");
    state.voted->directory_id = *id;
  }
  return state;
}

}  // namespace dohle::raft
