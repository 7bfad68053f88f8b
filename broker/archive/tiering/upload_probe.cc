#include "broker/archive/tiering/upload_probe.h"

#include "lib/base/backoff.h"
#include "lib/base/check.h"
#include "lib/env/limited_log.h"

namespace dohle::archive {
namespace {

constexpr Backoff kProbeBackoff{absl::Seconds(1), absl::Seconds(20)};
constexpr Backoff kRefusalBackoff{absl::Seconds(1), absl::Hours(6)};

}  // namespace

absl::Duration DelayAfterRefusals(int refusals) {
  return refusals < 2 ? absl::ZeroDuration() : kRefusalBackoff.Delay(refusals - 2);
}

bool UploadProbe::AcceptedSince(env::MonotonicTime time) {
  if (accepted_ && *accepted_ > time) return true;
  if (env_.clock.Now() < next_probe_) return false;
  next_probe_ = env::MonotonicTime::Max();
  env::Spawn(*env_.executors.front(), Probe(running_.Take()));
  return false;
}

env::Task<void> UploadProbe::Probe(env::RunningTasks::Hold) {
  const env::MonotonicTime began = env_.clock.Now();
  const std::shared_ptr<const Catalog> catalog = catalog_.Current();
  DOHLE_CHECK(catalog != nullptr);
  const PackId pack{catalog->sequence, env_.random.Next()};
  const object_store::ObjectContent content{.bytes = "A broker tests its uploads with this object.\n"};
  Status status = co_await store_.Create(PackKey(pack), content);
  if (status.ok()) status = co_await catalog_.CheckUpload(pack);
  if (status.ok()) {
    accepted_ = began;
    failures_ = 0;
  } else if (!absl::IsCancelled(status)) {
    log::LimitedWarning("archive", "This broker pauses its uploads until the controller accepts them. {}",
                        Message(status));
    ++failures_;
  }
  DOHLE_CHECK(next_probe_ == env::MonotonicTime::Max());
  next_probe_ = env_.clock.Now() + kProbeBackoff.Delay(failures_ - 1);
}

}  // namespace dohle::archive
