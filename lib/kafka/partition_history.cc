#include "lib/kafka/partition_history.h"

#include <algorithm>
#include <cstdlib>
#include <limits>

#include "lib/base/crc32c.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::kafka {
namespace {

// Appends within this time share a span, so most appends to a busy partition only update two numbers.
constexpr int64_t kArrivalResolutionMs = 100;
// A parsed time is at most this large, so that no calculation with it overflows.
constexpr int64_t kMaxHistoryTimeMs = int64_t{1} << 52;
constexpr size_t kMaxOffsetLookups = 16;
// The clock of the leader may be this far behind the clock of the group coordinator.
constexpr int64_t kLookupClockSkewMs = 250;
// A later lookup is not attributed to the assignment.
constexpr int64_t kMaxLookupDelayMs = 60'000;

int64_t ReadInRange(Reader& reader, int64_t min, int64_t max) {
  const int64_t value = reader.Varlong();
  if (value < min || value > max) reader.Fail("a number is out of range");
  return reader.ok() ? value : 0;
}

int64_t Shifted(int64_t time_ms, int64_t delta_ms) {
  return std::clamp<int64_t>(time_ms + delta_ms, 0, kMaxHistoryTimeMs);
}

}  // namespace

void ArrivalTimes::Add(int64_t new_end, std::optional<int64_t> first_ms, int64_t last_ms) {
  if (new_end <= end()) return;
  last_ms = std::clamp<int64_t>(last_ms, 0, kMaxHistoryTimeMs);
  // The times stay in order even if the clock is set back.
  for (auto span = spans_.rbegin(); span != spans_.rend() && span->last_ms > last_ms; ++span)
    *span = {span->end, std::min(span->first_ms, last_ms), last_ms};
  if (first_ms && !spans_.empty() && last_ms - spans_.back().first_ms < kArrivalResolutionMs) {
    spans_.back() = {new_end, spans_.back().first_ms, last_ms};
    return;
  }
  if (spans_.size() == kMaxSpans) MergeSpans(last_ms);
  const int64_t previous_ms = spans_.empty() ? 0 : spans_.back().last_ms;
  spans_.push_back({new_end, first_ms ? std::clamp(*first_ms, previous_ms, last_ms) : -1, last_ms});
}

void ArrivalTimes::MergeSpans(int64_t now_ms) {
  // The youngest records would otherwise take most spans for needless precision.
  constexpr int64_t kMinAgeMs = 5000;
  auto best = spans_.begin();
  double best_ratio = std::numeric_limits<double>::infinity();
  for (auto span = spans_.begin(); span + 1 != spans_.end(); ++span) {
    const int64_t from_ms = span->first_ms < 0 ? span->last_ms : span->first_ms;
    const int64_t to_ms = span[1].last_ms;
    const double ratio =
        static_cast<double>(to_ms - from_ms) / static_cast<double>(now_ms - to_ms + kMinAgeMs);
    if (ratio >= best_ratio) continue;
    best_ratio = ratio;
    best = span;
  }
  best[1].first_ms = best->first_ms;
  spans_.erase(best);
}

void ArrivalTimes::Trim(int64_t start, int64_t new_end) {
  if (new_end <= begin_) *this = ArrivalTimes(new_end);
  const auto last = std::ranges::lower_bound(spans_, new_end, {}, &Span::end);
  if (last != spans_.end()) {
    last->end = new_end;
    spans_.erase(last + 1, spans_.end());
  }
  const auto first = std::ranges::upper_bound(spans_, start, {}, &Span::end);
  if (first != spans_.begin()) begin_ = first[-1].end;
  spans_.erase(spans_.begin(), first);
}

