// Decides the creation of mirrors and the changes of their phases. The functions are pure, except that they log the
// changes, and draw ids and placements from the context's random generator.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/controller/decision.h"
#include "broker/link/control/link_state.h"

namespace dohle::link {

// A batch takes no further mirror once it has this many records. Every batch makes each broker examine all mirrors, so
// one batch for each mirror would take quadratic time.
inline constexpr size_t kRecordsPerLinkBatch = 1000;

// Returns whether the link may be about to create `topic`, so that it must not be created automatically.
bool AwaitsMirror(const metadata::MetadataImage& image, const SourceView& source, std::string_view topic,
                  int64_t now_ms);

// Returns a problem if the cluster `cluster_id` is this one, or is not the source of all mirrors that still copy.
std::optional<Problem> CheckSourceCluster(const metadata::MetadataImage& image, std::string_view own_id,
                                          std::string_view cluster_id);

// Creates, grows or configures those of the distinct mirrors `names` for which DiffersFromSource() is true. It handles
// as many leading names as fit into one batch, and at least one. The response has the first error of each of them.
controller::Decision<std::vector<controller::ApiError>> FollowSource(
    const controller::DecisionContext& context, const SourceView& source, std::span<const std::string> names);

// Returns the record that the mirror `name` should have now, or nothing if it stays as it is. The phase kPromoted means
// that the topic becomes writable. It also updates the mirror's entry in `state->memory`.
std::optional<Mirror> NextMirror(const metadata::MetadataImage& image, LinkState* state,
                                 const std::string& name, int64_t now_ms, int64_t wall_ms);
// Appends the records that apply NextMirror(). They must be written in one batch.
void AdvanceMirror(const controller::DecisionContext& context, LinkState* state, const std::string& name,
                   metadata::RecordList* records);

// Returns the records that count those skips of `report` that `state` has not seen, and notes them there.
metadata::RecordList CountSkips(const metadata::MetadataImage& image, LinkState* state,
                                const BrokerReport& report);

// Returns the records for `request`, or the errors that lib/link/client.h lists.
StatusOr<metadata::RecordList> ApplyRequest(const metadata::MetadataImage& image, const SourceView& source,
                                            const Request& request);

}  // namespace dohle::link
