// A cache of the decoded objects of one kind. A Reflector keeps it up to date, and handlers are notified of
// changes.
//
//   Informer<T> informer(client, random, {k8s::kTopics}, decode);
//   informer.AddHandler([&](const auto& before, const auto& after) { queue.Add(...); });
//   env::Spawn(executor, informer.Run(stop));
//
// T must have a member `meta` of type k8s::ObjectMeta. Cached objects are immutable and shared, so callers
// can keep them without copying. If an object cannot be decoded, the informer keeps the previous version, and
// the reflector reports its namespace as ignored. The class is not thread-safe and must be used on one executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/log.h"
#include "operator/k8s/object.h"
#include "operator/runtime/reflector_group.h"

namespace dohle::runtime {

template <typename T>
class Informer : private ReflectorSink {
 public:
  using Ref = std::shared_ptr<const T>;
  using Decode = std::function<StatusOr<T>(const k8s::Json&)>;
  // Is called after the cache has changed. `before` is null for a new object, and `after` is null for a
  // deleted object.
  using Handler = std::function<void(const Ref& before, const Ref& after)>;
  // Returns the index key of an object, or an empty string to leave the object out of the index.
  using Index = std::function<std::string(const T&)>;
  using Map = std::map<k8s::ObjectName, Ref>;

  // `client` and `random` must outlive this object.
  Informer(k8s::Client& client, env::Random& random, Reflector::Scope scope, Decode decode)
      : decode_(std::move(decode)), reflector_(client, random, std::move(scope), *this) {}

  // Adds a handler. Call it before Run().
  void AddHandler(Handler handler) { handlers_.push_back(std::move(handler)); }
  // Sets the function for the only index. Call it before Run().
  void SetIndex(Index index) { index_ = std::move(index); }

  // These four methods forward to the reflectors. See reflector_group.h.
  env::Task<void> Run(env::StopSignal& stop) { return reflector_.Run(stop); }
  void Interrupt() { reflector_.Interrupt(); }
  bool synced() const { return reflector_.synced(); }
  bool HasListed(const std::string& ns) const { return reflector_.HasListed(ns); }

  // Returns the cached object, or null if there is none.
  Ref Get(const k8s::ObjectName& name) const {
    const auto it = objects_.find(name);
    return it == objects_.end() ? nullptr : it->second;
  }
  const Map& all() const { return objects_; }
  // Returns the objects whose index key is `key`.
  const Map& Under(const std::string& key) const {
    static const Map kNone;
    const auto it = by_key_.find(key);
    return it == by_key_.end() ? kNone : it->second;
  }
  // Returns the number of objects in the namespace `ns`.
  size_t CountIn(const std::string& ns) const { return counts_.contains(ns) ? counts_.at(ns) : 0; }
  // Returns the number of changes that the cache has applied.
  uint64_t changes() const { return changes_; }

 private:
  Status Upsert(const k8s::Json& object) override {
    StatusOr<T> decoded = decode_(object);
    if (!decoded.ok()) return decoded.status();
    auto after = std::make_shared<const T>(std::move(*decoded));
    Ref& stored = objects_[after->meta.name];
    if (stored != nullptr && stored->meta.resource_version == after->meta.resource_version) return OkStatus();
    const Ref before = std::exchange(stored, after);
    Reindex(before, after);
    for (const Handler& handler : handlers_) handler(before, after);
    return OkStatus();
  }
  void Remove(const k8s::ObjectName& name) override {
    const auto it = objects_.find(name);
    if (it == objects_.end()) return;
    const Ref before = std::move(it->second);
    objects_.erase(it);
    Reindex(before, nullptr);
    for (const Handler& handler : handlers_) handler(before, nullptr);
  }
  void Reindex(const Ref& before, const Ref& after) {
    ++changes_;
    const std::string& ns = (after != nullptr ? after : before)->meta.name.ns;
    if (before == nullptr) ++counts_[ns];
    if (after == nullptr && --counts_[ns] == 0) counts_.erase(ns);
    if (!index_) return;
    if (before != nullptr) {
      if (const auto it = by_key_.find(index_(*before)); it != by_key_.end()) {
        it->second.erase(before->meta.name);
        if (it->second.empty()) by_key_.erase(it);
      }
    }
    if (after == nullptr) return;
    if (std::string key = index_(*after); !key.empty()) by_key_[std::move(key)][after->meta.name] = after;
  }

  const Decode decode_;
  std::vector<Handler> handlers_;
  Index index_;
  Map objects_;
  std::map<std::string, Map> by_key_;
  std::map<std::string, size_t> counts_;
  uint64_t changes_ = 0;
  ReflectorGroup reflector_;
};

}  // namespace dohle::runtime
