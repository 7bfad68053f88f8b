#include "broker/archive/tiering/tiering.h"

#include <map>

#include "broker/archive/tiering/partition_worker.h"
#include "lib/env/time_slice.h"

namespace dohle::archive {
namespace {

// The workers are polled at this interval, because they get no notification when the last stable offset
// passes a closed segment, or when the catalog changes.
constexpr absl::Duration kWorkerPollInterval = absl::Milliseconds(500);
// After polling all workers, the loop sleeps for this time multiplied by their number. That limits its CPU
// usage, however often it is woken.
constexpr absl::Duration kPausePerWorker = absl::Microseconds(20);

}  // namespace

struct Tiering::Driver {
  env::Task<void> Run(env::RunningTasks::Hold) {
    while (!context.stop.stopped()) {
      co_await PollWorkers();
      context.catalog.SetRecordsMissing(context.metrics.records_missing());
      co_await context.stop.SleepFor(kPausePerWorker * std::ssize(workers));
      co_await context.wake->WaitFor(std::min(kWorkerPollInterval, context.options.retention_interval));
    }
  }

  // Gives each replica of this broker a worker. Even a topic that is not tiered may have chunks to remove.
  env::Task<void> ApplyMetadata(metadata::ImagePtr image) {
    std::erase_if(workers, [&](const auto& entry) {
      const bool removed =
          partitions.Find(entry.first.topic_id, entry.first.index) != entry.second->partition();
      if (removed) entry.second->Close();
      return removed;
    });
    env::TimeSlice slice(env::TimeSlice::kCheapIterations);
    const auto all = partitions.All();
    for (const auto& partition : all) {
      if (slice.IsOver()) co_await slice.Pause();
      const PartitionId id{partition->topic_id(), partition->name().partition};
      const metadata::TopicImage* topic = image->topics.Find(id.topic_id);
      const auto* registration = topic == nullptr ? nullptr : topic->Partition(id.index);
      if (registration == nullptr) continue;  // The replica belongs to the next update.
      auto& worker = workers[id];
      if (worker == nullptr) worker = std::make_shared<PartitionWorker>(context, partition);
      worker->OnMetadata(registration->leader_epoch);
    }
  }

  env::Task<void> PollWorkers() {
    if (metadata_changed.exchange(false)) co_await ApplyMetadata(latest_metadata.Current());
    const bool accepted = std::exchange(context.accepts_uploads, context.catalog.Health().accepts_uploads());
    const auto previous = std::exchange(catalog, context.catalog.Current());
    const bool catalog_changed =
        catalog != nullptr && (previous == nullptr || previous->sequence != catalog->sequence);
    const env::MonotonicTime now = context.env.clock.Now();
    env::TimeSlice slice(env::TimeSlice::kCheapIterations);
    for (const auto& entry : workers) {
      if (slice.IsOver()) co_await slice.Pause();
      PartitionWorker& worker = *entry.second;
      if (context.accepts_uploads != accepted) worker.RetryNow();
      if (catalog_changed) worker.OnCatalog(*catalog);
      worker.Poll(now);
    }
  }

  WorkerContext context;
  const replica::PartitionRegistry& partitions;
  metadata::MetadataCache latest_metadata;
  std::atomic<bool> metadata_changed{false};
  // Only Run() uses the members below.
  std::shared_ptr<const Catalog> catalog;
  std::map<PartitionId, std::shared_ptr<PartitionWorker>> workers;
};

Tiering::Tiering(TieringOptions options, env::Env& env, const replica::PartitionRegistry& partitions,
                 CatalogClient& catalog, object_store::ObjectStore& store, ArchiveReader& reader)
    : driver_(new Driver{{std::move(options), env, catalog, store, reader}, partitions}) {}

Tiering::~Tiering() = default;

void Tiering::Start() {
  WorkerContext& context = driver_->context;
  env::Spawn(*context.env.executors.front(), driver_->Run(context.running.Take()));
}

env::Task<void> Tiering::Stop() {
  WorkerContext& context = driver_->context;
  context.stop.Stop();
  context.transfers.Stop();
  context.wake->Notify();
  co_await context.running.WaitUntilIdle();
}

env::Task<void> Tiering::Publish(const metadata::MetadataUpdate& update) {
  driver_->latest_metadata.Set(update.after);
  driver_->metadata_changed = true;
  driver_->context.wake->Notify();
  co_return;
}

env::Task<bool> Tiering::ConsumeCopyQuota(uint64_t bytes) {
  return driver_->context.transfers.ConsumeQuota(bytes);
}

const TieringOptions& Tiering::options() const { return driver_->context.options; }

void Tiering::SetRefillProblem(std::optional<TieringProblem> problem) {
  driver_->context.metrics.SetRefillProblem(std::move(problem));
}

void Tiering::WriteMetrics(metrics::Exposition& out) const {
  WorkerContext& context = driver_->context;
  const ReaderStats reads = context.reader.stats();
  context.metrics.Write(context.catalog, reads, context.env.clock.Now(), out);
  WriteThrottleTimes("copy", context.transfers.quota().waits(), context.env.clock.WallTimeMs(), out);
  WriteThrottleTimes("fetch", reads.quota_waits, context.env.clock.WallTimeMs(), out);
}

void Tiering::IncludeArchive(replica::PartitionSummary& summary) const {
  driver_->context.metrics.IncludeArchive(summary);
}

}  // namespace dohle::archive
