#include "broker/controller/broker_sessions.h"

#include <algorithm>

namespace dohle::controller {

void BrokerSessions::Reset(const MetadataImage& image, int64_t now_ms, NodeId silent, int64_t silent_ms) {
  brokers_.clear();
  registration_offsets_.clear();
  for (const auto& [id, broker] : image.cluster.brokers) {
    if (broker.fenced) continue;
    const int64_t ago_ms = id == silent ? std::min(silent_ms, session_timeout_ms_ / 4) : 0;
    brokers_[id].last_contact_ms = now_ms - ago_ms;
  }
}

void BrokerSessions::Register(NodeId broker, bool new_incarnation, Offset offset) {
  if (new_incarnation) brokers_.erase(broker);
  registration_offsets_[broker] = offset;
}

void BrokerSessions::Remove(NodeId broker) {
  brokers_.erase(broker);
  registration_offsets_.erase(broker);
}

Offset BrokerSessions::RegistrationOffset(const MetadataImage& image, NodeId broker) const {
  const auto known = registration_offsets_.find(broker);
  if (known != registration_offsets_.end()) return known->second;
  const metadata::BrokerRegistration* registered = image.cluster.Broker(broker);
  return registered == nullptr ? kNoOffset : Offset(registered->epoch.value());
}

int64_t BrokerSessions::TimeoutMs(const State& state) const {
  DOHLE_CHECK(state.last_contact_ms.has_value());
  return absl::ToInt64Milliseconds(state.patience.Stretch(absl::Milliseconds(session_timeout_ms_),
                                                          absl::Milliseconds(*state.last_contact_ms)));
}

void BrokerSessions::Touch(NodeId broker, int64_t metadata_offset, int64_t now_ms) {
  State& state = brokers_[broker];
  if (patient_ && state.last_contact_ms.has_value()) {
    const int64_t delay_ms = std::min(now_ms - *state.last_contact_ms, TimeoutMs(state));
    state.patience.Record(absl::Milliseconds(delay_ms), absl::Milliseconds(now_ms));
  }
  state.last_contact_ms = now_ms;
  if (state.metadata_offset != metadata_offset) {
    if (state.behind_since_ms)
      state.metadata_patience.Record(absl::Milliseconds(now_ms - *state.behind_since_ms),
                                     absl::Milliseconds(now_ms));
    state.metadata_offset = metadata_offset;
    state.behind_since_ms.reset();
    return;
  }
  const auto is_ahead = [&](const auto& other) { return other.second.metadata_offset > metadata_offset; };
  if (!state.behind_since_ms && std::ranges::any_of(brokers_, is_ahead)) state.behind_since_ms = now_ms;
}

bool BrokerSessions::IsStalled(NodeId broker, int64_t metadata_offset, int64_t now_ms) const {
  const auto found = brokers_.find(broker);
  if (found == brokers_.end() || found->second.metadata_offset != metadata_offset) return false;
  const bool missed_handover = Offset(metadata_offset) < found->second.handover_offset;
  const absl::Duration limit = found->second.metadata_patience.Stretch(
      absl::Milliseconds(missed_handover ? kMaxStallAfterHandoverMs : kMaxStallMs),
      absl::Milliseconds(now_ms));
  return absl::Milliseconds(now_ms - found->second.behind_since_ms.value_or(now_ms)) >= limit;
}

void BrokerSessions::NoteHandover(NodeId broker, Offset offset) {
  if (const auto found = brokers_.find(broker); found != brokers_.end())
    found->second.handover_offset = offset;
}

void BrokerSessions::EndSession(NodeId broker) {
  if (const auto found = brokers_.find(broker); found != brokers_.end()) {
    found->second.last_contact_ms.reset();
  }
}

bool BrokerSessions::HasValidSession(NodeId broker, int64_t now_ms) const {
  const auto found = brokers_.find(broker);
  return found != brokers_.end() && found->second.last_contact_ms.has_value() &&
         now_ms < *found->second.last_contact_ms + TimeoutMs(found->second);
}

std::vector<NodeId> BrokerSessions::ExpiredBrokers(const MetadataImage& image, int64_t now_ms) const {
  std::vector<NodeId> stale;
  for (const auto& [id, broker] : image.cluster.brokers) {
    if (!broker.fenced && !HasValidSession(id, now_ms)) stale.push_back(id);
  }
  return stale;
}

std::optional<int64_t> BrokerSessions::NextExpiryMs(const MetadataImage& image) const {
  std::optional<int64_t> next;
  for (const auto& [id, state] : brokers_) {
    const metadata::BrokerRegistration* broker = image.cluster.Broker(id);
    if (broker == nullptr || broker->fenced || !state.last_contact_ms.has_value()) continue;
    const int64_t stale_ms = *state.last_contact_ms + TimeoutMs(state);
    next = std::min(next.value_or(stale_ms), stale_ms);
  }
  return next;
}

void BrokerSessions::SetControlledShutdownOffset(NodeId broker, Offset offset) {
  const auto found = brokers_.find(broker);
  DOHLE_CHECK(found != brokers_.end());
  found->second.controlled_shutdown_offset = offset;
}

bool BrokerSessions::AllBrokersPassedShutdownOffset(const MetadataImage& image, NodeId broker) const {
  const auto found = brokers_.find(broker);
  if (found == brokers_.end() || !found->second.controlled_shutdown_offset.has_value()) return true;
  return std::all_of(brokers_.begin(), brokers_.end(), [&](const auto& entry) {
    return entry.first == broker || !image.cluster.IsActive(entry.first) ||
           entry.second.metadata_offset >= found->second.controlled_shutdown_offset->value();
  });
}

std::optional<NodeId> BrokerSessions::BrokerBefore(const MetadataImage& image, Offset offset) const {
  for (const auto& [id, broker] : image.cluster.brokers) {
    const auto found = brokers_.find(id);
    if (found == brokers_.end() || found->second.metadata_offset < offset.value()) return id;
  }
  return std::nullopt;
}

void BrokerSessions::NoteDeletion(const std::string& name, Offset offset) {
  constexpr size_t kMaxRememberedDeletions = 10'000;
  deletions_[name] = offset;
  if (deletions_.size() > kMaxRememberedDeletions) ForgetDeletions(offset);
}

void BrokerSessions::ForgetDeletions(Offset offset) {
  deletions_.clear();
  forgotten_deletions_ = offset;
}

std::optional<NodeId> BrokerSessions::BrokerBeforeDeletion(const MetadataImage& image,
                                                           const std::string& name) const {
  const auto found = deletions_.find(name);
  return BrokerBefore(image, found == deletions_.end() ? forgotten_deletions_ : found->second);
}

}  // namespace dohle::controller
