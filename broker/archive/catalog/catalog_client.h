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
  // Asks the controller to commit `change`, and returns when Current() includes it. Concurrent changes share
  // a journal commit. Returns kAborted if the leader epoch, the expected sequence or the chunk is out of
  // date. Returns kFailedPrecondition if the controller's bucket lacks the chunk, and kUnauthenticated if the
  // controller cannot decrypt it.
  //
  // After any error, the change may nevertheless have been committed. The caller must therefore plan again
  // from a refreshed catalog, and must never delete the uploaded object.
  virtual env::Task<Status> Commit(LogChange change) = 0;
  // Succeeds if the controller can read the first byte of `pack`, and otherwise fails like Commit().
  virtual env::Task<Status> CheckUpload(PackId) { co_return OkStatus(); }
  // Tells the controller whether any partition that this broker leads has remote records that the catalog
  // lacks. While that is so, the controller deletes no objects. The journal may have lost a commit, in which
  // case an object that looks unreferenced holds those records.
  virtual void SetRecordsMissing(bool missing) = 0;
  // Asks the controller to check a chunk or a pack that this broker could not read. The request can be lost,
  // so the caller repeats it after each failed read. If the controller finds the object missing or unreadable
  // too, it adds the object to Catalog::unusable.
  virtual void Suspect(PackId) {}
  // Returns the health that the active controller last reported. The client asks for it once a second.
  virtual ArchiveHealth Health() const = 0;
};

}  // namespace dohle::archive
