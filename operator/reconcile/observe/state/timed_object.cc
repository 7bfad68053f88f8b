#include "operator/reconcile/observe/state/timed_object.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/functional/function_ref.h"
#include "operator/reconcile/common/foreign_time.h"

namespace dohle::reconcile {
namespace {

constexpr const char* kCreationField = "creationTimestamp";
constexpr const char* kDeletionField = "deletionTimestamp";
// The operator detects a jump of the wall clock by comparing it with the monotonic clock. The two are not
// read at the same instant, so their difference must change by at least this much to count as a jump.
constexpr int64_t kMinClockJumpMs = 1000;
// A longer deletionGracePeriodSeconds is reduced to this value, so that the sums of times cannot overflow.
constexpr int64_t kMaxGraceSeconds = int64_t{365} * 24 * 3600;

// `Json` is k8s::Json, with or without const.
template <typename Json>
using TimeVisitor = absl::FunctionRef<void(const std::string& path, Json& field)>;

template <typename Json>
void VisitStatusTimes(Json& value, const std::string& path, TimeVisitor<Json> visit) {
  if (value.is_string() && (path.ends_with("Time") || path.ends_with("At"))) visit(path, value);
  if (!value.is_structured()) return;
  for (auto it = value.begin(); it != value.end(); ++it) {
    // The path identifies an element of a list by its type or name instead of its index, because the order of
    // the conditions and of the containers can change.
    std::string name =
        value.is_object() ? it.key() : k8s::FindString(*it, "type", k8s::FindString(*it, "name"));
    // Timestamps have a resolution of one second, so a condition can change and keep its timestamp. The path
    // includes the condition's status, so that such a change is still noticed.
    if (value.is_array()) name += k8s::FindString(*it, "status");
    // The end of a container moves from `state` to `lastState` when the container restarts.
    if (name == "lastState" && !k8s::Find(value, "state.terminated")) name = "state";
    VisitStatusTimes<Json>(*it, fmt::format("{}.{}", path, name), visit);
  }
}

template <typename Json>
void VisitTimes(Json& body, TimeVisitor<Json> visit) {
  // The cache keeps only a summary of an object that the operator does not own, and that has no metadata.
  if (const auto metadata = body.find("metadata"); metadata != body.end()) {
    for (const char* field : {kCreationField, kDeletionField}) {
      if (metadata->contains(field) && metadata->at(field).is_string()) visit(field, metadata->at(field));
    }
  }
  if (body.contains("status")) VisitStatusTimes<Json>(body.at("status"), "status", visit);
}

int64_t MonotonicMsOf(const env::Clock& clock) { return clock.Now().nanoseconds() / 1'000'000; }

}  // namespace

TimedObject::TimedObject(OwnedObject object, const TimedObject* previous, bool at_start,
                         const env::Clock& clock)
    : meta(object.meta), object_(std::make_shared<const OwnedObject>(std::move(object))) {
  const int64_t now_ms = MonotonicMsOf(clock), wall_ms = clock.WallTimeMs();
  if (previous != nullptr && previous->meta.uid != meta.uid) previous = nullptr;
  const k8s::Json& body = *object_->body;
  const int64_t grace_ms =
      1000 *
      std::clamp<int64_t>(k8s::FindInt(body, "metadata.deletionGracePeriodSeconds", 0), 0, kMaxGraceSeconds);
  VisitTimes<const k8s::Json>(body, [&](const std::string& path, const k8s::Json& field) {
    const StatusOr<int64_t> written_ms = k8s::ParseTime(field.get_ref<const std::string&>());
    if (!written_ms.ok()) return;
    const int64_t ahead_ms = path == kDeletionField ? grace_ms : 0;
    Sighting sighting{*written_ms, now_ms + ahead_ms};
    if (previous == nullptr) {
      if (at_start) sighting.monotonic_ms -= CertainAgeMs(*written_ms - ahead_ms, wall_ms);
    } else if (const auto known = previous->times_.find(path);
               known != previous->times_.end() && known->second.written_ms == *written_ms) {
      sighting = known->second;
    }
    times_[path] = sighting;
  });
  // Unless the wall clock has jumped, reuse the previous offset between the two clocks. A timestamp that has
  // not changed then converts to exactly the same value as before.
  const bool continues =
      previous != nullptr && std::abs(wall_ms - now_ms - previous->origin_ms_) < kMinClockJumpMs;
  Convert(continues ? previous->origin_ms_ : wall_ms - now_ms);
}

const std::shared_ptr<const OwnedObject>& TimedObject::Get(const env::Clock& clock) const {
  const int64_t origin_ms = clock.WallTimeMs() - MonotonicMsOf(clock);
  if (std::abs(origin_ms - origin_ms_) >= kMinClockJumpMs) Convert(origin_ms);
  return object_;
}

void TimedObject::Convert(int64_t origin_ms) const {
  origin_ms_ = origin_ms;
  auto body = std::make_shared<k8s::Json>(*object_->body);
  OwnedObject converted{meta, body};
  VisitTimes<k8s::Json>(*body, [&](const std::string& path, k8s::Json& field) {
    const auto found = times_.find(path);
    if (found == times_.end()) return;
    const int64_t time_ms = origin_ms + found->second.monotonic_ms;
    field = k8s::FormatMicroTime(time_ms);
    if (path == kCreationField) converted.meta.creation_time_ms = time_ms;
    if (path == kDeletionField) converted.meta.deletion_time_ms = time_ms;
  });
  object_ = std::make_shared<const OwnedObject>(std::move(converted));
}

}  // namespace dohle::reconcile
