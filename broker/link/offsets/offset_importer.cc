#include "broker/link/offsets/offset_importer.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "broker/coordinator/group_shard.h"
#include "broker/coordinator/share/share_group.h"
#include "lib/base/crc32c.h"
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
constexpr size_t kGroupsPerImport = 200, kConcurrentImports = 16;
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

size_t BytesOf(const std::vector<StatusOr<std::vector<kafka::client::CommittedOffset>>>& read) {
  size_t bytes = 0;
  for (const auto& offsets : read) {
    if (!offsets.ok()) continue;
    for (const kafka::client::CommittedOffset& offset : *offsets)
      bytes += sizeof(offset) + offset.topic.size() + offset.metadata.size();
  }
  return bytes;
}

env::Task<void> StoreStarts(coordinator::GroupCoordinator& groups, const coordinator::MirrorOffsets& starts) {
  (void)co_await groups.offsets().Import(starts);
}

}  // namespace

struct OffsetImporter::Group : GroupImport {
  std::optional<kafka::client::GroupListing> listing;  // It is set if the last listing had the group.
  std::set<std::string> topics;           // It has asked for these mirrors, or has imported offsets of them.
  uint64_t read = 0;                      // The ticket of the newest read that has ended.
  env::MonotonicTime asked_until;         // A consumer may repeat its request until this time.
  std::optional<uint64_t> waiting_since;  // The last ticket before the first request that was refused.
  // It announces the end of an import that is requested and has not started.
  std::shared_ptr<env::StopSignal> next;
  bool importing = false;  // True while ImportOnDemand() runs.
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

int64_t OffsetImporter::SelectionChecksum() const { return Crc32c(pattern_); }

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
      unanswered_since_.reset();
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
  ImportRound round{.ticket = ++tickets_};
  if (!unanswered_since_) unanswered_since_ = env_.clock.Now();
  if (shards.empty()) unanswered_since_.reset();
  if (!shards.empty()) round.targets = co_await Verify(mirrors);
  const Status listed = co_await FindGroups(&shards, promoting, &round);
  if (!listed.ok()) round.unlisted = ExplainFailure("The groups", listed);
  round.selection_checksum = SelectionChecksum();
  // Each of the source's coordinators has its own batches, so that an unreachable one does not delay the others.
  std::vector<Groups> batches;
  std::map<std::pair<NodeId, bool>, size_t> open_batches;
  for (const auto& [key, group] : groups_) {
    if (!round.targets.ok()) NoteFailure(*group, round.ticket, round.targets.status());
    round.groups.push_back(group);
    const NodeId coordinator = group->listing ? group->listing->coordinator : kNoNode;
    size_t& index = open_batches.try_emplace({coordinator, group->share}, batches.size()).first->second;
    if (index < batches.size() && batches[index].size() == kGroupsPerImport) index = batches.size();
    if (index == batches.size()) batches.emplace_back();
    batches[index].push_back(group);
  }
  absl::AnyInvocable<env::Task<void>(size_t)> import_batch = [&](size_t i) {
    return DescribeAndImport(batches[i]);
  };
  if (round.targets.ok())
    co_await env::ForEachBounded(batches.size(), kConcurrentImports, std::move(import_batch));
  report = co_await reporter_.Report(round, *image, mirrors);
  for (const PartitionIndex shard : shards)
    report.shards.push_back({shard.value(), offsets_topic->Partition(shard)->leader_epoch.value()});
  co_return report;
}

env::Task<std::map<std::pair<std::string, bool>, std::set<std::string>>> OffsetImporter::FindImports(
    std::set<PartitionIndex>* loaded) {
  std::map<std::pair<std::string, bool>, std::set<std::string>> imported;
  const metadata::ImagePtr image = parts_.cache.Current();
  const coordinator::GroupCoordinator::GroupVisitor visit = [&](PartitionIndex,
                                                                const coordinator::GroupView& view) {
    for (const coordinator::GroupView::Offset& offset : view.offsets) {
      if (offset.committed->imported) imported[{view.group.id(), false}].emplace(offset.topic);
    }
    const auto* share = coordinator::GroupAs<const coordinator::ShareGroup>(&view.group);
    if (share == nullptr || share->member_count() > 0) return;
    for (const auto& [id, topic] : share->state_topics()) {
      if (topic.initialized.empty() && MirrorOf(*image, topic.name))
        imported[{share->id(), true}].insert(topic.name);
    }
  };
  co_await parts_.groups.VisitGroups(visit, loaded);
  co_return imported;
}

