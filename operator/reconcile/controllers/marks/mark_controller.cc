#include "operator/reconcile/controllers/marks/mark_controller.h"

#include <utility>

#include "lib/base/log.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/security_admin.h"
#include "lib/kafka/registry_views.h"
#include "operator/reconcile/controllers/topic/topic_status.h"
#include "operator/reconcile/decide/config/live_config_plan.h"
#include "operator/reconcile/observe/state/existing_settings.h"

namespace dohle::reconcile {
namespace {

constexpr int kMarkWorkers = 4;
// The controller caches the stored marks, and reads them again at this interval. The cache can be wrong if it
// was read from a lagging broker, or if the metadata has been restored since.
constexpr absl::Duration kMarkRereadInterval = absl::Minutes(10);
constexpr absl::Duration kMarkRetryDelay = absl::Seconds(2);
// A pass visits every Topic and User, so it gets more expensive as their number grows. After a change, the
// pass is delayed by this time for each Topic and User in the namespace, so that it handles many changes at
// once.
constexpr absl::Duration kMarkDelayPerResource = absl::Microseconds(200);
constexpr size_t kMaxMarkBytesPerRequest = 500'000;
constexpr size_t kMaxMarksPerRequest = 500;

// Returns true if two versions of a Topic result in the same mark. Most of the status is ignored, because it
// changes with every measurement.
bool HasSameMark(const TopicResource& a, const TopicResource& b) {
  return a.manifest == b.manifest && a.file == b.file && a.meta.deleting() == b.meta.deleting() &&
         a.status.topic_id == b.status.topic_id && ReadyReason(a.status) == ReadyReason(b.status);
}

std::vector<std::vector<kafka::client::AttachmentChange>> MarkRequests(const kafka::Attachments& stored,
                                                                       const kafka::Attachments& wanted) {
  std::vector<std::vector<kafka::client::AttachmentChange>> requests;
  size_t bytes = 0;
  const auto add = [&](const std::string& key, std::optional<std::string> value) {
    if (requests.empty() || requests.back().size() == kMaxMarksPerRequest ||
        bytes > kMaxMarkBytesPerRequest) {
      requests.emplace_back();
      bytes = 0;
    }
    bytes += key.size() + (value ? value->size() : 0);
    requests.back().push_back({key, std::move(value)});
  };
  for (const auto& [key, value] : stored) {
    if (!wanted.contains(key)) add(key, std::nullopt);
  }
  for (const auto& [key, value] : wanted) {
    if (!stored.contains(key) || stored.at(key) != value) add(key, value);
  }
  return requests;
}

}  // namespace

MarkController::MarkController(ControllerContext context, Dependencies dependencies)
    : context_(std::move(context)),
      dependencies_(std::move(dependencies)),
      controller_("marks", context_.executor, context_.env.random,
                  std::bind_front(&MarkController::Reconcile, this), context_.observer) {
  dependencies_.topics.AddHandler([this](const TopicRef& before, const TopicRef& after) {
    if (before != nullptr && after != nullptr && HasSameMark(*before, *after)) return;
    const TopicResource& topic = after != nullptr ? *after : *before;
    if (topic.spec.cluster) return ClusterChanged({topic.meta.name.ns, *topic.spec.cluster});
    for (const auto& [name, state] : states_) ClusterChanged(name);
  });
  dependencies_.users.AddHandler([this](const UserRef& before, const UserRef& after) {
    const UserResource& user = after != nullptr ? *after : *before;
    ClusterChanged({user.meta.name.ns, user.spec.cluster});
  });
}

void MarkController::StartReconciling() {
  states_.clear();  // Another leader may have changed the marks.
  if (!std::exchange(reconciling_, true)) controller_.Start(kMarkWorkers);
}

void MarkController::ClusterChanged(const k8s::ObjectName& cluster) {
  const int64_t resources = static_cast<int64_t>(dependencies_.topics.CountIn(cluster.ns) +
                                                 dependencies_.users.CountIn(cluster.ns));
  if (reconciling_) controller_.queue().AddAfter(cluster, kMarkDelayPerResource * resources);
}

env::Task<runtime::Reconciled> MarkController::Reconcile(k8s::ObjectName name) {
  const LocatedCluster located = dependencies_.locate(name);
  const ClusterResource* cluster = located.resource.get();
  if (cluster == nullptr || cluster->meta.deleting() || cluster->status.cluster_id.empty() ||
      !context_.is_leader()) {
    states_.erase(name);
    co_return std::nullopt;
  }
  if (!located.address || located.ignored) co_return kMarkRetryDelay;
  std::shared_ptr<State>& known = states_[name];
  if (known == nullptr || known->cluster_id != cluster->status.cluster_id)
    known = std::make_shared<State>(State{cluster->status.cluster_id, {}, {}});
  const std::shared_ptr<State> state = known;
  const Status status = co_await Sync(&located, state.get());
  if (status.ok()) co_return kMarkRereadInterval;
  state->reread_at = env::MonotonicTime();
  log::Debug("operator", "Cannot store the marks of the Cluster {}: {}", ToString(name), Message(status));
  const bool refused = kafka::client::KafkaError(status).has_value() && !absl::IsUnavailable(status);
  co_return refused ? absl::Minutes(1) : kMarkRetryDelay;
}

MarkInput MarkController::InputOf(const ClusterResource& cluster, const State& state) const {
  MarkInput input{.cluster = &cluster, .local_mode = dependencies_.local_mode, .topic_ids = state.topic_ids};
  for (const auto& [key, topic] : dependencies_.topics.all()) input.topics.push_back(topic);
  for (const auto& [key, user] : dependencies_.users.Under(ToString(cluster.meta.name)))
    input.users.push_back(user);
  input.throttle = RememberedLiveConfig(cluster, dependencies_.live(cluster.meta.name))[kLeaderThrottle];
  return input;
}

env::Task<Status> MarkController::Sync(const LocatedCluster* located, State* state) {
  DOHLE_CO_ASSIGN_OR_RETURN(const std::shared_ptr<KafkaClient> client,
                            dependencies_.clients.Get(*located->address));
  kafka::client::SecurityAdmin admin(client->client);
  if (context_.env.clock.Now() >= state->reread_at) {
    DOHLE_CO_ASSIGN_OR_RETURN(state->stored, co_await admin.DescribeAttachments());
    std::erase_if(state->stored,
                  [](const auto& entry) { return !entry.first.starts_with(kafka::kMarkViewPrefix); });
    state->topic_ids.clear();
    state->reread_at = context_.env.clock.Now() + kMarkRereadInterval;
  }
  MarkInput input = InputOf(*located->resource, *state);
  if (const std::vector<std::string> names = UnconfirmedTopics(input); !names.empty()) {
    const auto topics = co_await client->admin.DescribeTopics(names);
    for (size_t i = 0; i < topics.size(); ++i) {
      const Status& failure = topics[i].status();
      if (!failure.ok() && !kafka::client::KafkaError(failure)) co_return failure;
      if (failure.ok()) state->topic_ids[names[i]] = ToString(topics[i]->id);
    }
    input.topic_ids = state->topic_ids;
  }
  kafka::Attachments wanted = PlanMarks(input, state->stored);
  if (wanted == state->stored) co_return OkStatus();
  // Check the cluster id before writing. Without internal TLS, nothing else proves that the broker at this
  // address still belongs to this Cluster.
  DOHLE_CO_ASSIGN_OR_RETURN(const kafka::client::ClusterView view, co_await client->client.RefreshView());
  if (view.cluster_id != state->cluster_id)
    co_return UnavailableError("the broker at the Cluster's address belongs to another cluster");
  auto requests = MarkRequests(state->stored, wanted);
  for (auto& changes : requests) {
    if (!context_.is_leader()) co_return absl::CancelledError("this operator is no longer the leader");
    DOHLE_CO_RETURN_IF_ERROR(co_await admin.AlterAttachments(std::move(changes)));
  }
  state->stored = std::move(wanted);
  co_return OkStatus();
}

}  // namespace dohle::reconcile
