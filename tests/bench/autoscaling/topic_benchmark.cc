// Prints the scores of the policies for partitions and for consumers as Markdown tables.
//
//   dohle-topic-benchmark [--seed N] [--traces DIR]
//
// Each file DIR/*.csv has a header and the columns `seconds` and `load`, at a fixed interval. A curve with an interval
// of one second is replayed like the bursts, and the first two days of every curve are replayed on a Deployment.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/bench/autoscaling/topic_workloads.h"

namespace dohle::bench {
namespace {

// Returns false if `directory` has no curve.
bool AddTraces(const std::string& directory, std::vector<TopicWorkload>& partitions,
               std::vector<TopicWorkload>& consumers) {
  std::error_code error;
  std::set<std::filesystem::path> paths;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) paths.insert(entry.path());
  const size_t known = consumers.size();
  for (const std::filesystem::path& path : paths) {
    if (path.extension() != ".csv") continue;
    std::ifstream file(path);
    std::vector<double> times, curve;
    for (std::string line; std::getline(file, line);) {
      double seconds = 0, load = 0;
      if (std::sscanf(line.c_str(), "%lf,%lf", &seconds, &load) != 2 || seconds > 2 * 86'400) continue;
      times.push_back(seconds);
      curve.push_back(load);
    }
    if (curve.size() < 2 || times[1] - times[0] < 1) continue;
    const auto step_seconds = static_cast<int32_t>(times[1] - times[0]);
    if (step_seconds == 1) partitions.push_back(BurstWorkload(path.filename(), curve));
    consumers.push_back(step_seconds == 1 ? partitions.back()
                                          : DeploymentWorkload(path.filename(), curve, step_seconds));
    consumers.back().partitions = 48;
  }
  return consumers.size() > known;
}

void PrintPartitionTable(const std::vector<TopicWorkload>& workloads) {
  fmt::print("Each cell has the overloaded time, the final partitions and the number of growths.\n\n");
  fmt::print(
      "| Load | Never grows | HPA's rule | Dohle | Optimum | Needless partitions, HPA / Dohle | Dohle's last "
      "reason |\n");
  fmt::print("|---|---|---|---|---|---|---|\n");
  for (const TopicWorkload& workload : workloads) {
    const TopicScore hpa = PlayTopic(workload, PartitionPolicy::kHpa);
    const TopicScore dohle = PlayTopic(workload, PartitionPolicy::kDohle),
                     optimum = PlayTopicOptimum(workload);
    fmt::print("| {} |", workload.name);
    for (const TopicScore& score : {PlayTopic(workload, PartitionPolicy::kNever), hpa, dohle, optimum})
      fmt::print(" {} s, {}, {} |", score.overloaded_seconds, score.partitions, score.growths);
    fmt::print(" {} / {} | `{}` |\n", std::max(hpa.partitions - optimum.partitions, 0),
               std::max(dohle.partitions - optimum.partitions, 0), dohle.reason);
  }
}

void PrintConsumerTable(const std::vector<TopicWorkload>& workloads) {
  fmt::print(
      "Each cell has the changes of the Deployment, the overloaded time and the consumer-hours. A threshold "
      "of\n"
      "10 s allows each consumer the lag that it reads in 10 s.\n\n");
  fmt::print("| Load | On lag, threshold 5 s | On lag, 10 s | On lag, 30 s | On the consumers needed |\n");
  fmt::print("|---|---|---|---|---|\n");
  for (TopicWorkload workload : workloads) {
    fmt::print("| {} |", workload.name);
    for (const double threshold : {5, 10, 30, 0}) {
      workload.consumer_policy = threshold > 0 ? ConsumerPolicy::kOnLag : ConsumerPolicy::kOnNeed;
      workload.lag_threshold_seconds = threshold;
      const TopicScore score = PlayTopic(workload, PartitionPolicy::kNever);
      fmt::print(" {}, {} s, {:.0f} h |", score.consumer_changes, score.overloaded_seconds,
                 score.consumer_hours);
    }
    fmt::print("\n");
  }
}

int RunTopicBenchmark(const std::vector<std::string>& arguments) {
  uint32_t seed = 1;
  std::string traces;
  for (size_t i = 0; i < arguments.size(); i += 2) {
    if (i + 1 == arguments.size() || (arguments[i] != "--seed" && arguments[i] != "--traces")) {
      fmt::print(stderr, "Usage: dohle-topic-benchmark [--seed N] [--traces DIR]\n");
      return 2;
    }
    if (arguments[i] == "--seed")
      seed = static_cast<uint32_t>(std::strtoul(arguments[i + 1].c_str(), nullptr, 10));
    if (arguments[i] == "--traces") traces = arguments[i + 1];
  }
  std::vector<TopicWorkload> partitions = PartitionWorkloads(seed), consumers = ConsumerWorkloads(seed);
  if (!traces.empty() && !AddTraces(traces, partitions, consumers))
    fmt::print(stderr, "Skipping the traces, because {} has no CSV file with a curve.\n", traces);
  PrintPartitionTable(partitions);
  fmt::print("\n");
  PrintConsumerTable(consumers);
  return 0;
}

}  // namespace
}  // namespace dohle::bench

int main(int argc, char** argv) { return dohle::bench::RunTopicBenchmark({argv + 1, argv + argc}); }
