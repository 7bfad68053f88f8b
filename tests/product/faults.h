// Injects and ends the faults that world.h lists. Faults may overlap, because the state of each part is derived from
// all faults that are in effect. The methods must not be called on an executor.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tests/product/machines.h"
#include "tests/product/operator_process.h"

namespace dohle::product {

class Faults {
 public:
  // The references must outlive this object.
  Faults(const Surroundings& surroundings, Machines& machines, OperatorProcess& process)
      : surroundings_(surroundings), machines_(machines), operator_(process) {}

  // World documents these methods.
  StatusOr<size_t> Inject(const Fault& fault);
  void End(size_t index);
  std::vector<std::shared_ptr<Volume>> VolumesDamagedBy(const Fault& fault) const;
  const std::vector<FaultRecord>& records() const { return records_; }

 private:
  // A fault with the things that its words meant when it began.
  struct Effect {
    Fault fault;
    Machine* machine = nullptr;
    Sandbox* sandbox = nullptr;
    std::vector<std::shared_ptr<Volume>> volumes;
    double share = 0;
    absl::Duration delay;
    std::shared_ptr<env::SimProcessor> processor;
  };

  StatusOr<Effect> Resolve(const Fault& fault);
  // Carries out a fault that is over at once.
  Status Strike(const Effect& effect);
  Status DamageFiles(const Effect& effect);
  Status DamageObjects(const Fault& fault);
  // Updates the parts that `effect` concerns, after it has begun or ended.
  void Refresh(const Effect& effect);
  void RefreshVolume(const std::shared_ptr<Volume>& volume, FaultKind kind);
  void RefreshMachines();
  void RefreshNetwork();
  void RefreshApi();
  std::vector<const Effect*> InEffect(FaultKind kind) const;
  double LargestShare(FaultKind kind) const;

  const Surroundings& surroundings_;
  Machines& machines_;
  OperatorProcess& operator_;
  std::vector<FaultRecord> records_;
  std::vector<Effect> effects_;  // It has the same indexes as `records_`.
};

}  // namespace dohle::product
