#include "cli/security/user_commands.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "cli/configs/admin_calls.h"
#include "cli/configs/propagation.h"
#include "cli/managed/managed_changes.h"
#include "cli/security/token_commands.h"
#include "lib/kafka/client/security_admin.h"
#include "lib/kafka/scram.h"
#include "lib/sasl/scram_messages.h"

namespace dohle::cli {
namespace {

using kafka::ScramMechanism;
using kafka::client::ScramChange;
using kafka::client::ScramIterations;
using kafka::client::SecurityAdmin;
using ScramUsers = std::map<std::string, ScramIterations>;

StatusOr<ScramUsers> ReadScramUsers(Session& session) {
  return QueryAdmin(session, "list the users", &SecurityAdmin::DescribeScramUsers);
}

Table CredentialTable(const ScramUsers& users) {
  Table table{{"user", "mechanism", "iterations"}};
  for (const auto& [user, credentials] : users) {
    for (const auto& [mechanism, iterations] : credentials)
      table.rows.push_back({user, ScramMechanismName(mechanism), iterations});
  }
  return table;
}

// Returns the user's credentials. With --mechanism, it returns only that credential, which has 0 iterations if
// it does not exist.
StatusOr<ScramIterations> SelectedCredentials(const Invocation& invocation, Session& session) {
  const auto mechanism = kafka::ScramMechanismNamed(absl::AsciiStrToUpper(invocation.Value("--mechanism")));
  if (invocation.Has("--mechanism") && !mechanism)
    return absl::InvalidArgumentError("--mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512.");
  DOHLE_ASSIGN_OR_RETURN(ScramUsers users, ReadScramUsers(session));
  ScramIterations& credentials = users[invocation.arguments[0]];
  if (mechanism) return ScramIterations{{*mechanism, credentials[*mechanism]}};
  return credentials;
}

// Kafka accepts only one change for each user in a request.
Status ChangeCredential(Session& session, const ScramChange& change) {
  const std::string action =
      fmt::format("{} the {} password of {}", change.iterations == 0 ? "delete" : "set",
                  ScramMechanismName(change.mechanism), change.user);
  return RetryAction(session, action, [&](kafka::client::ClusterClient& client) {
    return session.Wait(SecurityAdmin(client).AlterScramUsers({change})).front();
  });
}

// Waits until the brokers report a credential with these iterations, or none if `iterations` is 0. Brokers do
// not reveal whether a password has changed.
void AwaitCredential(Session& session, const std::string& user, ScramMechanism mechanism,
                     int32_t iterations) {
  AwaitOnBrokers(session, [&](NodeId broker) -> StatusOr<bool> {
    DOHLE_ASSIGN_OR_RETURN(ScramUsers users,
                           QueryBroker(session, broker, &SecurityAdmin::DescribeScramUsers));
    return users[user][mechanism] == iterations;
  });
}

Status CheckPasswordChange(Session& session, const std::string& user) {
  DOHLE_ASSIGN_OR_RETURN(const auto mark, UserMark(session, user));
  if (!mark || !mark->MayHave(kafka::ManagerMark::kPassword)) return OkStatus();
  return RefuseManagedChange(*mark, "change or delete the password of the user " + user);
}

Status RunUserList(const Invocation&, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const ScramUsers users, ReadScramUsers(session));
  return session.Print(CredentialTable(users));
}

Status RunSetPassword(const Invocation& invocation, Session& session) {
  const std::string& user = invocation.arguments[0];
  DOHLE_ASSIGN_OR_RETURN(
      const int64_t requested,
      invocation.Integer("--iterations", 0, kafka::kMinScramIterations, kafka::kMaxScramIterations));
  DOHLE_ASSIGN_OR_RETURN(ScramIterations credentials, SelectedCredentials(invocation, session));
  if (credentials.empty()) credentials[ScramMechanism::kSha512] = 0;
  DOHLE_RETURN_IF_ERROR(CheckPasswordChange(session, user));
  DOHLE_ASSIGN_OR_RETURN(const std::string password, session.terminal().ReadSecret("New password: "));
  if (password.empty())
    return absl::InvalidArgumentError("The password is empty. Type it, or write it to standard input.");
  std::string mechanisms;
  for (auto& [mechanism, iterations] : credentials) {
    iterations = requested > 0
                     ? static_cast<int32_t>(requested)
                     : std::clamp(iterations, kafka::kMinScramIterations, kafka::kMaxScramIterations);
    DOHLE_RETURN_IF_ERROR(SetScramPassword(session, user, mechanism, password, iterations));
    mechanisms += fmt::format("{}{}", mechanisms.empty() ? "" : " and ", ScramMechanismName(mechanism));
  }
  return session.Done(fmt::format("Set the password of {} for {}.", user, mechanisms),
                      {{}, {{"credentials", CredentialTable({{user, credentials}})}}});
}

Status RunUserDelete(const Invocation& invocation, Session& session) {
  const std::string& user = invocation.arguments[0];
  DOHLE_ASSIGN_OR_RETURN(const ScramIterations credentials, SelectedCredentials(invocation, session));
  const std::string kind = invocation.Value("--mechanism", "SCRAM");
  if (credentials.empty() || credentials.begin()->second == 0) {
    return MakeStatus(StatusCode::kNotFound, "{} has no {} password. List the users with `{} user list`.",
                      user, kind, session.options().program);
  }
  const Table effect = CredentialTable({{user, credentials}});
  // The operator itself removes the other mechanism.
  if (credentials.contains(ScramMechanism::kSha512))
    DOHLE_RETURN_IF_ERROR(CheckPasswordChange(session, user));
  DOHLE_RETURN_IF_ERROR(session.Confirm(effect, "Delete these credentials?"));
  for (const auto& [mechanism, iterations] : credentials)
    DOHLE_RETURN_IF_ERROR(ChangeCredential(session, {user, mechanism}));
  AwaitCredential(session, user, credentials.rbegin()->first, 0);
  return session.Done(
      fmt::format("Deleted the {} password of {}. The user's ACLs, quotas and tokens remain.", kind, user),
      {{}, {{"deleted", effect}}});
}

}  // namespace

