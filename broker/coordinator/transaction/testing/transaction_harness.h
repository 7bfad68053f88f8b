// TransactionHarness drives a TransactionShard with text commands, and plays the roles of its driver, its log and
// its host. A command consists of a name and arguments of the form key=value.
//
// Requests take id= (the default is "a"), producer=ID/EPOCH, and as= to label their response. With v=2, a request
// belongs to the protocol in which every transaction has its own epoch.
//   init [timeout=MS]           add parts=t-0,t-1           verify parts=t-0           commit           abort
//
// Writes are committed and markers are written at once, unless a command holds them.
//   hold, hold-markers          Holds all later writes or markers.
//   commit-writes               Commits the held writes and stops holding.
//   fail-writes                 Fails the held writes with NOT_ENOUGH_REPLICAS and stops holding.
//   write-markers               Writes the held markers and stops holding.
//   move [keep=1]               Loads a new shard with the next epoch. The held writes are lost, unless keep=1.
//   store status=S producer=    Appends a record as another coordinator would, and then moves. It also takes
//                               parts=, start=MS and next=ID. With status=garbage, the value is unreadable.
//   advance ms=N                Lets time pass.
//   set-clock ms=N              Adds N to the wall clock only.
//   feature level=N             Sets transaction.version, which starts at 2.
//   doubt                       Reports that the log may have lost records.
//   max-batch bytes=N           Sets the size limit of the log.
//   show                        Prints the committed state of all ids.
//
// In the output, "  >" marks a record and "  markers" the start of a MarkerJob. Unused producer ids start at 100.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/coordinator/transaction/transaction_shard.h"

namespace dohle::coordinator {

class TransactionHarness : private TransactionHost {
 public:
  // `config_line` may contain the arguments expiration=MS and max-bytes=N.
  explicit TransactionHarness(const std::string& config_line);

  // Runs one command and returns its output.
  std::string Run(const std::string& line);
  // Returns an empty string if a shard that loads the log has the same state as the running one.
  std::string CompareWithReplay();

 private:
  class Arguments;
  struct OpenRequest {
    std::string label;
    TransactionCall call;
  };

  int16_t TransactionVersion() const override { return transaction_version_; }
  size_t MaxBatchBytes(PartitionIndex) const override { return max_batch_bytes_; }
  ProducerId EndOfDoubtfulProducers(PartitionIndex) const override { return end_of_doubtful_producers_; }
  void SendMarkers(MarkerJob job) override;
  void AbortWithProducerId(PartitionIndex, std::string transactional_id) override {
    aborts_.push_back(transactional_id);
  }
  void Count(Outcome) override {}

  bool RunRequest(const std::string& name, const Arguments& arguments);
  bool RunControl(const std::string& name, const Arguments& arguments);
  void Submit(OpenRequest request);
  void Apply(TransactionShard::Effects effects);
  // Performs the work that is not held, until none is left.
  void Settle();
  void MoveWritesToLog();
  void AppendForeignRecord(const Arguments& arguments);
  void Move();
  void AdvanceBy(int64_t milliseconds);
  std::unique_ptr<TransactionShard> Load();

  TransactionConfig config_;
  std::shared_ptr<GroupBudget> budget_;
  std::unique_ptr<TransactionShard> shard_;
  Instant now_{1'000'000, env::MonotonicTime(0)};
  int16_t transaction_version_ = 2;
  size_t max_batch_bytes_ = 1 << 20;
  int32_t leader_epoch_ = 0;
  int64_t next_producer_id_ = 100;
  RequestId last_request_ = 0;
  std::map<RequestId, OpenRequest> requests_;
  std::vector<Record> log_;
  std::vector<Write> writes_;
  std::vector<MarkerJob> jobs_;
  std::vector<std::string> aborts_;
  ProducerId end_of_doubtful_producers_{0};
  bool hold_writes_ = false;
  bool hold_markers_ = false;
  std::string output_;
};

}  // namespace dohle::coordinator
