// Bundles the components with which a controller performs restores.
#pragma once

#include <functional>
#include <memory>

#include "broker/archive/journal/backup_journal.h"
#include "broker/archive/restore_control/restore_plan.h"
#include "broker/controller/decision_runner.h"

namespace dohle::archive {

// The components must outlive the objects that receive this struct.
struct RestoreContext {
  env::Env& env;
  const kafka::BrokerSettings& settings;
  const metadata::MetadataCache& metadata;
  controller::DecisionRunner& runner;
  RestoreStores stores;
  BackupJournal* journal = nullptr;  // It is null if `stores.own` is.
  std::string cluster_id;
  // Returns the store of another cluster's backup, without contacting it.
  std::function<StatusOr<std::shared_ptr<object_store::ObjectStore>>(const backup::Bucket&)> open_bucket;
};

}  // namespace dohle::archive
