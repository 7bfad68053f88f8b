// An in-memory SharePersister with the fences of a share coordinator. A test controls its delays and failures. It is
// not thread-safe.
#pragma once

#include <deque>
#include <map>

#include "broker/share/persister/share_persister.h"
#include "broker/share/persister/state_merge.h"
#include "lib/env/sleep.h"

namespace dohle::share {

class FakeSharePersister : public SharePersister {
 public:
  // The behaviour of a call for one share partition.
  struct Outcome {
    kafka::ErrorCode error = kafka::ErrorCode::kNone;
    bool takes_effect = false;  // If true, the change is stored although the call reports `error`.
    absl::Duration delay;       // The time that passes before the call takes effect or fails.
  };

  env::Task<std::vector<PersisterResult>> Initialize(std::vector<Initialization> partitions) override {
    std::vector<PersisterResult> results;
    for (const Initialization& partition : partitions) {
      const auto change = [&]() -> PersisterResult {
        ShareState& state = states[partition.key];
        if (Fenced(partition.state_epoch, state.state_epoch)) return {kafka::ErrorCode::kFencedStateEpoch};
        state = {partition.state_epoch, std::max(state.leader_epoch, LeaderEpoch(0)), partition.start_offset,
                 partition.start_offset == kNoOffset ? -1 : 0};
        return {};
      };
      results.push_back(co_await Run(change));
    }
    co_return results;
  }

  env::Task<PersisterResult> Read(SharePartitionKey key, LeaderEpoch leader_epoch) override {
    ++reads;
    const auto change = [&]() -> PersisterResult {
      const auto found = states.find(key);
      if (found == states.end()) return {kafka::ErrorCode::kInvalidRequest};
      ShareState& state = found->second;
      if (Fenced(leader_epoch.value(), state.leader_epoch.value()))
        return {kafka::ErrorCode::kFencedLeaderEpoch};
      state.leader_epoch = std::max(state.leader_epoch, leader_epoch);
      return {.state = {state.state_epoch, kNoLeaderEpoch, state.start_offset, -1, state.batches,
                        state.log_epoch}};
    };
    co_return co_await Run(change);
  }

  env::Task<PersisterResult> Write(SharePartitionKey key, ShareState update) override {
    writes.push_back(update);
    const auto change = [&]() -> PersisterResult {
      const auto found = states.find(key);
      if (found == states.end()) return {kafka::ErrorCode::kInvalidRequest};
      ShareState& state = found->second;
      if (Fenced(update.leader_epoch.value(), state.leader_epoch.value()))
        return {kafka::ErrorCode::kFencedLeaderEpoch};
      if (Fenced(update.state_epoch, state.state_epoch)) return {kafka::ErrorCode::kFencedStateEpoch};
      update.leader_epoch = kNoLeaderEpoch;  // Only a read raises the leader epoch.
      ApplyUpdate(update, &state);
      return {};
    };
    co_return co_await Run(change);
  }

  env::Task<std::vector<PersisterResult>> Delete(std::vector<SharePartitionKey> keys) override {
    std::vector<PersisterResult> results;
    for (const SharePartitionKey& key : keys) {
      const auto change = [&] {
        states.erase(key);
        return PersisterResult();
      };
      results.push_back(co_await Run(change));
    }
    co_return results;
  }

  env::Task<std::vector<PersisterResult>> ReadSummary(std::vector<SharePartitionKey> keys) override {
    std::vector<PersisterResult> results;
    for (const SharePartitionKey& key : keys) {
      const auto read = [&] {
        PersisterResult result;
        if (const auto found = states.find(key); found != states.end()) result.state = found->second;
        result.state.batches.clear();
        return result;
      };
      results.push_back(co_await Run(read));
    }
    co_return results;
  }

  std::map<SharePartitionKey, ShareState> states;
  std::deque<Outcome> next_outcomes;  // A call takes one for each of its share partitions.
  Outcome usual_outcome;              // It applies when `next_outcomes` is empty.
  int reads = 0;
  std::vector<ShareState> writes;  // The arguments of all calls of Write().

 private:
  static bool Fenced(int32_t requested, int32_t stored) { return requested != -1 && requested < stored; }

  template <typename Change>
  env::Task<PersisterResult> Run(const Change& change) {
    const Outcome outcome = next_outcomes.empty() ? usual_outcome : next_outcomes.front();
    if (!next_outcomes.empty()) next_outcomes.pop_front();
    if (outcome.delay > absl::ZeroDuration()) co_await env::Sleep(outcome.delay);
    if (outcome.error == kafka::ErrorCode::kNone) co_return change();
    if (outcome.takes_effect) change();
    co_return PersisterResult{outcome.error};
  }
};

}  // namespace dohle::share
