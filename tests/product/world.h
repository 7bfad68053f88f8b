// World is the whole product in one deterministic simulation: the operator, an API server, Nodes that run the
// Pods, real brokers and a bucket. It offers a Kubernetes user's operations, and it injects faults.
//
// The operator has its default options. The Nodes are node-0 to node-8, and node-N is in the zone zone-a, zone-b
// or zone-c for N modulo 3. The default StorageClass "standard" has volumes that can move within their zone. Those
// of the class "movable" can move to any Node, and those of the class "local" stay on their Node. All bucket URLs lead
// to one SimBucket, whose keys begin with the name of the bucket. The image NAME:broken exits at once, and
// NAME:format-N supports Dohle's formats up to the level N.
//
// Only the test itself may call the methods that advance the time or change something. The const methods may also be
// called from observers and from the tasks of simulated clients.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/sim/sim_world.h"
#include "lib/object_store/sim/sim_bucket.h"
#include "tests/product/api_server.h"
#include "tests/product/placement.h"
#include "tests/product/service_routes.h"

namespace dohle {
namespace resources {
struct Options;
}
namespace tests {
class FaultyClient;
}
}  // namespace dohle

namespace dohle::product {

// An event that the API server has received. Each repetition is a new entry.
struct Event {
  absl::Duration time;
  bool warning = false;
  std::string regarding;  // For example "Cluster/main".
  std::string reason;
  std::string note;
};

// The comments begin with the command of a scenario (script.h). POD is the name of a Pod. NODE is the name of a
// Node, or of a Pod that stands for its current Node. VOLUME is the name of a claim, or of a Pod that stands for all
// of its claims. A HOST is a POD, a NODE, "operator", the name of a client, "bucket", or the name of a Cluster, which
// stands for all of its Pods together. The faults power-cut, stop-kubelet and isolate also accept the name of a zone,
// which stands for each of its Nodes.
enum class FaultKind {
  // These faults are over at once.
  kCrash,         // crash POD: Kills the process, which the kubelet restarts.
  kDeletePod,     // delete-pod POD [force]
  kDeleteClaim,   // delete-claim VOLUME: As on Kubernetes, the claim stays while a Pod uses it.
  kEmptyDisk,     // empty-disk VOLUME: Kills the process, and erases the volume in place.
  kRemoveFiles,   // remove-files VOLUME PATTERN: Removes the matching paths. '*' matches any characters.
  kCorruptFiles,  // corrupt-files VOLUME PATTERN: Flips a random byte of each matching file.
  kLoseNode,      // lose-node NODE: The Node never returns, and neither do its volumes of the class "local".
  kRestartOperator,  // restart-operator: Kills the operator. The next one must wait for the Lease.
  // These three hit the objects whose keys match PATTERN. WHICH restricts them to a random "one", or to the "first" or
  // the "last" key of each directory.
  kRemoveObjects,    // remove-objects PATTERN [WHICH]
  kTruncateObjects,  // truncate-objects PATTERN [WHICH]: Cuts each object off at a random byte.
  kCorruptObjects,   // corrupt-objects PATTERN [WHICH]: Flips a random byte of each object.

