// Durably records data losses that leave no trace in the log files. Without such a record, a broker that
// crashes before it has reported a loss to the controller could not find that loss again.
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
  // Reports `loss` like a kafka::LossSink, but returns only when the report is durable. The caller may give
  // up the records only after this call has succeeded.
  virtual env::Task<Status> Record(kafka::Loss loss) = 0;
  // Returns the losses of a partition that this or an earlier process has recorded, and that the metadata may lack.
  virtual std::vector<kafka::Loss> PendingLosses(const TopicId& topic, PartitionIndex partition) const = 0;
  // Returns true if the recorder has already found out from the local files that this broker's replica has
  // lost its last records. The caller must then not report that loss. The recorder reports it itself, unless
  // the missing records are recovered.
  //
  // Before the call returns true, it stores the finding on disk, because a broker that restarts after the
  // recovery could not detect it again. The call fails if the finding cannot be stored.
  virtual env::Task<StatusOr<bool>> JudgesLostEnd(TopicId topic, PartitionIndex partition) = 0;
};

}  // namespace dohle::replica
