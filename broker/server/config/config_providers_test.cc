#include "broker/server/config/config_providers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/server/config/config_sources.h"
#include "lib/base/check.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::server {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr std::string_view kPassword = "listener.name.a.ssl.key.password";

class ConfigProvidersTest : public ::testing::Test {
 protected:
  ConfigProvidersTest() {
    for (const std::string directory : {"/secrets", "/secrets2"}) {
      DOHLE_CHECK(files_.CreateDirectories(directory).ok());
      DOHLE_CHECK(files_.WriteFileAtomically(directory + "/p", "a=hunter2\nloop=${env:APP_A}\nn=7\n").ok());
    }
    sources_.file_system = &files_;
    sources_.environment = {{"APP_A", "swordfish"}, {"NOT_APP_A", "private"}};
    sources_.file_text =
        "config.providers=file,dir,env,open\n"
        "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"
        "config.providers.file.param.allowed.paths=/other, /secrets/\n"
        "config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"
        "config.providers.dir.param.allowed.paths=/secrets\n"
        "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"
        "config.providers.env.param.allowlist.pattern=APP_.*\n"
        "config.providers.open.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n";
  }

  // Returns the resolved value of a static setting, or the error.
  std::string Static(const std::string& value, const std::string& key = "ssl.key.password") {
    sources_.overrides = {{key, value}};
    const StatusOr<LoadedConfig> loaded = LoadConfigSources(sources_);
    return loaded.ok() ? loaded->static_values.at(key) : std::string(Message(loaded.status()));
  }

  // Returns the resolved value of a dynamic setting, or the error.
  std::string Dynamic(std::string_view value, std::string_view key = kPassword) {
    const auto providers = LoadConfigSources(sources_)->providers;
    if (!providers->NeedsResolution(key, value)) return std::string(value);
    const StatusOr<std::string> resolved = providers->ResolveDynamic(files_, key, value, declared_);
    return resolved.ok() ? *resolved : std::string(Message(resolved.status()));
  }

  env::SimWorld world_{1};
  env::FileSystem& files_ = world_.AddNode("node").env().file_system;
  ConfigSources sources_;
  ConfigMap declared_;
};

TEST_F(ConfigProvidersTest, ReplacesEveryPlaceholderOnce) {
  EXPECT_THAT(LoadConfigSources(sources_)->warnings, ::testing::IsEmpty());
  EXPECT_EQ(Static("<${file:/secrets/p:a}|${env:APP_A}|${open::NOT_APP_A}>"), "<hunter2|swordfish|private>");
  EXPECT_EQ(Static("${dir:/secrets:p}"), "a=hunter2\nloop=${env:APP_A}\nn=7\n");
  EXPECT_EQ(Static("${file://secrets/./p:loop}"), "${env:APP_A}");
  EXPECT_EQ(Static("${file:/secrets/p:n}", "node.id"), "7");
  EXPECT_EQ(Static("${vault:a:b}${x}${env:APP_A}${env:"), "${vault:a:b}${x}swordfish${env:");
}

TEST_F(ConfigProvidersTest, RefusesWhatIsMissingOrNotAllowed) {
  using std::string_literals::operator""s;
  for (const std::string& value :
       {"${file:/secrets2/p:a}"s, "${file:/secrets/../secrets2/p:a}"s, "${file:secrets/p:a}"s,
        "${file:/secrets/p:b}"s, "${file:/secrets/q:a}"s, "${file:a}"s, "${dir:/secrets:../secrets2/p}"s,
        "${dir:/secrets/..\0:p}"s, "${dir:/secrets2:p}"s, "${env:NOT_APP_A}"s, "${env:APP_B}"s,
        "${env:x:APP_A}"s}) {
    EXPECT_THAT(Static(value), HasSubstr("cannot be resolved")) << value;
    sources_.overrides.clear();
    EXPECT_THAT(Dynamic(value), HasSubstr("cannot be resolved")) << value;
  }
}

