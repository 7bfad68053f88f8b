// Recreates the Secrets, Users and Topics of a restore point.
//
// The author of a Cluster chooses the bucket, and can therefore forge the copies of resources in the backup.
// For that reason, the objects are rebuilt from selected fields only. Users and Topics must refer to this
// Cluster, and Secrets get only the types and entries that the operator would write itself. Topics are
// created in another namespace only if that namespace has kRestoreConsentAnnotation.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/kafka/attachments.h"
#include "operator/reconcile/controllers/backup/sealed_secrets.h"
#include "operator/reconcile/observe/state/live_objects.h"

namespace dohle::reconcile {

// This annotation of a Namespace lists the Clusters whose restore may create Topics in it. The entries have
// the form NAMESPACE/NAME and are separated by commas.
inline constexpr std::string_view kRestoreConsentAnnotation = "dohle.dev/restore-topics-from";

struct RestoredObjects {
  std::vector<DesiredObject> objects;  // They are in the order of their creation.
  std::vector<std::string> omissions;  // Each sentence names an object that is skipped, and the reason.
};

// Returns the objects to recreate for `cluster`. Fails if `keys` cannot decrypt a Secret, because continuing
// with new credentials would lock the applications out permanently. The function is pure.
StatusOr<RestoredObjects> PlanRestoredObjects(const ClusterResource& cluster,
                                              const kafka::Attachments& attachments,
                                              const object_store::KeyRing& keys);

// Creates those of `restored->objects` that do not exist. Each object that cannot be restored is added to
// `restored->omissions`.
//
// If a Topic or User of the Cluster already exists, it keeps its spec. It only gains the annotation that
// links it to its topic or its credentials. An existing Secret is never changed, even if the backup has other
// credentials.
//
// After an error, the call can be repeated. The pointers must outlive the task, which runs on the client's
// executor.
env::Task<Status> CreateRestoredObjects(k8s::Client* client, k8s::ObjectName cluster,
                                        RestoredObjects* restored);

}  // namespace dohle::reconcile
