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

// Returns an error unless `request` may create its target topic, which must be named. If that topic exists and must
// not be replaced, the code is kAlreadyExists.
Status CheckTopicRestore(const metadata::MetadataImage& image, const backup::Request& request);
// Returns an error if `request` would delete a topic although that is disabled, or only to get its latest point.
// It also fails if a broker is fenced, and could therefore not confirm an announcement.
Status CheckReplacement(const metadata::MetadataImage& image, const kafka::BrokerSettings& settings,
                        const LoadedPoint& loaded, const backup::Request& request);
// Returns whether `request` repeats the one that has created `origin`. Two requests for the latest point count as
// equal, even if there are newer points by now.
bool StemsFrom(const backup::TopicRestore& origin, const backup::Request& request);

// A coordinator that is cut off from the controller reports "no offset" for a topic that it knows. Offsets are therefore
// restored only after every broker has seen the deletion of any earlier topic with that name, or the announcement of
// its replacement, which suspends that response.
//
// Appends the announcement to `records` if `request` needs one that does not exist. Returns kUnavailable while the
// caller should wait for a broker, and kFailedPrecondition if a fenced one may have missed a deletion. The caller
// writes `records` in any case.
Status AwaitCoordinators(const controller::DecisionContext& context,
                         const controller::BrokerSessions& sessions, const backup::Request& request,
                         metadata::RecordList* records);
// Returns the records that withdraw the announcement for `topic`, if it has one.
metadata::RecordList WithdrawReplacement(const metadata::MetadataImage& image, const std::string& topic);

// Returns the batch that creates the target topic with a new id, and __consumer_offsets if the import needs it. A
// replaced topic is deleted in the same batch, so no client can create it again in between.
StatusOr<metadata::RecordList> BeginTopicRestore(const controller::DecisionContext& context,
                                                 const LoadedPoint& loaded, const backup::Request& request);

// Appends the records that create the topic `name` from `origin.source_topic`, which the point must have. The
// caller sets `source_topic`, `requested_time_ms` and the flags of `origin`, and this function sets the rest. An
// internal topic gets a new id and stays empty. A topic that cannot adopt its chunks gets a new id too, so that the
// catalog of the new topic names no lost chunk. After an error, `records` must be discarded.
Status AppendRestoredTopic(const controller::DecisionContext& context, const LoadedPoint& loaded,
                           const std::string& name, backup::TopicRestore origin,
                           metadata::RecordList* records);

// Adds `report`, unless its partition does not exist, or a later leader has been elected.
void AddReport(const metadata::MetadataImage& image, const backup::PartitionReport& report,
               TopicReports* reports);
// Returns nothing if `topic` has no record of a restore. Only the reports of the current leaders count.
std::optional<backup::RestoreProgress> ProgressOf(const metadata::MetadataImage& image,
                                                  const metadata::TopicImage& topic,
                                                  const TopicReports& reports);
// Returns the record that adds the omissions in `reports` to the origin of the topic, if any can be added now.
metadata::RecordList RecordOmissions(const metadata::MetadataImage& image, const TopicId& id,
                                     const TopicReports& reports);
// Returns the record that lets the running restore of `topic` leave out unreadable objects, unless it may do so.
metadata::RecordList AllowPartialResult(const metadata::MetadataImage& image, const std::string& topic);
// Returns whether the topic is being restored, and all current leaders have finished.
bool IsReadyToComplete(const metadata::MetadataImage& image, const TopicId& id, const TopicReports& reports);
// Returns the batch that opens the topic to clients, or no records unless IsReadyToComplete(). An inherited setting
// becomes inherited again if `retention` shows that all replicas have the same value as their default.
metadata::RecordList CompleteTopicRestore(const controller::DecisionContext& context, const TopicId& id,
                                          const TopicReports& reports, const BrokerRetention& retention);
// Appends one loss for each omission of the running restore of `topic`. They belong into the batch that completes it.
void AppendLossesOfRestore(const metadata::MetadataImage& image, const metadata::TopicImage& topic,
                           std::vector<kafka::Loss>* losses);

}  // namespace dohle::archive
