// The parts of a Pod that do not depend on its node's role. The functions are pure and may be called on any
// thread.
#pragma once

#include <string>
#include <string_view>

#include "operator/k8s/json.h"
#include "operator/resources/cluster_context.h"

namespace dohle::resources {

// Returns spec.image, or the operator's default image if that is empty.
std::string ImageOf(const ClusterContext& subject);
// Adds the liveness, readiness and startup probes to `container`. They use its port "metrics".
void AddProbes(const api::PodTemplate& pod_template, k8s::Json& container);
// Returns the securityContext of a container. It drops all capabilities, forbids privilege escalation, and
// makes the root file system read-only.
k8s::Json ContainerSecurity();
// Adds the affinity, the tolerations and the other scheduling fields to the Pod spec `pod`. By default, a Pod
// prefers nodes that run no other Pod of the same role, and those Pods are spread over the racks or
// zones. A pinned node must run in its zone. The function also adds imagePullSecrets and the grace period.
void AddScheduling(const ClusterContext& subject, const Member& member, k8s::Json& pod);
// Returns the name of the ConfigMap with the server.properties for new Pods. Each version of the file has its
// own ConfigMap, for three reasons. A restarted container sees the file that its Pod was created with. A bad
// setting affects only the Pods that were recreated with it. And the kubelet's cache of ConfigMaps cannot
// start a new Pod with an old file.
std::string PropertiesMapName(const ClusterContext& subject);
// Returns the volume "config", which refers to that ConfigMap.
k8s::Json ConfigVolume(const ClusterContext& subject);
// Returns the name of the ConfigMap in the volume "config" of an existing Pod, or an empty string.
std::string PropertiesMapOf(const k8s::Json& pod);
// Sets the spec of `pod`. Also adds the user's labels and annotations, the revision, and the settings record
// `pod_settings`. The revision is a digest of `spec`, server.properties and the annotation that requests a
// rolling restart. Any annotations that `pod` already has take precedence over the user's.
void CompletePod(const ClusterContext& subject, Role role, k8s::Json spec, const k8s::Json& pod_settings,
                 k8s::Json* pod);

// Returns the 64-bit FNV-1a hash as 16 hexadecimal digits. It is the same in every build and on every
// machine.
std::string Digest(std::string_view text);

// Adds an annotation with a digest of `object`, so that the operator notices when a field is removed from the
// desired object. A comparison alone would miss that. It ignores extra fields in the stored object, because
// other controllers may have added them. The digest does not cover fields that are set after this call.
void AddDesiredStateDigest(k8s::Json* object);

}  // namespace dohle::resources
