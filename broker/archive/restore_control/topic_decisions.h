// Decides how the restore of a topic begins and ends. The functions are pure, except that they draw topic ids and
// placements from the context's random generator.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/archive/restore_control/restore_plan.h"
#include "broker/controller/broker_sessions.h"
#include "broker/controller/decision.h"
#include "lib/kafka/loss.h"

namespace dohle::archive {

// The newest reports for one topic, by PartitionReport::offsets and PartitionReport::partition.
using TopicReports = std::map<std::pair<bool, int32_t>, backup::PartitionReport>;
// The newest BrokerReport::retention of each broker.
using BrokerRetention = std::map<NodeId, backup::TextMap>;

// Checks whether `request` may create the topic `request.target_topic`, which must not be empty. Returns
// kAlreadyExists if that topic exists and the request does not ask to replace it.
Status CheckTopicRestore(const metadata::MetadataImage& image, const backup::Request& request);
// Checks a request that replaces an existing topic. It fails if delete.topic.enable is false, or if the
// request would only replace the topic with its own latest backup. If the groups' offsets are to be restored,
// it also fails while a broker is fenced, because every broker must first learn of the replacement (see
// AwaitCoordinators()).
Status CheckReplacement(const metadata::MetadataImage& image, const kafka::BrokerSettings& settings,
                        const LoadedPoint& loaded, const backup::Request& request);
// Returns true if `request` is a repetition of the request that has started the restore `origin`. Two
// requests for the latest restore point count as equal, even if newer restore points have been committed in
// between.
bool StemsFrom(const backup::TopicRestore& origin, const backup::Request& request);

// A group coordinator that is cut off from the controller answers "no offset" for any topic that it knows. If
// that topic has been replaced by a restored one, consumers would ignore their restored offsets. A restore
// with offsets therefore starts only after every broker has seen one of two records: the deletion of the
// earlier topic with that name, or the announcement that the topic is about to be replaced. The announcement
// is a topic setting that keeps coordinators from giving that answer.
//
// This function appends the announcement to `records` if `request` needs one and it does not exist yet.
// Returns kUnavailable while the caller should wait for a broker, and kFailedPrecondition if a fenced broker
// may have missed the deletion. The caller must write `records` even after an error.
Status AwaitCoordinators(const controller::DecisionContext& context,
                         const controller::BrokerSessions& sessions, const backup::Request& request,
                         metadata::RecordList* records);
// Returns the records that withdraw the announcement for `topic`, if it has one.
metadata::RecordList WithdrawReplacement(const metadata::MetadataImage& image, const std::string& topic);

// Returns the batch that creates the target topic with a new id, and __consumer_offsets if the import needs it. A
// replaced topic is deleted in the same batch, so no client can create it again in between.
StatusOr<metadata::RecordList> BeginTopicRestore(const controller::DecisionContext& context,
                                                 const LoadedPoint& loaded, const backup::Request& request);

// Appends the records that create the topic `name` as a restore of `origin.source_topic`, which the restore
// point must contain. The caller sets `source_topic`, `requested_time_ms` and the flags of `origin`, and this
// function sets the rest. After an error, `records` must be discarded.
//
// In a cluster restore, a topic normally keeps its id. An internal topic gets a new id and stays empty. A
// tiered topic with a lost chunk gets a new id too, and its records are downloaded, so that the catalog of
// the new topic does not refer to that chunk.
Status AppendRestoredTopic(const controller::DecisionContext& context, const LoadedPoint& loaded,
                           const std::string& name, backup::TopicRestore origin,
                           metadata::RecordList* records);

// Adds `report` to `reports`. The report is ignored if its partition does not exist, or if it comes from an
// earlier leader epoch.
void AddReport(const metadata::MetadataImage& image, const backup::PartitionReport& report,
               TopicReports* reports);
// Returns nothing if `topic` has no record of a restore. Only the reports of the current leaders count.
std::optional<backup::RestoreProgress> ProgressOf(const metadata::MetadataImage& image,
                                                  const metadata::TopicImage& topic,
                                                  const TopicReports& reports);
// In a partial restore, leaders report the ranges of offsets that they cannot read (omissions). Returns the
// record that adds the new ranges in `reports` to the topic's setting dohle.restore.source, or no record if
// none can be added now.
metadata::RecordList RecordOmissions(const metadata::MetadataImage& image, const TopicId& id,
                                     const TopicReports& reports);
// Returns the record that allows the running restore of `topic` to leave out unreadable objects. Returns no
// record if that is already allowed, or if the topic is not being restored.
metadata::RecordList AllowPartialResult(const metadata::MetadataImage& image, const std::string& topic);
// Returns whether the topic is being restored, and all current leaders have finished.
bool IsReadyToComplete(const metadata::MetadataImage& image, const TopicId& id, const TopicReports& reports);
// Returns the batch that ends the restore and opens the topic to clients, or no records unless
// IsReadyToComplete().
//
// The restore has stored the old brokers' default retention as explicit settings of the topic. The batch
// removes each of those settings if `retention` shows that the brokers of all replicas have the same value as
// their default.
metadata::RecordList CompleteTopicRestore(const controller::DecisionContext& context, const TopicId& id,
                                          const TopicReports& reports, const BrokerRetention& retention);
// Appends one loss for each range of offsets that the running restore of `topic` has left out. The caller
// must write these losses in the batch that completes the restore.
void AppendLossesOfRestore(const metadata::MetadataImage& image, const metadata::TopicImage& topic,
                           std::vector<kafka::Loss>* losses);

}  // namespace dohle::archive
