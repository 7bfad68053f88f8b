#include "tests/sim/backup/leaks.h"

#include <set>
#include <string>

#include "broker/archive/history/history.h"
#include "tests/sim/backup/points.h"
#include "tests/sim/backup/reader.h"

namespace dohle::sim::backups {
namespace {

struct Needed {
  void Add(const archive::Catalog& catalog) {
    keys.merge(NamedObjects(catalog));
    for (const auto& [id, logs] : catalog.topics) topics.insert(id);
    for (const auto& [id, logs] : catalog.backups) topics.insert(id);
  }

  std::set<std::string> keys;
  std::set<TopicId> topics;
};

}  // namespace

env::Task<Status> CheckNoLeaks(object_store::SimBucket* bucket, Client* client, int64_t idle_since_ms) {
  const auto store = bucket->NewClient();
  DOHLE_CO_ASSIGN_OR_RETURN(const archive::History history, co_await archive::History::Open(*store, nullptr));
  if (history.points().empty()) co_return DataLossError("no point remains");
  Needed needed;
  needed.Add(history.state().catalog);
  for (const archive::PointSummary& point : history.points()) {
    if (point.time_ms < idle_since_ms) co_return DataLossError("point {} does not expire", point.sequence);
    DOHLE_CO_ASSIGN_OR_RETURN(const archive::Catalog catalog, co_await history.Load(point.sequence));
    needed.Add(catalog);
  }
  DOHLE_CO_ASSIGN_OR_RETURN(const TopicList topics, co_await ListTopics(client));
  for (const auto& [name, topic] : topics) needed.topics.erase(topic.id);
  if (!needed.topics.empty())
    co_return DataLossError("the catalog has the deleted topic {}", ToString(*needed.topics.begin()));
  for (const auto& [key, content] : bucket->objects()) {
    if (needed.keys.erase(key) > 0 || key == "write-check") continue;
    const bool journal =
        key.starts_with("journal/") || key.starts_with("checkpoints/") || key.starts_with("bases/");
    if (!journal || std::stoll(key.substr(key.rfind('/') + 1)) < history.state().window.start())
      co_return DataLossError("{} has leaked", key);
  }
  co_return needed.keys.empty()
      ? OkStatus()
      : DataLossError("a point needs {}, which does not exist", *needed.keys.begin());
}

}  // namespace dohle::sim::backups
