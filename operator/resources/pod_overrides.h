// Applies the user ids, security contexts, volumes and containers of a Pod template (api/pod_template.h) to
// the Pod of a node. The functions are pure and may be called on any thread.
//
// The template's security contexts are merged into the operator's, and its lists are appended to the
// operator's. By default, an added container drops all capabilities and cannot escalate its privileges. A
// template can override that and can mount any volume. Only Kubernetes' admission control limits it.
#pragma once

#include <string>

#include "operator/api/cluster.h"
#include "operator/k8s/json.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/member.h"

namespace dohle::resources {

// Adds these parts of the template to `pod_spec`, whose containers must all be the operator's own. The
// node's container must be the first. Local mode ignores them, because it runs no container images.
void ApplyPodTemplate(const ClusterContext& subject, Role role, k8s::Json& pod_spec);

// Returns a digest of these parts of the template, or an empty string if there are none.
// Pods record the digest, so the result for a template must never change between versions of the operator.
// For the same reason, it does not depend on the operator's default for the user ids.
std::string PodTemplateDigest(const ClusterContext& subject, Role role);

}  // namespace dohle::resources
