#include "operator/local/object_follower.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "operator/k8s/object.h"

namespace dohle::local {

void ObjectFollower::EndList(const std::string&) {
  for (const auto& [name, object] : std::exchange(unlisted_, {})) Remove(*object);
}

void ObjectFollower::Upsert(const k8s::Json& object) {
  const k8s::ObjectName name = k8s::NameOf(object);
  unlisted_.erase(name);
  std::shared_ptr<const k8s::Json>& stored = objects_[name];
  if (stored != nullptr && *stored == object) return;
  stored = std::make_shared<const k8s::Json>(object);
  on_change_(name, stored);
}

void ObjectFollower::Remove(const k8s::Json& object) {
  const k8s::ObjectName name = k8s::NameOf(object);
  if (objects_.erase(name) > 0) on_change_(name, nullptr);
}

void ObjectFollower::Stop() {
  stop_.Stop();
  reflector_.Interrupt();
}

}  // namespace dohle::local