  // These faults last until they are ended.
  kPowerCut,     // power-cut NODE: The volumes may lose unsynced data. The Node boots when the fault ends.
  kStopKubelet,  // stop-kubelet NODE: Suspends the kubelet, while its containers keep running.
  kFreeze,       // freeze POD: Suspends the process. The fault also ends when the process is killed.
  kFullDisk,  // full-disk VOLUME [PERCENT]: Fills the volume up to PERCENT, by default 100, of its current size.
  kSlowDisk,  // slow-disk POD [DURATION]: Blocking operations take up to DURATION, by default 500ms.
  // starve POD|CLUSTER [DURATION]: The Pods, also future ones, share one processor on which each piece of work takes
  // DURATION, by default 1ms (see env::SimProcessor).
  kStarve,
  kFailDisk,   // fail-disk VOLUME: Every operation fails with an I/O error.
  kIsolate,    // isolate HOST: Cuts the host off from all others. Only a NODE also loses its kubelet.
  kCut,        // cut HOST HOST: Cuts the network between two hosts.
  kLossy,      // lossy HOST [PERCENT]: Loses PERCENT, by default 30, of the packets from and to the host.
  kApiOutage,  // api-outage: The operator cannot reach the API server.
  kApiErrors,  // api-errors [PERCENT]: PERCENT, by default 10, of the operator's requests fail or are slow.
  kBucketOutage,  // bucket-outage
  kBucketErrors,  // bucket-errors [PERCENT]: PERCENT, by default 10, of the requests fail or are late.
  kStopOperator,  // stop-operator: Stops the operator cleanly.
};

struct Fault {
  FaultKind kind = FaultKind::kCrash;
  std::string target = {};    // The first argument of the command, if that is not a number.
  std::string argument = {};  // The remaining argument.
};

struct FaultRecord {
  Fault fault;
  absl::Duration began;
  std::optional<absl::Duration> ended;  // It equals `began` for a fault that is over at once.
};

// Returns the command of a kind, such as "power-cut".
std::string_view NameOf(FaultKind kind);
// Returns whether a fault of this kind lasts until it is ended.
bool Lasts(FaultKind kind);

// Returns whether `name` is the name of `cluster`, of one of its Pods, or of one of its claims for the volume "data".
bool IsPartOf(std::string_view name, std::string_view cluster);

// A PersistentVolume. Its log directory is /log.
struct Volume {
  std::string name;
  std::string claim;  // The claim to which it is or was bound, such as "data-main-0".
  std::string zone;   // It is empty until a Pod has used the volume, and for the class "movable".
  std::string node;   // The Node of a volume of the class "local". It is empty for other volumes.
  // True once the volume was deleted or lost with its Node. `disk` keeps the last content for checkers.
  bool destroyed = false;
  std::shared_ptr<env::SimDisk> disk;
};

struct CommandResult {
  int exit_code = 0;
  std::string output;  // Standard output and standard error.
};

class World {
 public:
  explicit World(uint64_t seed);
  ~World();

  // --- Time

  env::SimWorld& sim();
  // Returns the simulated time since the start.
  absl::Duration now() const;
  // Returns early after Fail().
  void RunFor(absl::Duration duration);
  // Runs until `done` returns true, which is tested every 100 ms. Returns false after `limit`, or after Fail().
  bool RunUntil(const std::function<bool()>& done, absl::Duration limit);
  // Calls `observer` periodically, outside of all executors. It must not advance the time.
  void Every(absl::Duration interval, std::function<void()> observer);

  // Sets the wall clock of "operator", "api" or a Node with its Pods to the true time plus `offset`. The clients and
  // the tool always have the true time. Returns kNotFound for any other name.
  Status SetClock(std::string_view machine, absl::Duration offset);
  // Returns the lowest offset among the clocks of the Nodes.
  absl::Duration MinNodeClockOffset() const;

  // --- The history

  // Adds a line with the current time to the history. Faults, events, exits of processes and changes of
  // conditions are added automatically.
  void Note(std::string_view text);
  const std::vector<std::string>& history() const;
  // Sets the one function that receives each new line.
  void OnNote(std::function<void(const std::string& line)> observer);
  // Returns the name of the Pod, the client or the operator whose executor is running, or an empty string.
  std::string CurrentHost() const;
  // Reports a broken promise, which ends the scenario. Only the first call counts. It may be called anywhere.
  void Fail(std::string_view message);
  const Status& failure() const;

  // --- Objects. A `kind` is a name such as "Cluster", and a `name` is "NAME" or "NAMESPACE/NAME". Writes
  // return the errors of the API server, and are not subject to its faults.

