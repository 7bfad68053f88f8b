#include "broker/storage/files/flush_plan.h"

namespace dohle::storage {

Status FlushPlan::ClassifySyncResult(Status synced) {
  const bool refused = absl::IsResourceExhausted(synced) || absl::IsPermissionDenied(synced);
  if (!refused) return synced;
  return env::MarkDeviceFailure(DataLossError("{}", Message(synced)));
}

Status FlushPlan::Execute() const {
  for (const std::shared_ptr<env::File>& file : files)
    DOHLE_RETURN_IF_ERROR(ClassifySyncResult(file->Sync()));
  for (const std::string& directory : directories)
    DOHLE_RETURN_IF_ERROR(file_system->SyncDirectory(directory));
  return OkStatus();
}

}  // namespace dohle::storage
