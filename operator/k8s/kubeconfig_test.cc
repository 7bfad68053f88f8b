#include "operator/k8s/kubeconfig.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/env/sim/sim_world.h"

namespace dohle::k8s {
namespace {

using ::testing::HasSubstr;

constexpr char kTwoContexts[] = R"(
apiVersion: v1
kind: Config
current-context: here
contexts:
- name: here
  context: {cluster: c1, user: u1, namespace: kafka}
- name: there
  context: {cluster: c2, user: u2}
- name: nobody
  context: {cluster: c2}
clusters:
- name: c1
  cluster: {server: "https://10.0.0.1:6443", certificate-authority-data: UEVN, tls-server-name: kube}
- name: c2
  cluster: {server: "https://example.org/k8s/c-1", insecure-skip-tls-verify: true}
users:
- name: u1
  user: {client-certificate: certs/me.crt, client-key: /keys/me.key}
- name: u2
  user: {token: abc, tokenFile: token}
)";

class KubeconfigTest : public ::testing::Test {
 protected:
  void SetUp() override {
    for (const char* directory : {"/home/me/.kube/certs", "/keys"}) {
      ASSERT_TRUE(files_.CreateDirectories(directory).ok());
    }
    ASSERT_TRUE(files_.WriteFileAtomically("/home/me/.kube/certs/me.crt", "CERT").ok());
    ASSERT_TRUE(files_.WriteFileAtomically("/keys/me.key", "KEY").ok());
  }
  StatusOr<ServerAccess> Read(const std::string& text, const std::string& context = "") {
    EXPECT_TRUE(files_.WriteFileAtomically(kPath, text).ok());
    return ReadKubeconfig(files_, kPath, context);
  }
  // Replaces `what` with `by` in kTwoContexts, and returns the message of the resulting error.
  std::string Refusal(const std::string& what, const std::string& by) {
    std::string text = kTwoContexts;
    const size_t at = text.find(what);
    EXPECT_NE(at, std::string::npos) << what;
    const StatusOr<ServerAccess> access = Read(text.replace(at, what.size(), by));
    EXPECT_FALSE(access.ok()) << by;
    return std::string(Message(access.status()));
  }

  static constexpr char kPath[] = "/home/me/.kube/config";
  env::SimWorld world_{1};
  env::FileSystem& files_ = world_.AddNode("node").env().file_system;
};

TEST_F(KubeconfigTest, ReadsTheCurrentContext) {
  const StatusOr<ServerAccess> access = Read(kTwoContexts);
  ASSERT_TRUE(access.ok()) << access.status();
  EXPECT_EQ(access->server, "https://10.0.0.1:6443");
  EXPECT_EQ(access->ca, "PEM");
  EXPECT_EQ(access->tls_server_name, "kube");
  EXPECT_EQ(access->client_certificate, "CERT");
  EXPECT_EQ(access->client_key, "KEY");
  EXPECT_EQ(access->ns, "kafka");
  EXPECT_FALSE(access->skip_verification);
}

TEST_F(KubeconfigTest, ReadsAnotherContext) {
  StatusOr<ServerAccess> access = Read(kTwoContexts, "there");
  ASSERT_TRUE(access.ok()) << access.status();
  EXPECT_EQ(access->server, "https://example.org/k8s/c-1");
  EXPECT_TRUE(access->skip_verification);
  EXPECT_EQ(access->token, "abc");
  EXPECT_EQ(access->token_file, "/home/me/.kube/token");
  access = Read(kTwoContexts, "nobody");
  ASSERT_TRUE(access.ok()) << access.status();
  EXPECT_EQ(access->token, "");
}

TEST_F(KubeconfigTest, SaysWhatIsWrong) {
  EXPECT_EQ(ReadKubeconfig(files_, "/none").status().code(), StatusCode::kNotFound);
  EXPECT_THAT(std::string(Message(Read("").status())),
              HasSubstr("/home/me/.kube/config: the file is not a kubeconfig"));
  EXPECT_THAT(std::string(Message(Read("{a: [").status())), HasSubstr("/home/me/.kube/config: "));
  EXPECT_THAT(std::string(Message(Read("{}").status())), HasSubstr("current-context"));
  EXPECT_THAT(std::string(Message(Read(kTwoContexts, "x").status())), HasSubstr("no context \"x\""));
  EXPECT_THAT(Refusal("cluster: c1", "cluster: c9"), HasSubstr("no cluster \"c9\""));
  EXPECT_THAT(Refusal("user: u1", "user: u9"), HasSubstr("no user \"u9\""));
  EXPECT_THAT(Refusal("https://10", "10"), HasSubstr("must be an https:// URL"));
  EXPECT_THAT(Refusal("UEVN", "'!'"), HasSubstr("certificate-authority-data is not valid base64"));
  EXPECT_THAT(Refusal(", client-key: /keys/me.key", ""), HasSubstr("a client-certificate and a client-key"));
  EXPECT_THAT(Refusal("certs/me.crt", "certs/none.crt"), HasSubstr("/home/me/.kube/certs/none.crt"));
  EXPECT_THAT(Refusal("client-certificate: certs/me.crt", "exec: {command: aws}"),
              HasSubstr("has \"exec\", which is not supported"));
  EXPECT_THAT(Refusal("tls-server-name: kube", "insecure-skip-tls-verify: true"),
              HasSubstr("cannot both be set"));
  EXPECT_THAT(Refusal("tls-server-name: kube", "insecure-skip-tls-verify: perhaps"),
              HasSubstr("bad conversion"));
}

// The output of `aws eks update-kubeconfig`, with some fields that other providers use.
constexpr char kWithPlugin[] = R"(
current-context: eks
contexts:
- name: eks
  context: {cluster: c, user: u, namespace: kafka}
clusters:
- name: c
  cluster: {server: "https://eks.example", certificate-authority-data: UEVN}
users:
- name: u
  user:
    exec:
      apiVersion: client.authentication.k8s.io/v1beta1
      command: aws
      args: [--region, eu-west-1, eks, get-token]
      env: [{name: AWS_PROFILE, value: kafka}]
      installHint: Install it.
      interactiveMode: IfAvailable
      provideClusterInfo: true
)";

