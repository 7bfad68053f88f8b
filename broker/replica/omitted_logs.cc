#include "broker/replica/omitted_logs.h"

#include "absl/strings/str_join.h"
#include "lib/base/log.h"
#include "lib/env/limited_log.h"

namespace dohle::replica {

bool OmittedLogs::MustWait(const AssignedPartition& assigned, bool is_current) {
  if (omitted_.empty()) return false;
  // Every replica waits until the metadata is current. Older metadata may not show yet that the replica was
  // moved to another log directory, or that it was in sync.
  if (!is_current) return true;
  const TopicIdPartition key{assigned.topic->id, assigned.partition};
  if (!has_candidates_) candidates_.insert(key);
  if (!candidates_.contains(key)) return false;
  const TopicPartition name{assigned.topic->name, assigned.partition};
  const metadata::PartitionRegistration& partition = *assigned.registration;
  // If the metadata assigns the replica to a directory that is present (KIP-858), the log cannot be in an
  // omitted one. The replica has simply never had files.
  if (directories_.registry().FindDirectory(partition.DirectoryOf(node_id_)) != nullptr) return false;
  if (HasCompleteCopyElsewhere(partition, node_id_)) return false;
  std::vector<std::string> paths;
  for (const storage::ListedDirectory& directory : omitted_) paths.push_back(directory.path);
  log::LimitedError(
      "replica",
      "The replica of {} stays offline, because its log may be in {}, which is not in log.dirs. Add the "
      "directory to log.dirs again and restart the broker. If its disk is lost, stop the broker and run "
      "`dohle-broker storage forget-directory --directory {} -c SERVER.PROPERTIES`, which gives up the "
      "records on that disk.",
      ToString(name), absl::StrJoin(paths, " or "), paths.front());
  return true;
}

env::Task<void> OmittedLogs::ForgetUnneededDirectories(const metadata::MetadataImage& image) {
  if (omitted_.empty()) co_return;
  has_candidates_ = true;
  std::erase_if(candidates_, [&](const TopicIdPartition& key) {
    const metadata::TopicImage* topic = image.topics.Find(key.topic_id);
    const auto* partition = topic == nullptr ? nullptr : topic->Partition(key.partition);
    return partition == nullptr || !partition->HasReplica(node_id_) ||
           partitions_.Find(key.topic_id, key.partition) != nullptr;
  });
  if (!candidates_.empty()) co_return;
  env::LaneGuard in_lane = co_await directories_.EnterLane();
  auto forget = [this] {
    for (const storage::ListedDirectory& directory : std::exchange(omitted_, {})) {
      log::Info("replica", "The log directory {} is not in log.dirs any more, and no replica depends on it.",
                directory.path);
      // A failure can be ignored, because the broker will forget the directory after its next start.
      directories_.registry().ForgetOmitted(directory.id).IgnoreError();
    }
  };
  co_await OnIoThread(env_.blocking_pool, forget);
}

}  // namespace dohle::replica
