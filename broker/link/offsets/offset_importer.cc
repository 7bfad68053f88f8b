#include "broker/link/offsets/offset_importer.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "broker/coordinator/group_shard.h"
#include "broker/link/offsets/import_rules.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/run_on.h"
#include "lib/kafka/internal_topics.h"
#include "lib/link/source.h"

namespace dohle::link {
namespace {

// One clock may be ten minutes ahead while the other is ten minutes behind.
constexpr int64_t kMaxClockDifferenceMs = 20 * 60'000;
constexpr absl::Duration kImportInterval = absl::Seconds(5);
constexpr absl::Duration kUrgentImportInterval = absl::Seconds(1);
constexpr absl::Duration kImportRequestTimeout = absl::Seconds(5);
// The later requests on a consumer's connection, such as its heartbeats, wait too.
constexpr absl::Duration kMaxImportWait = absl::Seconds(2);
// A consumer that has not repeated its request for this long has given up.
constexpr absl::Duration kImportRetryWindow = absl::Seconds(10);
constexpr size_t kGroupsPerImport = 200, kConcurrentImports = 16, kMaxImportProblems = 5;
constexpr size_t kMaxSourceGroups = 100'000, kMaxGapsPerGroup = 100;
constexpr size_t kMaxAskedBytesPerRound = size_t{1} << 20, kBytesPerAskedGroup = 512;

bool AcceptsOffsets(const std::optional<Mirror>& mirror) {
  return mirror && !mirror->stopped && mirror->phase != Phase::kFailingOver;
}

// Returns the sum of the leader epochs of the source's __consumer_offsets. A broker lists only the groups of the
// partitions that it leads, so a listing is incomplete if one has no leader, or if the sum changes meanwhile.
env::Task<StatusOr<int64_t>> SumCoordinatorEpochs(kafka::client::ClusterClient& source) {
  std::vector<std::string> names(1, std::string(kafka::kConsumerOffsetsTopic));
  DOHLE_CO_ASSIGN_OR_RETURN(const SourceListing listing, co_await ListSource(source, std::move(names)));
  const SourceTopic& topic = listing.topics.begin()->second;
  // An ordinary consumer may not describe the topic. The groups of earlier imports are still read individually.
  if (!absl::IsNotFound(topic.status) && !absl::IsPermissionDenied(topic.status))
    DOHLE_CO_RETURN_IF_ERROR(topic.status);
  int64_t sum = 0;
  for (const SourcePartition& partition : topic.partitions) {
    if (partition.leader == kNoNode)
      co_return UnavailableError("a partition of __consumer_offsets has no leader");
    sum += partition.leader_epoch;
  }
  co_return sum;
}

env::Task<void> StoreStarts(coordinator::GroupCoordinator& groups, const coordinator::MirrorOffsets& starts) {
  (void)co_await groups.offsets().Import(starts);
}

}  // namespace

struct OffsetImporter::Group : GroupImport {
  bool share = false;
  bool known = false;  // True if the source lists the group, or it has imported offsets.
  std::optional<kafka::client::GroupListing> listing;  // It is set if the last listing had the group.
  std::set<std::string> topics;  // It has asked for these mirrors, or has imported offsets of them.
  // These are the tickets of the newest read that has ended, and of the newest one whose import has ended too.
  uint64_t read = 0, finished = 0;
  env::MonotonicTime asked_until;         // A consumer may repeat its request until this time.
  std::optional<uint64_t> waiting_since;  // The last ticket before the first request that was refused.
  // It announces the end of an import that is requested and has not started.
  std::shared_ptr<env::StopSignal> next;
  bool importing = false;  // True while ImportOnDemand() runs.
};

struct OffsetImporter::Target {
  TopicId id;
  Mirror mirror;
  std::optional<ImportGap> gap;  // It is set if nothing may be imported.
  std::vector<int64_t> ends;     // The high watermark of each local partition, or -1.
  size_t source_partitions = 0;
};

OffsetImporter::OffsetImporter(env::Env& env, Parts parts)
    : env_(env), parts_(std::move(parts)), client_([this] {
        kafka::client::ClusterClientOptions options;
        options.connection.connect_timeout = options.connection.request_timeout = kImportRequestTimeout;
        return parts_.source.NewClient(*env_.executors.front(), std::move(options));
      }()) {
  parts_.groups.set_import_gate(
      [this](std::string id, bool share, std::vector<coordinator::AwaitedMirror> awaited) {
        return env::RunOn(*env_.executors.front(), Hold(std::move(id), share, std::move(awaited)));
      });
}

void OffsetImporter::Start() { env::Spawn(*env_.executors.front(), Run(running_.Take())); }

env::Task<void> OffsetImporter::Stop() {
  stopped_ = true;
  client_->Close();
  wake_.Notify();
  co_await running_.WaitUntilIdle();
}

env::Task<void> OffsetImporter::Publish(const metadata::MetadataUpdate& update) {
  const auto concerns_mirror = [&update](const metadata::ConfigResource& changed) {
    return changed.type == metadata::ConfigResourceType::kTopic && MirrorOf(*update.after, changed.name);
  };
  if (update.changes.everything || std::ranges::any_of(update.changes.configs, concerns_mirror))
    wake_.Notify();
  co_return;
}

void OffsetImporter::RefreshSelection() {
  std::string pattern = parts_.group_pattern();
  if (pattern == pattern_) return;
  pattern_ = std::move(pattern);
  selection_ = Selection::Create("", "", pattern_);
  listed_shards_.clear();
}

const std::shared_ptr<OffsetImporter::Group>& OffsetImporter::GroupOf(const std::string& id, bool share) {
  std::shared_ptr<Group>& group = groups_[{id, share}];
  if (group == nullptr) {
    group = std::make_shared<Group>();
    group->id = id;
    group->share = share;
  }
  return group;
}

env::Task<void> OffsetImporter::Run(env::RunningTasks::Hold) {
  for (bool has_failed = false; !stopped_;) {
    const metadata::ImagePtr image = parts_.cache.Current();
    std::set<std::string> mirrors;
    bool promoting = false;
    for (const auto& [id, topic] : image->topics.by_id) {
      const std::optional<Mirror> mirror = MirrorOf(*image, topic.name);
      if (mirror) mirrors.insert(topic.name);
      promoting |= AcceptsOffsets(mirror) && mirror->phase != Phase::kCopying;
    }
    if (mirrors.empty()) {
      report_ = ImportReport();
      groups_.clear();
      listed_shards_.clear();
      co_await wake_.WaitFor(absl::InfiniteDuration());
      continue;
    }
    co_await StartAddedPartitions(image, mirrors);
    report_ = co_await ImportAll(image, std::move(mirrors), promoting);
    // A single failure is usually a coordinator that moves. It blocks a promotion, but is no problem of the link.
    if (!std::exchange(has_failed, !report_.problems.empty())) report_.problems.clear();
    co_await wake_.WaitFor(promoting || has_failed ? kUrgentImportInterval : kImportInterval);
  }
}

env::Task<void> OffsetImporter::StartAddedPartitions(metadata::ImagePtr image,
                                                     std::set<std::string> mirrors) {
  std::map<std::string, Mirror, std::less<>> grown;
  std::map<TopicId, int32_t> counts;
  const int64_t now_ms = env_.clock.WallTimeMs();
  const std::map<int64_t, int64_t> known = std::exchange(own_grown_ms_, {});
  for (const std::string& name : mirrors) {
    const metadata::TopicImage& topic = *image->topics.Find(name);
    Mirror mirror = *MirrorOf(*image, name);
    if (mirror.grown_ms < 0) continue;
    // A growth counts from the moment at which this broker first sees it, unless it is certainly older.
    const int64_t dated_ms = mirror.grown_ms;
    mirror.grown_ms =
        known.contains(dated_ms) ? known.at(dated_ms) : std::min(now_ms, dated_ms + kMaxClockDifferenceMs);
    own_grown_ms_[dated_ms] = mirror.grown_ms;
    grown[name] = std::move(mirror);
    counts[topic.id] = topic.partition_count();
  }
  const auto is_new_at = [&grown](std::string_view topic, int64_t time_ms) {
    const auto found = grown.find(topic);
    return found != grown.end() && time_ms - kGrowthWindowMs < found->second.grown_ms;
  };
  std::vector<coordinator::MirrorOffsets> missing;
  const coordinator::GroupCoordinator::GroupVisitor visit = [&](PartitionIndex,
                                                                const coordinator::GroupView& view) {
    if (!view.group.StoresOffsets()) return;
    const std::vector<std::string_view> subscribed =
        view.group.Subscriptions([&](std::string_view topic) { return is_new_at(topic, now_ms); });
    std::set<std::string_view> consumed(subscribed.begin(), subscribed.end());
    std::set<std::pair<std::string_view, int32_t>> present;
    for (const coordinator::GroupView::Offset& offset : view.offsets) {
      if (!grown.contains(offset.topic)) continue;
      present.emplace(offset.topic, offset.partition);
      if (offset.partition < grown.find(offset.topic)->second.grown_from &&
          is_new_at(offset.topic, offset.committed->commit_timestamp_ms))
        consumed.insert(offset.topic);
    }
    for (const std::string_view name : consumed) {
      const metadata::TopicImage& topic = *image->topics.Find(name);
      const int32_t first = grown.find(name)->second.grown_from;
      coordinator::MirrorOffsets starts{view.group.id(), topic.name, topic.id, {}};
      bool lacks_any = false;
      for (int32_t index = 0; index < topic.partition_count(); ++index) {
        const bool lacks = index >= first && !present.contains({name, index});
        // An import limits the offset to the end, but never lowers one for that reason. So 0 replaces no concurrent import.
        starts.partitions.push_back({.offset = lacks ? INT64_MAX : -1, .unknown = !lacks, .end = 0});
        lacks_any |= lacks;
      }
      if (lacks_any) missing.push_back(std::move(starts));
    }
  };
  std::set<PartitionIndex> shards;
  if (!grown.empty()) co_await parts_.groups.VisitGroups(visit, &shards);
  // The next import repeats a failed write. The groups continue meanwhile, so that a memory limit cannot stop them.
  absl::AnyInvocable<env::Task<void>(size_t)> store = [&](size_t i) {
    return StoreStarts(parts_.groups, missing[i]);
  };
  if (!stopped_) co_await env::ForEachBounded(missing.size(), kConcurrentImports, std::move(store));
  started_shards_ = std::move(shards);
  started_topics_ = std::move(counts);
}

bool OffsetImporter::AwaitsStartOffsets(const metadata::MetadataImage& image, const std::string& group,
                                        const std::string& topic) const {
  const metadata::TopicImage* local = image.topics.Find(topic);
  if (local == nullptr || MirrorOf(image, topic).value_or(Mirror()).grown_ms < 0) return false;
  const auto started = started_topics_.find(local->id);
  return started == started_topics_.end() || started->second < local->partition_count() ||
         !started_shards_.contains(parts_.groups.PartitionFor(group));
}

env::Task<ImportReport> OffsetImporter::ImportAll(metadata::ImagePtr image, std::set<std::string> mirrors,
                                                  bool promoting) {
  ImportReport report;
  const metadata::TopicImage* offsets_topic = image->topics.Find(kafka::kConsumerOffsetsTopic);
  if (offsets_topic == nullptr) {
    co_await parts_.create_offsets_topic();
    report.problems.push_back(
        {Reason::kOffsetsNotCopied, "", -1,
         "The link cannot store offsets, because __consumer_offsets cannot be created. Start at "
         "least as many brokers as offsets.topic.replication.factor demands."});
    co_return report;
  }
  std::set<PartitionIndex> shards;
  for (const auto& [index, partition] : offsets_topic->partitions) {
    if (partition.leader == parts_.node_id) shards.insert(index);
  }
  const uint64_t ticket = ++tickets_;
  const env::MonotonicTime started = env_.clock.Now();
  StatusOr<Targets> targets = Targets();
  if (!shards.empty()) targets = co_await Verify(mirrors);
  const Status listed = co_await FindGroups(&shards, promoting, targets.status());
  // Each of the source's coordinators has its own batches, so that an unreachable one does not delay the others.
  std::vector<Groups> batches;
  std::map<std::pair<NodeId, bool>, size_t> open_batches;
  for (const auto& [key, group] : groups_) {
    if (!targets.ok()) NoteFailure(*group, ticket, started, targets.status());
    const NodeId coordinator = group->listing ? group->listing->coordinator : kNoNode;
    size_t& index = open_batches.try_emplace({coordinator, group->share}, batches.size()).first->second;
    if (index < batches.size() && batches[index].size() == kGroupsPerImport) index = batches.size();
    if (index == batches.size()) batches.emplace_back();
    batches[index].push_back(group);
  }
  absl::AnyInvocable<env::Task<void>(size_t)> import_batch = [&](size_t i) {
    return DescribeAndImport(batches[i]);
  };
  if (targets.ok()) co_await env::ForEachBounded(batches.size(), kConcurrentImports, std::move(import_batch));

  std::map<std::string, std::string> blockers;  // The empty name stands for all topics.
  const auto add = [&](const Problem& problem, bool is_fault) {
    blockers.try_emplace(problem.topic, problem.message);
    if (is_fault && report.problems.size() < kMaxImportProblems) report.problems.push_back(problem);
  };
  if (!listed.ok()) add(ExplainFailure("The groups", listed), true);
  for (const Groups& batch : batches) {
    for (const std::shared_ptr<Group>& group : batch) {
      if (group->error) add(*group->error, targets.ok());
      if (group->finished < ticket)
        blockers.try_emplace("", fmt::format("Group {:.256} is being imported.", group->id));
      for (const auto& [topic, gap] : group->gaps) {
        if (mirrors.contains(topic))
          add({Reason::kOffsetsNotCopied, topic, -1, ExplainGap(group->id, topic, gap)},
              gap.kind == ImportGap::Kind::kFailed);
      }
      if (group->state && static_cast<size_t>(++report.group_count) <= kMaxListedGroups)
        report.groups.push_back({group->id.substr(0, 1024), *group->state, group->active});
    }
  }
  for (const std::string& name : mirrors) {
    // The source hides the offsets of a topic that the link may not describe, so no group has a gap for it.
    if (targets.ok() && targets->contains(name) && targets->at(name).gap)
      blockers.try_emplace(name, fmt::format("The offsets in topic {} cannot be imported. {}", name,
                                             targets->at(name).gap->cause));
    const Mirror mirror = *MirrorOf(*image, name);
    if (mirror.phase != Phase::kCopying)
      report.topics.push_back(
          {image->topics.Find(name)->id, mirror.step, blockers[blockers[""].empty() ? name : ""]});
  }
  for (const PartitionIndex shard : shards)
    report.shards.push_back({shard.value(), offsets_topic->Partition(shard)->leader_epoch.value()});
  co_return report;
}

env::Task<Status> OffsetImporter::FindGroups(std::set<PartitionIndex>* shards, bool promoting,
                                             Status source_status) {
  std::map<std::string, std::set<std::string>> imported;
  std::set<PartitionIndex> loaded;
  const coordinator::GroupCoordinator::GroupVisitor visit = [&imported](PartitionIndex,
                                                                        const coordinator::GroupView& view) {
    for (const coordinator::GroupView::Offset& offset : view.offsets) {
      if (offset.committed->imported) imported[view.group.id()].emplace(offset.topic);
    }
  };
  co_await parts_.groups.VisitGroups(visit, &loaded);
  std::erase_if(*shards, [&loaded](PartitionIndex shard) { return !loaded.contains(shard); });
  std::erase_if(listed_shards_, [shards](PartitionIndex shard) { return !shards->contains(shard); });
  kafka::client::GroupListings listings{{}, source_status};
  if (source_status.ok() && !shards->empty()) {
    const bool thorough = promoting || listed_shards_ != *shards;
    StatusOr<int64_t> before = 0, after = 0;
    if (thorough) before = co_await SumCoordinatorEpochs(*client_);
    listings = co_await admin_.ListGroups();
    if (thorough) after = co_await SumCoordinatorEpochs(*client_);
    if (listings.groups.size() > kMaxSourceGroups)
      listings = {{},
                  MakeStatus(StatusCode::kAborted, "the source lists more than {} groups", kMaxSourceGroups)};
    listings.status.Update(before.status());
    listings.status.Update(after.status());
    if (listings.status.ok() && *before != *after)
      listings.status = UnavailableError("a coordinator has moved");
  }
  RefreshSelection();
  listings.status.Update(selection_.status());
  const auto is_wanted = [&](const std::string& id) {
    return selection_.ok() && shards->contains(parts_.groups.PartitionFor(id)) && Selects(id);
  };
  for (const auto& [key, group] : groups_) {
    group->listing.reset();
    if (listings.status.ok()) group->known = false;
  }
  for (const kafka::client::GroupListing& listing : listings.groups) {
    if (!is_wanted(listing.id)) continue;
    Group& group = *GroupOf(listing.id, absl::EqualsIgnoreCase(listing.type, "share"));
    group.known = true;
    group.listing = listing;
  }
  for (auto& [id, topics] : imported) {
    if (!is_wanted(id)) continue;
    Group& group = *GroupOf(id, /*share=*/false);
    group.known = true;
    group.topics.merge(topics);
  }
  std::erase_if(groups_, [&](const auto& entry) {
    Group& group = *entry.second;
    if (listings.status.ok() && !group.listing) group.active = false;
    const bool is_asked = group.importing || env_.clock.Now() < group.asked_until;
    const bool is_unused = !is_wanted(group.id) || (!group.known && !is_asked);
    if (is_unused) client_->ForgetCoordinator(group.id);
    return is_unused;
  });
  if (listings.status.ok()) listed_shards_ = *shards;
  asked_bytes_ = 0;
  co_return listings.status;
}

env::Task<void> OffsetImporter::DescribeAndImport(Groups groups) {
  // The members are read first, so that the offsets of a group without members are final.
  Groups occupied;
  std::vector<kafka::client::GroupListing> listings;
  for (const std::shared_ptr<Group>& group : groups) {
    if (!group->listing) continue;
    if (group->listing->state == "Empty") {
      group->active = false;
      group->subscribed.clear();
    } else {
      occupied.push_back(group);
      listings.push_back(*group->listing);
    }
  }
  auto described = co_await admin_.DescribeListedGroups(std::move(listings));
  for (size_t i = 0; i < occupied.size(); ++i) {
    occupied[i]->active = !described[i].ok() || described[i]->members > 0;
    occupied[i]->subscribed.clear();
    if (described[i].ok()) occupied[i]->subscribed = std::move(described[i]->topics);
  }
  co_await Import(std::move(groups));
}

env::Task<void> OffsetImporter::Import(Groups groups) {
  DOHLE_CHECK(!groups.empty() && groups.front()->share == groups.back()->share);
  const uint64_t ticket = ++tickets_;
  const env::MonotonicTime started = env_.clock.Now();
  std::vector<std::string> ids;
  for (const std::shared_ptr<Group>& group : groups) ids.push_back(group->id);
  std::vector<SourceOffsets> read;
  if (groups.front()->share) {
    const auto all = co_await admin_.FetchShareOffsets(ids);
    for (const auto& starts : all) {
      read.push_back(starts.ok() ? SourceOffsets(std::vector<kafka::client::CommittedOffset>())
                                 : starts.status());
      if (!starts.ok()) continue;
      for (const kafka::client::ShareOffset& start : *starts)
        read.back()->push_back(
            {start.topic, start.partition, start.start_offset.value_or(-1), "", start.status});
    }
  } else {
    read = co_await admin_.FetchStableOffsets(ids);
  }
  std::set<std::string> topics;
  for (size_t i = 0; i < groups.size(); ++i) {
    const bool lacks_share_groups =
        groups[i]->share && !groups[i]->known && absl::IsUnimplemented(read[i].status());
    if (lacks_share_groups || absl::IsNotFound(read[i].status())) read[i].emplace();
    if (!read[i].ok()) continue;
    topics.insert(groups[i]->topics.begin(), groups[i]->topics.end());
    topics.insert(groups[i]->subscribed.begin(), groups[i]->subscribed.end());
    for (const kafka::client::CommittedOffset& offset : *read[i]) topics.insert(offset.topic);
  }
  // The ids are compared after the read, so that no offset can belong to a topic that was recreated in between.
  StatusOr<Targets> targets = co_await Verify(std::move(topics));
  if (targets.ok()) co_await ReadEnds(&*targets);
  if (targets.ok() && !targets->empty() && groups.front()->share) {
    const auto again = co_await admin_.FetchShareOffsets(std::move(ids));
    for (size_t i = 0; i < groups.size(); ++i) {
      if (!again[i].ok() && read[i].ok() && !read[i]->empty()) read[i] = again[i].status();
      if (read[i].ok() && again[i].ok()) SkipFinished(*again[i], *targets, &*read[i]);
    }
  }
  for (size_t i = 0; i < groups.size(); ++i) {
    if (read[i].ok() && !targets.ok()) read[i] = targets.status();
    if (!read[i].ok()) NoteFailure(*groups[i], ticket, started, read[i].status());
  }
  absl::AnyInvocable<env::Task<void>(size_t)> store = [&](size_t i) {
    return Store(*groups[i], ticket, read[i], *targets);
  };
  if (targets.ok()) co_await env::ForEachBounded(groups.size(), kConcurrentImports, std::move(store));
}

void OffsetImporter::SkipFinished(const std::vector<kafka::client::ShareOffset>& later,
                                  const Targets& targets,
                                  std::vector<kafka::client::CommittedOffset>* starts) {
  std::set<std::pair<std::string_view, int32_t>> drained;
  for (const kafka::client::ShareOffset& entry : later) {
    if (entry.status.ok() && entry.start_offset && entry.lag == 0)
      drained.emplace(entry.topic, entry.partition);
  }
  for (kafka::client::CommittedOffset& start : *starts) {
    const auto target = targets.find(start.topic);
    const auto index = static_cast<size_t>(start.partition);
    if (target != targets.end() && index < target->second.ends.size() &&
        drained.contains({start.topic, start.partition}))
      start.offset = std::max(start.offset, target->second.ends[index]);
  }
}

env::Task<StatusOr<OffsetImporter::Targets>> OffsetImporter::Verify(std::set<std::string> topics) {
  const metadata::ImagePtr image = parts_.cache.Current();
  Targets targets;
  std::vector<std::string> names;
  for (const std::string& name : topics) {
    const metadata::TopicImage* topic = image->topics.Find(name);
    const std::optional<Mirror> mirror = MirrorOf(*image, name);
    if (topic == nullptr || !mirror) continue;
    targets[name] = {topic->id, *mirror, std::nullopt, std::vector<int64_t>(topic->partitions.size(), -1)};
    names.push_back(name);
  }
  if (targets.empty()) co_return targets;
  DOHLE_CO_ASSIGN_OR_RETURN(const SourceListing listing, co_await ListSource(*client_, std::move(names)));
  for (auto& [name, target] : targets) {
    // A stopped mirror may stem from an earlier source, and must not keep the others from being imported.
    const bool is_foreign = target.mirror.cluster_id != listing.cluster_id;
    if (is_foreign && AcceptsOffsets(target.mirror))
      co_return MakeStatus(StatusCode::kAborted, "the link's address leads to another cluster, {}",
                           listing.cluster_id);
    const SourceTopic& found = listing.topics.at(name);
    target.source_partitions = found.partitions.size();
    if (is_foreign) {
      target.gap = ImportGap{ImportGap::Kind::kFailed,
                             "The mirror stems from another cluster. Delete it, or fail it over."};
    } else if (!AcceptsOffsets(target.mirror)) {
      target.gap.emplace();
    } else if (!found.status.ok()) {
      target.gap = ImportGap{ImportGap::Kind::kFailed, parts_.source.ProblemOf(found.status, name).message};
    } else if (!target.mirror.topic_id.is_zero() && found.id != target.mirror.topic_id) {
      target.gap = ImportGap{ImportGap::Kind::kFailed,
                             "The source's topic has another id. Delete the mirror, or fail it over."};
    }
  }
  co_return targets;
}

env::Task<void> OffsetImporter::ReadEnds(Targets* targets) {
  std::vector<TopicPartition> partitions;
  for (const auto& [name, target] : *targets) {
    for (int32_t index = 0; !target.gap && index < std::ssize(target.ends); ++index)
      partitions.push_back({name, PartitionIndex(index)});
  }
  if (partitions.empty() || stopped_) co_return;
  const std::vector<std::optional<int64_t>> ends = co_await parts_.end_offsets(partitions);
  DOHLE_CHECK(ends.size() == partitions.size());
  for (size_t i = 0; i < ends.size(); ++i)
    targets->at(partitions[i].topic).ends[static_cast<size_t>(partitions[i].partition.value())] =
        ends[i].value_or(-1);
  // After a promotion that this broker has not seen, the ends would include new records, which a group would skip.
  const coordinator::RestoreBarrier& barrier = parts_.groups.offsets().barrier();
  bool current = true;
  if (barrier) current = co_await barrier(/*knows_topics=*/false);
  const metadata::ImagePtr image = parts_.cache.Current();
  for (auto& [name, target] : *targets) {
    const std::optional<Mirror> mirror = MirrorOf(*image, name);
    const bool may_be_promoted = !AcceptsOffsets(mirror) || (!current && mirror->phase != Phase::kCopying);
    if (!target.gap && may_be_promoted) target.gap.emplace();
  }
}

env::Task<void> OffsetImporter::Store(Group& group, uint64_t ticket, const SourceOffsets& offsets,
                                      const Targets& targets) {
  if (!offsets.ok() || ticket < group.read) co_return;
  group.read = ticket;
  std::map<std::string, std::vector<const kafka::client::CommittedOffset*>> by_topic;
  for (const kafka::client::CommittedOffset& offset : *offsets) by_topic[offset.topic].push_back(&offset);
  for (const std::string& topic : group.topics) by_topic.try_emplace(topic);
  for (const std::string& topic : group.subscribed) by_topic.try_emplace(topic);
  GroupImport outcome{.complete = true};
  for (const auto& [name, entries] : by_topic) {
    const auto found = targets.find(name);
    if (found == targets.end() && outcome.gaps.size() >= kMaxGapsPerGroup) {
      outcome.complete = false;
      continue;
    }
    if (found == targets.end() || found->second.gap) {
      const ImportGap gap = found == targets.end() ? ImportGap() : *found->second.gap;
      if (!entries.empty() || gap.kind == ImportGap::Kind::kFailed) outcome.gaps[name] = gap;
      continue;
    }
    const Target& target = found->second;
    coordinator::MirrorOffsets source{group.id, name, target.id, {}};
    for (const int64_t end : target.ends) source.partitions.push_back({.end = end});
    bool lacks_partition = false;
    for (const kafka::client::CommittedOffset* entry : entries) {
      const auto index = static_cast<size_t>(entry->partition);
      lacks_partition |= index >= target.ends.size() && index < target.source_partitions;
      if (index >= target.ends.size()) continue;
      source.partitions[index] = {entry->status.ok() ? entry->offset : -1, entry->metadata,
                                  !entry->status.ok(), target.ends[index]};
    }
    coordinator::ImportResult result;
    if (!group.share) result = co_await parts_.groups.offsets().Import(source);
    if (group.share && !entries.empty()) result = co_await parts_.groups.share_requests().Import(source);
    // An older read must not replace the offsets that a consumer is about to receive.
    if (group.read != ticket || stopped_) co_return;
    // A local group of another kind matters only if the source has offsets for it.
    if (entries.empty() && result.error == kafka::ErrorCode::kGroupIdNotFound) continue;
    result.behind |= lacks_partition;
    if (std::optional<ImportGap> gap = JudgeImport(group, source, result))
      outcome.gaps[name] = *std::move(gap);
    if (entries.empty()) continue;
    // The enumerators are in the order of their precedence. Offsets that were not stored are behind too.
    const bool behind = result.behind || result.error != kafka::ErrorCode::kNone;
    const auto state = result.moved ? GroupStatus::State::kMoved
                       : behind     ? GroupStatus::State::kBehind
                                    : GroupStatus::State::kCopied;
    outcome.state = std::max(outcome.state.value_or(state), state);
  }
  group.gaps = std::move(outcome.gaps);
  group.state = outcome.state;
  group.complete = outcome.complete;
  group.error.reset();
  group.failing_since.reset();
  group.finished = ticket;
}

Problem OffsetImporter::ExplainFailure(const std::string& subject, const Status& error) const {
  // These errors are not failures of a request, and their messages have their own explanation.
  const bool is_local = absl::IsAborted(error) || error == selection_.status();
  return {absl::IsPermissionDenied(error) ? Reason::kNotAuthorized : Reason::kOffsetsNotCopied, "", -1,
          is_local
              ? fmt::format("{} cannot be read: {}. Correct the link's settings.", subject, Message(error))
              : fmt::format("{} cannot be read. {}", subject, parts_.source.ProblemOf(error).message)};
}

void OffsetImporter::NoteFailure(Group& group, uint64_t ticket, env::MonotonicTime started,
                                 const Status& error) {
  DOHLE_CHECK(!error.ok() && group.finished <= group.read);
  if (ticket < group.read) return;
  group.read = group.finished = ticket;
  group.error = ExplainFailure(fmt::format("The offsets of group {:.256}", group.id), error);
  if (!group.failing_since) group.failing_since = started;
  // The source also omits such a group from its listings.
  if (absl::IsPermissionDenied(error)) group.complete = false;
}

env::Task<std::vector<std::string>> OffsetImporter::Hold(std::string id, bool share,
                                                         std::vector<coordinator::AwaitedMirror> awaited) {
  const env::RunningTasks::Hold running = running_.Take();
  RefreshSelection();
  const metadata::ImagePtr image = parts_.cache.Current();
  std::erase_if(awaited, [&](const coordinator::AwaitedMirror& entry) {
    const std::optional<Mirror> mirror = MirrorOf(*image, entry.topic);
    return !mirror || (!AcceptsOffsets(mirror) && !entry.lacks_offset);
  });
  std::vector<std::string> held;
  const bool awaits_starts =
      !share && std::ranges::any_of(awaited, [&](const coordinator::AwaitedMirror& entry) {
        return entry.lacks_offset && AwaitsStartOffsets(*image, id, entry.topic);
      });
  if (!awaits_starts && (awaited.empty() || !Selects(id))) co_return held;
  for (const coordinator::AwaitedMirror& entry : awaited) held.push_back(entry.topic);
  if (awaits_starts) co_return held;
  const bool is_new = !groups_.contains({id, share});
  if (is_new) asked_bytes_ += kBytesPerAskedGroup + id.size();
  if (stopped_ || !selection_.ok() || (is_new && asked_bytes_ > kMaxAskedBytesPerRound)) co_return held;
  const std::shared_ptr<Group> group = GroupOf(id, share);
  if (is_new) group->complete = listed_shards_.contains(parts_.groups.PartitionFor(id));
  group->topics.insert(held.begin(), held.end());
  if (env_.clock.Now() >= group->asked_until) group->waiting_since.reset();
  group->asked_until = env_.clock.Now() + kImportRetryWindow;
  const uint64_t asked = tickets_;
  if (group->next == nullptr) group->next = std::make_shared<env::StopSignal>();
  const std::shared_ptr<env::StopSignal> ended = group->next;
  if (!std::exchange(group->importing, true))
    env::Spawn(*env_.executors.front(), ImportOnDemand(group, running_.Take()));
  const bool in_time = co_await ended->SleepFor(kMaxImportWait);
  // If the source is slow, a repeated request accepts the import that its first attempt has begun.
  const bool fresh = group->finished > (in_time ? asked : group->waiting_since.value_or(asked));
  held.clear();
  for (const coordinator::AwaitedMirror& entry : awaited) {
    if (MustWait(*group, entry, AcceptsOffsets(MirrorOf(*image, entry.topic)), fresh, env_.clock.Now()))
      held.push_back(entry.topic);
  }
  group->waiting_since = held.empty() ? std::nullopt : std::optional(group->waiting_since.value_or(asked));
  co_return held;
}

env::Task<void> OffsetImporter::ImportOnDemand(std::shared_ptr<Group> group, env::RunningTasks::Hold) {
  DOHLE_CHECK(group->importing && group->next != nullptr);
  while (const std::shared_ptr<env::StopSignal> ended = std::exchange(group->next, nullptr)) {
    Groups one(1, group);
    co_await Import(std::move(one));
    ended->Stop();
  }
  group->importing = false;
}

}  // namespace dohle::link