TEST_F(ConfigProvidersTest, RefusesInvalidProviders) {
  EXPECT_THAT(Static("com.example.Vault", "config.providers.file.class"), HasSubstr("cannot be loaded"));
  EXPECT_THAT(Static("vault", "config.providers"), HasSubstr("config.providers.vault.class must be"));
  EXPECT_THAT(Static("/a", "config.providers.dir.param.allowed.path"), HasSubstr("is unknown"));
  EXPECT_THAT(Static("a", "config.providers.dir.param.allowed.paths"), HasSubstr("absolute paths"));
  EXPECT_THAT(Static("(", "config.providers.env.param.allowlist.pattern"), HasSubstr("regular expression"));
}

TEST_F(ConfigProvidersTest, ErrorsDoNotQuoteResolvedValues) {
  for (const std::string key : {"num.partitions", "listeners", "process.roles", "authorizer.class.name",
                                "inter.broker.listener.name"}) {
    const std::string error = Static("${env:APP_A}", key);
    EXPECT_THAT(error, HasSubstr("--override " + key));
    EXPECT_THAT(error, Not(::testing::ContainsRegex("swordfish|SWORDFISH")));
  }
}

TEST_F(ConfigProvidersTest, DynamicSettingsCannotRevealSecrets) {
  EXPECT_EQ(Dynamic("${env:APP_A}"), "swordfish");
  EXPECT_EQ(Dynamic("${file:/secrets/p:a}"), "hunter2");
  EXPECT_EQ(Dynamic("pa${s:s}word"), "pa${s:s}word");
  EXPECT_EQ(Dynamic("${env:APP_A}", "listener.name.a.plain.sasl.jaas.config"),
            Dynamic("${env:APP_A}", "ssl.key.password"));
  EXPECT_THAT(Dynamic("${env:APP_A}", "listener.name.a.ssl.keystore.location"), HasSubstr("only if it is"));
  EXPECT_THAT(Dynamic("MII${env:APP_A}"), HasSubstr("the whole value"));
  EXPECT_THAT(Dynamic("${env:APP_A}${env:APP_A}"), HasSubstr("the whole value"));
  EXPECT_THAT(Dynamic("${open:APP_A}"), HasSubstr("allowlist.pattern"));
  EXPECT_THAT(Dynamic("${own:APP_A}"), HasSubstr("static configuration"));
}

TEST_F(ConfigProvidersTest, DynamicProvidersStayWithinTheStaticAllowlists) {
  const std::string package = "org.apache.kafka.common.config.provider.";
  declared_ = {{"config.providers", "f,e,open"},
               {"config.providers.f.class", package + "FileConfigProvider"},
               {"config.providers.f.param.allowed.paths", "/"},
               {"config.providers.e.class", package + "EnvVarConfigProvider"},
               {"config.providers.open.class", package + "EnvVarConfigProvider"},
               {"config.providers.open.param.allowlist.pattern", ".*"}};
  EXPECT_EQ(Dynamic("${f:/secrets/p:a}"), "hunter2");
  EXPECT_EQ(Dynamic("${e:APP_A}"), "swordfish");
  EXPECT_THAT(Dynamic("${f:/secrets2/p:a}"), HasSubstr("static configuration"));
  EXPECT_THAT(Dynamic("${f:/secrets/../secrets2/p:a}"), HasSubstr("static configuration"));
  EXPECT_THAT(Dynamic("${e:NOT_APP_A}"), HasSubstr("does not match"));
  EXPECT_THAT(Dynamic("${open:NOT_APP_A}"), HasSubstr("limits it with"));
  declared_["config.providers.f.param.allowed.paths"] = "/other";
  EXPECT_THAT(Dynamic("${f:/secrets/p:a}"), HasSubstr("not in allowed.paths"));
  // The provider `dir` allows this path, but the static provider of files does not.
  declared_["config.providers.f.class"] = package + "DirectoryConfigProvider";
  EXPECT_THAT(Dynamic("${f:/other:p}"), HasSubstr("static configuration"));
}

}  // namespace
}  // namespace dohle::server
