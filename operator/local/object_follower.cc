#include "operator/local/object_follower.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "operator/k8s/object.h"

namespace dohle::local {

Status ObjectFollower::Upsert(const k8s::Json& object) {
  const k8s::ObjectName name = k8s::NameOf(object);
  std::shared_ptr<const k8s::Json>& stored = objects_[name];
  if (stored != nullptr && *stored == object) return OkStatus();
  stored = std::make_shared<const k8s::Json>(object);
  on_change_(name, stored);
  return OkStatus();
}

void ObjectFollower::Remove(const k8s::ObjectName& name) {
  if (objects_.erase(name) > 0) on_change_(name, nullptr);
}

void ObjectFollower::Stop() {
  stop_.Stop();
  reflector_.Interrupt();
}

}  // namespace dohle::local
