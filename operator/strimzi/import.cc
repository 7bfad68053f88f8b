#include "operator/strimzi/import.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "lib/kafka/reserved_topics.h"
#include "operator/api/decode.h"
#include "operator/api/user.h"
#include "operator/k8s/object.h"
#include "operator/strimzi/config.h"
#include "operator/strimzi/kafka.h"
#include "operator/strimzi/metadata.h"
#include "operator/strimzi/source.h"
#include "operator/strimzi/user.h"

namespace dohle::strimzi {
namespace {

// Strimzi and its helpers create these topics for themselves.
constexpr std::string_view kInternalTopicPrefixes[] = {"__strimzi_", "__strimzi-", "strimzi.cruisecontrol."};

// The resources that belong to one Kafka resource, which may itself be missing from the input.
struct Family {
  Source* kafka = nullptr;
  std::vector<Source*> pools, topics, users;
};

// Returns the name of the Kafka resource to which `source` belongs, or "".
std::string KafkaOf(Source& source) {
  if (source.kind() == "Kafka") return source.name();
  return source.root()["metadata"]["labels"][kClusterLabel].PeekString();
}

// Returns the namespace of the Kafka resource to which `source` belongs. Returns nothing, after reporting the
// reason, if Strimzi ignores `source` or if several Kafka resources watch it.
std::optional<std::string> HomeOf(Source& source, const std::vector<Source*>& kafkas) {
  if (source.kind() == "Kafka" || source.kind() == "KafkaNodePool") return source.ns();
  const bool names_namespace = source.root()["metadata"]["namespace"].present();
  std::set<std::string> homes;
  bool unwatched = false;
  for (Source* kafka : kafkas) {
    if (kafka->name() != KafkaOf(source)) continue;
    const std::string watched = WatchedNamespace(kafka->root().Peek(), source.kind());
    const bool beside = kafka->ns() == source.ns();
    if (watched.empty() ? beside : watched == source.ns() || (beside && !names_namespace)) {
      homes.insert(kafka->ns());
    } else if (beside) {
      unwatched = true;
    }
  }
  if (homes.size() == 1) return *homes.begin();
  if (homes.size() > 1) {
    source.root().Report(
        Outcome::kError,
        "Several Kafka resources of that name watch this namespace. Convert them one by one.");
  } else if (unwatched) {
    source.root().Report(Outcome::kNotConverted,
                         "Strimzi ignores this resource, because the Entity Operator watches another "
                         "namespace. To convert it, give it that namespace.");
  } else {
    return source.ns();
  }
  return std::nullopt;
}

// A Topic or a User finds its Cluster only in its own namespace.
void MoveToCluster(Source& source, const Source* kafka, Json& manifest) {
  const Field ns = source.root()["metadata"]["namespace"];
  if (kafka == nullptr) {
    return ns.Remark(
        Outcome::kChanged,
        "The input has no Kafka resource that watches this namespace. The result works only in the namespace "
        "of its Cluster, so change metadata.namespace if the Cluster is elsewhere.");
  }
  if (kafka->ns() == source.ns()) return;
  manifest["metadata"].erase("namespace");
  if (!kafka->ns().empty()) manifest["metadata"]["namespace"] = kafka->ns();
  ns.Remark(
      Outcome::kChanged,
      source.kind() == "KafkaTopic"
          ? "A Topic must be in the namespace of its Cluster, so it was moved there."
          : "A User must be in the namespace of its Cluster, so it was moved there. Copy its Secret from "
            "there to the namespace of its clients. A Secret that supplies its password must move too.");
}

void AddToFamily(Source& source, const std::vector<Source*>& kafkas,
                 std::map<k8s::ObjectName, Family>& families) {
  const std::string& kind = source.kind();
  const Field root = source.root();
  if (kind != "Kafka" && kind != "KafkaNodePool" && kind != "KafkaTopic" && kind != "KafkaUser") {
    return root.Report(Outcome::kNotConverted,
                       "The import converts only Kafka, KafkaNodePool, KafkaTopic and KafkaUser of "
                       "kafka.strimzi.io/v1 and v1beta2, and the last two also of older versions. Keep this "
                       "resource if you still need it.");
  }
  if (source.name().empty()) return root.Report(Outcome::kError, "Set metadata.name.");
  if (KafkaOf(source).empty()) {
    return root.Report(Outcome::kNotConverted,
                       "The resource belongs to no cluster. Add the label strimzi.io/cluster to convert it.");
  }
  const std::optional<std::string> home = HomeOf(source, kafkas);
  if (!home) return;
  Family& family = families[{*home, KafkaOf(source)}];
  if (kind == "Kafka") family.kafka = &source;
  if (kind == "KafkaNodePool") family.pools.push_back(&source);
  if (kind == "KafkaTopic") family.topics.push_back(&source);
  if (kind == "KafkaUser") family.users.push_back(&source);
}

void ReportInvalid(Source& source, const std::vector<api::FieldError>& errors) {
  if (errors.empty()) return;
  source.root().Remark(
      Outcome::kError,
      fmt::format(
          "The converted resource would be invalid: {}. Change the input accordingly, or use --name if "
          "the name of the Cluster is the problem.",
          api::ToString(errors)));
}

// `kafka` is null if the input does not contain the Kafka resource. `names` collects the cluster's topic names.
void ConvertTopic(Source& source, Source* kafka, const std::string& cluster, std::set<std::string>& names,
                  std::vector<Json>& topics) {
  const Field spec = source.root()["spec"];
  const std::string name = spec["topicName"].present() ? spec["topicName"].PeekString() : source.name();
  if (kafka::IsReservedTopic(name) || StartsWithAny(name, kInternalTopicPrefixes))
    return source.root().Report(Outcome::kNotNeeded, "The topic is internal to Kafka or to Strimzi.");
  if (!names.insert(name).second) {
    // Dohle could choose the resource that Strimzi ignores, and apply a shorter retention.
    return source.root().Report(Outcome::kError,
                                fmt::format("Another KafkaTopic also describes the topic {}. Remove the one "
                                            "that is not in effect from the input.",
                                            name));
  }
  Json topic = ConvertMetadata(source, k8s::kTopics, source.name());
  MoveToCluster(source, kafka, topic);
  Json& out = topic["spec"] = {{"cluster", cluster}};
  for (const char* key : {"topicName", "partitions", "replicas"}) spec[key].CopyTo(out, key);
  if (!out.contains("partitions")) {
    // Strimzi leaves the number to the brokers, whereas a Topic defaults to one partition.
    if (const std::optional<int32_t> count = kafka ? DefaultPartitions(*kafka) : std::nullopt) {
      out["partitions"] = *count;
    } else {
      spec["partitions"].Remark(
          Outcome::kChanged,
          "The brokers' num.partitions is unknown, so the topic gets one partition. Set "
          "spec.partitions if it has more.");
    }
  }
  ConvertTopicConfig(spec["config"], out);
  ReportInvalid(source, api::DecodeTopicSpec(topic, api::UnknownFields::kRejected).errors);
  topics.push_back(std::move(topic));
}

void ConvertFamily(const Family& family, const std::string& name, const ImportOptions& options,
                   std::vector<Json>& clusters, std::vector<Json>& dependents) {
  if (family.kafka != nullptr) {
    Json cluster = ConvertMetadata(*family.kafka, k8s::kClusters, name);
    cluster["spec"] = ConvertKafka(*family.kafka, family.pools, name, options);
    ReportInvalid(*family.kafka, api::DecodeClusterSpec(cluster, api::UnknownFields::kRejected).errors);
    clusters.push_back(std::move(cluster));
  } else {
    for (Source* pool : family.pools) {
      pool->root().Report(
          Outcome::kError,
          "The input lacks the Kafka resource of this pool. Add it with another -f, and check "
          "that both have the same namespace.");
    }
  }
  std::set<std::string> topic_names;
  for (Source* topic : family.topics) ConvertTopic(*topic, family.kafka, name, topic_names, dependents);
  for (Source* source : family.users) {
    Json user = ConvertUser(*source, name);
    MoveToCluster(*source, family.kafka, user);
    api::UserSpec spec;
    auto errors = api::DecodeFields(user, api::FieldsOf(spec), api::UnknownFields::kRejected);
    api::Validate(k8s::NameOf(user).name, spec, errors);
    ReportInvalid(*source, errors);
    dependents.push_back(std::move(user));
  }
}

}  // namespace

std::string WatchedNamespace(const Json& kafka, std::string_view kind) {
  if (kind == "KafkaTopic")
    return k8s::FindString(kafka, "spec.entityOperator.topicOperator.watchedNamespace");
  if (kind == "KafkaUser") return k8s::FindString(kafka, "spec.entityOperator.userOperator.watchedNamespace");
  return "";
}

Imported Import(const std::vector<Json>& objects, const ImportOptions& options) {
  std::deque<Source> sources;
  std::map<k8s::ObjectName, Family> families;
  std::set<std::vector<std::string>> seen;
  std::vector<Source*> accepted, kafkas;
  for (const Json& object : objects) {
    Source& source = sources.emplace_back(object, options.ns);
    if (!options.kafka.empty() && KafkaOf(source) != options.kafka) {
      sources.pop_back();
    } else if (!source.kind().empty() && !seen.insert({source.kind(), source.ns(), source.name()}).second) {
      source.root().Report(Outcome::kError, "The input contains this resource twice. Remove one of them.");
    } else {
      accepted.push_back(&source);
      if (source.kind() == "Kafka") kafkas.push_back(&source);
    }
  }
  for (Source* source : accepted) AddToFamily(*source, kafkas, families);
  Imported imported;
  const auto fail = [&](std::string advice) {
    imported.findings.push_back({Outcome::kError, "The input", "", std::move(advice)});
  };
  if (!options.new_name.empty() && families.size() > 1)
    fail(
        "--name needs a single cluster, but the resources belong to several. Name the Kafka resource to "
        "convert.");
  std::vector<Json> dependents;
  for (const auto& [kafka, family] : families) {
    ConvertFamily(family, options.new_name.empty() ? kafka.name : options.new_name, options,
                  imported.manifests, dependents);
  }
  std::ranges::move(dependents, std::back_inserter(imported.manifests));
  for (Source& source : sources) {
    std::vector<Finding> findings = source.Finish();
    std::ranges::move(findings, std::back_inserter(imported.findings));
  }
  if (std::ranges::count(imported.findings, Outcome::kError, &Finding::outcome) > 0) {
    imported.manifests.clear();
  } else if (imported.manifests.empty()) {
    fail(fmt::format(
        "There is no Kafka, KafkaTopic or KafkaUser to convert{}. Check the files, or the namespace (-n).",
        options.kafka.empty() ? "" : " for the cluster " + options.kafka));
  }
  return imported;
}

}  // namespace dohle::strimzi
