#include "lib/env/posix/resource_limits.h"

#include <fcntl.h>
#include <sched.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <filesystem>
#include <fstream>
#include <thread>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"

namespace dohle::env {
namespace {

// Returns the positive number at `index` among the words of a file. Version 2 writes "max" for no limit, and version 1
// writes -1 or a number close to the maximum of int64_t.
std::optional<double> ReadLimitNumber(const std::string& path, int index = 0) {
  constexpr double kUnlimited = 0x1p62;
  std::ifstream file(path);
  double value = 0;
  for (int i = 0; i <= index; ++i) file >> value;
  return file && value > 0 && value < kUnlimited ? std::optional(value) : std::nullopt;
}

void LowerLimits(const std::string& directory, ResourceLimits& limits) {
  std::optional<double> quota = ReadLimitNumber(directory + "/cpu.max");
  std::optional<double> period = ReadLimitNumber(directory + "/cpu.max", 1);
  if (!quota) {
    quota = ReadLimitNumber(directory + "/cpu.cfs_quota_us");
    period = ReadLimitNumber(directory + "/cpu.cfs_period_us");
  }
  if (quota && period) limits.cores = std::min(limits.cores.value_or(INFINITY), *quota / *period);
  for (const char* name : {"/memory.max", "/memory.limit_in_bytes"}) {
    if (const std::optional<double> bytes = ReadLimitNumber(directory + name))
      limits.memory_bytes = std::min(limits.memory_bytes.value_or(INT64_MAX), static_cast<int64_t>(*bytes));
  }
}

// Returns whether the directory `thread` in /proc belongs to one of the first `event_loops` LoopThreads.
bool IsLoopThread(const std::filesystem::path& thread, int event_loops) {
  constexpr std::string_view kPrefix = "loop-";
  std::string name;
  std::ifstream(thread / "comm") >> name;
  int index = 0;
  return name.starts_with(kPrefix) && absl::SimpleAtoi(name.substr(kPrefix.size()), &index) &&
         index < event_loops;
}

}  // namespace

ResourceLimits ReadResourceLimits(const std::string& root) {
  ResourceLimits limits;
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    // A line has the form ID:CONTROLLERS:PATH. Version 2 names no controllers.
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() != 3 || !fields[2].starts_with('/')) continue;
    const std::string mount = root + "/sys/fs/cgroup/" + fields[1];
    // A container often has its own group mounted at the top, so the longer paths need not exist.
    for (std::string path = fields[2];; path.resize(path.rfind('/'))) {
      LowerLimits(mount + path, limits);
      if (path.empty()) break;
    }
  }
  return limits;
}

int UsableCores(const ResourceLimits& limits) {
  cpu_set_t set;
  // The call fails on a machine with more cores than the set can hold.
  double cores = ::sched_getaffinity(0, sizeof(set), &set) == 0
                     ? CPU_COUNT(&set)
                     : static_cast<int>(std::thread::hardware_concurrency());
  if (limits.cores) cores = std::min(cores, std::ceil(*limits.cores));
  return std::max(static_cast<int>(cores), 1);
}

int64_t UsableMemoryBytes(const ResourceLimits& limits) {
  const int64_t pages = ::sysconf(_SC_PHYS_PAGES);
  return std::min(limits.memory_bytes.value_or(INT64_MAX), pages > 0 ? pages * ::getpagesize() : INT64_MAX);
}

ProcessorTimes ReadProcessorTimes(int event_loops) {
  ProcessorTimes times;
  times.cores = std::min<double>(ReadResourceLimits().cores.value_or(INFINITY), UsableCores({}));
  timespec used{};
  if (::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used) == 0) times.used = absl::DurationFromTimespec(used);
  std::error_code error;
  for (std::filesystem::directory_iterator thread("/proc/self/task", error), end; !error && thread != end;
       thread.increment(error)) {
    if (!IsLoopThread(thread->path(), event_loops)) continue;
    int64_t id = 0, running_ns = 0, waiting_ns = 0;
    std::ifstream statistics(thread->path() / "schedstat");
    if (statistics >> running_ns >> waiting_ns && absl::SimpleAtoi(thread->path().filename().string(), &id))
      times.runnable_loops[id] = absl::Nanoseconds(running_ns + waiting_ns);
  }
  return times;
}

void EnlargePipe(int fd) {
  constexpr int kEnlargedPipeBytes = 1 << 20;
  const int capacity = ::fcntl(fd, F_GETPIPE_SZ);
  if (capacity > 0 && capacity < kEnlargedPipeBytes) ::fcntl(fd, F_SETPIPE_SZ, kEnlargedPipeBytes);
}

}  // namespace dohle::env
