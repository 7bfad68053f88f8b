// Brings the brokers' catalogs up to date. A broker gets the recent commits that it lacks. If it is too far
// behind, it first downloads a checkpoint in pages. The object belongs to one executor.
#pragma once

#include <deque>
#include <string>

#include "broker/archive/journal/catalog_messages.h"
#include "broker/archive/journal/journal_reader.h"

namespace dohle::archive {

inline constexpr size_t kCatalogPageBytes = 1 << 20;
// The feed keeps commits for this long. Brokers poll every second, so only a broker that was cut off from the
// controller needs older commits. Such a broker downloads a checkpoint instead.
inline constexpr int64_t kCatalogFeedAgeMs = 300'000;

class CatalogFeed {
 public:
  // Adds the next commit. It drops the oldest commits while the total size exceeds kCatalogPageBytes, or
  // while they are older than kCatalogFeedAgeMs. At least one commit must be added before Fill() is called.
  void Add(JournalObject commit);
  // Adds the commits that the broker lacks to `response`, or the next page of a checkpoint if the broker is
  // too far behind. Returns false if no suitable checkpoint is available. The caller must then call
  // SetCheckpoint(), and try again.
  bool Fill(const CatalogRequest& request, CatalogResponse* response);
  // Sets the encoded checkpoint of the commit `id`.
  void SetCheckpoint(uint64_t id, std::string bytes);
  // Frees the checkpoint unless a broker has read from it since the last call.
  void DropUnusedCheckpoint();

 private:
  // Returns whether all commits after the commit `id` are available.
  bool Continues(uint64_t id) const;

  std::deque<JournalObject> commits_;
  size_t commit_bytes_ = 0;
  uint64_t checkpoint_id_ = 0;
  std::string checkpoint_;
  bool checkpoint_used_ = false;
};

}  // namespace dohle::archive
