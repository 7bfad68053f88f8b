// Receives the losses that leave no evidence in the files, so that a crash cannot make the broker forget them.
#pragma once

#include <vector>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/task.h"
#include "lib/kafka/loss.h"

namespace dohle::replica {

// The methods must be called on the first executor, and outside any lane.
class LossRecorder {
 public:
  virtual ~LossRecorder() = default;
  // Does the same as a kafka::LossSink, but returns only when the report is durable. The caller gives up the records
  // afterwards, and only if the call has succeeded.
  virtual env::Task<Status> Record(kafka::Loss loss) = 0;
  // Returns the losses of a partition that this or an earlier process has recorded, and that the metadata may lack.
  virtual std::vector<kafka::Loss> PendingLosses(const TopicId& topic, PartitionIndex partition) const = 0;
  // Returns true if the local files have already shown that this broker's replica has lost its end. The caller must
  // then not report that loss, because the recorder reports it unless the missing records have been recovered.
  // The call stores that evidence first, because a start after the recovery could not find it again. It fails
  // if the evidence is not durable.
  virtual env::Task<StatusOr<bool>> JudgesLostEnd(TopicId topic, PartitionIndex partition) = 0;
};

}  // namespace dohle::replica
