#include "operator/reconcile/decide/certificates/authority_update.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/decide/certificates/listener_hosts.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {
namespace {

constexpr PerAuthority<std::string_view> kReplaceAnnotations = {resources::kReplaceClusterCaAnnotation,
                                                                resources::kReplaceClientsCaAnnotation};

// Returns true if clients verify the brokers with the cluster CA, or present certificates from the clients CA.
bool ClientsDependOn(const api::ClusterSpec& spec, size_t which) {
  if (which == kClusterCa) return PresentsIssuedCertificate(spec);
  return std::ranges::any_of(spec.listeners, [](const api::Listener& listener) {
    return listener.tls && listener.authentication &&
           (listener.authentication->type == api::AuthenticationType::kTls ||
            listener.authentication->type == api::AuthenticationType::kCustom);
  });
}

AuthorityFacts FactsOfAuthority(const ClusterResource& cluster, const Inventory& inventory, size_t which,
                                int64_t now_ms) {
  const api::Certificates& settings = cluster.spec.certificates;
  AuthorityFacts facts{.now_ms = now_ms, .renew_at_percent = settings.renew_at_percent};
  // Clients need their grace period at different steps. They must trust a new cluster CA before it starts to
  // sign. They must load their certificates from a new clients CA before the old one is removed.
  if (ClientsDependOn(cluster.spec, which)) {
    (which == kClusterCa ? facts.grace_before_switch_ms : facts.grace_before_finish_ms) =
        int64_t{settings.client_grace_seconds} * 1000;
  }
  const std::optional<StatusOr<pki::Identity>>& provided = inventory.provided[which];
  facts.named = provided.has_value();
  if (provided && provided->ok() && (*provided)->certificate().ValidAt(now_ms)) facts.provided = &**provided;
  facts.request = cluster.meta.Annotation(kReplaceAnnotations[which]);
  return facts;
}

StatusOr<pki::Identity> CreateOwnAuthority(const ClusterResource& cluster, size_t which, int64_t now_ms) {
  // Some clients look an issuer up only by its name, so an authority and its successor have different names.
  const std::string common_name = fmt::format("{} {}", kAuthorityNames[which], now_ms);
  return pki::CreateAuthority(InternalSubject(common_name, cluster.meta.name), now_ms,
                              int64_t{SettingsOfAuthority(cluster.spec, which).validity_seconds} * 1000);
}

StatusOr<Authority> FirstAuthority(const ClusterResource& cluster, const Inventory& inventory, size_t which,
                                   int64_t now_ms) {
  // Existing authorities may only be replaced in steps, because running nodes and clients trust them.
  DOHLE_CHECK(!inventory.authorities.has_value());
  const std::optional<StatusOr<pki::Identity>>& provided = inventory.provided[which];
  Authority authority;
  DOHLE_ASSIGN_OR_RETURN(authority.current,
                         provided ? *provided : CreateOwnAuthority(cluster, which, now_ms));
  authority.current_named = provided.has_value();
  authority.request = cluster.meta.Annotation(kReplaceAnnotations[which]);
  return authority;
}

void DescribeAuthorityStep(const AuthorityStep& step, std::string_view title,
                           std::vector<ResourceEvent>* events) {
  if (step.action == AuthorityStep::Action::kBegin) {
    events->push_back({false, "ReplacingAuthority",
                       fmt::format("Starting to replace the {}, because {}.", title, step.reason)});
  } else if (step.action == AuthorityStep::Action::kCancel) {
    events->push_back(
        {false, "ReplacementCancelled",
         fmt::format("The replacement of the {} is cancelled, because {}.", title, step.reason)});
  } else if (step.action == AuthorityStep::Action::kSwitch) {
    events->push_back(
        {step.forced, "AuthoritySwitched",
         fmt::format("The new {} signs from now on, because {}.{}", title, step.reason,
                     step.forced ? " Clients cannot connect until they load the new Secrets." : "")});
  } else if (step.action == AuthorityStep::Action::kFinish) {
    events->push_back({false, "AuthorityReplaced",
                       fmt::format("The old {} is no longer trusted, because {}.", title, step.reason)});
  }
}

void DescribeRepair(const ClusterResource& cluster, Inventory::Source source,
                    std::vector<ResourceEvent>* events) {
  const std::string secret = resources::AuthoritiesSecretName(cluster.meta.name.name);
  const bool had_authorities = std::ranges::any_of(cluster.status.certificates, [](const auto& entry) {
    return entry.name == kAuthorityNames[kClusterCa];
  });
  if (source == Inventory::Source::kMemory) {
    events->push_back(
        {true, "AuthoritiesRestored",
         fmt::format("The Secret {} was deleted or damaged, and the operator has restored it. To "
                     "replace an authority, set the annotation {} or {}.",
                     secret, kReplaceAnnotations[kClusterCa], kReplaceAnnotations[kClientsCa])});
  } else if (source == Inventory::Source::kNodeFiles ||
             (source == Inventory::Source::kNone && had_authorities)) {
    events->push_back(
        {true, "AuthoritiesLost",
         fmt::format("The Secret {} was deleted, so the operator replaces the authorities that it "
                     "had created. Clients must load the Secret {} and their own Secrets again.",
                     secret, resources::CaBundleSecretName(cluster.meta.name.name))});
  }
}

Status AdvanceAuthority(const ClusterResource& cluster, const Inventory& inventory, size_t which,
                        AuthorityFacts facts, AuthorityUpdate* update) {
  // The longest sequence is Cancel, Begin, Switch and Finish. Only an authority that is due as soon as it has
  // been created could need more, and the next pass then continues.
  constexpr int kMaxSteps = 4;
  Authority& authority = update->authorities[which];
  for (int i = 0; i < kMaxSteps; ++i) {
    const bool cannot_renew = which == kClusterCa && !authority.has_key();
    facts.certificates_expire_ms = cannot_renew ? inventory.nodes.ExpiryMs() : INT64_MAX;
    AuthorityStep step = PlanAuthorityStep(authority, facts);
    if (step.action == AuthorityStep::Action::kNone) {
      update->waits[which] = std::move(step);
      break;
    }
    std::optional<pki::Identity> created;
    if (step.action == AuthorityStep::Action::kBegin && !facts.named) {
      DOHLE_ASSIGN_OR_RETURN(created, CreateOwnAuthority(cluster, which, facts.now_ms));
    }
    TakeAuthorityStep(step.action, facts, std::move(created), &authority);
    DescribeAuthorityStep(step, kAuthorityTitles[which], &update->events);
    // The nodes were observed before this step, so the next step must wait for a new observation.
    if (step.action != AuthorityStep::Action::kStartGrace) facts.obstacle = kNotObservedYet;
  }
  return OkStatus();
}

}  // namespace

StatusOr<AuthorityUpdate> UpdateAuthorities(const ClusterResource& cluster, const Inventory& inventory,
                                            const std::string& obstacle, int64_t now_ms) {
  DOHLE_CHECK(inventory.frozen.ok());
  AuthorityUpdate update;
  DescribeRepair(cluster, inventory.source, &update.events);
  for (const size_t which : {kClusterCa, kClientsCa}) {
    if (inventory.authorities) {
      update.authorities[which] = (*inventory.authorities)[which];
    } else {
      DOHLE_ASSIGN_OR_RETURN(update.authorities[which], FirstAuthority(cluster, inventory, which, now_ms));
    }
    AuthorityFacts facts = FactsOfAuthority(cluster, inventory, which, now_ms);
    facts.obstacle = obstacle;
    DOHLE_RETURN_IF_ERROR(AdvanceAuthority(cluster, inventory, which, std::move(facts), &update));
  }
  return update;
}

}  // namespace dohle::reconcile
