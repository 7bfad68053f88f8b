// The working state that the assignors share. Only the sources in this directory use it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <vector>

#include "broker/coordinator/assignors/assignor.h"

namespace dohle::coordinator {

// A table with the owner of each partition. It numbers topics, subscriptions and members in an order that
// does not depend on the order of the input, so the assignors can break ties by those numbers.
class Ownership {
 public:
  // The position of a member in the order that the assignor has chosen.
  using Rank = uint32_t;
  static constexpr Rank kNobody = std::numeric_limits<Rank>::max();
  using MemberOrder = bool (*)(const AssignorInput::Member&, const AssignorInput::Member&);

  struct Topic {
    TopicId id;
    std::vector<size_t> cohorts;  // The cohorts that subscribe to the topic, in ascending order.
    std::vector<Rank> owners;     // One entry for each partition. It is empty if there is no subscriber.
  };
  // All members that subscribe to the same set of topics.
  struct Cohort {
    std::vector<Rank> members;  // They are in ascending order, and there is at least one.
  };

  // Creates a table in which no partition has an owner. `input` must outlive this object, and `order` must be
  // a total order.
  Ownership(const AssignorInput& input, MemberOrder order);

  // Gives each member the partitions of its previous target that exist and that it subscribes to. If several
  // members claim a partition, the lowest rank wins.
  void KeepPreviousTargets();
  // Returns the targets that differ from the previous ones. Every partition must have an owner.
  std::vector<ChangedTarget> Changes() const;

  std::vector<Topic>& topics() { return topics_; }  // They are ordered by id.
  const std::vector<Cohort>& cohorts() const { return cohorts_; }
  size_t members() const { return member_at_rank_.size(); }
  size_t cohort_of(Rank rank) const { return cohort_at_rank_[rank]; }
  // Returns the number of members that subscribe to `topic`.
  size_t CountSubscribers(const Topic& topic) const;

 private:
  // Fills `topics_`, and returns the new position of each topic of the input.
  std::vector<size_t> SortTopics();
  void FormCohorts(const std::vector<size_t>& topic_positions);
  // Calls `visit` with each partition and its owner, in the order of the partitions.
  template <typename Visit>
  void ForEachPartition(Visit visit) const;

  const AssignorInput& input_;
  std::vector<size_t> member_at_rank_;  // The values are indices into `input_.members`.
  std::vector<size_t> cohort_at_rank_;
  std::vector<Topic> topics_;
  std::vector<Cohort> cohorts_;
};

// The implementations of Assign().
std::vector<ChangedTarget> AssignRanges(const AssignorInput& input);
std::vector<ChangedTarget> AssignUniformly(const AssignorInput& input);

}  // namespace dohle::coordinator
