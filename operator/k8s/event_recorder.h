// Records the Kubernetes Events that `kubectl describe` and `kubectl events` show. See
// https://kubernetes.io/docs/reference/kubernetes-api/cluster-resources/event-v1/
//
// If the same event is recorded again soon, the recorder updates the series of the existing Event instead of
// creating another one. Delivery is best effort. The queue and the rate are bounded, and events that do not
// fit are counted and dropped. The namespaces take turns, and a full queue drops from the one with the
// most events. The class is not thread-safe and must be used on one executor.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "lib/env/env.h"
#include "lib/env/one_shot.h"
#include "lib/env/stop_signal.h"
#include "operator/k8s/client.h"

namespace dohle::k8s {

inline constexpr char kReportingController[] = "dohle.dev/operator";

enum class EventType { kNormal, kWarning };

// Identifies the object that an event is about.
struct ObjectReference {
  std::string api_version;
  std::string kind;
  ObjectName name;
  std::string uid;
};

class EventRecorder {
 public:
  struct Options {
    std::string reporting_instance;  // The name of the operator's Pod.
    size_t max_queued = 256;         // The limit for events that wait to be written.
    size_t max_cached = 1024;        // The limit for events that are remembered to detect repetitions.
    // An event that repeats after a longer pause than this creates a new Event.
    absl::Duration series_window = absl::Minutes(10);
    // The rate and the size of the token bucket that limits the writes.
    double per_second = 5;
    double burst = 25;
  };
  struct Counts {
    int64_t written = 0;
    int64_t dropped = 0;  // Events that found the queue full or could not be written.
  };

  // `client` and `env` must outlive this object and the coroutine that Run() returns.
  EventRecorder(Client& client, env::Env& env, Options options);

  // Queues an event without waiting. `reason` and `action` are in UpperCamelCase. `note` is a text for the
  // user, and it is truncated to 1 KiB.
  void Record(const ObjectReference& regarding, EventType type, std::string_view reason,
              std::string_view action, std::string_view note);
  // Writes the queued events until Stop() is called. Call it only once. This object must outlive the
  // coroutine.
  env::Task<void> Run();
  // Makes Run() return. Events that are still queued are not written.
  void Stop();
  const Counts& counts() const { return counts_; }

 private:
  struct Entry {
    ObjectReference regarding;
    std::string event_name;  // The name of the Event object. Empty until the first write.
    bool created = false;    // True if the Event is believed to exist on the server.
    EventType type = EventType::kNormal;
    std::string reason;
    std::string action;
    std::string note;
    int64_t count = 1;
    int64_t first_ms = 0;
    int64_t last_ms = 0;
    bool queued = false;
  };

  bool MakeRoom(int64_t now_ms);
  bool MakeRoomInQueue(const std::string& ns);
  void Enqueue(const std::string& key, Entry* entry);
  Json EventOf(const Entry& entry) const;
  std::string NewName(const ObjectReference& regarding);
  env::Task<void> WaitForToken();
  env::Task<void> WriteWithRetries(std::string key);
  env::Task<Status> Write(std::string key);
  void SetCreated(const std::string& key, const std::string& event_name, bool created);

  Client& client_;
  env::Env& env_;
  const Options options_;
  absl::flat_hash_map<std::string, Entry> known_;
  // The keys of the entries in known_ that wait to be written, by namespace. No queue is empty.
  std::map<std::string, std::deque<std::string>> queues_;
  size_t queued_ = 0;
  std::string served_;  // The namespace whose event was written last.
  std::shared_ptr<env::OneShot<bool>> waiter_;
  env::StopSignal stop_;
  double tokens_;
  env::MonotonicTime tokens_at_;
  Counts counts_;
};

}  // namespace dohle::k8s
