// Counters, gauges and histograms that are cheap to update and are aggregated when they are scraped.
//
// Each thread has its own cell for every counter. Increment() is therefore a plain load, add and store that
// takes about a nanosecond and shares no cache line. A scrape sums the cells of all threads. Gauges are
// callbacks that run during the scrape. The broker's metric names follow the usual JMX exporter rules for
// Kafka (broker/server/metrics).
//
//   metrics::Registry registry;
//   metrics::Counter bytes_in = registry.AddCounter("bytes_in_total", "Bytes in.", {{"topic", topic}});
//   bytes_in.Increment(n);
//   std::string text = registry.Collect(clock.WallTimeMs());  // Prometheus text format 0.0.4
//
// Counter, Gauge and Histogram are handles. A series is removed when its last handle is destroyed. The
// registry must outlive its handles. The registry and the handles may be used from any thread. Increment()
// and Record() take no lock, except when a thread records its very first value.
//
// This library writes the text format itself, because prometheus-cpp needs 130 to 190 ms for 10,000
// partitions with 5 series each, while this code needs 10 ms. metrics_test.cc compares the two outputs.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dohle::metrics {

using Labels = std::vector<std::pair<std::string, std::string>>;

enum class Type { kCounter, kGauge, kHistogram };

// These limits bound the memory use, however many topics or client ids there are.
inline constexpr size_t kCellsPerChunk = 1024;
// A chunk takes 8 KiB per thread, and is allocated when that thread first writes to it.
inline constexpr size_t kMaxChunks = 1024;
// Further series are not exported, and updates to them are discarded.
inline constexpr size_t kMaxSeriesPerFamily = 50000;

namespace internal {

// Only one thread writes to a cell, so an addition needs no atomic read-modify-write operation.
using Cell = std::atomic<uint64_t>;

struct ThreadCells {
  std::atomic<Cell*> chunks[kMaxChunks] = {};
};

extern constinit thread_local ThreadCells* t_cells;
ThreadCells* AttachThread();
Cell* AddChunk(ThreadCells& cells, uint32_t chunk);

inline void Add(uint32_t id, uint64_t n) noexcept {
  ThreadCells* cells = t_cells;
  if (cells == nullptr) [[unlikely]]
    cells = AttachThread();
  Cell* chunk = cells->chunks[id / kCellsPerChunk].load(std::memory_order_relaxed);
  if (chunk == nullptr) [[unlikely]]
    chunk = AddChunk(*cells, id / kCellsPerChunk);
  Cell& cell = chunk[id % kCellsPerChunk];
  cell.store(cell.load(std::memory_order_relaxed) + n, std::memory_order_relaxed);
}

struct Series;  // The state of one series, which its handles share.

}  // namespace internal

// A monotonically increasing number. Copies of a Counter update the same series.
class Counter {
 public:
  Counter() = default;  // Creates a counter that discards all updates.
  void Increment(uint64_t n = 1) const noexcept { internal::Add(cell_, n); }
  uint64_t Value() const;  // This call is slow, because it sums the cells of all threads.

 private:
  friend class Registry;
  uint32_t cell_ = 0;
  std::shared_ptr<internal::Series> series_;
};

// A distribution of non-negative numbers. Each power of two is divided into four buckets.
class Histogram {
 public:
  // The buckets cover the values below 2^32. Larger values are counted in the last bucket.
  static constexpr uint32_t kBuckets = 124;

  Histogram() = default;
  // Adds `value` to the distribution. A negative value is recorded as zero.
  void Record(int64_t value) const noexcept {
    if (series_ == nullptr) return;
    const uint64_t v = value < 0 ? 0 : static_cast<uint64_t>(value);
    internal::Add(cell_ + BucketOf(v == 0 ? 0 : v - bucket_shift_), 1);
    internal::Add(cell_ + kBuckets, v);
  }

  static uint32_t BucketOf(uint64_t value) noexcept {
    if (value < 4) return static_cast<uint32_t>(value);
    if (value >= uint64_t{1} << 32) return kBuckets - 1;
    const uint32_t octave = 63 - static_cast<uint32_t>(__builtin_clzll(value));
    return 4 + (octave - 2) * 4 + static_cast<uint32_t>(value >> (octave - 2) & 3);
  }
  // Returns the smallest value that belongs to `bucket`.
  static uint64_t LowerBound(uint32_t bucket) noexcept {
    if (bucket < 4) return bucket;
    return (uint64_t{4} + (bucket & 3)) << ((bucket - 4) / 4);
  }

