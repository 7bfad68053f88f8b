#include "operator/reconcile/topic/topic_writer.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "lib/env/for_each_bounded.h"
#include "operator/api/encode.h"

namespace dohle::reconcile {
namespace {

constexpr size_t kTopicWritesInFlight = 16;
constexpr const char* kTopicFieldManager = "dohle-operator";

}  // namespace

env::Task<void> TopicWriter::AddFinalizers(TopicChanges* changes) {
  std::vector<TopicChange*> adding;
  for (TopicChange& change : *changes) {
    if (change.decision.finalizer == TopicDecision::Finalizer::kAdd) adding.push_back(&change);
  }
  co_await env::ForEachBounded(adding.size(), kTopicWritesInFlight,
                               [this, &adding](size_t i) { return AddFinalizer(adding[i]); });
}

env::Task<void> TopicWriter::WriteResults(TopicChanges* changes) {
  for (const TopicChange& change : *changes) EmitEvents(change);
  co_await env::ForEachBounded(changes->size(), kTopicWritesInFlight,
                               [this, changes](size_t i) { return WriteResult(&(*changes)[i]); });
}

void TopicWriter::EmitEvents(const TopicChange& change) {
  const k8s::ObjectMeta& meta = change.input.resource->meta;
  const bool ends = meta.deleting() && change.decision.finalizer == TopicDecision::Finalizer::kRemove;
  if (ends && !change.record->TakeDeletionReport()) return;
  for (const TopicEvent& event : change.decision.events) {
    if (event.warning) {
      events_.Warning(k8s::kTopics, meta, event.reason, "Reconcile", event.note);
    } else {
      events_.Normal(k8s::kTopics, meta, event.reason, "Reconcile", event.note);
    }
  }
}

env::Task<void> TopicWriter::AddFinalizer(TopicChange* change) {
  const Status added = co_await SetFinalizer(change, true);
  if (!added.ok()) change->Abandon(added);
}

env::Task<void> TopicWriter::WriteResult(TopicChange* change) {
  const TopicResource& resource = *change->input.resource;
  const bool deleting = resource.meta.deleting();
  if (change->decision.finalizer == TopicDecision::Finalizer::kRemove && (change->failure.ok() || deleting)) {
    change->failure = co_await SetFinalizer(change, false);
    if (change->failure.ok() && deleting) co_return;  // A deleted Topic has no status to write.
  }
  if (change->decision.annotate && change->failure.ok()) co_await Annotate(change);
  if (change->record->BeginStatusWrite(resource, change->decision.status)) co_await WriteStatus(change);
}

env::Task<Status> TopicWriter::SetFinalizer(TopicChange* change, bool present) {
  const k8s::ObjectMeta& meta = change->input.resource->meta;
  k8s::Json patch = TopicFinalizerPatch(meta, present);
  k8s::ObjectName name = meta.name;
  StatusOr<k8s::Json> patched =
      co_await api_.MergePatch(k8s::kTopics, std::move(name), std::move(patch), k8s::Subresource::kNone);
  const bool gone = absl::IsNotFound(patched.status());
  if (gone) change->record->OnNotFound();
  if (!patched.ok() && !(gone && !present)) co_return patched.status();
  change->record->OnFinalizerWritten(*change->input.resource, present);
  co_return OkStatus();
}

env::Task<void> TopicWriter::Annotate(TopicChange* change) {
  const k8s::ObjectMeta& meta = change->input.resource->meta;
  k8s::Json patch = k8s::Json::object();
  patch["metadata"]["uid"] = meta.uid;
  patch["metadata"]["annotations"][std::string(kTopicIdAnnotation)] = change->decision.status.topic_id;
  const StatusOr<k8s::Json> patched =
      co_await api_.MergePatch(k8s::kTopics, meta.name, patch, k8s::Subresource::kNone);
  change->failure = patched.status();
}

env::Task<void> TopicWriter::WriteStatus(TopicChange* change) {
  const k8s::ObjectMeta& meta = change->input.resource->meta;
  k8s::Json object = k8s::NewObject(k8s::kTopics, meta.name);
  object["metadata"]["uid"] = meta.uid;
  object["status"] = api::EncodeStatus(change->decision.status);
  k8s::ApplyOptions options;
  options.field_manager = kTopicFieldManager;
  options.subresource = k8s::Subresource::kStatus;
  StatusOr<k8s::Json> applied = co_await api_.Apply(k8s::kTopics, std::move(object), std::move(options));
  const bool gone = absl::IsNotFound(applied.status());
  const bool failed = !applied.ok() && !gone;
  if (gone) change->record->OnNotFound();
  if (failed) change->failure = applied.status();
  change->record->OnStatusWrite(std::move(change->decision.status), failed);
}

}  // namespace dohle::reconcile