std::optional<Arrival> ArrivalTimes::Of(int64_t offset) const {
  const auto span = std::ranges::upper_bound(spans_, offset, {}, &Span::end);
  if (offset < begin_ || span == spans_.end()) return std::nullopt;
  if (span->first_ms < 0) return Arrival{span->last_ms, true};
  const int64_t begin = span == spans_.begin() ? begin_ : span[-1].end;
  const double fraction =
      static_cast<double>(offset - begin) / static_cast<double>(std::max<int64_t>(span->end - begin - 1, 1));
  return Arrival{span->first_ms +
                 static_cast<int64_t>(fraction * static_cast<double>(span->last_ms - span->first_ms))};
}

int64_t ArrivalTimes::FirstAfter(int64_t time_ms) const {
  int64_t low = begin_;
  for (int64_t high = end(); low < high;) {
    const int64_t middle = low + (high - low) / 2;
    if (Of(middle)->time_ms > time_ms) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  return low;
}

int64_t ArrivalTimes::FirstPossiblyAfter(int64_t time_ms) const {
  const auto span = std::ranges::lower_bound(spans_, time_ms, {}, &Span::last_ms);
  return span == spans_.begin() ? begin_ : span[-1].end;
}

uint32_t OffsetLookups::HashClientId(std::string_view client_id) { return Crc32c(client_id); }

void OffsetLookups::Add(uint32_t client, int64_t offset, int64_t now_ms, uint16_t port) {
  if (lookups_.size() == kMaxOffsetLookups) {
    // A monitoring tool that polls the offsets must not displace the consumers.
    lookups_.erase(std::ranges::max_element(lookups_, {}, [this](const Lookup& lookup) {
      return std::ranges::count(lookups_, lookup.client, &Lookup::client);
    }));
  }
  lookups_.push_back({client, offset, now_ms, port});
}

void OffsetLookups::OnFetch(uint16_t port, int64_t offset) {
  constexpr int64_t kMaxPairGapMs = 1000;
  const auto chosen = std::ranges::find_if(
      lookups_, [&](const Lookup& lookup) { return lookup.port == port && lookup.offset == offset; });
  if (port == 0 || chosen == lookups_.end()) return;
  chosen->port = 0;
  std::erase_if(lookups_, [port, chosen_ms = chosen->time_ms](const Lookup& lookup) {
    return lookup.port == port && std::abs(lookup.time_ms - chosen_ms) <= kMaxPairGapMs;
  });
}

std::optional<int64_t> OffsetLookups::LowestOf(std::span<const uint32_t> clients, int64_t since_ms) const {
  std::optional<int64_t> lowest;
  for (const Lookup& lookup : lookups_) {
    if (lookup.time_ms + kLookupClockSkewMs >= since_ms && std::ranges::binary_search(clients, lookup.client))
      lowest = std::min(lowest.value_or(lookup.offset), lookup.offset);
  }
  return lowest;
}

std::optional<int64_t> OffsetLookups::StartOf(std::span<const uint32_t> clients, int64_t assigned_ms) const {
  std::optional<int64_t> start;
  for (const Lookup& lookup : lookups_) {
    if (lookup.time_ms + kLookupClockSkewMs < assigned_ms ||
        lookup.time_ms - kMaxLookupDelayMs > assigned_ms ||
        !std::ranges::binary_search(clients, lookup.client))
      continue;
    start = lookup.offset;
    if (lookup.time_ms >= assigned_ms) break;
  }
  return start;
}

// The numbers of a span are stored as differences, which are short.
void ArrivalTimes::Write(Writer& writer) const {
  writer.Varlong(begin_);
  writer.Varlong(static_cast<int64_t>(spans_.size()));
  Span previous{begin_, 0, 0};
  for (const Span& span : spans_) {
    writer.Varlong(span.end - previous.end);
    writer.Varlong(span.last_ms - previous.last_ms);
    writer.Varlong(span.first_ms < 0 ? -1 : span.last_ms - span.first_ms);
    previous = span;
  }
}

void OffsetLookups::Write(Writer& writer) const {
  writer.Varlong(static_cast<int64_t>(lookups_.size()));
  for (const Lookup& lookup : lookups_) {
    writer.Uint32(lookup.client);
    writer.Varlong(lookup.offset);
    writer.Varlong(lookup.time_ms);
  }
}

ArrivalTimes ArrivalTimes::Read(Reader& reader) {
  ArrivalTimes result;
  int64_t end = result.begin_ = ReadInRange(reader, 0, INT64_MAX);
  int64_t last_ms = 0;
  for (int64_t left = ReadInRange(reader, 0, kMaxSpans); left > 0; --left) {
    end += ReadInRange(reader, 1, INT64_MAX - end);
    const int64_t step_ms = ReadInRange(reader, 0, kMaxHistoryTimeMs - last_ms);
    const int64_t length_ms = ReadInRange(reader, -1, step_ms);
    last_ms += step_ms;
    result.spans_.push_back({end, length_ms < 0 ? -1 : last_ms - length_ms, last_ms});
  }
  return result;
}

OffsetLookups OffsetLookups::Read(Reader& reader) {
  OffsetLookups result;
  for (int64_t left = ReadInRange(reader, 0, kMaxOffsetLookups); left > 0; --left) {
    result.lookups_.push_back(
        {reader.Uint32(), ReadInRange(reader, 0, INT64_MAX), ReadInRange(reader, 0, kMaxHistoryTimeMs)});
  }
  return result;
}

void ArrivalTimes::Shift(int64_t delta_ms) {
  for (Span& span : spans_) {
    if (span.first_ms >= 0) span.first_ms = Shifted(span.first_ms, delta_ms);
    span.last_ms = Shifted(span.last_ms, delta_ms);
  }
}

void OffsetLookups::Shift(int64_t delta_ms) {
  for (Lookup& lookup : lookups_) lookup.time_ms = Shifted(lookup.time_ms, delta_ms);
}

std::string PartitionHistory::Encode(std::optional<int64_t> now_ms) const {
  Writer writer;
  arrivals.Write(writer);
  lookups.Write(writer);
  if (now_ms) writer.Varlong(*now_ms);
  return writer.Finish().bytes;
}

std::optional<PartitionHistory> PartitionHistory::Parse(std::string_view bytes) {
  return ParseResponse(bytes, 0, kMaxHistoryTimeMs);
}

std::optional<PartitionHistory> PartitionHistory::ParseResponse(std::string_view bytes, int64_t sent_ms,
                                                                int64_t received_ms) {
  Reader reader(bytes);
  PartitionHistory history{ArrivalTimes::Read(reader), OffsetLookups::Read(reader)};
  if (reader.ok() && !reader.empty()) {
    const int64_t encoded_ms = ReadInRange(reader, 0, kMaxHistoryTimeMs);
    const int64_t delta_ms = std::min(std::max(encoded_ms, sent_ms), received_ms) - encoded_ms;
    history.arrivals.Shift(delta_ms);
    history.lookups.Shift(delta_ms);
  }
  if (!reader.ok() || !reader.empty()) return std::nullopt;
  return history;
}

std::vector<int64_t> StartOfLatestGroup(std::span<const LogHistory> logs, std::span<const uint32_t> clients,
                                        int64_t joined_ms) {
  // The latest offset excludes the records that are still being replicated, or whose transaction is open.
  constexpr int64_t kCommitDelayMs = 2000;
  std::vector<int64_t> ends;
  bool has_evidence = false;
  for (const auto& [log_start, history] : logs) {
    ends.push_back(std::max(history.arrivals.FirstPossiblyAfter(joined_ms), log_start));
    const std::optional<int64_t> lowest = history.lookups.LowestOf(clients, joined_ms);
    const int64_t old_end = history.arrivals.FirstPossiblyAfter(joined_ms - kCommitDelayMs);
    // Without old records, both policies start at the same offset.
    if (!lowest || old_end <= log_start) continue;
    if (*lowest < old_end) return {};
    has_evidence = true;
  }
  return has_evidence ? ends : std::vector<int64_t>();
}

}  // namespace dohle::kafka
