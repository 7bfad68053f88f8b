#include "broker/archive/journal/catalog_feed.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"

namespace dohle::archive {

void CatalogFeed::Add(JournalObject commit) {
  DOHLE_CHECK(commits_.empty() || commit.header.sequence == commits_.back().header.sequence + 1);
  commit_bytes_ += commit.bytes.size();
  commits_.push_back(std::move(commit));
  // While a checkpoint is on offer, commits are not dropped because of their age. A broker that downloads the
  // checkpoint needs all later commits, however long the download takes.
  const int64_t min_age_ms = checkpoint_.empty() ? commits_.back().header.age_ms - kCatalogFeedAgeMs : 0;
  while (commits_.size() > 1 &&
         (commit_bytes_ > kCatalogPageBytes || commits_.front().header.age_ms < min_age_ms)) {
    commit_bytes_ -= commits_.front().bytes.size();
    commits_.pop_front();
  }
}

bool CatalogFeed::Continues(uint64_t id) const {
  return std::any_of(commits_.rbegin(), commits_.rend(), [&](const JournalObject& commit) {
    return commit.header.id == id || commit.header.previous_id == id;
  });
}

bool CatalogFeed::Fill(const CatalogRequest& request, CatalogResponse* response) {
  // The takeover has added its commit.
  DOHLE_CHECK(!commits_.empty());
  if (Continues(request.known.id)) {
    for (auto commit = commits_.rbegin(); commit != commits_.rend() && commit->header.id != request.known.id;
         ++commit)
      response->commits.push_back(commit->bytes);
    std::ranges::reverse(response->commits);
    return true;
  }
  if (checkpoint_.empty() || !Continues(checkpoint_id_)) return false;
  const bool resumes =
      request.checkpoint_id == checkpoint_id_ && request.checkpoint_position < checkpoint_.size();
  const size_t position = resumes ? request.checkpoint_position : 0;
  response->page = CheckpointPage{checkpoint_id_, position, checkpoint_.substr(position, kCatalogPageBytes),
                                  position + kCatalogPageBytes >= checkpoint_.size()};
  checkpoint_used_ = true;
  return true;
}

void CatalogFeed::SetCheckpoint(uint64_t id, std::string bytes) {
  DOHLE_CHECK(!bytes.empty());
  checkpoint_id_ = id;
  checkpoint_ = std::move(bytes);
}

void CatalogFeed::DropUnusedCheckpoint() {
  if (!std::exchange(checkpoint_used_, false)) std::string().swap(checkpoint_);
}

}  // namespace dohle::archive
