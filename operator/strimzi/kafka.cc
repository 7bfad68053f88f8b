#include "operator/strimzi/kafka.h"

#include <nlohmann/json.hpp>

#include "lib/base/text_list.h"
#include "operator/k8s/object.h"
#include "operator/strimzi/config.h"
#include "operator/strimzi/listeners.h"
#include "operator/strimzi/maintenance_windows.h"
#include "operator/strimzi/node_pools.h"
#include "operator/strimzi/security.h"
#include "operator/strimzi/templates.h"

namespace dohle::strimzi {
namespace {

// Advice for fields of `spec` that have no counterpart.
struct Advice {
  std::string_view paths;  // A comma-separated list of dotted paths.
  Outcome outcome;
  std::string_view text;
};
constexpr Advice kAdvice[] = {
    {"kafka.version,kafka.metadataVersion,kafka.image", Outcome::kNotNeeded,
     "The operator chooses the version. To pin one, set spec.image to an image of Dohle."},
    {"kafka.jvmOptions", Outcome::kNotNeeded, "Dohle does not run in a JVM."},
    {"kafka.brokerRackInitImage", Outcome::kNotNeeded, "The operator looks up the racks itself."},
    {"kafka.metricsConfig,kafkaExporter", Outcome::kNotNeeded,
     "Brokers always serve Prometheus metrics, including consumer lag, on port 9404."},
    {"kafka.jmxOptions,jmxTrans", Outcome::kNotConverted,
     "Dohle has no JMX. Scrape the Prometheus metrics on port 9404 instead."},
    {"kafka.logging", Outcome::kNotConverted,
     "Dohle does not use Log4j. Set the property dohle.log.level in spec.config instead."},
    {"kafka.quotas", Outcome::kNotConverted,
     "Dohle has no quota plugins. To keep disks from filling up, see spec.storage.autoGrow."},
    {"kafka.tieredStorage", Outcome::kNotConverted,
     "Dohle has its own tiered storage, and cannot read the objects of a plugin. Set spec.objectStorage to "
     "an empty prefix, and copy the records that you need."},
    {"entityOperator", Outcome::kNotNeeded, "The Dohle operator manages topics itself."},
    {"zookeeper", Outcome::kNotNeeded,
     "Dohle uses KRaft, and some brokers hold the metadata. For separate nodes, set "
     "spec.controllers.mode to Dedicated."},
    {"cruiseControl", Outcome::kNotConverted,
     "The operator balances the brokers itself, with its own goals and without waiting for approval. To "
     "review "
     "each plan first, set spec.balance.mode to Approve."}};

void ReportAdvice(const Field& spec) {
  for (const Advice& advice : kAdvice) {
    for (const std::string_view path : NonEmptyParts(advice.paths)) {
      Field field = spec;
      for (const std::string_view key : NonEmptyParts(path, '.')) field = field[key];
      field.Report(advice.outcome, advice.text);
    }
  }
}

void ConvertProbes(const Field& kafka, Json& out) {
  for (const std::string probe : {"livenessProbe", "readinessProbe"}) {
    for (const char* key : {"periodSeconds", "timeoutSeconds", "failureThreshold"})
      kafka[probe][key].CopyTo(out, "podTemplate." + probe + "." + key);
    kafka[probe]["successThreshold"].TakeIfEqual(1);
    kafka[probe]["initialDelaySeconds"].Report(Outcome::kNotNeeded,
                                               "A startup probe waits for the broker to start.");
  }
}

void ConvertRack(const Field& rack, Json& out) {
  if (rack["type"].present() && !rack["type"].TakeIfEqual("topology-label")) {
    return rack.Report(Outcome::kNotConverted,
                       "Dohle takes the rack only from a label of the Node. Set spec.rack.topologyKey.");
  }
  rack["topologyKey"].CopyTo(out, "rack.topologyKey");
}

}  // namespace

Json ConvertKafka(Source& source, const std::vector<Source*>& pools, const std::string& name,
                  const ImportOptions& options) {
  const Field spec = source.root()["spec"];
  const Field kafka = spec["kafka"];
  Json out = Json::object();
  const PoolTemplates of_pools = ConvertNodePools(source, pools, name, out);
  const Templates templates{kafka["template"], of_pools.brokers};
  std::optional<Templates> controllers;
  if (of_pools.controllers) controllers = Templates{kafka["template"], *of_pools.controllers};
  ConvertListeners(kafka["listeners"], templates, options, out);
  ConvertClusterSecurity(spec, options, out);
  ConvertBrokerConfig(kafka["config"], out);
  ConvertTemplates(templates, controllers, {source.name(), name}, out);
  ConvertProbes(kafka, out);
  if (k8s::Find(out, "controllers.podTemplate") != nullptr) ConvertProbes(kafka, out["controllers"]);
  ConvertRack(kafka["rack"], out);
  ConvertMaintenanceWindows(spec["maintenanceTimeWindows"], out);
  ReportAdvice(spec);
  return out;
}

}  // namespace dohle::strimzi
