// Declares the commands that connect to both the link's source and the destination, and their helpers. All functions
// block, and change nothing on the source.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cli/configs/topic_client.h"
#include "cli/core/session.h"
#include "cli/group/group.h"
#include "lib/link/messages.h"
#include "lib/link/rules.h"

namespace dohle::cli {

// The advice of `source` names the command line that reaches the source. The result is printed through `destination`.
using SourceCommand = Status (*)(const Invocation& invocation, Session& source, Session& destination);
Status CheckLink(const Invocation& invocation, Session& source, Session& destination);
Status VerifyLink(const Invocation& invocation, Session& source, Session& destination);

// Connects to --source with only the properties in --source-config, and runs `command`.
Status RunWithSource(const Invocation& invocation, Session& destination, SourceCommand command);

// Returns the selection of the flags --topics, --exclude-topics and --groups. If `status` shows a link, its settings
// replace the missing flags.
StatusOr<link::Selection> ReadLinkSelection(const Invocation& invocation, Session& destination,
                                            const link::LinkStatus& status);

// Collects the findings of a command.
struct LinkFindings {
  static constexpr std::string_view kProblem = "problem";  // Only this level makes the command fail.
  static constexpr std::string_view kWarning = "warning", kUnknown = "unknown";

  void Add(std::string_view level, std::string object, std::string text);
  // Prints `report` with the findings, and fails with the sentence `failure` if one of them is a problem.
  Status Print(Session& session, Report report, std::string_view failure);

  Table table{{"level", "object", "finding"}};
};

// Returns the groups of `source` with their offsets. It reports those of `selection` that cannot be read as problems.
std::vector<Group> ReadSourceGroups(Session& source, const link::Selection& selection,
                                    LinkFindings& findings);

struct FetchedBatches {
  std::string bytes;  // It is empty only at the end of the log.
  int64_t high_watermark = -1;
  int64_t last_stable_offset = -1;
};
// Reads at least one stored batch from `offset` on, including uncommitted ones. `topic` must be open in `session`.
// Returns kOutOfRange if the log does not contain the offset.
StatusOr<FetchedBatches> FetchBatches(Session& session, TopicClient& topic, int32_t partition, int64_t offset,
                                      int32_t max_bytes);

}  // namespace dohle::cli
