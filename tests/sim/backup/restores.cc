#include "tests/sim/backup/restores.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "broker/archive/history/history.h"
#include "lib/base/log.h"
#include "lib/env/sim/run_in_world.h"
#include "tests/sim/admin.h"
#include "tests/sim/archive.h"
#include "tests/sim/backup/checker.h"
#include "tests/sim/backup/damage.h"

namespace dohle::sim::backups {
namespace {

using CrashKind = env::SimNode::CrashKind;

Status CheckWindow(const std::vector<archive::PointSummary>& points, int64_t retention_ms, Audit& audit) {
  if (std::ranges::none_of(points, &archive::PointSummary::complete))
    return DataLossError("the last complete point has expired");
  for (const archive::PointSummary& point : points) audit.point_times[point.sequence] = point.time_ms;
  const int64_t now_ms = env::Executor::Current()->clock().WallTimeMs();
  for (const auto& [sequence, time_ms] : audit.point_times) {
    if (time_ms > now_ms - retention_ms &&
        !std::ranges::binary_search(points, sequence, {}, &archive::PointSummary::sequence))
      return DataLossError("point {} has expired after {} ms", sequence, now_ms - time_ms);
  }
  return OkStatus();
}

Restored CheckTopic(const Content& content, const std::string& topic, const backup::TopicRestore& origin,
                    const std::string& host, Audit& audit) {
  Restored restored{.description = fmt::format("{} on {} from point {}", topic, host, origin.point),
                    .time_ms = origin.time_ms,
                    .only_topic = "",
                    .group_offsets = origin.group_offsets};
  AddTopic(audit.TimelineOf(origin.point), content, topic, origin, restored);
  audit.Check(origin.point, restored);
  return restored;
}

// Returns the controller's status once it has reported the end of the cluster's restore.
env::Task<StatusOr<backup::BackupStatus>> AwaitCompletion(Client* client) {
  for (const MonotonicTime began = client->now();;) {
    const backup::Request request;
    const StatusOr<backup::Response> response = co_await CallBackup(client, request);
    if (response.ok() && response->status->cluster_restore &&
        response->status->cluster_restore->phase == backup::ClusterRestore::Phase::kComplete)
      co_return *response->status;
    if (client->now() - began > kStepLimit)
      co_return UnavailableError("the restore does not end: {}",
                                 response.ok() ? backup::Encode(*response) : response.status().ToString());
    co_await env::Sleep(absl::Milliseconds(200));
  }
}

// The client does not wait for the end of the restore, because applications would not do that either.
env::Task<StatusOr<Restored>> ReadCluster(Site* site, int64_t point, Audit* audit) {
  Client* client = &site->client;
  StatusOr<TopicList> topics;
  for (const MonotonicTime began = client->now(); !topics.ok(); topics = co_await ListTopics(client)) {
    if (client->now() - began > kStepLimit) co_return topics.status();
    co_await env::Sleep(absl::Milliseconds(100));
  }
  const StatusOr<Content> content = co_await ReadContent(client, *topics, /*with_groups=*/true);
  DOHLE_CO_ASSIGN_OR_RETURN(const backup::BackupStatus status, co_await AwaitCompletion(client));
  if (!content.ok()) co_return content.status();
  if (status.cluster_restore->point != point)
    co_return DataLossError("it has used point {}", status.cluster_restore->point);
  const std::string& host = site->cluster.options().name;
  Restored restored{fmt::format("{} from point {}", host, point), status.cluster_restore->time_ms};
  for (const auto& [name, topic] : *topics) {
    const auto partial = std::ranges::find(status.restores, name, &backup::RestoreProgress::topic);
    backup::TopicRestore origin;
    if (partial != status.restores.end() && partial->origin.with_cluster) origin = partial->origin;
    // No pack is damaged while a cluster is being restored.
    if (!origin.omissions.empty())
      co_return DataLossError("it has left out offsets without a reason: {}", backup::Encode(origin));
    origin.source_topic_id = topic.id;
    AddTopic(audit->TimelineOf(point), *content, name, origin, restored);
    if (audit->copies.contains(topic.id) && !origin.partial())
      CheckTopic(*content, name, audit->copies.at(topic.id), host, *audit);
  }
  audit->Check(point, restored);
  audit->counts.partial += status.cluster_restore->partial;
  co_return restored;
}

// Each fault follows a request to the store, so that it hits the work of the restore and not a wait.
// Returns whether a fault has preceded the end of the check.
bool Disturb(Site& site, object_store::SimBucket& bucket, const std::function<bool()>& done) {
  Cluster& cluster = site.cluster;
  Xoshiro& random = site.world.random();
  const bool power = cluster.options().flush_every_message;
  bool disturbed = false;
  for (int64_t left = random.Between(1, 3); left > 0 && !done(); --left) {
    const int64_t requests = bucket.counts().total() + random.Between(1, 80);
    cluster.RunUntil([&] { return done() || bucket.counts().total() >= requests; }, absl::Seconds(5));
    site.RunFor(0, 40);
    if (done()) break;
    disturbed = true;
    const bool crashes = random.Chance(0.7);
    if (!crashes && random.Chance(0.5)) {
      bucket.faults().outage = absl::UnavailableError("outage");
    } else if (!crashes || random.Chance(0.3)) {
      const std::string fault = DrawStoreFault(bucket, cluster, random);
      log::Debug("sim", "During the restore, the store {}.", fault);
    }
    const size_t node = random.Below(cluster.size());
    if (cluster.running(node) && crashes) {
      log::Debug("sim", "During the restore, {} crashes.", cluster.host(node));
      cluster.Crash(node, power ? CrashKind::kPower : CrashKind::kProcess);
    }
    cluster.RunUntil(done, absl::Milliseconds(random.Between(0, random.Chance(0.2) ? 15'000 : 1000)));
    if (!cluster.running(node)) cluster.Start(node);
    bucket.faults() = {};
  }
  return disturbed;
}

// Repeats the request until the topic exists, or with `complete` until it is complete.
env::Task<StatusOr<backup::TopicRestore>> RequestTopic(Client* client, backup::Request request,
                                                       bool complete) {
  for (const MonotonicTime began = client->now();;) {
    const StatusOr<backup::Response> response = co_await CallBackup(client, request);
    if (response.ok() && response->restore && (!complete || response->restore->complete))
      co_return response->restore->origin;
    const Status& status = response.status();
    if (absl::IsOutOfRange(status) || absl::IsNotFound(status) || absl::IsFailedPrecondition(status))
      co_return status;
    if (client->now() - began > kStepLimit)
      co_return UnavailableError("the restore does not end: {}",
                                 response.ok() ? backup::Encode(*response) : status.ToString());
    co_await env::Sleep(absl::Milliseconds(700));
  }
}

env::Task<Status> RestoreAndCheck(Site* site, Client* client, backup::Request request, Audit* audit,
                                  bool disturbed) {
  const MonotonicTime requested_at = site->world.now();
  StatusOr<backup::TopicRestore> origin = co_await RequestTopic(client, request, /*complete=*/false);
  // A random time may have no usable point.
  if (!origin.ok()) co_return absl::IsUnavailable(origin.status()) ? origin.status() : OkStatus();
  if (origin->time_ms > request.time_ms || (origin->partial() && !request.allow_partial) ||
      origin->group_offsets != request.group_offsets)
    co_return DataLossError("it has used {}", backup::Encode(*origin));
  const std::string stale_offsets = origin->stale_offsets_partitions;
  // The point can expire as soon as the restore has ended.
  std::map<std::string, std::string> objects;
  if (request.allow_partial) objects = site->cluster.bucket()->objects();
  TopicList topics;
  for (const MonotonicTime began = client->now(); topics.empty();) {
    if (client->now() - began > kStepLimit) co_return UnavailableError("the topic does not appear");
    co_await env::Sleep((client->now() - began) / 2);
    StatusOr<TopicList> all = co_await ListTopics(client);
    if (all.ok()) topics.insert(all->extract(request.target_topic));
  }
  const StatusOr<Content> content = co_await ReadContent(client, topics, /*with_groups=*/true);
  origin = co_await RequestTopic(client, request, /*complete=*/true);
  if (!origin.ok()) co_return origin.status();
  const bool lost_group_offsets = origin->stale_offsets_partitions != stale_offsets;
  if (lost_group_offsets || !origin->omissions.empty()) {
    const std::optional<DamagedPack> damage = audit->last_damage;
    if (!request.allow_partial || !damage || (damage->repaired_at && *damage->repaired_at < requested_at))
      co_return DataLossError("it has left out offsets without a reason: {}", backup::Encode(*origin));
    object_store::SimBucket earlier(site->world);
    earlier.objects() = std::move(objects);
    DOHLE_CO_RETURN_IF_ERROR(co_await CheckCauseOfOmissions(&earlier, *damage, *origin, lost_group_offsets));
  }
  if (!content.ok()) co_return content.status();
  if (!CheckTopic(*content, request.target_topic, *origin, site->cluster.options().name, *audit)
           .partitions.empty()) {
    ++audit->counts.topics;
    audit->counts.partial += origin->partial();
    audit->counts.disturbed += disturbed;
  }
  // The copy stays for a moment, so that later points hold it.
  audit->copies[topics.begin()->second.id] = *origin;
  co_await env::Sleep(absl::Seconds(1));
  for (int attempt = 0; attempt < 20; ++attempt) {
    const bool deleted = co_await DeleteTopic(client, request.target_topic);
    if (deleted) break;
    co_await env::Sleep(absl::Milliseconds(300));
  }
  co_return OkStatus();
}

}  // namespace

void Audit::Check(int64_t point, Restored& restored) {
  if (const auto next = point_times.lower_bound(point); next != point_times.begin())
    restored.previous_time_ms = std::prev(next)->second;
  for (std::string& violation : CheckRestore(TimelineOf(point), restored))
    violations.push_back(std::move(violation));
  for (const auto& [where, partition] : restored.partitions) counts.records += std::ssize(partition.records);
}

Site::Site(env::SimWorld& in_world, const ClusterOptions& options)
    : world(in_world),
      cluster(world, options),
      client_node(world.AddNode(options.name + "-client")),
      client(client_node.env(), cluster.endpoints(), "inspector") {}

void Site::PowerOff() {
  if (client_node.running()) client_node.Crash(CrashKind::kPower);
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (cluster.running(i)) cluster.Crash(i, CrashKind::kPower);
  }
}

void Site::RunFor(int64_t min_ms, int64_t max_ms) {
  cluster.RunUntil([] { return false; }, absl::Milliseconds(world.random().Between(min_ms, max_ms)));
}

Status Site::Await(std::string_view what, const std::function<env::Task<Status>()>& attempt) {
  const Status status = cluster.Retry(client.executor(), attempt, kStepLimit);
  return status.ok()
             ? status
             : UnavailableError("{}: {} did not succeed: {}", cluster.options().name, what, Message(status));
}

ClusterOptions Resized(ClusterOptions options, int nodes, int number, Xoshiro& random) {
  options.nodes = nodes;
  options.controllers = nodes >= 3 && random.Chance(0.5) ? 3 : 1;
  // A topic that has once had too few replicas keeps its guarantees in a power cut only if it flushes.
  options.flush_every_message |= nodes < 3;
  options.name = fmt::format("site{}", number);
  options.cluster_id = ToString(Uuid(0x51u, static_cast<uint64_t>(number)));
  server::ConfigMap& properties = options.properties;
  properties["dohle.object.storage.owner"] = options.name;
  properties["dohle.restore.brokers"] = std::to_string(nodes);
  properties["transaction.state.log.replication.factor"] = std::to_string(std::min(nodes, 3));
  properties["transaction.state.log.min.isr"] = std::to_string(std::min(nodes, 2));
  for (const char* key : {"dohle.restore.point", "dohle.restore.time", "dohle.restore.take.over.from"})
    properties.erase(key);
  return options;
}

env::Task<StatusOr<int64_t>> ChoosePoint(object_store::SimBucket* bucket, PointChoice choice, Xoshiro* random,
                                         Audit* audit, ClusterOptions* options) {
  const auto store = bucket->NewClient();
  // A running owner must not move the window while its points are being read.
  const object_store::SimBucketFaults faults =
      std::exchange(bucket->faults(), {.min_delay = {}, .max_delay = {}});
  DOHLE_CO_ASSIGN_OR_RETURN(const archive::History history, co_await archive::History::Open(*store, nullptr));
  DOHLE_CO_RETURN_IF_ERROR(history.damage());
  DOHLE_CO_RETURN_IF_ERROR(
      CheckWindow(history.points(), std::stoll(options->properties.at("dohle.backup.retention.ms")), *audit));
  archive::PointSummary chosen;
  archive::Catalog previous;
  uint64_t total = 0;
  for (const archive::PointSummary& point : history.points()) {
    const Timeline& timeline = audit->TimelineOf(point.sequence);
    ExaminedPoint& examined = audit->examined[point.sequence];
    if (examined.weight == 0) {
      DOHLE_CO_ASSIGN_OR_RETURN(examined.catalog, co_await history.Load(point.sequence));
      examined.objects = NamedObjects(examined.catalog);
      examined.weight = WeightOf(examined.catalog, previous, timeline);
    }
    previous = examined.catalog;
    // A cluster can only continue from a point that has the permanent topics.
    if (choice != PointChoice::kAny &&
        (!point.complete() || point.time_ms < timeline.topics.at(kGrowing).sizes.begin()->second))
      continue;
    uint64_t weight =
        audit->used_points.contains(point.sequence) && choice == PointChoice::kAny ? 1 : examined.weight;
    const auto exists = [bucket](const std::string& key) { return bucket->objects().contains(key); };
    if (!std::ranges::all_of(examined.objects, exists)) weight = kSuspiciousWeight;
    if (random->Below(total += weight) < weight || choice == PointChoice::kLastComplete) chosen = point;
  }
  bucket->faults() = faults;
  if (chosen.sequence < 0) co_return absl::NotFoundError("the archive has no suitable point");
  // The journal refuses a second takeover with the same time.
  const bool unused = audit->used_points.insert(chosen.sequence).second;
  options->properties["dohle.restore.url"] = kArchiveUrl;
  options->properties["dohle.restore.allow.partial"] = chosen.complete() ? "false" : "true";
  if (unused && chosen.complete() && random->Chance(0.5)) {
    options->properties["dohle.restore.time"] = backup::FormatTime(chosen.time_ms);
  } else {
    options->properties["dohle.restore.point"] = std::to_string(chosen.sequence);
  }
  co_return chosen.sequence;
}

StatusOr<Restored> RestoreCluster(Site& site, int64_t point, bool disturb, Audit& audit) {
  const ClusterOptions& options = site.cluster.options();
  log::Debug("sim", "{} restores point {} on {} nodes.", options.name, point, options.nodes);
  for (size_t i = 0; i < site.cluster.size(); ++i) site.cluster.Start(i);
  const auto result = env::Begin(site.client.executor(), ReadCluster(&site, point, &audit));
  const auto done = [&result] { return result->has_value(); };
  if (disturb)
    audit.counts.disturbed +=
        Disturb(site, options.restore_bucket ? *options.restore_bucket : *options.bucket, done);
  DOHLE_CHECK(site.cluster.RunUntil(done, absl::Hours(1)));
  if ((*result)->ok()) return std::move(**result);
  return UnavailableError("{} has failed to restore point {}: {}", options.name, point,
                          Message((*result)->status()));
}

Status Clone(const BucketCopy& source, ClusterOptions options, uint64_t seed, Audit& audit) {
  env::SimWorld world(seed);
  world.RunFor(source.time.since_origin());
  Xoshiro& random = world.random();
  const int nodes = random.Chance(0.7) ? 1 : static_cast<int>(random.Between(2, 4));
  ClusterOptions target =
      Resized(std::move(options), nodes, 100 + static_cast<int>(audit.counts.clones), random);
  target.restore_bucket = std::make_shared<object_store::SimBucket>(world);
  object_store::SimBucket& bucket = *target.restore_bucket;
  bucket.objects() = source.objects;
  target.bucket = nullptr;
  target.object_storage = random.Chance(0.3);
  target.properties["dohle.object.storage.url"] = target.object_storage ? "s3://simulated/clone" : "";
  if (!target.object_storage) target.properties.erase("dohle.backup.enable");
  const StatusOr<int64_t> point =
      env::RunInWorld(world, *world.AddNode("planner").env().executors.front(),
                      ChoosePoint(&bucket, PointChoice::kAny, &random, &audit, &target))
          .value();
  if (!point.ok()) return point.status();
  Site site(world, target);
  DOHLE_RETURN_IF_ERROR(RestoreCluster(site, *point, random.Chance(0.25), audit).status());
  if (bucket.counts().creates + bucket.counts().deletes > 0)
    return DataLossError("{} has written to its source", target.name);
  ++audit.counts.clones;
  return OkStatus();
}

backup::Request DrawTopicRestore(Site& site) {
  static constexpr std::array kSources{kLedger, kTiered, kKeyed, kKeyed, kGrowing, kRecreated};
  Xoshiro& random = site.world.random();
  return {.operation = backup::Operation::kRestoreTopic,
          .time_ms = site.client.wall_ms() - random.Between(0, 12'000),
          .allow_partial = random.Chance(0.5),
          .topic = kSources[random.Below(kSources.size())],
          .group_offsets = random.Chance(0.7)};
}

env::Task<void> RestoreTopic(Site* site, backup::Request request, Audit* audit, bool disturbed,
                             int* running) {
  ++*running;
  Client client(site->client_node.env(), site->cluster.endpoints(), "restorer");
  request.target_topic = fmt::format("{}.{:x}", request.topic, site->world.random().Next());
  const Status status = co_await RestoreAndCheck(site, &client, request, audit, disturbed);
  if (!status.ok())
    audit->violations.push_back(
        fmt::format("restoring {} has failed: {}", request.target_topic, Message(status)));
  --*running;
}

}  // namespace dohle::sim::backups
