// Compares the broker autoscaler with three other policies in a simulation, and prints a Markdown table.
#include <fmt/format.h>

#include <filesystem>
#include <fstream>
#include <optional>

#include "absl/strings/numbers.h"
#include "lib/base/command_line.h"
#include "tests/bench/autoscaling/cluster_workloads.h"

namespace dohle::bench {
namespace {

constexpr char kUsage[] = R"(Usage: dohle-cluster-benchmark [OPTION...]

  --trace FILE                  Replays a CSV file of seconds and load instead of the standard loads.
  --trace-without-tiering FILE  Does the same with brokers that keep the records of an hour.
  --only TEXT                   Runs only the loads whose names contain the text.
  --seed NUMBER                 Sets the seed of the generated curves.
  --noise FRACTION              Sets the standard deviation of each measurement.
  --series FILE                 Writes the last load and the brokers of each policy to a CSV file.
  --explain                     Prints Dohle's explanation of each change.
)";

// Reads a file with a header, and with the seconds and the load in each further line.
std::optional<Trace> ReadTrace(const std::string& path) {
  std::ifstream file(path);
  std::string header;
  std::getline(file, header);
  Trace trace;
  char comma = 0;
  for (double seconds = 0, load = 0; file >> seconds >> comma >> load;) {
    if (trace.values.size() == 1) trace.step_seconds = seconds;
    trace.values.push_back(load);
  }
  if (trace.step_seconds <= 0 || std::ranges::max(trace.values) <= 0) return std::nullopt;
  return trace;
}

std::vector<ClusterWorkload> StandardWorkloads(uint64_t seed) {
  return {LoadStep(4),
          LoadStep(10),
          FromTrace("A daily cycle", DailyCycle(28, seed), /*tiered=*/true),
          FromTrace("Surges", Surges(14, seed), /*tiered=*/true),
          FromTrace("Noise without tiering", NoisyLoad(14, seed), /*tiered=*/false),
          HourlyJob(),
          ShortReplay(),
          ShortBurst(),
          HotKey()};
}

void PrintRow(const std::string& load, std::string_view policy, const ClusterScore& score) {
  const bool is_long = score.scored_seconds > 86'400;
  fmt::print("| {} | {} | {} | {:.2f} | {} | {} | {:.0f} GB |\n", load, policy,
             is_long ? fmt::format("{:.2f} %", score.overloaded_percent())
                     : fmt::format("{:.0f} s", score.overloaded_seconds),
             score.cost, score.most_brokers,
             is_long ? fmt::format("{:.0f} a day", score.changes_per_day()) : std::to_string(score.changes),
             score.moved_bytes / 1e9);
}

// Writes the load and the brokers of each policy, with one line for each step of the model.
void WriteSeries(const std::string& path, const ClusterWorkload& workload, const ClusterScore& dohle,
                 const ClusterScore& hpa, const ClusterScore& optimum) {
  std::ofstream file(path);
  file << "seconds,load,dohle,hpa,optimum\n";
  for (size_t i = 0; i < dohle.brokers.size(); ++i) {
    const auto seconds = static_cast<double>(i * kModelStepSeconds);
    file << fmt::format("{},{:.2f},{},{},{}\n", seconds, workload.load(seconds), dohle.brokers[i],
                        hpa.brokers[i], optimum.brokers[i]);
  }
}

int Run(int argc, char** argv) {
  std::vector<std::string> tiered, untiered;
  std::string only, series, seed_text = "1", noise_text = std::to_string(ClusterWorkload().noise);
  bool explain = false;
  const auto parsed = cli::Parse("dohle-cluster-benchmark", {argv + 1, argv + argc},
                                 {{"--trace", &tiered},
                                  {"--trace-without-tiering", &untiered},
                                  {"--only", &only},
                                  {"--seed", &seed_text},
                                  {"--noise", &noise_text},
                                  {"--series", &series},
                                  {"--explain", &explain}});
  uint64_t seed = 0;
  double noise = 0;
  if (!parsed.ok() || parsed->help || !parsed->words.empty() || !absl::SimpleAtoi(seed_text, &seed) ||
      !absl::SimpleAtod(noise_text, &noise)) {
    fmt::print(stderr, kUsage);
    return 2;
  }

  std::vector<ClusterWorkload> workloads;
  for (const std::vector<std::string>* paths : {&tiered, &untiered}) {
    for (const std::string& path : *paths) {
      std::optional<Trace> trace = ReadTrace(path);
      if (!trace) {
        fmt::print(stderr, "Cannot use {}. It must have a header, and then lines of seconds and load.\n",
                   path);
        return 1;
      }
      workloads.push_back(
          FromTrace(std::filesystem::path(path).filename(), *std::move(trace), paths == &tiered));
    }
  }
  if (workloads.empty()) workloads = StandardWorkloads(seed);
  fmt::print(
      "| Load | Policy | Overloaded | Cost | Most brokers | Changes | Moved "
      "|\n|---|---|---|---|---|---|---|\n");
  for (ClusterWorkload& workload : workloads) {
    if (workload.name.find(only) == std::string::npos) continue;
    workload.noise = noise;
    std::vector<std::string> log;
    const ClusterScore dohle = Simulate(workload, DohlePolicy(explain ? &log : nullptr));
    const ClusterScore hpa = Simulate(workload, HpaPolicy());
    const ClusterScore optimum = Simulate(workload, OptimalPolicy(workload));
    PrintRow(workload.name, "**Dohle**", dohle);
    PrintRow("", "Never scaled", Simulate(workload, NeverScale()));
    PrintRow("", "HPA", hpa);
    PrintRow("", "Optimum", optimum);
    for (const std::string& line : log) fmt::print(stderr, "{}\n", line);
    if (!series.empty()) WriteSeries(series, workload, dohle, hpa, optimum);
  }
  return 0;
}

}  // namespace
}  // namespace dohle::bench

int main(int argc, char** argv) { return dohle::bench::Run(argc, argv); }
