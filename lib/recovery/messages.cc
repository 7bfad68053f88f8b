#include "lib/recovery/messages.h"

#include <fmt/format.h>

#include <vector>

#include "absl/strings/numbers.h"
#include "lib/base/text_list.h"

namespace dohle::recovery {
namespace {

// Reads the words of a message, and remembers whether all of them were present and valid.
class WordReader {
 public:
  explicit WordReader(std::string_view text) : words_(NonEmptyParts(text.substr(0, text.find('\n')), ' ')) {}

  std::string Text(const std::string& name) {
    for (const std::string_view word : words_) {
      if (word.starts_with(name + "=")) return std::string(word.substr(name.size() + 1));
    }
    ok_ = false;
    return "";
  }
  template <typename Integer>
  Integer Parse(std::string_view text) {
    Integer value = 0;
    if (!absl::SimpleAtoi(std::string(text), &value)) ok_ = false;
    return value;
  }
  int32_t Int32(const std::string& name) { return Parse<int32_t>(Text(name)); }
  int64_t Int64(const std::string& name) { return Parse<int64_t>(Text(name)); }
  std::set<int32_t> Ids(const std::string& name) {
    std::set<int32_t> ids;
    const std::string list = Text(name);
    for (const std::string_view id : NonEmptyParts(list)) ids.insert(Parse<int32_t>(id));
    return ids;
  }
  bool ok() const { return ok_; }

 private:
  const std::vector<std::string_view> words_;
  bool ok_ = true;
};

}  // namespace

bool Request::Promotes(const Report& node) const {
  return node.controller && node.node == survivor && node.directory == directory &&
         node.end_offset == end_offset && node.generation() < generation;
}

std::string Encode(const Report& report) {
  std::vector<std::string> voters;
  for (const auto& [id, directory] : report.voters) voters.push_back(fmt::format("{}:{}", id, directory));
  return fmt::format(
      "cluster={} node={} directory={} controller={:d} leads={:d} abstains={:d} lastEpoch={} endOffset={} "
      "lastRecordMs={} voters={}\n",
      report.cluster_id, report.node, report.directory, report.controller, report.leads, report.abstains,
      report.last_epoch, report.end_offset, report.last_record_ms, fmt::join(voters, ","));
}

std::string Encode(const Request& request) {
  return fmt::format("generation={} survivor={} directory={} endOffset={} intact={} emptied={}",
                     request.generation, request.survivor, request.directory, request.end_offset,
                     fmt::join(request.intact, ","), fmt::join(request.emptied, ","));
}

std::string Encode(const Placement& placement) {
  return fmt::format("topic={} partition={} replicas={} complete={}\n", placement.topic, placement.partition,
                     fmt::join(placement.replicas, ","), fmt::join(placement.complete, ","));
}

std::string EncodeEndOfPlacements(size_t count) { return fmt::format("partitions={}\n", count); }

std::optional<std::vector<Placement>> ParsePlacements(std::string_view text) {
  std::vector<std::string_view> lines = NonEmptyParts(text, '\n');
  if (lines.empty() || lines.back() != fmt::format("partitions={}", lines.size() - 1)) return std::nullopt;
  lines.pop_back();
  std::vector<Placement> placements;
  for (const std::string_view line : lines) {
    WordReader words(line);
    const std::set<int32_t> replicas = words.Ids("replicas"), complete = words.Ids("complete");
    placements.push_back({words.Text("topic"),
                          words.Int32("partition"),
                          {replicas.begin(), replicas.end()},
                          {complete.begin(), complete.end()}});
    if (!words.ok()) return std::nullopt;
  }
  return placements;
}

std::optional<Report> ParseReport(std::string_view text) {
  WordReader words(text);
  Report report{.cluster_id = words.Text("cluster"),
                .node = words.Int32("node"),
                .directory = words.Text("directory"),
                .controller = words.Int32("controller") != 0,
                .leads = words.Int32("leads") != 0,
                .abstains = words.Int32("abstains") != 0,
                .last_epoch = words.Int32("lastEpoch"),
                .end_offset = words.Int64("endOffset"),
                .last_record_ms = words.Int64("lastRecordMs")};
  const std::string voters = words.Text("voters");
  for (const std::string_view voter : NonEmptyParts(voters)) {
    const size_t colon = voter.find(':');
    if (colon == std::string_view::npos) return std::nullopt;
    report.voters[words.Parse<int32_t>(voter.substr(0, colon))] = voter.substr(colon + 1);
  }
  if (!words.ok() || report.node < 0 || report.end_offset < 0) return std::nullopt;
  return report;
}

std::optional<Request> ParseRequest(std::string_view text) {
  WordReader words(text);
  Request request{.generation = words.Int64("generation"),
                  .survivor = words.Int32("survivor"),
                  .directory = words.Text("directory"),
                  .end_offset = words.Int64("endOffset"),
                  .intact = words.Ids("intact"),
                  .emptied = words.Ids("emptied")};
  if (!words.ok() || request.generation < 1 || request.generation > kMaxGeneration) return std::nullopt;
  return request;
}

}  // namespace dohle::recovery