env::Task<Status> OffsetImporter::FindGroups(std::set<PartitionIndex>* shards, bool promoting,
                                             ImportRound* round) {
  const Status source_status = round->targets.status();
  std::set<PartitionIndex> loaded;
  auto imported = co_await FindImports(&loaded);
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
    if (!Selects(listing.id) && listing.state != "Empty" &&
        shards->contains(parts_.groups.PartitionFor(listing.id)))
      round->excluded.push_back(listing);
    if (!is_wanted(listing.id)) continue;
    Group& group = *GroupOf(listing.id, absl::EqualsIgnoreCase(listing.type, "share"));
    group.known = true;
    group.listing = listing;
    group.complete = group.complete.value_or(false);
  }
  for (auto& [key, topics] : imported) {
    if (!is_wanted(key.first)) continue;
    Group& group = *GroupOf(key.first, /*share=*/key.second);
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
  for (const std::shared_ptr<Group>& group : groups) {
    ids.push_back(group->id);
    if (!group->unanswered_since) group->unanswered_since = started;
  }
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
  const ResponseBudget::Charge charge = parts_.source.budget().Take(BytesOf(read));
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
    if (!read[i].ok()) NoteFailure(*groups[i], ticket, read[i].status());
  }
  absl::AnyInvocable<env::Task<void>(size_t)> store = [&](size_t i) {
    return Store(*groups[i], ticket, started, read[i], *targets);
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
    for (const SourcePartition& partition : found.partitions)
      target.source_leaders.push_back(partition.leader);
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
  unanswered_since_.reset();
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

env::Task<void> OffsetImporter::Store(Group& group, uint64_t ticket, env::MonotonicTime started,
                                      const SourceOffsets& offsets, const Targets& targets) {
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
      // The source hides the offsets of a topic that cannot be verified, but not the group.
      const bool may_hide = gap.kind == ImportGap::Kind::kFailed &&
                            (group.known || found->second.mirror.imported_groups != SelectionChecksum());
      if (!entries.empty() || may_hide) outcome.gaps[name] = gap;
      continue;
    }
    co_await StoreTopic(group, name, found->second, entries, started, &outcome);
    // An older read must not replace the offsets that a consumer is about to receive.
    if (group.read != ticket || stopped_) co_return;
  }
  const auto is_copied = [&targets](const std::string& topic) { return targets.contains(topic); };
  if (!outcome.state && group.active && std::ranges::any_of(group.subscribed, is_copied))
    outcome.state = GroupStatus::State::kUncommitted;
  group.gaps = std::move(outcome.gaps);
  group.vanished_since = std::move(outcome.vanished_since);
  group.state = outcome.state;
  group.known |= !offsets->empty();
  group.complete = outcome.complete;
  group.error.reset();
  group.unanswered_since.reset();
  group.finished = ticket;
}

