// Builds the Pod of a broker or dedicated controller. The function is pure and may be called on any thread.
//
// Dedicated controllers use the brokers' image and the brokers' server.properties, because the controller
// applies many of the defaults for topics. They have no client listeners and no rack.
//
// The Pod meets the "restricted" Pod Security Standard. It runs as a non-root user with a read-only root file
// system, no capabilities, no API token and the runtime's default seccomp profile. The user's Pod
// template can change the security settings and add containers (see pod_overrides.h).
//
// The startup probe polls /readyz every second, so a broker becomes ready within a second of serving. It
// allows up to an hour for log recovery.
//
// With rack awareness, an init container waits until the operator has copied the node's rack label to an
// annotation of the Pod. The Pod therefore needs no permission to read Nodes. A broker that is pinned to a zone
// does not wait, because that zone is its rack.
//
// There is no preStop hook. On SIGTERM, a broker hands over its leaderships and shuts down cleanly, and
// clients find the new leaders themselves. A delay before the signal would only prolong the restart.
#pragma once

#include "operator/resources/cluster_context.h"
#include "operator/resources/desired_object.h"
#include "operator/resources/member.h"
#include "operator/resources/services.h"

namespace dohle::resources {

// On a Pod: the node's request to recover the metadata quorum, which the node reads as a file.
inline constexpr std::string_view kQuorumRecoveryAnnotation = "dohle.dev/quorum-recovery";
// On the Pod of an initial voter: the value of dohle.initial.controllers. Unlike an argument, an annotation can be
// cleared while the Pod runs, and the kubelet reads it again whenever it restarts the container.
inline constexpr std::string_view kInitialControllersAnnotation = "dohle.dev/initial-controllers";

// Builds the Pod with two annotations. kPodSettingsAnnotation records its settings and determines when it is
// restarted (see pod_settings.h). kRevisionAnnotation is a digest of the Pod's spec and of server.properties,
// and identifies Pods that were built from an older template. Neither covers labels and annotations, because
// those can change without a restart.
//
// Sets `blocked_by` in the result if an advertised address is not known yet.
DesiredObject BuildPod(const ClusterContext& subject, const Member& member,
                       const ServiceAddressesByName& services);

// The value of kComponentLabel on the Pod that selects the point of a restore.
inline constexpr std::string_view kRestoreComponent = "restore";

// Builds the Pod that runs `dohle-broker backup plan` and serves the result on the metrics port. It reaches the
// object store like a broker, but has no claim. Its kRevisionAnnotation changes whenever its spec does.
DesiredObject BuildRestorePlanPod(const ClusterContext& subject);

}  // namespace dohle::resources
