// The workloads of the load generator. Each calls Die() if a response has an error that is not transient.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/bench/load/client.h"

namespace dohle::bench {

// Produces the same batch repeatedly. Connection i writes to partition i modulo `partitions`.
class ProduceLoad : public Workload {
 public:
  ProduceLoad(const std::string& topic, int32_t partitions, int16_t acks, const std::string& batch,
              size_t connections);
  // Makes all further requests go to the partitions in turn, regardless of their connection.
  void Spread() { spread_ = true; }
  // Counts `bytes` for each batch instead of its size, which is smaller if the batch is compressed.
  void CountAs(int64_t bytes) { batch_bytes_ = bytes; }

  std::string& Next(size_t connection) override;
  int64_t OnAnswer(size_t connection, std::string_view frame) override;
  int16_t ErrorOf(std::string_view frame) const override { return ProduceError(frame); }

 private:
  std::vector<Request> requests_;
  int64_t batch_bytes_;
  int32_t partitions_;
  int16_t acks_;
  int32_t next_ = 0;
  bool spread_ = false;
};

// Produces batches to partition 0 in which no key occurs twice, so that compaction must copy them all.
class UniqueKeysLoad : public ProduceLoad {
 public:
  UniqueKeysLoad(std::string topic, int record_bytes, size_t connections);

  std::string& Next(size_t connection) override;

 private:
  static constexpr int kRecords = 64;
  std::string topic_;
  int record_bytes_;
  int64_t next_key_ = 0;
  std::vector<std::string> sent_;  // The latest request of each connection.
};

// Sends ApiVersions, which a server answers without its disk.
class ApiVersionsLoad : public Workload {
 public:
  explicit ApiVersionsLoad(size_t connections) : requests_(connections, ApiVersionsRequest()) {}

  std::string& Next(size_t connection) override { return requests_[connection].bytes; }
  int64_t OnAnswer(size_t connection, std::string_view frame) override;

 private:
  std::vector<Request> requests_;
};

// Reads partitions from start to end repeatedly. Connection i reads partition i modulo `partitions`.
class FetchLoad : public Workload {
 public:
  FetchLoad(const std::string& topic, int32_t partitions, int32_t max_bytes, size_t connections);

  std::string& Next(size_t connection) override { return requests_[connection].bytes; }
  int64_t OnAnswer(size_t connection, std::string_view frame) override;
  int16_t ErrorOf(std::string_view frame) const override { return ParseFetch(frame).error; }

 private:
  std::vector<Request> requests_;
};

// Creates the topics `prefix`-0, `prefix`-1 and so on, each with `partitions` partitions.
class CreateTopicsLoad : public Workload {
 public:
  CreateTopicsLoad(std::string prefix, int32_t partitions)
      : prefix_(std::move(prefix)), partitions_(partitions) {}

  std::string& Next(size_t connection) override;
  // Counts each topic as one byte, so that Plan::bytes sets the number of topics.
  int64_t OnAnswer(size_t connection, std::string_view frame) override;

 private:
  std::string prefix_;
  int32_t partitions_;
  int32_t next_ = 0;
  std::string request_;
};

}  // namespace dohle::bench
