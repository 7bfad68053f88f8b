#include "operator/strimzi/node_pools.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "operator/api/cluster.h"
#include "operator/strimzi/metadata.h"

namespace dohle::strimzi {
namespace {

constexpr std::string_view kOnePolicyAdvice =
    "One policy applies to all claims of a Cluster, so all of them are retained when it is deleted.";

struct Pool {
  Field spec;
  int32_t replicas = 0;
  bool broker = false, controller = false;
};

Pool ReadPool(Source& source) {
  SettleIdentity(source);
  source.root()["metadata"]["name"].Report(Outcome::kNotNeeded, "The nodes of a Cluster have no pools.");
  const Field spec = source.root()["spec"];
  const std::optional<int32_t> replicas = spec["replicas"].TakeCount();
  Pool pool{spec, replicas.value_or(0)};
  for (const Field& role : spec["roles"].Items()) {
    pool.broker |= role.TakeIfEqual("broker");
    pool.controller |= role.TakeIfEqual("controller");
  }
  if (!replicas || (!pool.broker && !pool.controller))
    spec.Remark(Outcome::kError, "A pool needs a number in replicas, and the role broker or controller.");
  spec["jvmOptions"].Report(Outcome::kNotNeeded, "Dohle does not run in a JVM.");
  return pool;
}

// Returns the volumes in `storage`, which is either one volume or a JBOD list.
std::vector<Field> VolumesOf(const Field& storage) {
  if (storage["type"].TakeIfEqual("jbod")) return storage["volumes"].Items();
  return storage.present() ? std::vector{storage} : std::vector<Field>();
}

// Sets the size and the class in `out`. Returns true if Strimzi deletes the data together with the node.
bool ConvertVolume(const Field& volume, Json& out) {
  volume["kraftMetadata"].Report(Outcome::kNotNeeded, "Dohle stores the metadata on the first volume.");
  if (volume["type"].PeekString() == "ephemeral") {
    volume["type"].Report(
        Outcome::kChanged,
        "Dohle always uses PersistentVolumeClaims. This one has the default StorageClass, and "
        "the size of sizeLimit or else 10Gi.");
    volume["sizeLimit"].CopyTo(out, "size");
    return true;
  }
  volume["type"].TakeIfEqual("persistent-claim");
  volume["size"].CopyTo(out, "size");
  volume["class"].CopyTo(out, "storageClassName");
  return volume["deleteClaim"].TakeBool().value_or(false);
}

// Returns true if the claims are deleted together with their nodes.
bool ConvertBrokerStorage(const Field& storage, Json& spec) {
  const std::vector<Field> volumes = VolumesOf(storage);
  size_t deleted = 0;
  for (const Field& volume : volumes) {
    const std::optional<int32_t> id = volume["id"].TakeCount();
    Json out = {{"name", id ? fmt::format("data-{}", *id) : "data"}};
    deleted += ConvertVolume(volume, out) ? 1 : 0;
    At(spec, "storage.volumes").push_back(std::move(out));
  }
  if (deleted > 0 && deleted < volumes.size()) {
    storage.Remark(Outcome::kChanged, kOnePolicyAdvice);
  }
  return deleted > 0 && deleted == volumes.size();
}

// Returns true if the claim is deleted together with its node.
bool ConvertControllerStorage(const Field& storage, Json& out) {
  const std::vector<Field> volumes = VolumesOf(storage);
  if (volumes.empty()) return false;
  auto metadata = std::ranges::find_if(volumes, [](const Field& v) { return v["kraftMetadata"].present(); });
  if (metadata == volumes.end()) metadata = volumes.begin();
  for (auto volume = volumes.begin(); volume != volumes.end(); ++volume) {
    if (volume != metadata)
      volume->Report(Outcome::kNotNeeded, "A dedicated controller has only one volume.");
  }
  (*metadata)["id"].Report(Outcome::kNotNeeded, "A dedicated controller has only one volume.");
  return ConvertVolume(*metadata, out["storage"] = Json::object());
}

// Returns true if a claim of `pool` outlives its node. It settles nothing.
bool RetainsAClaim(const Pool& pool) {
  const Field storage = pool.spec["storage"];
  const std::vector<Field> volumes =
      storage["type"].PeekString() == "jbod" ? storage["volumes"].Items() : std::vector<Field>{storage};
  return std::ranges::any_of(volumes, [](const Field& volume) {
    return volume["type"].PeekString() != "ephemeral" && volume["deleteClaim"].Peek() != Json(true);
  });
}

// A pool without resources inherits those of the Kafka resource.
void ConvertResources(const Field& pool, const Field& kafka, Json& out) {
  const Field resources = pool["resources"].present() ? pool["resources"] : kafka["resources"];
  for (const char* key : {"requests", "limits"}) resources[key].CopyTo(out, std::string("resources.") + key);
}

// Returns the largest pool that satisfies `eligible`, or null. Reports how the other such pools differ from it.
const Pool* ChooseModel(const std::vector<Pool>& pools, bool (*eligible)(const Pool&)) {
  const Pool* model = nullptr;
  for (const Pool& pool : pools) {
    if (eligible(pool) && (model == nullptr || pool.replicas > model->replicas)) model = &pool;
  }
  for (const Pool& pool : pools) {
    if (!eligible(pool) || &pool == model) continue;
    for (const char* key : {"storage", "resources", "template"}) {
      const Field field = pool.spec[key];
      if (field.TakeIfEqual(model->spec[key].Peek())) continue;
      const char* advice =
          "All nodes of one role are alike in a Cluster, so they get the settings of the largest pool. To "
          "spread "
          "them over zones, use spec.rack.";
      field.present() ? field.Report(Outcome::kNotConverted, advice)
                      : field.Remark(Outcome::kChanged, advice);
    }
  }
  return model;
}

// Sets the number of voters. `limit` is the number of nodes that could vote.
void ConvertVoters(const std::vector<Pool>& pools, bool dedicated, int32_t limit, Json& spec) {
  int64_t wanted = 0;
  for (const Pool& pool : pools) wanted += pool.controller ? pool.replicas : 0;
  if (wanted == 0) return;
  int64_t voters = std::min<int64_t>({wanted | 1, limit, api::kMaxControllers});
  if (voters % 2 == 0) --voters;
  At(spec, "controllers.replicas") = voters;
  for (const Pool& pool : pools) {
    if (pool.controller && voters != wanted) {
      pool.spec["replicas"].Remark(
          Outcome::kChanged,
          fmt::format("A Cluster needs an odd number of controllers up to {}, so it has {}.",
                      api::kMaxControllers, voters));
    }
    if (pool.controller && pool.broker && dedicated) {
      pool.spec["roles"].Remark(
          Outcome::kChanged,
          "Brokers do not vote in a Cluster with dedicated controllers, so it has more of those.");
    }
  }
}

// Returns the pools, or one pool with the fields of the Kafka resource if there are none.
std::vector<Pool> ReadPools(Source& source, const std::vector<Source*>& sources, const std::string& name) {
  const Field kafka = source.root()["spec"]["kafka"];
  if (sources.empty()) return {Pool{kafka, kafka["replicas"].TakeCount().value_or(0), true}};
  for (const char* key : {"replicas", "storage"})
    kafka[key].Report(Outcome::kNotNeeded, "The node pools override this field.");
  std::vector<Pool> pools;
  for (Source* pool : sources) {
    pools.push_back(ReadPool(*pool));
    if (source.name() + "-" + pool->name() != name + "-broker") continue;
    pool->root()["metadata"]["name"].Remark(Outcome::kChanged,
                                            "The Pods of this pool have the same names as those of the "
                                            "Cluster, so both cannot run in one namespace. "
                                            "Use --name to give the Cluster another name.");
  }
  return pools;
}

}  // namespace

PoolTemplates ConvertNodePools(Source& source, const std::vector<Source*>& sources, const std::string& name,
                               Json& spec) {
  const Field kafka = source.root()["spec"]["kafka"];
  const std::vector<Pool> pools = ReadPools(source, sources, name);
  int64_t brokers = 0;
  for (const Pool& pool : pools) brokers += pool.broker ? pool.replicas : 0;
  if (brokers == 0) {
    kafka.Remark(
        Outcome::kError,
        "The input describes no brokers for this cluster. Add its KafkaNodePools with another -f, and check "
        "their namespace and their label strimzi.io/cluster.");
    return {kafka["template"].Absent()};
  }
  spec["brokers"] = brokers;
  const Pool& model = *ChooseModel(pools, [](const Pool& pool) { return pool.broker; });
  PoolTemplates templates{sources.empty() ? kafka["template"].Absent() : model.spec["template"]};
  bool deletes = ConvertBrokerStorage(model.spec["storage"], spec);
  if (deletes && std::ranges::any_of(pools, [](const Pool& p) { return p.broker && RetainsAClaim(p); })) {
    deletes = false;
    model.spec["storage"].Remark(Outcome::kChanged, kOnePolicyAdvice);
  }
  ConvertResources(model.spec, kafka, spec);

  const Pool* controllers = ChooseModel(
      pools, [](const Pool& pool) { return pool.controller && !pool.broker && pool.replicas > 0; });
  ConvertVoters(pools, controllers != nullptr,
                controllers ? api::kMaxControllers : static_cast<int32_t>(brokers), spec);
  if (controllers != nullptr) {
    Json& out = spec["controllers"];
    out["mode"] = "Dedicated";
    ConvertResources(controllers->spec, kafka, out);
    if (ConvertControllerStorage(controllers->spec["storage"], out) != deletes) {
      deletes = false;
      controllers->spec["storage"].Remark(Outcome::kChanged, kOnePolicyAdvice);
    }
    templates.controllers = controllers->spec["template"];
  }
  if (deletes) spec["storage"]["deletionPolicy"] = spec["storage"]["scaleDownPolicy"] = "Delete";
  return templates;
}

}  // namespace dohle::strimzi
