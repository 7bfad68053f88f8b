#include "cli/client_metrics/subscription_commands.h"

#include <set>

#include "cli/configs/admin_calls.h"
#include "cli/configs/settings.h"
#include "lib/kafka/messages/list_config_resources_request.h"
#include "lib/kafka/messages/list_config_resources_response.h"

namespace dohle::cli {
namespace {

constexpr auto kSubscription = ConfigResource::Kind::kClientMetrics;

Status RunSubscriptionList(const Invocation&, Session& session) {
  const kafka::ListConfigResourcesRequest request{{static_cast<int8_t>(kSubscription)}};
  DOHLE_ASSIGN_OR_RETURN(const auto response,
                         CallChecked<kafka::ListConfigResourcesResponse>(
                             session, "list the subscriptions", kafka::client::Route::Any(), request));
  std::set<std::string> names;
  for (const auto& resource : response.message.config_resources) names.emplace(resource.resource_name.view());
  Table table{{"name", "interval.ms", "match", "metrics"}};
  for (const std::string& name : names) {
    DOHLE_ASSIGN_OR_RETURN(const auto settings, ListSettings(session, {kSubscription, name}, /*all=*/true));
    const auto value_of = [&settings](std::string_view key) {
      const auto found = std::ranges::find(settings, key, &Setting::name);
      return found != settings.end() && found->value ? Cell(*found->value) : Cell();
    };
    table.rows.push_back({name, value_of("interval.ms"), value_of("match"), value_of("metrics")});
  }
  return session.Print(table);
}

Status RunSubscriptionSet(const Invocation& invocation, Session& session) {
  const std::vector<std::string> pairs(invocation.arguments.begin() + 1, invocation.arguments.end());
  DOHLE_ASSIGN_OR_RETURN(const auto changes, ParseSettingChanges(pairs, {}));
  return AlterSettingsAndReport(session, {kSubscription, invocation.arguments[0]}, changes);
}

// A subscription exists for as long as it has a setting.
Status RunSubscriptionDelete(const Invocation& invocation, Session& session) {
  const ConfigResource resource{kSubscription, invocation.arguments[0]};
  DOHLE_ASSIGN_OR_RETURN(const auto settings, ListSettings(session, resource, /*all=*/false));
  if (settings.empty()) {
    return absl::NotFoundError(
        fmt::format("There is no subscription {}. Run `dohle client-metrics list`.", resource.name));
  }
  std::vector<SettingChange> changes;
  for (const Setting& setting : settings) changes.push_back({setting.name, std::nullopt});
  DOHLE_RETURN_IF_ERROR(AlterSettings(session, resource, changes));
  return session.Done(fmt::format("Deleted the subscription {}.", resource.name),
                      {{{"name", resource.name}}});
}

}  // namespace

Subject ClientMetricsCommands() {
  return {"client-metrics",
          "Chooses the metrics that clients push to the brokers.",
          {{"list", "", "Lists the stored subscriptions.", RunSubscriptionList},
           {"set",
            "NAME KEY=VALUE...",
            "Creates or changes a subscription.",
            RunSubscriptionSet,
            {},
            "The keys are metrics, interval.ms and match. The first stored subscription replaces the "
            "built-in one."
            "\n\n  dohle client-metrics set producers metrics=org.apache.kafka.producer. interval.ms=10000"},
           {"delete", "NAME", "Deletes a subscription.", RunSubscriptionDelete}}};
}

}  // namespace dohle::cli
