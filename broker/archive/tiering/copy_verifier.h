// Removes the segments that replicas have set aside (see storage/unverified_copy.h), each one right after it has
// verified the chunks that replace it. It uploads the records of an unusable chunk again, and keeps the segment if that
// is impossible. Records that were never uploaded stay set aside if they may be a last copy.
#pragma once

#include <map>
#include <string>

#include "broker/archive/catalog/catalog.h"
#include "broker/metadata/publisher.h"
#include "broker/storage/unverified_copy.h"
#include "lib/env/clock.h"
#include "lib/env/task.h"

namespace dohle::archive {

struct WorkerContext;

// The object must be used on the first executor.
class CopyVerifier {
 public:
  // The arguments must outlive the object.
  CopyVerifier(WorkerContext& context, const metadata::MetadataCache& metadata)
      : context_(context), metadata_(metadata) {}

  // Makes one attempt for each copy in the log directories, unless it has failed recently. Calls must not overlap.
  env::Task<void> VerifyAll();

 private:
  struct Retry {
    int failures = 0;
    env::MonotonicTime at;
  };

  env::Task<Status> Verify(const storage::UnverifiedCopy& copy);
  // Returns OK if the archive has intact chunks with the records of `segment`, as far as it still retains them.
  env::Task<Status> VerifySegment(const storage::UnverifiedCopy& copy,
                                  const storage::UnverifiedCopy::Part& segment);
  // Returns true if `segment` has records that were not uploaded when it was set aside, and that the replicas may have lost.
  env::Task<bool> MayBeLastCopy(const storage::UnverifiedCopy& copy,
                                const storage::UnverifiedCopy::Part& segment);
  // Replaces the last records of `unusable`, as far as one segment has them.
  env::Task<Status> Replace(const storage::UnverifiedCopy& copy, const ArchivedLog& archived,
                            const Chunk& unusable);
  // Removes the file or, if it is a directory, the broker's files in it.
  env::Task<Status> Remove(std::string path, bool is_directory = false);

  WorkerContext& context_;
  const metadata::MetadataCache& metadata_;
  std::map<std::string, Retry> retries_;  // The keys are the directories of the copies.
};

}  // namespace dohle::archive
