// The forms of Apache Kafka's scripts that need several commands of dohle. They make every change through those
// commands, and therefore share their checks. The invocation has the script's own flags, and its arguments are the
// same flags in their order, as in "--topic=orders".
#pragma once

#include <string_view>

#include "cli/core/command_spec.h"
#include "cli/core/session.h"

namespace dohle::cli {

// Runs the command `name` of `subject`, which must exist, and returns its result. If `partial` is set, it also
// receives the result of a command that fails after it has printed one.
StatusOr<Report> RunStep(Session& session, const Subject& subject, std::string_view name,
                         const Invocation& invocation, Report* partial = nullptr);

Status ListEndpointsScript(const Invocation& invocation, Session& session);
Status DescribeFeaturesScript(const Invocation& invocation, Session& session);
Status ChangeFeaturesScript(const Invocation& invocation, Session& session);
Status DescribeConfigsScript(const Invocation& invocation, Session& session);
Status AlterConfigsScript(const Invocation& invocation, Session& session);
Status DescribeGroupsScript(const Invocation& invocation, Session& session);
Status ResetOffsetsScript(const Invocation& invocation, Session& session);

}  // namespace dohle::cli
