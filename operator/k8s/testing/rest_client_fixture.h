// A test fixture with a ScriptedServer and RestClients for it. They share the single executor of a PosixEnv.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <utility>

#include "lib/env/posix/posix_env.h"
#include "lib/env/run_and_wait.h"
#include "operator/k8s/rest_client.h"
#include "operator/k8s/testing/scripted_server.h"

namespace dohle::k8s::testing {

class RestClientFixture : public ::testing::Test {
 public:
  // These members are public, because the test bodies are free coroutines.
  std::unique_ptr<ScriptedServer> server;
  env::Env* env = nullptr;

  std::unique_ptr<RestClient> Connect(absl::Duration request_timeout = absl::Seconds(30)) const {
    ServerAccess access;
    access.server = server->url();
    access.token = "secret";
    RestClient::Options options;
    options.version = "1.2.3";
    options.request_timeout = request_timeout;
    auto client = RestClient::Open(access, options, *env);
    EXPECT_TRUE(client.ok()) << client.status();
    return std::move(*client);
  }

 protected:
  RestClientFixture() : posix_({.event_loops = 1, .io_threads = 1, .own_process = false}) {
    env = &posix_.env();
    server = std::make_unique<ScriptedServer>(*env);
    posix_.Start();
  }
  ~RestClientFixture() override { StopEnv(); }

  // Runs `body` to completion on the executor that owns the server and the client.
  void Run(env::Task<void> body) { env::RunAndWait(*env->executors[0], std::move(body)); }
  void StopEnv() {
    posix_.Stop();
    server.reset();
  }

 private:
  env::PosixEnv posix_;
};

}  // namespace dohle::k8s::testing
