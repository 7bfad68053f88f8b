#include <fmt/format.h>

#include <array>
#include <cmath>

#include "lib/base/byte_size_text.h"
#include "lib/kafka/reserved_topics.h"
#include "operator/api/fields.h"
#include "operator/api/object_storage_fields.h"
#include "operator/api/string_formats.h"
#include "operator/api/time_text.h"

namespace dohle::api {
namespace {

constexpr std::array<std::string_view, 2> kTopicOrigins = {"Created", "Adopted"};
constexpr std::array<std::string_view, 2> kAdoptionPolicies = {"Adopt", "Refuse"};
constexpr std::array<std::string_view, 2> kKeyOrders = {"Strict", "Relaxed"};
constexpr std::array<std::string_view, 3> kKeyPartitioners = {"Murmur2", "CRC32", "FNV1a"};
constexpr std::array<std::string_view, 2> kLateRecordPolicies = {"Accept", "Refuse"};
constexpr std::array<std::string_view, 6> kKeyOrderPhases = {"Verifying", "Mismatch",  "Ready",
                                                             "Preparing", "Switching", "Draining"};

constexpr CelRule kSpecRules[] = {
    {"has(self.cluster) != has(self.bootstrapServers)",
     "Set either cluster (the name of a Cluster in this namespace) or bootstrapServers (the addresses of "
     "any Kafka cluster), but not both."},
    {"has(self.cluster) == has(oldSelf.cluster) && (!has(self.cluster) || self.cluster == oldSelf.cluster)",
     "cluster cannot be changed. Restore the previous value, or create another Topic."},
    {"has(self.bootstrapServers) == has(oldSelf.bootstrapServers) && (!has(self.bootstrapServers) || "
     "self.bootstrapServers == oldSelf.bootstrapServers)",
     "bootstrapServers cannot be changed. Restore the previous value, or create another Topic."},
    {"has(self.topicName) == has(oldSelf.topicName) && (!has(self.topicName) || self.topicName == "
     "oldSelf.topicName)",
     "topicName cannot be changed, because Kafka cannot rename topics. Restore the previous "
     "value, or create another Topic."},
    {"has(self.bootstrapServers) || (!has(self.tls) && !has(self.authentication))",
     "tls and authentication apply only to bootstrapServers. Remove them, because the operator has its own "
     "credentials for a Cluster."},
    {"has(self.tls) || !has(self.authentication) || !has(self.authentication.type) || "
     "!(self.authentication.type in ['TLS', 'Plain'])",
     "The authentication types TLS and Plain require encryption. Add tls: {}."},
    {"has(self.cluster) || !has(self.preserveKeyOrder)",
     "preserveKeyOrder needs the brokers of a Cluster. Remove it, or use cluster instead of "
     "bootstrapServers."},
    {"!has(self.autoscaling) || !has(self.partitions) || self.autoscaling.maxPartitions >= self.partitions",
     "autoscaling.maxPartitions is less than partitions. Raise maxPartitions."}};

std::span<const CelRule> TopicNameRules() {
  static const std::string kNotReserved =
      fmt::format("!(self in ['{}'])", fmt::join(kafka::kReservedTopics, "', '"));
  static const CelRule kRules[] = {
      {"self != '.' && self != '..'",
       "The topic names '.' and '..' are not allowed. Choose another topicName."},
      {kNotReserved, "This name is reserved for one of Kafka's internal topics. Choose another topicName."}};
  return kRules;
}

void DescribeTopicAutoscaling(FieldVisitor& v, TopicAutoscaling& a) {
  v.Scalar({.name = "maxPartitions",
            .doc = "The number of partitions at which autoscaling stops.",
            .required = true,
            .minimum = 1,
            .maximum = 10000},
           a.max_partitions);
  v.Scalar(
      {.name = "targetBytesPerSecondPerPartition",
       .doc = "The produce rate that one partition should handle, as a Kubernetes quantity such as `10Mi`. "
              "The operator adds partitions when the rate exceeds the target for a minute, or twice the "
              "target for 30 seconds. If omitted, the produce rate does not add partitions.",
       .max_length = 32,
       .form = &kSizeFormat},
      a.target_bytes_per_second);
  v.Scalar(
      {.name = "targetLagSeconds",
       .doc = "The lag in seconds that a consumer group may have. The operator adds partitions only if the "
              "group falls further behind although it has a consumer for each partition.",
       .minimum = 1,
       .maximum = 86400},
      a.target_lag_seconds);
  v.EnumChoice(
      {.name = "keyOrder",
       .doc = "Whether the records of one key must stay in one partition. With `Strict`, autoscaling does "
              "not add partitions unless the brokers confirm that no record of the topic has a key, and the "
              "status shows how many the load would need. With `Relaxed`, new records of a key may go to "
              "another partition than its older records. A compacted topic never grows automatically. If "
              "omitted, it is `Strict`. It has no effect with `spec.preserveKeyOrder`."},
      kKeyOrders, a.key_order);
  v.Scalar({.name = "dryRun", .doc = "If true, the autoscaler reports its decisions but adds no partitions."},
           a.dry_run);
}

void DescribePreserveKeyOrder(FieldVisitor& v, PreserveKeyOrder& order) {
  v.OptionalEnumChoice(
      {.name = "partitioner",
       .doc = "The producers' hash function. `Murmur2` is the default of the Java client, `CRC32` that of "
              "librdkafka, and `FNV1a` that of Sarama. If omitted, the operator adopts the one that matches "
              "the keys."},
      kKeyPartitioners, order.partitioner);
  v.EnumChoice(
      {.name = "lateRecords",
       .doc =
           "Selects what happens if a producer has missed a growth and sends a key to its former "
           "partition. `Accept` stores the record, which may then be read out of order, and `Refuse` fails "
           "the send. If omitted, it is `Accept`."},
      kLateRecordPolicies, order.late_records);
}

void DescribeTopicTls(FieldVisitor& v, TopicTls& tls) {
  v.Scalar({.name = "caSecretName",
            .doc = "A Secret in this namespace whose key `ca.crt` holds the authorities of the brokers' "
                   "certificates. If omitted, the authorities in the operator's image are trusted.",
            .max_length = 253,
            .form = &kSecretReferenceFormat},
           tls.ca_secret_name);
}

void DescribeTopicAuthentication(FieldVisitor& v, TopicAuthentication& a) {
  v.EnumChoice(
      {.name = "type",
       .doc = "A client certificate (`TLS`), or a SASL mechanism. `TLS` and `Plain` require `spec.tls`.",
       .required = true},
      kTopicAuthenticationTypes, a.type);
  v.Scalar({.name = "secretName",
            .doc = "A Secret in this namespace with the keys `tls.crt` and `tls.key`, or `username` and "
                   "`password`. The Secret of a User works too. Its annotation "
                   "`dohle.dev/bootstrap-servers` must list all addresses in `bootstrapServers`.",
            .required = true,
            .max_length = 253,
            .form = &kSecretReferenceFormat},
           a.secret_name);
}

void DescribeAddress(FieldVisitor& v, TopicSpec& s) {
  v.Scalar({.name = "cluster",
            .doc = "The name of the Cluster in the same namespace that holds the topic. Omit it only "
                   "if you set `bootstrapServers`. It cannot be changed or removed.",
            .max_length = 40,
            .form = &kNameFormat},
           s.cluster);
  v.Scalar({.name = "bootstrapServers",
            .doc = "The addresses of any Kafka cluster, as `host:port,host:port`. Omit it if you set "
                   "`cluster`. It cannot be changed or removed. On Kubernetes, an administrator must "
                   "allow this field for the namespace. This feature is a preview.",
            .max_length = 1024,
            .form = &kBootstrapServersFormat},
           s.bootstrap_servers);
  v.OptionalObject({.name = "tls",
                    .doc = "Encrypts the connections to `bootstrapServers`. By default, they are plaintext.",
                    .if_omitted = IfOmitted::kProtects},
                   s.tls, DescribeTopicTls);
  v.OptionalObject({.name = "authentication",
                    .doc = "The operator's credentials for `bootstrapServers`. By default, it presents none.",
                    .if_omitted = IfOmitted::kProtects},
                   s.authentication, DescribeTopicAuthentication);
  v.Scalar({.name = "topicName",
            .doc = "The name of the topic in Kafka. If omitted, it is the name of this resource. It "
                   "cannot be changed or removed.",
            .max_length = 249,
            .form = &kTopicNameFormat,
            .rules = TopicNameRules()},
           s.topic_name);
}

void DescribeSpec(FieldVisitor& v, TopicSpec& s) {
  DescribeAddress(v, s);
  v.Scalar(
      {.name = "partitions",
       .doc = "The number of partitions. A topic never loses partitions, so a lower number only withdraws a "
              "growth that has not happened, and `Ready` reports the reason `ExtraPartitions`. "
              "If omitted, a new topic gets one partition, and an existing topic keeps its partitions.",
       .minimum = 1,
       .maximum = 10000},
      s.partitions);
  v.Scalar(
      {.name = "replicas",
       .doc = "The number of brokers that hold each partition. If omitted, the topic gets the cluster's "
              "default: `default.replication.factor` in the Cluster's `config`, or otherwise 3, but no more "
              "than there are brokers. With `bootstrapServers`, the default is the brokers' "
              "`default.replication.factor`. The topic gains replicas when that default rises, and keeps "
              "them when the default falls or this field is removed. Only an explicit lower number removes "
              "replicas.",
       .minimum = 1,
       .maximum = 1000},
      s.replicas);
  v.Pairs({.name = "config",
           .doc = "Kafka's topic properties, such as `retention.ms`. An omitted property has the brokers' "
                  "default, unless that default would delete records sooner than the topic's present value. "
                  "In that case the topic keeps its value, and `status.keptConfig` lists it. To shorten "
                  "retention, set the property explicitly. A topic that a link has copied keeps the copied "
                  "settings that are omitted.",
           .max_items = 128,
           .accepts_any_scalar = true},
          s.config);
  v.OptionalEnumChoice(
      {.name = "deletionPolicy",
       .doc = "Selects what happens when this resource is deleted. `Delete` deletes the topic with all "
              "its records, and `Retain` keeps it. If omitted, a topic that this resource created is deleted "
              "and an adopted topic is retained. Removing `Retain` keeps `Retain` in effect. "
              "`status.deletionPolicy` shows the policy in effect."},
      DeletionPolicyNames(), s.deletion_policy);
  v.Scalar({.name = "deletionGracePeriodSeconds",
            .doc = "The time for which a topic that may hold records is kept after this resource "
                   "was deleted. Applying the Topic again in that time cancels the deletion. With "
                   "0, the topic is deleted at once. If omitted, it is 86400, which is 24 hours.",
            .minimum = 0,
            .maximum = 365 * 86400},
           s.deletion_grace_period_seconds);
  v.EnumChoice(
      {.name = "adoptionPolicy",
       .doc = "Selects what happens if the topic already exists. `Adopt` manages it from now on, and "
              "`Refuse` leaves it unchanged and reports `AdoptionRefused`. If omitted, it is "
              "`Adopt`. A topic that another Topic manages is never adopted."},
      kAdoptionPolicies, s.adoption_policy);
  v.OptionalObject({.name = "autoscaling",
                    .doc = "Lets the operator add partitions when the load needs them. The operator never "
                           "removes partitions. If omitted, the topic keeps the partitions that it has. This "
                           "feature is a preview.",
                    .if_omitted = IfOmitted::kDefault},
                   s.autoscaling, DescribeTopicAutoscaling);
  v.OptionalObject(
      {.name = "preserveKeyOrder",
       .doc = "Makes consumer groups read the records of each key in order although the topic "
              "grows. The topic can then grow only to a multiple of its partitions. Without it, "
              "a key that moves to a new partition may be read out of order. This feature is a preview.",
       .if_omitted = IfOmitted::kProtects},
      s.preserve_key_order, DescribePreserveKeyOrder);
  DescribeRestore(v, s.restore);
}

void DescribeLag(FieldVisitor& v, TopicLag& lag) {
  v.Scalar({.name = "group", .doc = "The name of the group."}, lag.group);
  v.Scalar(
      {.name = "records",
       .doc = "The number of records that the group has not read. A share group counts a record until it is "
              "accepted or rejected, or has reached the delivery limit. It is negative if the group has "
              "committed an offset beyond the end of a log."},
      lag.records);
  v.Scalar({.name = "seconds",
            .doc = "The time since the oldest unread record arrived, in seconds. It is a lower bound if the "
                   "arrival was not observed."},
           lag.seconds);
  v.Scalar({.name = "members", .doc = "The number of members of the group."}, lag.members);
  v.Scalar(
      {.name = "verdict",
       .doc = "The state of the group in all of its topics: `KeepsUp`, `CatchesUp`, `FallsBehind`, `Stuck`, "
              "`Stopped` or `Unknown`. `dohle group describe` explains it."},
      lag.verdict);
  v.Scalar({.name = "bottleneck",
            .doc = "The reason why the group falls behind: `Consumers`, `Partitions`, `HotPartition` or "
                   "`Downstream`."},
           lag.bottleneck);
  v.Scalar({.name = "consumersNeeded",
            .doc = "The number of consumers with which the group would keep up. It does not rise if more "
                   "would not help, and it is absent while it is unknown."},
           lag.consumers_needed);
}

void DescribeWithheldPartition(FieldVisitor& v, WithheldPartition& withheld) {
  v.Scalar({.name = "group", .doc = "The name of the group."}, withheld.group);
  v.Scalar({.name = "partition", .doc = "The new partition that the group does not get yet."},
           withheld.partition);
  v.Scalar({.name = "waitsFor", .doc = "The partition whose older records the group must commit first."},
           withheld.waits_for);
}

void DescribeKeyOrderStatus(FieldVisitor& v, KeyOrderStatus& order) {
  v.OptionalEnumChoice(
      {.name = "partitioner", .doc = "The partitioner in effect. It is absent while none is known."},
      kKeyPartitioners, order.partitioner);
  v.EnumChoice(
      {.name = "phase",
       .doc = "`Verifying` until the brokers have seen enough keys, and then `Ready`, or `Mismatch` if a "
              "recent key contradicts the partitioner. A growth is `Preparing` until the partitions exist, "
              "`Switching` while the keys that move are paused, and `Draining` until no group waits."},
      kKeyOrderPhases, order.phase);
  v.Scalar(
      {.name = "lateRecords",
       .doc = "The number of late records that were refused or accepted. It falls when a broker restarts."},
      order.late_records);
  DescribeNameList(
      v,
      {.name = "lateProducers", .doc = "Up to 20 producers that have sent late records within ten minutes."},
      order.late_producers);
  v.ListOf(
      {.name = "waiting", .doc = "Up to 20 partitions that are withheld from running or stopped groups."},
      order.waiting, DescribeWithheldPartition);
  DescribeNameList(
      v,
      {.name = "groupsWithoutOffsets",
       .doc = "Up to 20 groups for which the order is not guaranteed, because they commit no offset."},
      order.groups_without_offsets);
  DescribeNameList(v,
                   {.name = "producersAtRisk",
                    .doc = "Up to 20 client ids of recent producers that cannot follow the pause of a "
                           "growth, which therefore needs approval."},
                   order.producers_at_risk);
}

void DescribeOwnership(FieldVisitor& v, TopicStatus& s) {
  v.Scalar({.name = "clusterId", .doc = "The id of the Kafka cluster."}, s.cluster_id);
  v.Scalar({.name = "topicName", .doc = "The name of the topic in Kafka."}, s.topic_name);
  v.Scalar({.name = "topicId", .doc = "The id of the topic, if this resource manages the topic."},
           s.topic_id);
  v.OptionalEnumChoice({.name = "origin", .doc = "Whether this resource created the topic or adopted it."},
                       kTopicOrigins, s.origin);
  v.OptionalEnumChoice({.name = "deletionPolicy", .doc = "The deletion policy that is in effect."},
                       DeletionPolicyNames(), s.deletion_policy);
}

// The texts are derived from the figures whenever a status is encoded, so they never cause a write themselves.
void DescribeSummary(FieldVisitor& v, const TopicStatus& s) {
  const auto rate = [](double bytes) { return BytesText(bytes) + "/s"; };
  std::string in = s.bytes_in_per_second.Text(rate);
  std::string out = s.bytes_out_per_second.Text(rate);
  // Only a topic that has been measured is known to have no consumers.
  std::string lag(s.records_in_per_second.known() ? "-" : kUnknown);
  if (s.largest_lag)
    lag = s.largest_lag->records < 0 ? "invalid" : ShortDuration(std::llround(s.largest_lag->seconds));
  v.Scalar({.name = "in", .doc = "`bytesInPerSecond` with a unit, such as `1.5 MiB/s`."}, in);
  v.Scalar({.name = "out", .doc = "`bytesOutPerSecond` with a unit."}, out);
  v.Scalar({.name = "lag",
            .doc = "`largestLag.seconds` as a duration, such as `45s` or `3m20s`. It is `-` if no consumer "
                   "group reads the topic, and `invalid` if an offset lies beyond the end of a log."},
           lag);
}

void DescribeTopicStatus(FieldVisitor& v, TopicStatus& s) {
  v.Scalar({.name = "observedGeneration", .doc = "The generation of the spec that this status describes."},
           s.observed_generation);
  DescribeConditions(v, s.conditions);
  DescribeOwnership(v, s);
  v.Scalar({.name = "mirror",
            .doc = "True while the topic is a read-only copy that the Cluster's link maintains."},
           s.mirror);
  v.Pairs({.name = "keptConfig",
           .doc = "Properties that `spec.config` omits and that the topic keeps, because the brokers' "
                  "defaults would delete records sooner."},
          s.kept_config);
  v.NonZeroInteger32({.name = "partitions", .doc = "The last known number of partitions."}, s.partitions);
  v.NonZeroInteger32({.name = "replicas", .doc = "The lowest number of replicas that any partition has."},
                     s.replicas);
  v.Scalar({.name = "bytes",
            .doc = "The size of all replicas on disk, in bytes. It is absent while it is unknown."},
           s.bytes);
  DescribeTieredBytes(v, s.tiered);
  v.Scalar(
      {.name = "bytesInPerSecond",
       .doc =
           "The bytes per second that producers write, or that the link copies into a mirror. It is absent "
           "while it is unknown."},
      s.bytes_in_per_second);
  v.Scalar({.name = "bytesOutPerSecond",
            .doc = "The bytes per second that consumers read. It is absent while it is unknown."},
           s.bytes_out_per_second);
  v.Scalar({.name = "recordsInPerSecond",
            .doc = "The records per second that producers write. It is absent while it is unknown."},
           s.records_in_per_second);
  v.OptionalObject({.name = "largestLag", .doc = "The group whose oldest unread record has waited longest."},
                   s.largest_lag, DescribeLag);
  v.Group({.name = "summary", .doc = "The texts that `kubectl get` shows. Programs should not parse them."},
          [&](FieldVisitor& w) { DescribeSummary(w, s); });
  DescribeAutoscaling(v, s.autoscaling, /*for_topic=*/true);
  v.OptionalObject({.name = "keyOrder", .doc = "The state of `spec.preserveKeyOrder`."}, s.key_order,
                   DescribeKeyOrderStatus);
  DescribeRestoreStatus(v, s.restore);
  DescribeEffective(v, s.effective);
}

}  // namespace

std::string_view Name(KeyPartitioner partitioner) {
  return kKeyPartitioners[static_cast<size_t>(partitioner)];
}

void Describe(FieldVisitor& visitor, TopicSpec& spec) {
  visitor.Group(
      {.name = "spec", .doc = "The desired state of the topic.", .required = true, .rules = kSpecRules}, spec,
      DescribeSpec);
}

void Describe(FieldVisitor& visitor, TopicStatus& status) {
  visitor.Group({.name = "status", .doc = "The observed state of the topic. The operator writes it."}, status,
                DescribeTopicStatus);
}

}  // namespace dohle::api
