// Selects a restore point, loads what the controller needs of it, and checks it. Nothing here writes to a
// store. The functions may run on any executor, and their references must outlive their tasks.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/archive/catalog/archived_metadata.h"
#include "broker/archive/history/history.h"
#include "lib/backup/messages.h"
#include "lib/env/env.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::archive {

struct LoadedPoint {
  const RestorePoint& point() const { return *catalog.point; }

  Uuid archive_id;
  std::string owner;
  Catalog catalog;
  ArchivedMetadata metadata;
  int64_t older_metadata_ms =
      -1;  // It is set if `metadata` stems from an earlier point (see older_metadata.h).
  std::vector<StalePartition> stale;  // It is limited to the selected topics.
  std::set<TopicId> lost_chunks;  // The topics in which CheckClusterObjects() has found an unusable chunk.
};

// The stores of dohle.object.storage.url and of dohle.restore.url. They may be null, and they are the same
// object if both name the same prefix.
struct RestoreStores {
  object_store::ObjectStore* own = nullptr;
  object_store::ObjectStore* source = nullptr;
};

// Returns the point that `request` selects, which has the requested topic. The errors are those of History.
// The operations kList and kVerify do not recheck unusable objects. kVerify accepts a point that needs them,
// so its caller must set VerifyOptions::read_known_damage. All other operations select as a restore does.
// Unless `catalog` is null, it receives the catalog of the point, even if the metadata is unreadable.
env::Task<StatusOr<LoadedPoint>> LoadPoint(env::Env& env, const History& history, backup::Request request,
                                           Catalog* catalog = nullptr);

// Returns true if `request` is a verification, and LoadPoint() has returned `error` only because the metadata is
// unreadable. The caller must then check the objects of `catalog`, because that error could hide further damage.
bool ContinuesWithoutMetadata(const backup::Request& request, const Status& error, const Catalog& catalog);

// Returns the response to backup::Operation::kList.
env::Task<StatusOr<backup::Response>> ListPoints(env::Env& env, const History& history,
                                                 backup::Request request);

// Checks that the objects of the point exist. With `allow_partial`, unusable ones only set `loaded.lost_chunks`.
env::Task<Status> CheckClusterObjects(const History& history, LoadedPoint& loaded, bool allow_partial);

// Returns the point that dohle.restore.* selects, once CheckClusterObjects() has passed, and it is certain that the new
// cluster may use its own prefix. On the prefix of the source, it also fails like CheckReset().
// `cluster_id` is that of the new cluster, or empty if it is unknown.
env::Task<StatusOr<LoadedPoint>> PlanClusterRestore(env::Env& env, const kafka::BrokerSettings& settings,
                                                    RestoreStores stores, std::string cluster_id);

// Returns dohle.restore.time, or nothing if it is empty. The configuration must have been validated.
std::optional<int64_t> RequestedRestoreTime(const kafka::BrokerSettings& settings);

// Describes `topic` with its settings, or all but the internal topics if it is empty. It omits the attachments.
backup::Plan DescribePoint(const LoadedPoint& loaded, std::string_view topic = {});
backup::TextMap AttachmentsOf(const LoadedPoint& loaded);

// These functions need a sorted list. The first one returns a text such as "0-2,7" for the entries of `topic`.
std::string StaleRanges(const std::vector<StalePartition>& stale, const TopicId& topic);
std::vector<backup::StalePartitions> DescribeStale(const std::vector<StalePartition>& stale,
                                                   const std::map<TopicId, std::string>& names);

}  // namespace dohle::archive
