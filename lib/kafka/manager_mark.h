// A ManagerMark shows clients that a resource of the operator manages a topic, a user or the cluster, and which
// state the operator enforces there. `dohle` uses it to refuse the changes that the operator would undo.
//
// The operator stores each mark as an attachment (attachments.h), and brokers serve it as a view (registry_views.h)
// whose name is the attachment's key. Brokers do not enforce it. The functions are pure.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "lib/kafka/acl.h"
#include "lib/kafka/registry_views.h"

namespace dohle::kafka {

struct ManagerMark {
  // The keys of `fields`. A name that ends with a slash is a prefix, and a flag has an empty value.
  static constexpr char kSetting[] = "setting/";  // A setting of a topic, or a default of the brokers.
  // The operator adds replicas to partitions that have fewer.
  static constexpr char kReplicas[] = "replicas";
  static constexpr char kKeepsDeleted[] = "keeps-deleted";  // The operator would not create the topic again.
  static constexpr char kAcl[] = "acl/";                    // See AclField().
  static constexpr char kQuota[] = "quota/";
  static constexpr char kPassword[] = "password";  // The operator sets the user's SCRAM credential.
  static constexpr char kBroker[] = "broker/";     // A broker's id follows. The value is kDrained or empty.
  static constexpr char kDrained[] = "drained";
  static constexpr char kBalances[] = "balances";    // The operator moves replicas to even out the load.
  static constexpr char kThrottles[] = "throttles";  // The cluster-wide throttle that the operator has set.
  // The feature levels will rise after an upgrade.
  static constexpr char kRaisesFeatures[] = "raises-features";
  // The operator raises a lower min.insync.replicas to this.
  static constexpr char kMinInSync[] = "min-in-sync";
  // The operator requests and cancels the promotions of mirrors as spec.link.promote says.
  static constexpr char kPromotes[] = "promotes";
  // The other fields did not fit, so a reader must assume that the operator undoes every change.
  static constexpr char kTruncated[] = "truncated";

  std::string kind = {};  // It is "Topic", "User" or "Cluster".
  std::string ns = {};
  std::string name = {};
  std::string file = {};  // The manifest's file in local mode, if it is known.
  bool local = false;     // True if the operator runs without Kubernetes.
  std::map<std::string, std::string> fields = {};

  // Returns whether the operator has set the field `key`, or may have set it because the mark is truncated.
  bool MayHave(const std::string& key) const { return fields.contains(key) || fields.contains(kTruncated); }

  bool operator==(const ManagerMark&) const = default;
};

// Returns the key of the field for an ACL of the mark's user.
std::string AclField(const Acl& acl);

// Returns ASCII text that fits into an attachment. If the fields are too large, kTruncated replaces them.
std::string FormatMark(const ManagerMark& mark);
// Accepts any text, and ignores malformed lines.
ManagerMark ParseMark(std::string_view text);

}  // namespace dohle::kafka