 private:
  friend class Registry;
  uint32_t cell_ = 0;
  // This is subtracted from a value before its bucket is chosen. It is 1 for HistogramForm::kBuckets, because
  // a Prometheus bucket includes its upper bound.
  uint32_t bucket_shift_ = 0;
  std::shared_ptr<internal::Series> series_;
};

// Keeps a gauge's callback registered. After the destructor returns, the callback is not running and will not
// be called again.
class Gauge {
 public:
  Gauge() = default;
  Gauge(Gauge&&) = default;
  Gauge& operator=(Gauge&& other) noexcept {
    Drop();
    series_ = std::move(other.series_);
    return *this;
  }
  ~Gauge() { Drop(); }

 private:
  void Drop();
  friend class Registry;
  std::shared_ptr<internal::Series> series_;
};

enum class HistogramForm {
  // The form in which the JMX exporter presents Kafka's histograms. A gauge `name` has the quantiles 0.50,
  // 0.75, 0.95, 0.98, 0.99 and 0.999 of the last one to two minutes. The counters are `name`_count and
  // `name`_sum.
  kQuantiles,
  // A Prometheus histogram with the series `name`_bucket, `name`_sum and `name`_count. The exported bounds
  // are the powers of four from 16 to 2^28, multiplied by the scale, and +Inf.
  kBuckets,
};

// Builds the Prometheus text for one scrape. The class is not thread-safe.
//
// A label value may be any bytes. The text is always valid UTF-8, and different values stay different. To that end, a
// control character, an invalid byte and each byte of U+FFFD appear as U+FFFD followed by two hexadecimal digits.
class Exposition {
 public:
  using LabelViews = std::initializer_list<std::pair<std::string_view, std::string_view>>;

  // Starts a metric family. All of its samples must follow directly, and each family may appear only once.
  void Family(std::string_view name, std::string_view help, Type type);
  // Appends a sample to the current family. For a histogram, `suffix` is "_bucket", "_sum" or "_count".
  void Sample(LabelViews labels, double value, std::string_view suffix = {});
  void Sample(LabelViews labels, int64_t value, std::string_view suffix = {});
  void Sample(const Labels& labels, double value, std::string_view suffix = {});

  const std::string& text() const { return text_; }
  std::string Take() { return std::move(text_); }

 private:
  template <typename LabelList>
  void Begin(std::string_view suffix, const LabelList& labels);
  void End(double value);
  void End(int64_t value);

  std::string name_;
  std::string text_;
};

class Registry {
 public:
  Registry();
  ~Registry();
  Registry(const Registry&) = delete;

  // Returns a handle for a counter. The same name and the same labels in the same order always refer to the
  // same series. Metric names and label names must match [a-z_][a-z0-9_]*, which is not checked. Label values
  // may be any bytes (see Exposition).
  //
  // In all three Add methods, the first use of a name determines its help text and its type. The process
  // aborts if the name is used again with another type or another HistogramForm.
  Counter AddCounter(std::string_view name, std::string_view help, Labels labels = {});
  // Registers a gauge. `read` is called on the scraping thread while the registry is locked, so it must be
  // fast and must not use the registry.
  // Do not register the same series twice, because destroying either handle unregisters the callback.
  Gauge AddGauge(std::string_view name, std::string_view help, Labels labels, std::function<double()> read);
  // Registers a histogram. Recorded values are multiplied by `scale` on export. For example, 0.001 exports
  // recorded microseconds as milliseconds.
  Histogram AddHistogram(std::string_view name, std::string_view help, Labels labels, double scale,
                         HistogramForm form);

  // Appends all families to `out`, ordered by name. `now_ms` advances the time window of the quantiles.
  void Collect(int64_t now_ms, Exposition& out);
  std::string Collect(int64_t now_ms);
  // Appends only the families with these names. Like Collect(), it removes the unused series of all families.
  void CollectOnly(std::initializer_list<std::string_view> names, int64_t now_ms, Exposition& out);

  // Returns the number of series that were rejected because their family was full or no cells were left.
  uint64_t dropped_series() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace dohle::metrics