Status SetScramPassword(Session& session, const std::string& user, ScramMechanism mechanism,
                        const std::string& password, int32_t iterations) {
  DOHLE_RETURN_IF_ERROR(CheckPasswordChange(session, user));
  // The salt has the form that the brokers invent for unknown users, so it does not reveal that the user exists.
  const std::string salt = sasl::NewScramRandomText();
  DOHLE_RETURN_IF_ERROR(ChangeCredential(
      session, {user, mechanism, iterations, salt, SaltPassword(mechanism, password, salt, iterations)}));
  AwaitCredential(session, user, mechanism, iterations);
  return OkStatus();
}

Subject UserCommands() {
  Subject subject{
      "user",
      "Manages SCRAM passwords and delegation tokens.",
      {
          {"list", "", "Lists the users that have a SCRAM password.", RunUserList},
          {"set-password",
           "USER",
           "Creates a SCRAM user, or changes its password.",
           RunSetPassword,
           {{"--mechanism", "NAME",
             "Uses only SCRAM-SHA-256 or SCRAM-SHA-512. The default is every mechanism that the user has, or "
             "SCRAM-SHA-512 for a new user."},
            {"--iterations", "N",
             "Hashes the password 4096 to 16384 times. The default is the current number, or 4096."}},
           "The command prompts for the password, or reads it from the first line of standard input.\n\n  "
           "dohle user set-password alice < password.txt"},
          {"delete",
           "USER",
           "Deletes the SCRAM passwords of a user.",
           RunUserDelete,
           {{"--mechanism", "NAME", "Deletes only the password for SCRAM-SHA-256 or SCRAM-SHA-512."}}},
      }};
  for (CommandSpec& command : TokenCommands()) subject.commands.push_back(std::move(command));
  return subject;
}

}  // namespace dohle::cli
