// Decides whether the operator would undo a change of an object that has a mark. The functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/configs/settings.h"
#include "lib/kafka/manager_mark.h"

namespace dohle::cli {

// Returns the name of the first setting that the operator would change again, or "". `known` has the settings of a
// broker and the inherited ones of the topic, as far as they can be read.
std::string UndoneTopicSetting(const kafka::ManagerMark& mark, const std::vector<SettingChange>& changes,
                               const std::vector<Setting>& known);
// Does the same for the defaults of all brokers, or for a single broker if `broker_id` is not empty.
std::string UndoneBrokerSetting(const kafka::ManagerMark& mark, const std::string& broker_id,
                                const std::vector<SettingChange>& changes);

bool UndoesAclChange(const kafka::ManagerMark& mark, const kafka::Acl& acl, bool create);
// An absent value removes the quota.
bool UndoesQuotaChange(const kafka::ManagerMark& mark, const std::string& key, std::optional<double> value);

// Returns a sentence such as "The Topic shop/orders manages it.", and one that explains how to edit the resource.
std::string ManagerText(const kafka::ManagerMark& mark);

}  // namespace dohle::cli
