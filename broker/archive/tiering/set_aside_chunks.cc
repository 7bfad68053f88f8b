#include "broker/archive/tiering/set_aside_chunks.h"

#include <algorithm>

#include "lib/base/check.h"

namespace dohle::archive {

SetAsideReview ReviewSetAside(const PartitionId& partition, const std::string& topic,
                              const ArchivedLog& archived, const std::vector<kafka::Loss>& stored,
                              int64_t now_ms) {
  SetAsideReview review;
  for (const Chunk& chunk : archived.set_aside) {
    // A loss covers a chunk only if the chunk was uploaded before the loss was recorded. After a truncation,
    // new chunks are uploaded at the same offsets, and a second truncation of those is another loss.
    const auto covers = [&](const kafka::Loss& loss) {
      return loss.cause == kafka::LossCause::kArchiveTruncated &&
             loss.first_offset < chunk.end_offset.value() && chunk.end_offset.value() <= loss.end_offset &&
             chunk.upload_time_ms <= loss.time_ms;
    };
    const auto waits = [&](const kafka::Loss& loss) { return covers(loss) && !loss.acknowledged(); };
    if (std::ranges::any_of(stored, waits)) review.acknowledged = false;
    if (std::ranges::any_of(stored, covers)) continue;
    review.acknowledged = false;
    if (!review.unreported) {
      // If the truncation has only shortened this chunk, its first records are still readable, and the loss
      // begins after them.
      const Chunk* kept = archived.Find(chunk.base_offset);
      const bool shortened =
          kept != nullptr && kept->nonce == chunk.nonce && kept->end_offset < chunk.end_offset;
      review.unreported = {.topic = topic,
                           .topic_id = partition.topic_id,
                           .partition = partition.index.value(),
                           .cause = kafka::LossCause::kArchiveTruncated,
                           .first_offset = (shortened ? kept->end_offset : chunk.base_offset).value(),
                           .set_aside = ChunkKey(partition, chunk),
                           .time_ms = now_ms};
    }
    review.unreported->end_offset = std::max(review.unreported->end_offset, chunk.end_offset.value());
    review.unreported->time_ms = std::max(review.unreported->time_ms, chunk.upload_time_ms);
  }
  DOHLE_CHECK(!review.unreported || !review.acknowledged);
  return review;
}

}  // namespace dohle::archive
