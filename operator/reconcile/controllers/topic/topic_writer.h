// Writes the decisions of one pass to the API server: the finalizers, the events and the statuses of Topics.
// A failed write is stored in its change, and every write is noted in the Topic's record.
//
// The class is not thread-safe and must be used on one executor. The changes must outlive the tasks.
#pragma once

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/controllers/topic/topic_pass.h"

namespace dohle::reconcile {

class TopicWriter {
 public:
  // `api` and `events` must outlive the writer.
  TopicWriter(k8s::Client& api, EventSink& events) : api_(api), events_(events) {}

  // Adds the finalizers that the decisions ask for. Call it before acting in Kafka. If a finalizer cannot be
  // added, that Topic's change is abandoned, because deleting a Topic without a finalizer would leave its
  // Kafka topic behind.
  env::Task<void> AddFinalizers(TopicChanges* changes);
  // Records the events, removes finalizers, and writes the statuses that have changed. Call it after acting
  // in Kafka. Afterwards, `input.status` and `decision.status` of the changes must not be read.
  env::Task<void> WriteResults(TopicChanges* changes);

 private:
  void EmitEvents(const TopicChange& change);
  env::Task<void> AddFinalizer(TopicChange* change);
  env::Task<void> WriteResult(TopicChange* change);
  void ReportLastingFailure(TopicChange* change);
  env::Task<Status> SetFinalizer(TopicChange* change, bool present);
  env::Task<void> WriteStatus(TopicChange* change);

  k8s::Client& api_;
  EventSink& events_;
};

}  // namespace dohle::reconcile
