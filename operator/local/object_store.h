// The storage layer of ApiStore. It holds the objects, one version counter for all of them, and the recent
// changes for watches. An ObjectLog persists the objects and the counter. The semantics of the Kubernetes API
// are in api_store.h. The class is not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"
#include "lib/env/one_shot.h"
#include "operator/k8s/json.h"
#include "operator/local/kinds.h"
#include "operator/local/object_log.h"

namespace dohle::local {

// The limits for the history of changes and for the number of objects. A watch that falls behind the history
// must list again.
inline constexpr size_t kHistoryEvents = 16384;
inline constexpr size_t kHistoryBytes = size_t{1} << 20;
inline constexpr size_t kMaxObjects = 200'000;

class ObjectStore {
 public:
  // One version of an object. It is stored as JSON text, which needs a tenth of the memory of a parsed tree. A store
  // without a directory serves only tests, so it keeps the tree too.
  struct Content {
    std::string text;
    std::shared_ptr<const k8s::Json> tree;

    // Returns `tree`, or else parses `text` without caching the result.
    std::shared_ptr<const k8s::Json> Parsed() const;
  };
  using SharedContent = std::shared_ptr<const Content>;
  struct Record {
    SharedContent content;
    // The fields that each field manager applied last, as JSON text. If a manager applied exactly the
    // object's current status, its entry is `true` instead of a second copy of that status. Read the value
    // with Applied(), which restores such entries from the object.
    std::string applied;

    // Returns a copy of the object.
    k8s::Json Object() const;
    // Returns a JSON object that maps each field manager to the fields that it applied last. The key for a
    // manager of the status is "NAME/status". `object` must be the result of Object().
    k8s::Json Applied(const k8s::Json& object) const;
  };
  struct Change {
    uint64_t version = 0;
    const Kind* kind = nullptr;
    k8s::ObjectName name;
    SharedContent before;  // Null if the object was created.
    SharedContent after;   // The new state, or the last state of a removed object. It carries `version`.
    bool removed = false;
  };
  using Key = std::pair<const Kind*, k8s::ObjectName>;
  using Objects = std::map<k8s::ObjectName, Record>;

  // Loads the objects from `directory`. If `directory` is empty, nothing is persisted. Returns the errors of
  // ObjectLog::Open(). `file_system` must outlive the store.
  static StatusOr<std::unique_ptr<ObjectStore>> Open(env::FileSystem& file_system,
                                                     const std::string& directory);

  // Returns the record of an object, or null. The next change to that object invalidates the pointer.
  const Record* Find(const Kind& kind, const k8s::ObjectName& name) const;
  const Objects& All(const Kind& kind) const;
  uint64_t version() const { return version_; }

  // Stores `object` under the next version, which it writes to metadata.resourceVersion. `applied` has the
  // form of Record::Applied(). Fails on a disk error, or with kResourceExhausted at kMaxObjects or
  // kMaxLogBytes. Nothing changes on failure.
  Status Put(const Kind& kind, const k8s::ObjectName& name, k8s::Json object, k8s::Json applied);
  // Updates only the ownership of fields. This creates neither a new version nor a watch event.
  Status PutApplied(const Kind& kind, const k8s::ObjectName& name, k8s::Json applied);
  // Removes the object under the next version. Does nothing if the object does not exist. Fails on a disk
  // error, and nothing changes then.
  Status Erase(const Kind& kind, const k8s::ObjectName& name);

  bool HasUid(const std::string& uid) const { return uids_.contains(uid); }
  // Returns the objects that have an owner reference to `uid`.
  std::vector<Key> DependentsOf(const std::string& uid) const;

  // Returns the first change after `version`, or null if there is none yet. Returns kOutOfRange if the
  // history no longer reaches back to `version`. The next Put() or Erase() may invalidate the pointer.
  StatusOr<const Change*> NextChange(uint64_t version) const;
  // Returns a signal that is set on the next change, or by Close(). Check closed() first, because an earlier
  // Close() does not set the signal.
  std::shared_ptr<env::OneShot<bool>> Wakeup();
  // Marks the store as closed and wakes all watches, which then end.
  void Close();
  bool closed() const { return closed_; }

 private:
  SharedContent ContentOf(const k8s::Json& object) const;
  Record NewRecord(const k8s::Json& object, k8s::Json applied) const;
  void WakeAll();
  Status Replay(const k8s::Json& record);
  void Insert(const Kind& kind, const k8s::ObjectName& name, Record record, const k8s::Json& object);
  void Remove(const Kind& kind, const k8s::ObjectName& name);
  void AddToHistory(Change change);
  Status Log(const std::string& record);
  void RewriteLogIfLong();
  void RewriteLog();

  std::unique_ptr<ObjectLog> log_;
  uint64_t version_ = 1;
  size_t count_ = 0;
  std::map<const Kind*, Objects> objects_;
  absl::flat_hash_set<std::string> uids_;
  std::map<std::string, std::set<Key>> dependents_;
  std::deque<Change> history_;
  size_t history_bytes_ = 0;
  uint64_t forgotten_version_ = 1;  // Changes up to this version are no longer in history_.
  std::vector<std::weak_ptr<env::OneShot<bool>>> waiters_;
  bool keeps_trees_ = false;
  bool closed_ = false;
};

}  // namespace dohle::local
