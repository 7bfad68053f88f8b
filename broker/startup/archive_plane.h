// Creates and owns the components of tiered storage. A controller runs the journal. A broker runs its copy of
// the catalog, the reader, the tiering driver and the refiller. A node without dohle.object.storage.url has no
// ArchivePlane.
//
// Starting and stopping never wait for the store. Unless noted otherwise, the methods must run on the first
// executor.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "broker/archive/journal/catalog_replica.h"
#include "broker/archive/journal/journal.h"
#include "broker/archive/reader/archive_reader.h"
#include "broker/archive/refill/refiller.h"
#include "broker/archive/tiering/tiering.h"
#include "broker/replica/log_directories.h"
#include "broker/replica/loss/loss_watcher.h"
#include "broker/replica/repair/replica_repairer.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/startup/private_link.h"
#include "lib/object_store/open.h"

namespace dohle {

// Returns the store that `config` names, without contacting it. See object_store::Open().
StatusOr<std::unique_ptr<object_store::ObjectStore>> OpenObjectStore(env::Env& env,
                                                                     const server::BrokerConfig& config,
                                                                     const object_store::Platform& platform);

class ArchivePlane {
 public:
  // The components that the archive plane uses. They must outlive it.
  struct Components {
    const server::LiveConfig& live_config;
    metadata::MetadataLog& metadata_log;
    const replica::PartitionRegistry& partitions;
    replica::LogDirectories& directories;
    object_store::ObjectStore& store;
    metrics::Registry& registry;
    server::PrivateServices& services;
    replica::IsrUpdates& isr_updates;  // It must be stopped before Join().
    replica::LossWatcher& losses;
    replica::ReplicaRepairer& repairer;
  };

  // `env` connects to the controllers, and must outlive this object.
  ArchivePlane(env::Env& env, Components components, const std::string& cluster_id);

  // Registers with the metadata log. Call it after the ReplicaSet and the controller have registered.
  void Subscribe();
  // Starts the components of a broker.
  void Start();
  // Stops the store and all components. Afterwards, they no longer use the partitions.
  env::Task<void> Stop();
  // Waits for the tasks that use the metadata log. Call it after Stop(), once that log has been stopped too.
  env::Task<void> Join();

  // Must succeed before a broker sends `changes` to the controller. See Refiller::RecordUploads().
  template <typename Change>
  env::Task<Status> RecordUploads(const std::vector<Change>& changes) {
    std::vector<archive::UploadBound> uploads;
    for (const Change& change : changes) uploads.push_back(archive::BoundOf(change));
    return refiller_->RecordUploads(std::move(uploads));
  }

  archive::Journal& journal() { return journal_; }
  archive::CatalogClient& catalog() { return catalog_; }
  object_store::ObjectStore& store() { return *store_; }
  // Returns null on a node that is only a controller. It may be called on any thread.
  archive::Tiering* tiering() { return tiering_ ? &*tiering_ : nullptr; }

 private:
  const server::BrokerConfig& config_;  // The configuration at startup.
  metadata::MetadataLog& metadata_log_;
  const std::unique_ptr<object_store::ObjectStore> store_;
  archive::Journal journal_;
  PrivateLink link_;
  archive::CatalogReplica catalog_;
  std::optional<archive::ArchiveReader> reader_;
  std::optional<archive::Tiering> tiering_;
  std::optional<archive::Refiller> refiller_;
};

}  // namespace dohle
