#include "broker/archive/tiering/counting_store.h"

#include "broker/server/metrics/catalogue.h"

namespace dohle::archive {
namespace {

// Counts the requests of one operation. All series exist from the start, so that rate() sees the first failure.
class ResultCounters {
 public:
  ResultCounters(metrics::Registry& registry, const char* operation) {
    for (size_t i = 0; i < std::size(kResults); ++i) {
      counters_[i] = server::AddCounter(registry, "dohle_object_storage_requests_total",
                                        {{"operation", operation}, {"result", kResults[i].second}});
    }
  }

  template <typename Result>
  env::Task<Result> Count(env::Task<Result> request) const {
    Result result = co_await std::move(request);
    if constexpr (std::is_same_v<Result, Status>) {
      Increment(result.code());
    } else {
      Increment(result.status().code());
    }
    co_return result;
  }

 private:
  // The last entry also stands for all other codes.
  static constexpr std::pair<StatusCode, const char*> kResults[] = {{StatusCode::kOk, "ok"},
                                                                    {StatusCode::kNotFound, "not_found"},
                                                                    {StatusCode::kAlreadyExists, "exists"},
                                                                    {StatusCode::kPermissionDenied, "denied"},
                                                                    {StatusCode::kUnavailable, "error"}};

  void Increment(StatusCode code) const {
    size_t index = 0;
    while (index + 1 < std::size(kResults) && kResults[index].first != code) ++index;
    counters_[index].Increment();
  }

  metrics::Counter counters_[std::size(kResults)];
};

class CountingStore : public object_store::ObjectStore {
 public:
  CountingStore(ObjectStore& store, metrics::Registry& registry)
      : store_(store),
        creates_(registry, "create"),
        gets_(registry, "get"),
        lists_(registry, "list"),
        deletes_(registry, "delete") {}

  env::Task<Status> Create(std::string key, object_store::ObjectContent content) override {
    return creates_.Count(store_.Create(std::move(key), std::move(content)));
  }
  env::Task<StatusOr<std::string>> GetInto(std::string key, uint64_t position, uint64_t max_bytes,
                                           std::string buffer) override {
    return gets_.Count(store_.GetInto(std::move(key), position, max_bytes, std::move(buffer)));
  }
  env::Task<StatusOr<object_store::ObjectPage>> List(std::string prefix, std::string token) override {
    return lists_.Count(store_.List(std::move(prefix), std::move(token)));
  }
  env::Task<Status> Delete(std::string key) override { return deletes_.Count(store_.Delete(std::move(key))); }
  void Stop() override { store_.Stop(); }

 private:
  ObjectStore& store_;
  const ResultCounters creates_;
  const ResultCounters gets_;
  const ResultCounters lists_;
  const ResultCounters deletes_;
};

}  // namespace

std::unique_ptr<object_store::ObjectStore> CountRequests(object_store::ObjectStore& store,
                                                         metrics::Registry& registry) {
  return std::make_unique<CountingStore>(store, registry);
}

}  // namespace dohle::archive
