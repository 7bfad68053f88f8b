#include "operator/strimzi/external_access.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "operator/api/cluster.h"
#include "operator/k8s/object.h"
#include "operator/strimzi/metadata.h"

namespace dohle::strimzi {
namespace {

constexpr std::string_view kAddressAdvice =
    "Only one cluster can use this address at a time, so change it while the old cluster runs. The brokers "
    "of a "
    "Cluster are numbered from 0, which can change their addresses.";
constexpr std::string_view kNoPatternAdvice =
    "A Cluster needs one pattern for all brokers, and these values do not cover all brokers or do not follow "
    "from their ids. Set the listener's advertisedHost, advertisedPort or brokerServices with {id}.";
// A port pattern such as 900{id} is a valid port only for ids of one digit.
constexpr int64_t kMaxBrokersWithPortPattern = 10;

// One field of the entries in `configuration.brokers`, by the id of the broker in Strimzi.
using PerBroker = std::map<int32_t, Field>;

PerBroker Select(const PerBroker& entries, std::string_view key) {
  PerBroker fields;
  for (const auto& [id, entry] : entries) {
    if (entry[key].present()) fields.emplace(id, entry[key]);
  }
  return fields;
}

void ReportEach(const PerBroker& fields, Outcome outcome, std::string_view advice) {
  for (const auto& [id, field] : fields) field.Report(outcome, advice);
}

std::string TextOf(const Field& field) {
  return field.Peek().is_string() ? field.PeekString() : k8s::WriteJson(field.Peek());
}

// Returns the text that yields each of `values` when {id} in it is replaced, if all `brokers` have a value.
std::optional<std::string> FindPattern(const PerBroker& values, int64_t brokers) {
  // Entries of removed brokers must not cost the others an annotation that keeps their load balancers private.
  if (values.empty() || std::ssize(values) < brokers) return std::nullopt;
  const std::string id = std::to_string(values.rbegin()->first), text = TextOf(values.rbegin()->second);
  std::vector<std::string> candidates = {text};
  for (size_t at = 0; (at = text.find(id, at)) != std::string::npos; ++at)
    candidates.push_back(std::string(text).replace(at, id.size(), "{id}"));
  const auto found = std::ranges::find_if(candidates, [&](const std::string& pattern) {
    return std::ranges::all_of(values, [&](const auto& entry) {
      return entry.second.Peek().is_primitive() &&
             absl::StrReplaceAll(pattern, {{"{id}", std::to_string(entry.first)}}) == TextOf(entry.second);
    });
  });
  return found == candidates.end() ? std::nullopt : std::optional(*found);
}

std::string WithOurPlaceholders(const std::string& text) {
  return absl::StrReplaceAll(text, {{"{nodeId}", "{id}"}, {"{nodePodName}", "{cluster}-broker-{id}"}});
}

// Converts a fixed port, or a formula such as "9000 + {nodeId}" whose number ends with 0.
std::optional<std::string> PortPattern(const std::string& formula) {
  const std::string compact = absl::StrReplaceAll(formula, {{" ", ""}});
  std::string number = absl::StrReplaceAll(compact, {{"+{nodeId}", ""}, {"{nodeId}+", ""}});
  if (number.empty() || !std::ranges::all_of(number, absl::ascii_isdigit)) return std::nullopt;
  if (number == compact) return number;
  if (!number.ends_with('0') || std::ranges::count(compact, '+') != 1) return std::nullopt;
  number.pop_back();
  return number + "{id}";
}

void ConvertNodePorts(const Field& bootstrap, const PerBroker& ports, int64_t brokers, Json& listener) {
  bootstrap.CopyTo(listener, "nodePort");
  bootstrap.Report(Outcome::kChanged, kAddressAdvice);
  if (ports.empty()) return;
  const int64_t first = ports.begin()->second.TakeCount().value_or(0);
  int64_t next = first;
  const bool consecutive =
      std::ranges::all_of(ports, [&](const auto& entry) { return entry.second.Peek() == next++; });
  const int64_t bootstrap_port = bootstrap.TakeCount().value_or(-1);
  if (consecutive && std::ssize(ports) == brokers &&
      (bootstrap_port < first || bootstrap_port >= first + api::kMaxBrokers)) {
    listener["firstBrokerNodePort"] = first;
    return ReportEach(ports, Outcome::kChanged, kAddressAdvice);
  }
  ReportEach(ports, Outcome::kNotConverted,
             "Kubernetes will choose these ports. To fix them, set firstBrokerNodePort to the first of 100 "
             "consecutive ports that do not include the bootstrap port.");
}

void ConvertAdvertisedHost(const Field& pattern, const PerBroker& hosts, int64_t brokers, Json& listener) {
  if (const std::optional<std::string> text = pattern.TakeString()) {
    listener["advertisedHost"] = WithOurPlaceholders(*text);
    pattern.Remark(Outcome::kChanged, kAddressAdvice);
  }
  const std::optional<std::string> found = FindPattern(hosts, brokers);
  if (found) listener["advertisedHost"] = *found;
  found ? ReportEach(hosts, Outcome::kChanged, kAddressAdvice)
        : ReportEach(hosts, Outcome::kNotConverted, kNoPatternAdvice);
}

void ConvertAdvertisedPort(const Field& formula, const PerBroker& entries, int64_t brokers, Json& listener) {
  PerBroker ports = Select(entries, "advertisedPort");
  // A Cluster advertises the node port by default.
  const bool are_node_ports = std::ranges::all_of(ports, [&](const auto& entry) {
    return entry.second.Peek() == entries.at(entry.first)["nodePort"].Peek();
  });
  if (are_node_ports && !formula.present())
    return ReportEach(ports, Outcome::kNotNeeded, "A broker advertises its node port by default.");
  const auto convert = [&](const PerBroker& fields, const std::optional<std::string>& pattern) {
    const bool varies = pattern && pattern->find('{') != std::string::npos;
    if (!pattern || (varies && brokers > kMaxBrokersWithPortPattern))
      return ReportEach(fields, Outcome::kNotConverted, kNoPatternAdvice);
    listener["advertisedPort"] = *pattern;
    ReportEach(fields, Outcome::kChanged,
               varies
                   ? "The pattern in advertisedPort works for up to ten brokers, which are numbered from 0."
                   : kAddressAdvice);
  };
  if (formula.present()) convert({{0, formula}}, PortPattern(TextOf(formula)));
  convert(ports, FindPattern(ports, brokers));
}

void RemarkOnDnsNames(const Field& entry) {
  if (entry.key().starts_with("external-dns.") && entry.key().ends_with("hostname"))
    entry.Remark(Outcome::kChanged, kAddressAdvice);
}

// `map` is "labels" or "annotations", and `patterns` is the corresponding template for all brokers.
void ConvertBrokerMetadata(const std::string& map, const Field& patterns, const PerBroker& entries,
                           int64_t brokers, Json& listener) {
  const std::string path = "brokerServices." + map;
  for (const Field& entry : patterns.Members()) {
    if (const std::optional<std::string> text = entry.TakeString())
      At(listener, path)[entry.key()] = WithOurPlaceholders(*text);
    RemarkOnDnsNames(entry);
  }
  const PerBroker maps = Select(entries, map);
  std::set<std::string> keys;
  for (const auto& [id, field] : maps) {
    for (const Field& entry : field.Members()) keys.insert(entry.key());
  }
  for (const std::string& key : keys) {
    const PerBroker values = Select(maps, key);
    const std::optional<std::string> pattern = FindPattern(values, brokers);
    if (!pattern) {
      ReportEach(values, Outcome::kNotConverted, kNoPatternAdvice);
      continue;
    }
    At(listener, path)[key] = *pattern;
    for (const auto& [id, value] : values) {
      if (value.TakeString()) RemarkOnDnsNames(value);
    }
  }
}

}  // namespace

void ConvertExternalAccess(const Field& configuration, const Templates& templates, int64_t brokers,
                           Json& listener) {
  PerBroker entries;
  for (const Field& entry : configuration["brokers"].Items()) {
    if (const std::optional<int32_t> id = entry["broker"].TakeCount()) entries.emplace(*id, entry);
    entry["broker"].Remark(Outcome::kNotNeeded, "The brokers of a Cluster are numbered from 0.");
  }
  const Field bootstrap = configuration["bootstrap"];
  configuration["externalTrafficPolicy"].CopyTo(listener, "externalTrafficPolicy");
  if (listener["type"] == "NodePort") {
    ConvertNodePorts(bootstrap["nodePort"], Select(entries, "nodePort"), brokers, listener);
  } else {
    configuration["loadBalancerSourceRanges"].CopyTo(listener, "loadBalancerSourceRanges");
  }
  ConvertAdvertisedHost(configuration["advertisedHostTemplate"], Select(entries, "advertisedHost"), brokers,
                        listener);
  ConvertAdvertisedPort(configuration["advertisedPortTemplate"], entries, brokers, listener);

  CopyLabelsAndAnnotations(templates["externalBootstrapService"]["metadata"], listener, "bootstrapService");
  CopyLabelsAndAnnotations(bootstrap, listener, "bootstrapService");
  for (const Field& entry : bootstrap["annotations"].Members()) RemarkOnDnsNames(entry);
  CopyLabelsAndAnnotations(templates["perPodService"]["metadata"], listener, "brokerServices");
  ConvertBrokerMetadata("labels", configuration["perBrokerLabelsTemplate"], entries, brokers, listener);
  ConvertBrokerMetadata("annotations", configuration["perBrokerAnnotationsTemplate"], entries, brokers,
                        listener);
}

}  // namespace dohle::strimzi