env::Task<void> OffsetImporter::StoreTopic(const Group& group, const std::string& topic, const Target& target,
                                           const std::vector<const kafka::client::CommittedOffset*>& entries,
                                           env::MonotonicTime started, GroupImport* outcome) {
  coordinator::MirrorOffsets source{
      group.id, topic, target.id, {}, MayRemove(group, topic, started), target.mirror.grown_ms >= 0};
  for (const int64_t end : target.ends) source.partitions.push_back({.end = end});
  bool lacks_partition = false;
  for (const kafka::client::CommittedOffset* entry : entries) {
    const auto index = static_cast<size_t>(entry->partition);
    lacks_partition |= index >= target.ends.size() && index < target.source_leaders.size();
    if (index >= target.ends.size()) continue;
    source.partitions[index] = {entry->status.ok() ? entry->offset : -1, entry->metadata, !entry->status.ok(),
                                target.ends[index]};
  }
  coordinator::ImportResult result;
  if (!group.share) {
    result = co_await parts_.groups.offsets().Import(source);
  } else if (entries.empty()) {
    result = co_await parts_.groups.share_requests().RemoveImport(source);
  } else {
    result = co_await parts_.groups.share_requests().Import(source);
  }
  // A local group of another kind matters only if the source has offsets for it.
  if (entries.empty() && result.error == kafka::ErrorCode::kGroupIdNotFound) co_return;
  result.behind |= lacks_partition;
  if (result.vanished) {
    const auto since = group.vanished_since.find(topic);
    outcome->vanished_since[topic] = since == group.vanished_since.end() ? env_.clock.Now() : since->second;
  }
  if (std::optional<ImportGap> gap = JudgeImport(group, source, result))
    outcome->gaps[topic] = *std::move(gap);
  if (entries.empty()) co_return;
  // These three enumerators are in the order of their precedence. Offsets that were not stored are behind too.
  const bool behind = result.behind || result.error != kafka::ErrorCode::kNone;
  const auto state = result.moved ? GroupStatus::State::kMoved
                     : behind     ? GroupStatus::State::kBehind
                                  : GroupStatus::State::kCopied;
  outcome->state = std::max(outcome->state.value_or(state), state);
}

Problem OffsetImporter::ExplainFailure(const std::string& subject, const Status& error) const {
  // These errors are not failures of a request, and their messages have their own explanation.
  const bool is_local = absl::IsAborted(error) || error == selection_.status();
  return {absl::IsPermissionDenied(error) ? Reason::kNotAuthorized : Reason::kOffsetsNotCopied, "", -1,
          is_local
              ? fmt::format("{} cannot be read: {}. Correct the link's settings.", subject, Message(error))
              : fmt::format("{} cannot be read. {}", subject, parts_.source.ProblemOf(error).message)};
}

void OffsetImporter::NoteFailure(Group& group, uint64_t ticket, const Status& error) {
  DOHLE_CHECK(!error.ok() && group.finished <= group.read);
  if (ticket < group.read) return;
  group.read = group.finished = ticket;
  group.error = ExplainFailure(fmt::format("The offsets of group {:.256}", group.id), error);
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
  std::vector<RequestedMirror> requested;
  for (const coordinator::AwaitedMirror& entry : awaited) {
    if (entry.is_own && !awaits_starts) continue;
    held.push_back(entry.topic);
    const std::optional<Mirror> mirror = MirrorOf(*image, entry.topic);
    const bool imported = mirror->imported_groups == SelectionChecksum() ||
                          listed_shards_.contains(parts_.groups.PartitionFor(id));
    requested.push_back({entry, AcceptsOffsets(mirror), imported});
  }
  if (awaits_starts || held.empty()) co_return held;
  const bool is_new = !groups_.contains({id, share});
  if (is_new) asked_bytes_ += kBytesPerAskedGroup + id.size();
  if (stopped_ || !selection_.ok() || (is_new && asked_bytes_ > kMaxAskedBytesPerRound)) co_return held;
  const std::shared_ptr<Group> group = GroupOf(id, share);
  if (!group->unanswered_since) group->unanswered_since = unanswered_since_;
  group->topics.insert(held.begin(), held.end());
  if (env_.clock.Now() >= group->asked_until) group->waiting_since.reset();
  group->asked_until = env_.clock.Now() + kImportRetryWindow;
  const uint64_t asked = tickets_;
  if (group->next == nullptr) group->next = std::make_shared<env::StopSignal>();
  const std::shared_ptr<env::StopSignal> ended = group->next;
  if (!std::exchange(group->importing, true))
    env::Spawn(*env_.executors.front(), ImportOnDemand(group, running_.Take()));
  const auto is_local = [&](const RequestedMirror& mirror) {
    return IsLocalGroup(*group, mirror, env_.clock.Now());
  };
  if (std::ranges::all_of(requested, is_local)) co_return std::vector<std::string>();
  const bool in_time = co_await ended->SleepFor(kMaxImportWait);
  // If the source is slow, a repeated request accepts the import that its first attempt has begun.
  const bool fresh = group->finished > (in_time ? asked : group->waiting_since.value_or(asked));
  held.clear();
  for (const RequestedMirror& mirror : requested) {
    if (MustWait(*group, mirror, fresh, env_.clock.Now())) held.push_back(mirror.topic);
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
