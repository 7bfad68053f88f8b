#include "broker/archive/history/verify.h"

#include <utility>

#include "broker/archive/chunk/object_check.h"
#include "broker/archive/journal/journal_reader.h"
#include "lib/base/check.h"
#include "lib/env/for_each_bounded.h"

namespace dohle::archive {
namespace {

constexpr size_t kParallelQuickChecks = 64;
constexpr size_t kParallelFullChecks = 8;
constexpr int kCheckAttempts = 3;
constexpr size_t kMaxNamedObjects = 3;

struct PointCheck {
  bool NeedsFullCheck(const StoredObject& object) const {
    return options.full || (options.read_known_damage && newest.IsUnusable(object.id()));
  }

  env::Task<void> Check(const StoredObject& object) {
    if (!store_error.ok()) co_return;
    const bool full = NeedsFullCheck(object);
    // Retry after errors that do not indicate damage, because a transfer can fail although the object is
    // intact.
    Status status = (co_await ConfirmObject(store, object, full)).status;
    for (int attempt = 1; attempt < kCheckAttempts && !status.ok() && !IsUnreadable(status); ++attempt)
      status = (co_await ConfirmObject(store, object, full)).status;
    if (IsUnreadable(status)) {
      unusable.insert(object.key());
      if (options.suspects != nullptr) options.suspects->push_back(object);
      if (unusable.size() <= kMaxNamedObjects)
        damage = MakeStatus(status.code(), "{} {}", Message(damage), Message(status));
    } else {
      store_error.Update(status);
    }
    ++progress.objects;
    progress.bytes += NeededBytes(object);
    if (options.progress) options.progress(progress);
  }

  object_store::ObjectStore& store;
  const Catalog& newest;
  const VerifyOptions& options;
  VerifyProgress progress;
  Status store_error;
  std::set<std::string> unusable;
  Status damage;  // It has the messages for the first unusable objects.
};

}  // namespace

env::Task<StatusOr<VerifyProgress>> VerifyPoint(const History& history, Catalog catalog,
                                                VerifyOptions options) {
  const std::vector<StoredObject> objects = NeededObjects(catalog, options.topic);
  PointCheck check{history.store(), history.state().catalog, options, {.total_objects = std::ssize(objects)}};
  size_t parallel = kParallelQuickChecks;
  for (const StoredObject& object : objects) {
    check.progress.total_bytes += NeededBytes(object);
    if (check.NeedsFullCheck(object)) parallel = kParallelFullChecks;
  }
  const auto run = [&](size_t i) { return check.Check(objects[i]); };
  co_await env::ForEachBounded(objects.size(), parallel, run);
  DOHLE_CO_RETURN_IF_ERROR(check.store_error);
  DOHLE_CHECK(check.progress.objects == check.progress.total_objects);
  if (options.unusable != nullptr) options.unusable->merge(check.unusable);
  if (check.unusable.empty() || options.unusable != nullptr) co_return check.progress;
  const Status error =
      MakeStatus(check.damage.code(), "The restore point {} cannot use {} of its {} objects.{}",
                 catalog.sequence, check.unusable.size(), objects.size(), Message(check.damage));
  co_return co_await history.ExplainDamage(error, catalog.sequence, std::move(check.unusable));
}

}  // namespace dohle::archive
