// Gives a broker access to the catalog, which the active controller owns. No method contacts the object
// store. The methods may be called on any executor and may overlap, but tasks must not be awaited inside a
// lane.
#pragma once

#include <memory>

#include "broker/archive/catalog/catalog.h"
#include "broker/archive/catalog/health.h"
#include "lib/env/task.h"

namespace dohle::archive {

class CatalogClient {
 public:
  virtual ~CatalogClient() = default;

  // Returns this broker's copy, which may be out of date. It is null until the controller has first
  // responded.
  virtual std::shared_ptr<const Catalog> Current() const = 0;
  // Returns a catalog with every change that was committed before the call. Concurrent calls share a request.
  // It fails within a bounded time if no controller has loaded the journal, and the error then explains why.
  virtual env::Task<StatusOr<std::shared_ptr<const Catalog>>> Refresh() = 0;
  // Commits `change`, and returns when Current() includes it. Concurrent changes share a commit. Returns
  // kAborted if the leader epoch, the expected sequence or the chunk is out of date. After any error, the
  // change may nevertheless have been committed, so the caller plans again from a refreshed catalog, and
  // never deletes the object. Returns kFailedPrecondition if the controller's bucket lacks the chunk, and
  // kUnauthenticated if the controller cannot decrypt it.
  virtual env::Task<Status> Commit(LogChange change) = 0;
  // Succeeds if the controller can read the first byte of `pack`, and otherwise fails like Commit().
  virtual env::Task<Status> CheckUpload(PackId) { co_return OkStatus(); }
  // Reports whether a partition that this broker leads relies on records that the catalog lacks. The
  // controller deletes no object in that case, because the journal may have lost the commit that named it.
  virtual void SetRecordsMissing(bool missing) = 0;
  // Asks the controller to check a chunk or a pack that this broker could not use. The request can be lost, so the
  // caller repeats it with each failure. A confirmed suspicion appears in Catalog::unusable.
  virtual void Suspect(PackId) {}
  // Returns the health that the active controller last reported. The client asks for it once a second.
  virtual ArchiveHealth Health() const = 0;
};

}  // namespace dohle::archive
