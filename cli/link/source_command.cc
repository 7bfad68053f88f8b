#include "cli/link/source_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "cli/direct/direct_target.h"
#include "cli/group/group_requests.h"
#include "lib/base/shell_word.h"
#include "lib/kafka/client/cluster_admin.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/messages/fetch_request.h"
#include "lib/kafka/messages/fetch_response.h"

namespace dohle::cli {

Status RunWithSource(const Invocation& invocation, Session& destination, SourceCommand command) {
  const std::string address = invocation.Value("--source"), file = invocation.Value("--source-config");
  if (address.empty()) return InvalidArgumentError("Pass --source with the address of the source.");
  // Even an empty --command-config overrides the variable that may hold the credentials of the destination.
  const Invocation flags{{}, {{"--bootstrap-server", {address}}, {"--command-config", {file}}}};
  const std::unique_ptr<Target> target =
      MakeDirectTarget(flags, destination.env(), destination.terminal(), {});
  SessionOptions options{.program = "dohle -b " + ShellWord(address),
                         .timeout = destination.options().timeout};
  if (!file.empty()) options.program += " --command-config " + ShellWord(file);
  const Status status = [&]() -> Status {
    Session source(destination.env(), destination.terminal(), *target, options);
    const Status connected = source.Connect().status();
    if (connected.ok()) return command(invocation, source, destination);
    return MakeStatus(connected.code(), "The source cannot be used. {}", Message(connected));
  }();
  target->Close();
  return status;
}

StatusOr<link::Selection> ReadLinkSelection(const Invocation& invocation, Session& destination,
                                            const link::LinkStatus& status) {
  const std::vector<std::string> keys = {"dohle.link.topics", "dohle.link.exclude.topics",
                                         "dohle.link.groups"};
  std::map<std::string, std::string> values = {{keys[0], ".*"}, {keys[2], ".*"}};
  if (!status.bootstrap_servers.empty()) {
    DOHLE_ASSIGN_OR_RETURN(kafka::client::ClusterClient * client, destination.Connect());
    DOHLE_ASSIGN_OR_RETURN(const kafka::client::ClusterView view, destination.Wait(client->View()));
    kafka::client::ClusterAdmin admin(*client);
    const auto stored = destination.Wait(admin.DescribeBrokerValues(view.controller, keys));
    if (stored.ok()) values = *stored;
    if (!stored.ok()) destination.Note("The link's patterns cannot be read, so their defaults apply.");
  }
  const auto pattern = [&](std::string_view flag, const std::string& key) {
    if (!invocation.Has(flag)) return values[key];
    return fmt::format("(?:{})", fmt::join(invocation.Values(flag), ")|(?:"));
  };
  return link::Selection::Create(pattern("--topics", keys[0]), pattern("--exclude-topics", keys[1]),
                                 pattern("--groups", keys[2]));
}

void LinkFindings::Add(std::string_view level, std::string object, std::string text) {
  table.rows.push_back({level, object, text});
}

Status LinkFindings::Print(Session& session, Report report, std::string_view failure) {
  const auto others =
      std::ranges::stable_partition(table.rows, [](const auto& row) { return row[0].text == kProblem; });
  const bool ok = others.size() == table.rows.size();
  report.fields.emplace(report.fields.begin(), "ok", ok);
  report.tables.emplace_back("findings", table);
  DOHLE_RETURN_IF_ERROR(session.Print(report));
  return ok ? OkStatus() : FailedPreconditionError("{}", failure);
}

std::vector<Group> ReadSourceGroups(Session& source, const link::Selection& selection,
                                    LinkFindings& findings) {
  GroupList list = ReadAllGroups(source);
  if (!list.status.ok() && !absl::IsPermissionDenied(list.status))
    findings.Add(LinkFindings::kProblem, "groups", std::string(Message(list.status)));
  for (const Group& group : list.groups) {
    if (group.offsets || !selection.HasGroup(group.id)) continue;
    findings.Add(LinkFindings::kProblem, "group " + group.id,
                 "Its offsets cannot be read. Grant Describe on the group, or leave it out.");
  }
  return std::move(list.groups);
}

StatusOr<FetchedBatches> FetchBatches(Session& session, TopicClient& topic, int32_t partition, int64_t offset,
                                      int32_t max_bytes) {
  constexpr kafka::VersionRange kWithTopicNames{4, 12};
  FetchedBatches fetched;
  const auto send = [&](kafka::client::Route leader, std::map<int32_t, Status>& results) -> Status {
    kafka::FetchRequest request{.max_wait_ms = 500, .min_bytes = 0, .max_bytes = max_bytes};
    request.topics.emplace_back().topic = topic.name();
    request.topics[0].partitions.push_back(
        {.partition = partition, .fetch_offset = offset, .partition_max_bytes = max_bytes});
    DOHLE_ASSIGN_OR_RETURN(const auto response, session.Call<kafka::FetchResponse>(
                                                    std::move(leader), std::move(request), kWithTopicNames));
    DOHLE_RETURN_IF_ERROR(kafka::client::StatusFromKafka(response.message.error_code));
    const auto& topics = response.message.responses;
    if (topics.empty() || topics[0].partitions.empty())
      return OkStatus();  // A quota has delayed the records.
    const kafka::FetchResponse::PartitionData& data = topics[0].partitions[0];
    if (data.error_code == kafka::ToCode(kafka::ErrorCode::kOffsetOutOfRange))
      return MakeStatus(StatusCode::kOutOfRange, "its log no longer has the offset {}", offset);
    DOHLE_RETURN_IF_ERROR(kafka::client::StatusFromKafka(data.error_code));
    fetched = {std::string(data.records ? data.records->contiguous() : ""), data.high_watermark,
               data.last_stable_offset};
    if (fetched.bytes.empty() && offset < data.high_watermark)
      return UnavailableError("the leader returns no records at offset {}", offset);
    results[partition] = OkStatus();
    return OkStatus();
  };
  DOHLE_RETURN_IF_ERROR(topic.SendToLeaders("read", {partition}, send));
  return fetched;
}

}  // namespace dohle::cli
