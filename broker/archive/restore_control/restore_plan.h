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
  // If the metadata of this restore point was unreadable, `metadata` comes from an earlier one, and this is
  // the time of that earlier restore point (see older_metadata.h). Otherwise it is -1.
  int64_t older_metadata_ms = -1;
  std::vector<StalePartition> stale;  // It is limited to the selected topics.
  std::set<TopicId> lost_chunks;  // The topics in which CheckClusterObjects() has found an unusable chunk.
};

// The stores of dohle.object.storage.url and of dohle.restore.url. They may be null, and they are the same
// object if both name the same prefix.
struct RestoreStores {
  object_store::ObjectStore* own = nullptr;
  object_store::ObjectStore* source = nullptr;
};

// Selects and loads the restore point that `request` asks for. If the request names a topic, the result
// contains it. The errors are those of History. Unless `catalog` is null, it receives the catalog of the
// restore point, even if the metadata then proves unreadable.
//
// If the journal lists objects of the restore point as unusable, they are normally read again to see whether
// they have been recovered. The operations kList and kVerify skip that step. kVerify accepts such a restore
// point, so its caller must check those objects by setting VerifyOptions::read_known_damage.
env::Task<StatusOr<LoadedPoint>> LoadPoint(env::Env& env, const History& history, backup::Request request,
                                           Catalog* catalog = nullptr);

// Returns true if `request` is a verification, and LoadPoint() has returned `error` only because the metadata
// of the restore point is unreadable. The caller must then still check the objects of `catalog`, because they
// could be damaged too.
bool ContinuesWithoutMetadata(const backup::Request& request, const Status& error, const Catalog& catalog);

// Returns the response to backup::Operation::kList.
env::Task<StatusOr<backup::Response>> ListPoints(env::Env& env, const History& history,
                                                 backup::Request request);

// Checks that the objects of the restore point exist. An unusable object is an error, unless `allow_partial`
// is true. In that case, the topics with unusable chunks are added to `loaded.lost_chunks`.
env::Task<Status> CheckClusterObjects(const History& history, LoadedPoint& loaded, bool allow_partial);

// Loads the restore point that the settings dohle.restore.* select, and checks that the cluster can be
// restored from it. Its objects must pass CheckClusterObjects(). If the new cluster has its own prefix in the
// bucket, that prefix must hold no archive. If it continues on the prefix of the source, CheckReset() must
// pass instead. `cluster_id` is the id of the new cluster, or empty if it is unknown.
env::Task<StatusOr<LoadedPoint>> PlanClusterRestore(env::Env& env, const kafka::BrokerSettings& settings,
                                                    RestoreStores stores, std::string cluster_id);

// Returns dohle.restore.time, or nothing if it is empty. The configuration must have been validated.
std::optional<int64_t> RequestedRestoreTime(const kafka::BrokerSettings& settings);

// Describes the restore point for a client. The result lists `topic` with its settings. If `topic` is empty,
// it lists all topics except the internal ones, without their settings. It omits the attachments (see
// AttachmentsOf()).
backup::Plan DescribePoint(const LoadedPoint& loaded, std::string_view topic = {});
backup::TextMap AttachmentsOf(const LoadedPoint& loaded);

// For both functions, `stale` must be sorted. StaleRanges() returns the stale partitions of `topic` as a text
// such as "0-2,7". DescribeStale() groups all stale partitions by topic and cause.
std::string StaleRanges(const std::vector<StalePartition>& stale, const TopicId& topic);
std::vector<backup::StalePartitions> DescribeStale(const std::vector<StalePartition>& stale,
                                                   const std::map<TopicId, std::string>& names);

}  // namespace dohle::archive