  // Applies the documents of `yaml` as kubectl does. They may omit apiVersion and metadata.namespace.
  Status Apply(std::string_view yaml);
  // Applies a merge patch. A patch whose only field is `status` goes to that subresource.
  Status Patch(std::string_view kind, std::string_view name, std::string_view yaml);
  Status Delete(std::string_view kind, std::string_view name, bool force = false);
  // Returns null if the object does not exist. Objects are cached, so reading is cheap.
  Object Get(std::string_view kind, std::string_view name) const;
  std::vector<Object> List(std::string_view kind) const;
  // Calls `observer` after each change of an object. `before` or `after` is null if the object did not or does not
  // exist. The observer runs on the API server's executor.
  void OnChange(std::function<void(const Object& before, const Object& after)> observer);
  const std::vector<Event>& events() const;

  // --- Parts that users do not see

  local::ApiStore& store();
  ServiceRoutes& routes();
  // Returns the placement according to the running node of `cluster` that has the newest metadata.
  Placement PlacementOf(std::string_view cluster) const;
  // The faults of the API server replace the client's own ones when they begin or end.
  tests::FaultyClient& operator_client();
  // A change of these options applies to the operators that start afterwards.
  resources::Options& operator_options();

  // --- Clients and commands

  // Returns the environment of the machine `name` inside of Kubernetes, and creates it at the first call. It
  // has one executor, resolves the names of Pods and Services, and never crashes before StopClients().
  env::Env& ClientEnv(const std::string& name);
  // Destroys the coroutines of all clients. Call it before destroying the objects that they use.
  void StopClients();
  // Returns the bootstrap Service of a Cluster, for a listener on the port 9092.
  std::vector<env::Endpoint> Bootstrap(std::string_view cluster = "main") const;
  // Returns the address of the metrics of "operator" or of a Pod, for tasks that scrape on their own.
  env::Endpoint MetricsEndpoint(std::string_view target) const;
  // Gets a page from that address, which advances the time.
  StatusOr<std::string> Scrape(std::string_view target, const std::string& path = "/metrics");
  // Runs a command that begins with `dohle` or `kubectl dohle`, and confirms its questions. The time advances until
  // the command has ended.
  CommandResult RunCommand(const std::vector<std::string>& words);

  // --- Storage

  object_store::SimBucket& bucket();
  // Returns all volumes that have ever existed, oldest first.
  const std::vector<std::shared_ptr<Volume>>& volumes() const;
  // Returns the volumes of a VOLUME, as FaultKind describes it.
  std::vector<std::shared_ptr<Volume>> VolumesOf(std::string_view target) const;
  // Calls `observer` just before a volume loses its content. `by_fault` is true if Inject() does that itself, and
  // false if the volume is deleted through the API server.
  void OnVolumeLoss(std::function<void(const Volume& volume, bool by_fault)> observer);

  // --- Faults

  // Returns the index of the fault in faults(). Returns kNotFound if the target does not exist or run now, and
  // kFailedPrecondition if the filter refuses the fault.
  StatusOr<size_t> Inject(const Fault& fault);
  // From now on, only the faults for which `allows` returns true are injected.
  void SetFaultFilter(std::function<bool(const Fault& fault)> allows);
  // Returns the volumes on which `fault` would destroy bytes now. A deleted claim counts, and a failing disk does not.
  std::vector<std::shared_ptr<Volume>> VolumesDamagedBy(const Fault& fault) const;
  // Calls `observer` just before and just after each call of Inject(), with no time passing in between.
  void OnFault(std::function<void(const Fault& fault, bool done)> observer);
  // Does nothing if the fault has already ended.
  void End(size_t fault);
  void EndAll();
  const std::vector<FaultRecord>& faults() const;
  // Returns the times at which a client's request has timed out on a connection that a fault had silently ended.
  const std::vector<absl::Duration>& timeouts_after_faults() const;

 private:
  struct Parts;
  const std::unique_ptr<Parts> parts_;
};

// Returns the content of all files of `disk` whose path matches `pattern`, in which '*' matches any characters.
// Faults of the disk do not affect it.
std::map<std::string, std::string_view> FilesOf(env::SimDisk& disk, std::string_view pattern = "*");

}  // namespace dohle::product
