// Session is what a running command uses to reach the cluster and the user. Its methods block, and only the
// main thread may call them. The Kafka client runs on the first executor, so a command passes its tasks to
// Wait():
//
//   DOHLE_ASSIGN_OR_RETURN(kafka::client::ClusterClient* client, session.Connect());
//   const auto listings = session.Wait(kafka::client::GroupAdmin(*client).ListGroups());
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cli/core/command_spec.h"
#include "cli/core/report.h"
#include "cli/core/target.h"
#include "cli/core/terminal.h"
#include "lib/env/env.h"
#include "lib/env/run_and_wait.h"
#include "lib/kafka/client/cluster_client.h"
#include "lib/kafka/health/health.h"

namespace dohle::cli {

struct SessionOptions {
  // The start of a command line that reaches the same cluster, for advice to the user.
  std::string program = "dohle";
  bool json = false;                           // True for -o json.
  bool yes = false;                            // True for --yes.
  absl::Duration timeout = absl::Seconds(30);  // Limits each request, and each call of Retry().
  bool await_broker = false;                   // If true, Connect() waits up to `timeout` for a broker.
  bool ignore_operator = false;                // True for --ignore-operator.
  // If this is set, it formats the results. It receives a Table as a report whose only table has no name.
  std::function<std::string(const Report&)> format = {};
  // If this is set, it replaces the API server that the flags select. Only simulations set it.
  k8s::Client* api = nullptr;
};

// Returns whether the code is kUnavailable or kDeadlineExceeded.
bool IsTransient(const Status& status);

class Session {
 public:
  // The references must outlive this object, and the executors of `env` must be running.
  Session(env::Env& env, Terminal& terminal, Target& target, SessionOptions options);
  ~Session();

  env::Env& env() { return env_; }
  Terminal& terminal() { return terminal_; }
  const SessionOptions& options() const { return options_; }

  // Opens the target on the first call, and again after a transient error, without contacting a broker.
  StatusOr<Access> Open();
  // Returns the resources of the target's Cluster, as Target::Api() does.
  StatusOr<ClusterApi> Api() { return target_.Api(); }
  // Returns the result of Target::ClientProperties().
  auto ClientProperties() const { return target_.ClientProperties(); }
  // Returns the client, which the session owns. The first call checks that a broker responds, and its
  // failure is final.
  StatusOr<kafka::client::ClusterClient*> Connect();

  // Returns the same client for tasks that may outlast the session. Connect() must have succeeded.
  std::shared_ptr<kafka::client::ClusterClient> SharedClient() const { return client_; }

  // Connects if necessary, and observes the cluster with all topics, or only with `topics` if that is not empty.
  StatusOr<kafka::health::Observation> Observe(std::vector<std::string> topics = {});
  // Describes how the cluster runs, for the advice of kafka::health::Assess().
  kafka::health::Deployment deployment();

  // Runs `task` on the client's executor, and returns its result.
  template <typename T>
  T Wait(env::Task<T> task) {
    return env::RunAndWait(*env_.executors[0], std::move(task));
  }
  // Calls `function` on the client's executor, and returns afterwards.
  void OnExecutor(const std::function<void()>& function);
  void Sleep(absl::Duration duration);

  // Connects if necessary, and sends one request as ClusterClient::Call() does. A coordinator is looked up
  // again for every call. The caller must check the error codes in the response.
  template <typename Response, typename Request>
  StatusOr<kafka::client::DecodedResponse<Response>> Call(kafka::client::Route route, Request request,
                                                          kafka::VersionRange versions = Request::kVersions) {
    DOHLE_ASSIGN_OR_RETURN(kafka::client::ClusterClient * client, Connect());
    ForgetCoordinator(route);
    return Wait(client->Call<Response>(std::move(route), std::move(request), versions));
  }

  // Repeats `attempt` with a backoff while its error is transient, and returns the last status. The attempt must
  // be safe to repeat. No attempt starts after the timeout, or after Connect() has failed.
  Status Retry(const std::function<Status()>& attempt);

  // Print a command's result to standard output. A command prints one result, unless it watches. Unlike
  // Redraw(), these and Done() ignore a closed pipe, so that the command keeps its own exit code.
  Status Print(const Table& table);
  Status Print(const Report& report);
  // Prints the outcome of a change, as `sentence` for people or as `report` in JSON.
  Status Done(std::string_view sentence, const Report& report);
  // Prints the next state of a watch. On a terminal, it replaces the previous state.
  Status Redraw(const Report& report);
  // Runs another command as a step of the current one, and stores its result instead of printing it. A Table
  // becomes a report whose only table has no name.
  Status Capture(const CommandSpec& command, const Invocation& invocation, Report& report);
  // Writes a line to standard error, with its control characters escaped.
  void Note(std::string_view sentence);

  // Shows the `effect` of a destructive command on standard error, and fails unless the user agrees. With
  // --yes, it still shows the effect, but succeeds without asking. Every question about a cluster must use this
  // method, which names that cluster.
  Status Confirm(const Table& effect, std::string_view question);

 private:
  Status MakeFirstContact();
  void ForgetCoordinator(const kafka::client::Route& route);
  Status WriteResult(std::string_view text);

  env::Env& env_;
  Terminal& terminal_;
  Target& target_;
  const SessionOptions options_;
  std::optional<StatusOr<Access>> access_;
  Report* captured_ = nullptr;  // It is set during Capture().
  Status first_contact_;
  std::shared_ptr<kafka::client::ClusterClient> client_;
};

}  // namespace dohle::cli
