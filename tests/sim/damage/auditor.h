// A client that compares the responses of a restarted cluster with the ledger. An error is never a violation,
// because it does not mislead an application. The caller decides how long errors may last.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "tests/sim/damage/ledger.h"
#include "tests/sim/transactions/producer.h"
#include "tests/sim/transactions/reader.h"

namespace dohle::sim {

// The details of the first finding of each kind.
using Findings = std::map<std::string, std::string>;
// The first response that omitted or replaced a record, for each kind of copy and each partition.
using Omissions = std::map<std::pair<Copy, TopicPartition>, std::string>;

// Only one of the coroutines may run at a time.
class Auditor {
 public:
  // `context.history` has the transactions before the damage. `group_offset` is the group's committed offset.
  Auditor(const ClientContext& context, Ledger ledger, int64_t group_offset);

  // Reads all partitions and the group's offset. If `write` is true, it first writes to each partition. Returns
  // OK if all requests succeeded and no record is still withheld.
  env::Task<Status> Audit(bool write);
  // Commits a transaction with a new transactional id.
  env::Task<Status> CommitTransaction();

  Client& client() { return client_; }
  // Returns the ledger, including the records that Audit() has written.
  const Ledger& ledger() const { return ledger_; }
  // Returns the violations of transaction isolation.
  const Findings& isolation() const { return isolation_; }
  const Omissions& omissions() const { return omissions_; }

 private:
  env::Task<Status> AuditPartition(TopicPartition partition, bool write);
  env::Task<Status> ReadToEnd(FetchOptions options);
  env::Task<Status> Seek(TopicPartition partition);
  env::Task<Status> AuditGroupOffset();
  // Reports the records in [from, to) that are not in `served`.
  void CheckRange(const TopicPartition& partition, int64_t from, int64_t to, const RecordSet& served,
                  std::string_view request);
  void CheckIsolation(const TopicPartition& partition, const FetchedEntries& fetched);

  const ClientContext context_;
  Ledger ledger_;
  const int64_t group_offset_;
  Client client_;
  TransactionalProducer producer_;
  bool complete_ = true;  // Whether each partition had a log with all its records after the damage.
  int writes_ = 0;
  Findings isolation_;
  Omissions omissions_;
};

}  // namespace dohle::sim
