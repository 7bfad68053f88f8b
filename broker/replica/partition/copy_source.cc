#include "broker/replica/partition/copy_source.h"

#include <algorithm>

namespace dohle::replica {

CopySource::Decision CopySource::OnFetch(const Fetch& fetch, const storage::CompactionState& own) {
  const storage::CompactionState leader = fetch.leader.value_or(storage::CompactionState());
  const Version version{fetch.leader_epoch, leader.generation};
  if (fetch.log_is_empty) version_ = version;
  if (version_ != version) version_.reset();
  Decision decision{.state = own};
  decision.state.compacted |= fetch.leader ? leader.compacted : fetch.suggests_compaction;
  if (fetch.log_end >= leader.removed_end) return decision;
  // The copy will lack whatever the leader lacks.
  decision.state.compacted = true;
  decision.state.removed_end = std::max(own.removed_end, leader.removed_end);
  decision.may_append = version_.has_value();
  decision.state.needs_rebuild |= !decision.may_append;
  return decision;
}

}  // namespace dohle::replica
