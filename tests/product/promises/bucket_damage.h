// Follows the faults that damage objects in the bucket, and determines which records they have destroyed.
//
// The bucket keeps older versions, from which the administrator restores objects when the status advises that. A chunk
// whose records are still on a volume has no older version, because the brokers must upload such a chunk again.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/product/promises/copies.h"
#include "tests/product/promises/history.h"
#include "tests/product/world.h"

namespace dohle::product::promises {

bool DamagesObjects(FaultKind kind);
// Returns whether a fault of this kind can cost a volume records, at once or through the reaction of the cluster.
bool EndangersVolumes(FaultKind kind);

class BucketDamage {
 public:
  // The arguments must outlive this object.
  BucketDamage(World& world, History& history) : world_(world), history_(history) {}

  // These methods enclose each fault that damages objects. `volumes` has the copies on all volumes.
  void BeforeFault() { before_fault_ = world_.bucket().objects(); }
  void AfterFault(const Copies& volumes, int64_t now_ms);

  // Returns whether any object has ever been damaged.
  bool has_occurred() const { return has_occurred_; }
  // Returns whether any chunk or pack has ever been damaged.
  bool has_hit_records() const { return has_hit_records_; }
  // Restores the objects that have an older version, if `advice` names a damaged object or the journal.
  void FollowAdvice(std::string_view advice);
  // Removes the times that `dohle backup list` shows in no complete period.
  Status KeepCompletePoints(std::vector<int64_t>& times_ms);

 private:
  World& world_;
  History& history_;
  std::map<std::string, std::string> before_fault_;
  std::map<std::string, std::string> originals_;  // The intact content of the damaged objects, by key.
  std::set<std::string> replaceable_;             // The keys of the chunks whose records were on a volume.
  bool has_occurred_ = false;
  bool has_hit_records_ = false;
};

}  // namespace dohle::product::promises
