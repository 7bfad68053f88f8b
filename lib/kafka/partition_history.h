// Records the two facts about a partition that consumer lag depends on and that Kafka's log format lacks: when
// the records arrived, and where new consumers started to read.
//
// Every replica keeps a history and stores it in the log manifest. The leader reports it in a tagged field of
// ListOffsets. For Apache Kafka, lib/kafka/lag derives the arrival times from the end offsets that it observes.
//
// All times are in milliseconds since the epoch. The types are plain values and are not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dohle::kafka {

class Reader;
class Writer;

struct Arrival {
  int64_t time_ms = 0;
  bool may_be_earlier = false;  // True if it is only known that the record existed at `time_ms`.
};

// Maps offsets to arrival times in bounded memory. It divides the offsets into spans and interpolates within a
// span. Spans are merged as they age, so the possible error is proportional to the age of a record.
class ArrivalTimes {
 public:
  static constexpr size_t kMaxSpans = 64;

  ArrivalTimes() = default;
  // Starts with a partition whose first record will have the offset `begin`.
  explicit ArrivalTimes(int64_t begin) : begin_(begin) {}

  // Returns the offset after the last record that has a time.
  int64_t end() const { return spans_.empty() ? begin_ : spans_.back().end; }
  // Records that the records from end() up to `new_end` arrived between `first_ms` and `last_ms`. `first_ms` is
  // empty if it is unknown. Does nothing unless `new_end` is above end().
  void Add(int64_t new_end, std::optional<int64_t> first_ms, int64_t last_ms);
  // Forgets the spans below `start` and the records from `new_end` on.
  void Trim(int64_t start, int64_t new_end);

  // Returns the arrival of the record at `offset`, or nothing if no span covers it.
  std::optional<Arrival> Of(int64_t offset) const;
  // Estimates the first offset that has arrived after `time_ms`. Returns end() if there is none.
  int64_t FirstAfter(int64_t time_ms) const;
  // Does the same without interpolating, so that all records below the result have certainly arrived by that time.
  int64_t FirstPossiblyAfter(int64_t time_ms) const;
  // Moves all times by `delta_ms`.
  void Shift(int64_t delta_ms);

  // Read() reports malformed input through `reader`.
  void Write(Writer& writer) const;
  static ArrivalTimes Read(Reader& reader);

 private:
  struct Span {
    int64_t end;       // The span begins at the end of the previous one.
    int64_t first_ms;  // It is negative if it is unknown.
    int64_t last_ms;
  };

  // Merges the two neighbours that cover the shortest time in relation to their age.
  void MergeSpans(int64_t now_ms);

  int64_t begin_ = 0;
  std::vector<Span> spans_;
};

// Remembers the latest results of ListOffsets. A consumer without a committed offset sends that request directly
// after it is assigned a partition, so the result reveals the effect of its auto.offset.reset.
class OffsetLookups {
 public:
  // Returns the number that stands for a client id in Add() and StartOf().
  static uint32_t HashClientId(std::string_view client_id);

  // Records that `client` has received `offset`. If the list is full, the client with the most entries loses one.
  // `port` is the client's TCP port, which stands for its connection.
  void Add(uint32_t client, int64_t offset, int64_t now_ms, uint16_t port = 0);
  // Records that the connection from `port` reads at `offset`. Sarama and kafka-go look up both ends of a log before
  // they choose one of them, so this forgets the lookup that the connection has not chosen.
  void OnFetch(uint16_t port, int64_t offset);
  // Returns the offset that one of `clients` looked up after its assignment at `assigned_ms`, if there is one.
  // `clients` must be sorted.
  std::optional<int64_t> StartOf(std::span<const uint32_t> clients, int64_t assigned_ms) const;
  // Returns the lowest offset that one of the sorted `clients` has looked up since `since_ms`, if there is one.
  std::optional<int64_t> LowestOf(std::span<const uint32_t> clients, int64_t since_ms) const;
  // Moves all times by `delta_ms`.
  void Shift(int64_t delta_ms);

  // Read() reports malformed input through `reader`.
  void Write(Writer& writer) const;
  static OffsetLookups Read(Reader& reader);

 private:
  struct Lookup {
    uint32_t client;
    int64_t offset;
    int64_t time_ms;
    uint16_t port = 0;  // It is 0 once the offset has been fetched, and it is not encoded.
  };

  std::vector<Lookup> lookups_;  // The oldest entry is first.
};

struct PartitionHistory {
  // A ListOffsets request names this format to get the result of Encode().
  static constexpr std::string_view kFormat = "1";

  // A history for another machine must include `now_ms`, which is the time on the clock of the history.
  std::string Encode(std::optional<int64_t> now_ms = std::nullopt) const;
  // Accepts untrusted input. Returns nothing if it is empty or malformed.
  static std::optional<PartitionHistory> Parse(std::string_view bytes);
  // Does the same, and converts the times to the caller's clock. On that clock, the history was requested at `sent_ms`
  // and arrived at `received_ms`. The error is at most the time between them, and zero if the clocks agree.
  static std::optional<PartitionHistory> ParseResponse(std::string_view bytes, int64_t sent_ms,
                                                       int64_t received_ms);

  ArrivalTimes arrivals;
  OffsetLookups lookups;
};

struct LogHistory {
  int64_t log_start_offset = 0;
  PartitionHistory history;
};

// Finds out whether a group has started at the end of a topic, as auto.offset.reset=latest makes it do. `logs` has an
// entry for each partition. The sorted `clients` are the members, which got their first partitions at `joined_ms`.
// Returns the end of each partition at that time. The result is empty if there is no evidence, or if a client with a
// member's id has looked up an older record, because a wrong result would make the group skip records.
std::vector<int64_t> StartOfLatestGroup(std::span<const LogHistory> logs, std::span<const uint32_t> clients,
                                        int64_t joined_ms);

}  // namespace dohle::kafka