class PluginTest : public KubeconfigTest {
 protected:
  // Reads the kubeconfig `text` with a fake plugin whose output or error is `printed`.
  StatusOr<ServerAccess> ReadWithPlugin(const std::string& text, StatusOr<std::string> printed,
                                        bool terminal = false) {
    EXPECT_TRUE(files_.WriteFileAtomically(kPath, text).ok());
    PluginHost host;
    host.terminal = terminal;
    host.run_program = [this, printed = std::move(printed)](const env::CommandSpec& invocation) {
      asked_.push_back(invocation);
      return printed;
    };
    return ReadKubeconfig(files_, kPath, "", host);
  }
  static std::string With(const std::string& what, const std::string& by) {
    std::string text = kWithPlugin;
    const size_t at = text.find(what);
    EXPECT_NE(at, std::string::npos) << what;
    return text.replace(at, what.size(), by);
  }
  static std::string Credential(const std::string& status) {
    return R"({"apiVersion": "client.authentication.k8s.io/v1beta1", "kind": "ExecCredential", "status": )" +
           status + "}";
  }

  std::vector<env::CommandSpec> asked_;
};

TEST_F(PluginTest, ProvidesToken) {
  const StatusOr<ServerAccess> access = ReadWithPlugin(kWithPlugin, Credential(R"({"token": "t"})"));
  ASSERT_TRUE(access.ok()) << access.status();
  EXPECT_EQ(access->token, "t");
  EXPECT_EQ(access->server, "https://eks.example");
  ASSERT_EQ(asked_.size(), 1U);
  EXPECT_EQ(asked_[0].argv, (std::vector<std::string>{"aws", "--region", "eu-west-1", "eks", "get-token"}));
  EXPECT_FALSE(asked_[0].inherit_stdin);
  const auto& environment = asked_[0].environment;
  ASSERT_EQ(environment.size(), 2U);
  EXPECT_EQ(environment[0], (std::pair<std::string, std::string>("AWS_PROFILE", "kafka")));
  EXPECT_EQ(environment[1].first, "KUBERNETES_EXEC_INFO");
  EXPECT_EQ(
      environment[1].second,
      R"({"apiVersion":"client.authentication.k8s.io/v1beta1","kind":"ExecCredential","spec":{"cluster":)"
      R"({"certificate-authority-data":"UEVN","server":"https://eks.example"},"interactive":false}})");
}

TEST_F(PluginTest, ProvidesCertificateAndMayPromptUser) {
  const std::string status = R"({"clientCertificateData": "CERT", "clientKeyData": "KEY"})";
  const StatusOr<ServerAccess> access =
      ReadWithPlugin(With("command: aws", "command: bin/me"), Credential(status), true);
  ASSERT_TRUE(access.ok()) << access.status();
  EXPECT_EQ(access->client_certificate, "CERT");
  EXPECT_EQ(access->client_key, "KEY");
  ASSERT_EQ(asked_.size(), 1U);
  EXPECT_EQ(asked_[0].argv[0], "/home/me/.kube/bin/me")
      << "A relative path starts at the kubeconfig's directory.";
  EXPECT_TRUE(asked_[0].inherit_stdin);
  ASSERT_TRUE(ReadWithPlugin(With("IfAvailable", "Never"), Credential(status), true).ok());
  EXPECT_FALSE(asked_[1].inherit_stdin);
}

TEST_F(PluginTest, IsNotRunIfUserHasToken) {
  const StatusOr<ServerAccess> access = ReadWithPlugin(With("    exec:", "    token: mine\n    exec:"), "");
  ASSERT_TRUE(access.ok()) << access.status();
  EXPECT_EQ(access->token, "mine");
  EXPECT_TRUE(asked_.empty());
}

TEST_F(PluginTest, SaysWhatIsWrong) {
  const auto refusal = [this](const std::string& text, StatusOr<std::string> printed) {
    return std::string(Message(ReadWithPlugin(text, std::move(printed)).status()));
  };
  EXPECT_THAT(refusal(kWithPlugin, MakeStatus(StatusCode::kNotFound, "cannot run aws")),
              HasSubstr("/home/me/.kube/config: cannot run aws\nInstall it."));
  EXPECT_THAT(refusal(kWithPlugin, InvalidArgumentError("aws has failed")),
              HasSubstr("config: aws has failed"));
  EXPECT_THAT(refusal(kWithPlugin, "Unable to locate credentials"),
              HasSubstr("aws did not return an ExecCredential"));
  EXPECT_THAT(refusal(kWithPlugin, Credential("{}")), HasSubstr("neither a token nor a certificate"));
  EXPECT_THAT(refusal(With("v1beta1", "v1alpha1"), ""), HasSubstr("Regenerate the kubeconfig"));
  EXPECT_THAT(refusal(With("IfAvailable", "Always"), ""), HasSubstr("is not a terminal"));
  EXPECT_THAT(refusal(With("command: aws", "x: y"), ""), HasSubstr("exec section has no command"));
}

// KubeconfigNamespace() serves commands that delegate to kubectl, which runs the plugin itself.
TEST_F(PluginTest, IsNotRunToReadNamespace) {
  ASSERT_TRUE(files_.WriteFileAtomically(kPath, kWithPlugin).ok());
  EXPECT_EQ(KubeconfigNamespace(files_, kPath).value_or("none"), "kafka");
  EXPECT_THAT(std::string(Message(KubeconfigNamespace(files_, kPath, "x").status())),
              HasSubstr("config: the file has no context \"x\""));
  EXPECT_FALSE(ReadKubeconfig(files_, kPath).ok());
}

TEST_F(KubeconfigTest, MergesAListOfFiles) {
  ASSERT_TRUE(files_.WriteFileAtomically(kPath, kTwoContexts).ok());
  ASSERT_TRUE(files_.WriteFileAtomically("/keys/empty", "").ok());
  constexpr char kFirst[] = R"(
current-context: mixed
contexts: [{name: mixed, context: {cluster: c1, user: u1, namespace: first}}]
clusters: [{name: c1, cluster: {server: "https://first", certificate-authority: me.key}}]
)";
  ASSERT_TRUE(files_.WriteFileAtomically("/keys/first", kFirst).ok());
  const std::string list = std::string("/missing::/keys/empty:/keys/first:") + kPath;
  const StatusOr<ServerAccess> access = ReadKubeconfig(files_, list);
  ASSERT_TRUE(access.ok()) << access.status();
  EXPECT_EQ(access->server, "https://first");
  EXPECT_EQ(access->ca, "KEY");
  EXPECT_EQ(access->client_certificate, "CERT");
  EXPECT_EQ(KubeconfigNamespace(files_, list).value_or(""), "first");
  EXPECT_EQ(KubeconfigNamespace(files_, list, "here").value_or(""), "kafka");
  EXPECT_TRUE(absl::IsNotFound(ReadKubeconfig(files_, "/missing:/keys/empty").status()));
}

TEST(KubeconfigPathTest, OptionTakesPrecedenceOverVariable) {
  EXPECT_EQ(KubeconfigPath("a", "b", "/home/c"), "a");
  EXPECT_EQ(KubeconfigPath("", "b", "/home/c"), "b");
  EXPECT_EQ(KubeconfigPath("", "", "/home/c"), "/home/c/.kube/config");
}

}  // namespace
}  // namespace dohle::k8s
