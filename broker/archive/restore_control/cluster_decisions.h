// Decides which metadata the restore of a cluster writes. The decisions are pure, except that they draw from the
// context's random generator.
#pragma once

#include <string>
#include <vector>

#include "broker/archive/journal/backup_journal.h"
#include "broker/archive/restore_control/restore_plan.h"
#include "broker/controller/decision.h"

namespace dohle::archive {

// Returns kUnavailable while too few brokers run, and kFailedPrecondition if one cannot perform the restore.
Status CheckRestoreBrokers(const metadata::MetadataImage& image, const kafka::BrokerSettings& settings,
                           const ArchivedMetadata& archived);

// Turns the metadata of a restore point into batches of records for the new cluster's metadata log. If the
// controller fails after any batch, the next controller can continue with a new RestoreBatches object.
class RestoreBatches {
 public:
  // `loaded` must outlive this object, which must outlive the batches.
  RestoreBatches(const LoadedPoint& loaded, bool same_archive);

  // Returns the next batch, which must be written before the next call. It is empty at the end.
  StatusOr<metadata::RecordList> Next(const controller::DecisionContext& context);

 private:
  // Returns the feature levels, and prepares `framed_`.
  metadata::RecordList Begin(const controller::DecisionContext& context);

  const LoadedPoint& loaded_;
  const bool same_archive_;
  bool begun_ = false;
  std::vector<std::string> framed_;  // The records of everything except topics and features.
  size_t next_record_ = 0;
  decltype(ArchivedMetadata::topics)::const_iterator next_topic_;
};

// Returns one sentence for each difference between the `restored` metadata and the archived metadata.
std::vector<std::string> DescribeDifferences(const LoadedPoint& loaded,
                                             const metadata::MetadataImage& restored);

// Implements JournalOptions::restore_demands.
RestoreDemands DemandsOfRestores(const kafka::BrokerSettings& settings, const metadata::MetadataImage& image);

}  // namespace dohle::archive
