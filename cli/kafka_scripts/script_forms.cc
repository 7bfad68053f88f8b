#include "cli/kafka_scripts/script_forms.h"

#include "cli/kafka_scripts/script_output.h"
#include "cli/kafka_scripts/script_steps.h"

namespace dohle::cli {
namespace {

using ScriptRules = std::vector<ScriptRule>;

constexpr ScriptRule kTopicArgument{"--topic=", "--"};
constexpr ScriptRule kGroupArgument{"--group=", "--"};

ScriptRules Extended(ScriptRules rules, const ScriptRules& more) {
  rules.insert(rules.end(), more.begin(), more.end());
  return rules;
}

template <Status (*kRun)(const Invocation&, Session&)>
const CommandSpec* Steps() {
  static const CommandSpec kCommand{.run = kRun};
  return &kCommand;
}

bool AcceptsControllers(std::string_view script) {
  return script == "kafka-metadata-quorum" || script == "kafka-cluster" || script == "kafka-acls" ||
         script == "kafka-configs" || script == "kafka-features";
}

std::vector<ScriptForm> TopicAndClusterForms() {
  constexpr ScriptRule kPartitions{"--partitions=", "--partitions"};
  const ScriptRules short_flags = {
      {"--config= -c=", "--command-config"}, {"-b=", "-b"}, {"-C=", "--controllers -b"}};
  const CommandSpec* change_features = Steps<ChangeFeaturesScript>();
  return {
      {"kafka-topics", "--list --exclude-internal", "topic list", "", {}, FormatNames},
      {"kafka-topics", "--list", "topic list", "--internal", {}, FormatNames},
      {"kafka-topics",
       "--create",
       "topic create",
       "",
       {kTopicArgument,
        kPartitions,
        {"--replication-factor=", "--replicas"},
        {"--config=", "--config"},
        {"--if-not-exists", "--if-not-exists"}}},
      {"kafka-topics", "--describe --exclude-internal", "topic describe", "", {}, FormatTopics},
      {"kafka-topics",
       "--describe",
       "topic describe",
       "",
       {kTopicArgument,
        {"--under-replicated-partitions", "--under-replicated"},
        {"--under-min-isr-partitions", "--under-min-isr"},
        {"--unavailable-partitions", "--offline"}},
       FormatTopics},
      {"kafka-topics", "--alter", "topic alter", "", {kTopicArgument, kPartitions}},
      {"kafka-topics", "--delete", "topic delete", "", {kTopicArgument, {"--if-exists", "--if-exists"}}},
      {"kafka-broker-api-versions", "", "cluster api-versions", "", {}, FormatApiVersions},
      {"kafka-cluster", "cluster-id", "cluster id", "", short_flags, FormatClusterId},
      {"kafka-cluster", "list-endpoints", "cluster brokers", "",
       Extended(short_flags, {{"--include-fenced-brokers", "="}}), nullptr, Steps<ListEndpointsScript>()},
      {"kafka-metadata-quorum", "describe --status", "cluster quorum", "", {}, FormatQuorumStatus},
      {"kafka-metadata-quorum", "describe --replication", "cluster quorum"},
      {"kafka-features", "describe", "cluster features", "", {}, nullptr, Steps<DescribeFeaturesScript>()},
      {"kafka-features",
       "upgrade",
       "cluster set-feature",
       "",
       {{"upgrade --feature= --metadata= --release-version=", "="}},
       nullptr,
       change_features},
      {"kafka-features",
       "downgrade",
       "cluster set-feature",
       "",
       {{"--feature= --metadata=", "="}},
       nullptr,
       change_features},
      {"kafka-features",
       "disable",
       "cluster set-feature",
       "",
       {{"disable --feature=", "="}},
       nullptr,
       change_features},
  };
}

std::vector<ScriptForm> ConsoleForms() {
  // dohle always waits for all in-sync replicas, which satisfies any requested number of acknowledgements.
  const ScriptRules producer = {kTopicArgument,
                                {"--sync --request-required-acks= --command-property=acks="},
                                {"--compression-codec=", "--compression"}};
  return {
      {"kafka-console-producer", "--property=parse.key=true", "topic produce",
       "--auto-create --key-separator \\t",
       Extended(producer, {{"--property=key.separator=", "--key-separator"}})},
      {"kafka-console-producer", "", "topic produce", "--auto-create",
       Extended(producer, {{"--property=parse.key=false --property=key.separator="}})},
      // translation.cc adds --format, which depends on several properties at once.
      {"kafka-console-consumer",
       "",
       "topic consume",
       "--follow --offset end --schema-registry none",
       {kTopicArgument,
        {"--group= --command-property=group.id=", "--group"},
        {"--from-beginning --offset=earliest --command-property=auto.offset.reset=earliest",
         "--offset start"},
        {"--offset=latest --command-property=auto.offset.reset=latest --isolation-level=read_uncommitted"},
        {"--offset=", "--offset"},
        {"--partition=", "--partition"},
        {"--max-messages=", "--count"},
        {"--timeout-ms=", "--idle-timeout"},
        {"--isolation-level=read_committed", "--read-committed"},
        {"--property=print.key= --property=print.value= --property=key.separator="},
        {"--property=print.partition= --property=print.offset="}}},
  };
}

// translation.cc has replaced flags such as --user with --entity-type and --entity-name.
std::vector<ScriptForm> ConfigForms() {
  constexpr ScriptRule kName{"--entity-name=", "--"};
  std::vector<ScriptForm> forms = {
      {"kafka-configs",
       "--alter --entity-type=topics",
       "topic alter",
       "",
       {kName, {"--add-config=", "--config", true}, {"--delete-config=", "--delete-config", true}}},
      {"kafka-configs",
       "--describe --entity-type=topics",
       "topic describe",
       "",
       {kName, {"--all", "--all-configs"}},
       FormatTopicSettings},
  };
  constexpr std::pair<std::string_view, std::string_view> kWithSteps[] = {
      {"--alter --entity-type=brokers", "cluster config set"},
      {"--describe --entity-type=brokers", "cluster config list"},
      {"--alter --entity-type=groups", "group config set"},
      {"--describe --entity-type=groups", "group config list"},
      {"--alter --entity-type=users", "quota set"},
      {"--describe --entity-type=users", "user list"},
      {"--alter --entity-type=clients", "quota set"},
      {"--describe --entity-type=clients", "quota list"},
      {"--alter --entity-type=ips", "quota set"},
      {"--describe --entity-type=ips", "quota list"}};
  for (const auto& [selectors, command] : kWithSteps) {
    const bool alters = selectors.starts_with("--alter");
    const ScriptRules rules = {{"--entity-type= --entity-name= --entity-default", "="},
                               {alters ? "--add-config= --delete-config=" : "--all", "=", alters}};
    forms.push_back({"kafka-configs", selectors, command, "", rules, nullptr,
                     alters ? Steps<AlterConfigsScript>() : Steps<DescribeConfigsScript>()});
  }
  return forms;
}

std::vector<ScriptForm> AdministrationForms() {
  const ScriptRules resources = {{"--topic=", "--topic"},
                                 {"--group=", "--group"},
                                 {"--cluster", "--cluster-resource"},
                                 {"--transactional-id=", "--transactional-id"},
                                 {"--resource-pattern-type=", "--pattern"}};
  const ScriptRules acls = Extended(resources, {{"--operation=", "--operation"}, {"--force"}});
  return {
      {"kafka-acls", "--list", "acl list", "", Extended(resources, {{"--principal=", "--principal"}})},
      {"kafka-acls", "--add --allow-principal=", "acl create", "",
       Extended(acls, {{"--allow-principal=", "--principal"},
                       {"--allow-host=", "--host"},
                       {"--producer", "--producer"},
                       {"--consumer", "--consumer"}})},
      {"kafka-acls", "--add --deny-principal=", "acl create", "--permission deny",
       Extended(acls, {{"--deny-principal=", "--principal"}, {"--deny-host=", "--host"}})},
      {"kafka-consumer-groups", "--list", "group list", "", {}, FormatNames},
      {"kafka-consumer-groups",
       "--describe",
       "group describe",
       "",
       {{"--group= --all-groups", "="}, {"--offsets --timeout="}},
       nullptr,
       Steps<DescribeGroupsScript>()},
      {"kafka-consumer-groups",
       "--reset-offsets",
       "group reset",
       "",
       {{"--group= --all-groups --topic= --all-topics --dry-run --execute --export", "="},
        {"--to-earliest --to-latest --to-current --to-offset= --to-datetime= --by-duration= --shift-by= "
         "--from-file=",
         "="},
        {"--timeout="}},
       nullptr,
       Steps<ResetOffsetsScript>()},
      {"kafka-consumer-groups", "--delete", "group delete", "", {kGroupArgument}},
      {"kafka-share-groups", "--list", "group list", "", {}, FormatShareGroupNames},
      {"kafka-share-groups",
       "--describe",
       "group describe",
       "",
       {kGroupArgument, {"--offsets"}},
       FormatShareOffsets},
      {"kafka-share-groups", "--delete", "group delete", "", {kGroupArgument}},
  };
}

}  // namespace

std::vector<ScriptForm> ScriptForms() {
  std::vector<ScriptForm> forms;
  for (const auto declare : {TopicAndClusterForms, ConsoleForms, ConfigForms, AdministrationForms}) {
    for (ScriptForm& form : declare()) {
      form.rules = Extended(form.rules, {{"--bootstrap-server=", "-b"},
                                         {"--command-config=", "--command-config"},
                                         {"--command-property=", "-X"}});
      if (AcceptsControllers(form.script))
        form.rules.push_back({"--bootstrap-controller=", "--controllers -b"});
      forms.push_back(std::move(form));
    }
  }
  return forms;
}

}  // namespace dohle::cli
