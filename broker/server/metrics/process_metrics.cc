#include "broker/server/metrics/process_metrics.h"

#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/metrics/catalogue.h"
#include "lib/base/heap.h"

namespace dohle::server {
namespace {

// The units of proc(5). The code assumes 100 clock ticks per second.
constexpr double kTicksPerSecond = 100;

std::optional<int64_t> Number(std::string_view text) {
  while (text.starts_with(' ') || text.starts_with('\t')) text.remove_prefix(1);
  int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc()) return std::nullopt;
  return value;
}

// Returns the number that follows `key` at the start of a line.
std::optional<int64_t> NumberAfter(std::string_view text, std::string_view key) {
  for (size_t at = text.find(key); at != std::string_view::npos; at = text.find(key, at + 1)) {
    if (at == 0 || text[at - 1] == '\n') return Number(text.substr(at + key.size()));
  }
  return std::nullopt;
}

}  // namespace

// Fields are numbered from 1, as in proc(5). Parsing starts after field 2, because that is the process name and
// may contain spaces.
void WriteProcessStat(env::FileSystem& file_system, metrics::Exposition& out) {
  const auto stat = file_system.ReadFileToString("/proc/self/stat");
  const size_t name_end = stat.ok() ? stat->rfind(')') : std::string::npos;
  if (name_end == std::string::npos) return;
  std::vector<int64_t> fields(3, 0);
  std::string_view rest = std::string_view(*stat).substr(name_end + 2);
  for (size_t space = rest.find(' '); space != std::string_view::npos; space = rest.find(' ')) {
    rest.remove_prefix(space + 1);
    fields.push_back(Number(rest).value_or(0));
  }
  constexpr size_t kUserTime = 14, kSystemTime = 15, kThreads = 20, kStart = 22, kVirtual = 23;
  // The first three elements are placeholders for the pid, the name and the state.
  const auto field = [&](size_t number) { return number - 1 < fields.size() ? fields[number - 1] : 0; };
  WriteMetric(out, "process_cpu_seconds_total",
              static_cast<double>(field(kUserTime) + field(kSystemTime)) / kTicksPerSecond);
  // /proc/self/stat counts resident memory in pages, whose size depends on the kernel. VmRSS is in KiB.
  if (const auto status = file_system.ReadFileToString("/proc/self/status"); status.ok()) {
    if (const auto kib = NumberAfter(*status, "VmRSS:"))
      WriteMetric(out, "process_resident_memory_bytes", *kib * 1024);
  }
  if (const auto system = file_system.ReadFileToString("/proc/stat"); system.ok()) {
    if (const auto boot = NumberAfter(*system, "btime ")) {
      WriteMetric(out, "process_start_time_seconds",
                  static_cast<double>(*boot) + static_cast<double>(field(kStart)) / kTicksPerSecond);
    }
  }
  WriteMetric(out, "process_threads", field(kThreads));
  WriteMetric(out, "process_virtual_memory_bytes", field(kVirtual));
}

std::optional<int64_t> MaxOpenFiles(env::FileSystem& file_system) {
  const auto limits = file_system.ReadFileToString("/proc/self/limits");
  return limits.ok() ? NumberAfter(*limits, "Max open files") : std::nullopt;
}

void WriteProcessMetrics(env::FileSystem& file_system, metrics::Exposition& out) {
  if (const auto io = file_system.ReadFileToString("/proc/self/io"); io.ok()) {
    if (const auto read = NumberAfter(*io, "read_bytes:")) {
      WriteMetric(out, "kafka_server_kafkaserver_linux_disk_read_bytes", *read);
    }
    if (const auto write = NumberAfter(*io, "write_bytes:")) {
      WriteMetric(out, "kafka_server_kafkaserver_linux_disk_write_bytes", *write);
    }
  }
  if (const auto files = MaxOpenFiles(file_system)) WriteMetric(out, "process_max_fds", *files);
  if (const auto open = file_system.List("/proc/self/fd"); open.ok()) {
    WriteMetric(out, "process_open_fds", static_cast<int64_t>(open->size()));
  }
  WriteMetric(out, "dohle_heap_allocated_bytes", AllocatedHeapBytes());
  WriteProcessStat(file_system, out);
}

}  // namespace dohle::server
