#include "broker/container/adapter.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "broker/server/config/properties.h"

namespace dohle::container {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::Pair;

constexpr char kOwnFile[] = "/etc/dohle/server.properties";

struct Outcome {
  server::ConfigMap values;
  std::string errors;
  std::vector<std::string> scram_users;
  std::vector<std::string> warnings;
};

// A container of the image dohle-broker. A path in `files` that ends with a slash is a directory.
struct FakeContainer {
  void Mount(const std::string& path) {
    files[path + "/"];
    mount_info += fmt::format("3 1 8:1 /volumes/named/_data {} rw - ext4 /dev/sda rw\n", path);
  }

  StatusOr<std::vector<env::DirectoryEntry>> List(const std::string& path) const {
    const std::string prefix = path.ends_with('/') ? path : path + "/";
    std::vector<env::DirectoryEntry> entries;
    for (const auto& [name, text] : files) {
      if (!name.starts_with(prefix) || name == prefix) continue;
      const size_t end = name.find('/', prefix.size());
      entries.push_back({name.substr(0, end).substr(prefix.size()), end != std::string::npos});
    }
    if (entries.empty() && !files.contains(prefix)) return absl::NotFoundError(path);
    return entries;
  }

  Outcome Start() const {
    const auto read = [&](const std::string& path) -> StatusOr<std::string> {
      if (!files.contains(path)) return absl::NotFoundError(path);
      if (path == unreadable) return absl::PermissionDeniedError(path);
      return files.at(path);
    };
    const Adapted adapted = Adapt({variables,
                                   kOwnFile,
                                   {},
                                   {read, [&](const std::string& path) { return List(path); }},
                                   mount_info})
                                .value();
    Outcome outcome{server::ParseProperties(adapted.sources.file_text).value(), "", adapted.scram_users,
                    adapted.sources.warnings};
    for (const server::AddedSetting& setting : adapted.sources.settings)
      outcome.values[setting.key] = setting.value;
    for (const std::string& error : adapted.sources.errors) outcome.errors += error + "\n";
    return outcome;
  }

  server::Environment variables;
  server::ConfigMap files = {{kOwnFile, "log.dirs=/var/lib/dohle"},
                             {kImageDefaultsFile, "log.dirs=/var/lib/dohle"},
                             {kImageDirectoriesFile, "/etc\n/tmp\n/usr\n/var\n/var/lib\n/var/lib/dohle\n"}};
  std::string mount_info =
      fmt::format("2 1 8:1 /volumes/{:064}/_data /var/lib/dohle rw - ext4 /dev/sda rw\n", 7);
  std::string unreadable;
};

server::ConfigMap OutsideOfAnImage(const server::Environment& variables, const std::string& file = "") {
  return FakeContainer{variables, {{kOwnFile, file}}}.Start().values;
}

TEST(ContainerAdapter, TranslatesUnderscores) {
  EXPECT_THAT(OutsideOfAnImage({{"KAFKA_A_B__C___D", "1"}, {"PATH", "/"}, {"KAFKA_METRICS_PORT", "2"}}),
              ElementsAre(Pair("a.b_c-d", "1"), Pair("metrics.port", "2")));
  Outcome outcome = FakeContainer{
      {{"KAFKA_LISTENERS", "SASL://:1,SASL_SSL://:2"},
       {"KAFKA_LISTENER_NAME_SASL_SSL_CLIENT_AUTH", "none"},
       {"KAFKA_TLS_SASL_SSL_CLIENT_AUTH", "required"},
       {"KAFKA_LISTENER_NAME_SASL_SSL_SCRAM_SHA_256_SASL_JAAS_CONFIG",
        "entry"}}}.Start();
  EXPECT_EQ(outcome.errors, "");
  EXPECT_EQ(outcome.values["listener.name.sasl.ssl.client.auth"], "none");
  EXPECT_EQ(outcome.values["listener.name.sasl_ssl.ssl.client.auth"], "required");
  EXPECT_EQ(outcome.values["listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config"], "entry");
}

TEST(ContainerAdapter, LeavesAPodOfTheOperatorUnchanged) {
  FakeContainer pod{{{"KAFKA_HEAP_OPTS", "-Xmx1g"}}};
  for (const std::string service : {"KAFKA", "KAFKA_METRICS", "KAFKA_0_SSL", "KAFKA_ADVERTISED"}) {
    pod.variables[service + "_PORT"] = "tcp://192.0.2.1:9092";
    for (const char* suffix :
         {"_SERVICE_HOST", "_SERVICE_PORT", "_SERVICE_PORT_TCP_CLIENTS", "_PORT_9092_TCP",
          "_PORT_9092_TCP_ADDR", "_PORT_9092_TCP_PORT", "_PORT_53_UDP_PROTO"}) {
      pod.variables[service + suffix] = "x";
    }
  }
  for (const char* path : {"/etc/dohle", "/var/lib/dohle/data", "/tmp", "/data"}) pod.Mount(path);
  pod.files[kOwnFile] = "log.dirs=/var/lib/dohle/data/log";
  EXPECT_EQ(pod.Start().errors, "");
  EXPECT_THAT(pod.Start().values, ElementsAre(Pair("log.dirs", "/var/lib/dohle/data/log")));
}

TEST(ContainerAdapter, DerivesTheListenersExceptForAController) {
  const server::Environment variables = {{"KAFKA_ADVERTISED_LISTENERS", "A://host:1,B://[::1]:2"}};
  EXPECT_EQ(OutsideOfAnImage(variables, "listeners=A://:9")["listeners"], "A://0.0.0.0:1,B://0.0.0.0:2");
  EXPECT_EQ(OutsideOfAnImage(variables, "listeners=C://:8\ncontroller.listener.names=C")["listeners"],
            "C://:8");
}

TEST(ContainerAdapter, ChoosesTheClusterId) {
  EXPECT_EQ(OutsideOfAnImage({{"CLUSTER_ID", "a"}, {"KAFKA_KRAFT_CLUSTER_ID", "b"}})["dohle.cluster.id"],
            "a");
  EXPECT_EQ(OutsideOfAnImage({{"CLUSTER_ID", "a"}}, "dohle.cluster.id=b")["dohle.cluster.id"], "b");
  EXPECT_EQ(OutsideOfAnImage({{"KAFKA_PROCESS_ROLES", "broker"}})["dohle.cluster.id"],
            "5L6g3nShT-eMCtK--X86sw");
  EXPECT_THAT(OutsideOfAnImage({}), IsEmpty());
}

TEST(ContainerAdapter, NamesWhatItCannotHonour) {
  for (const char* name : {"KAFKA_ZOOKEEPER_CONNECT", "KAFKA_CREATE_TOPICS", "KAFKA_NODE_ID_COMMAND",
                           "KAFKA_ADVERTISED_HOST_NAME", "KAFKA_SSL_KEY_CREDENTIALS", "KAFKA_CLIENT_USERS",
                           "KAFKA_SASL_JAAS_CONFIG", "KAFKA_AUTHORISER_CLASS_NAME", "KAFKA_ENABLE_TLS",
                           "KAFKA_LISTENER_NAME_OTHER_SSL_CLIENT_AUTH"}) {
    EXPECT_THAT((FakeContainer{{{name, "x"}}}.Start().errors), HasSubstr(name));
  }
  FakeContainer container{.unreadable = "/mnt/shared/config/server.properties"};
  container.files[container.unreadable] = "";
  EXPECT_THAT(container.Start().errors, HasSubstr(container.unreadable));
}

TEST(ContainerAdapter, RefusesUnreadBrokerSettingsAmongTheSecrets) {
  FakeContainer container;
  container.files["/etc/kafka/secrets/client.properties"] = "security.protocol=SSL";
  EXPECT_EQ(container.Start().errors, "");
  container.files["/etc/kafka/secrets/broker.properties"] = "ssl.client.auth=required";
  EXPECT_THAT(container.Start().errors, HasSubstr("/etc/kafka/secrets/broker.properties"));
}

TEST(ContainerAdapter, NeverInventsAPassword) {
  const Outcome outcome = FakeContainer{
      {{"KAFKA_CFG_LISTENERS", "SASL_PLAINTEXT://:1"},
       {"KAFKA_CFG_INTER_BROKER_LISTENER_NAME", "SASL_PLAINTEXT"},
       {"KAFKA_CFG_SASL_ENABLED_MECHANISMS", "SCRAM-SHA-256"},
       {"KAFKA_CLIENT_USERS", "a"},
       {"KAFKA_CLIENT_PASSWORDS",
        "b"}}}.Start();
  EXPECT_THAT(outcome.errors, HasSubstr("KAFKA_INTER_BROKER_PASSWORD"));
  EXPECT_THAT(outcome.scram_users, ElementsAre(R"(SCRAM-SHA-256=[name="a",password="b"])"));
}

TEST(ContainerAdapter, DoesNotQuoteAPasswordThatStandsForAFileName) {
  const FakeContainer container{{{"KAFKA_SSL_KEY_CREDENTIALS", "walnut"}}};
  EXPECT_THAT(container.Start().errors, Not(HasSubstr("walnut")));
}

TEST(ContainerAdapter, ReportsAuthenticationOnAPlaintextListener) {
  for (const char* name :
       {"KAFKA_LISTENER_NAME_A_SSL_CLIENT_AUTH", "KAFKA_LISTENER_NAME_A_PLAIN_SASL_JAAS_CONFIG"}) {
    const auto start = [&](const char* protocols) {
      FakeContainer container{{{name, "required"}, {"KAFKA_LISTENERS", "A://:1,B://:2"}}};
      container.variables["KAFKA_LISTENER_SECURITY_PROTOCOL_MAP"] = protocols;
      container.Mount("/data");
      return container.Start();
    };
    EXPECT_THAT(start("A:PLAINTEXT,B:PLAINTEXT").errors, HasSubstr(name));
    EXPECT_THAT(start("A:PLAINTEXT,B:SASL_SSL").warnings, Contains(HasSubstr(name)));
    EXPECT_EQ(start("A:SASL_SSL,B:PLAINTEXT").errors, "");
    EXPECT_THAT(start("A:SASL_SSL,B:PLAINTEXT").warnings, IsEmpty());
  }
}

TEST(ContainerAdapter, AcceptsTheFilesOfProvidersAndOfASchemaRegistry) {
  FakeContainer pod;
  pod.files[kOwnFile] = "ssl.key.password=${file:/etc/kafka/kafka.properties:password}";
  pod.files["/etc/kafka/kafka.properties"] = "password=walnut";
  EXPECT_EQ(pod.Start().errors, "");
  FakeContainer container;
  container.files["/etc/kafka/registry.properties"] = "listeners=http://:1\nkafkastore.bootstrap.servers=a:2";
  EXPECT_EQ(container.Start().errors, "");
}

TEST(ContainerAdapter, FindsRecordsInASubdirectoryOfADataVolumeOnly) {
  FakeContainer container;
  container.Mount("/backup");
  container.files["/backup/logs/meta.properties"];
  EXPECT_THAT(container.Start().warnings, Contains(HasSubstr("not on a volume")));
  container.Mount("/kafka");
  container.files["/kafka/logs/meta.properties"];
  EXPECT_EQ(container.Start().values["log.dirs"], "/kafka/logs");
}

TEST(ContainerAdapter, TieredRecordsStayOnAVolume) {
  FakeContainer container;
  container.variables["KAFKA_DOHLE_OBJECT_STORAGE_URL"] = "file:///archive/shop";
  container.variables["KAFKA_DOHLE_OBJECT_STORAGE_CA_FILE"] = "/ca.pem";
  EXPECT_EQ(container.Start().errors, "");
  container.Mount("/var/lib/kafka/data");
  EXPECT_THAT(container.Start().errors, HasSubstr("tiered records"));
  container.Mount("/archive");
  EXPECT_EQ(container.Start().errors, "");
  EXPECT_EQ(container.Start().values["dohle.object.storage.ca.file"], "/ca.pem");
}

// The prefixes of variables, and the files, through which users configure Kafka's images.
constexpr const char* kChannels[] = {"KAFKA_",
                                     "KAFKA_CFG_",
                                     kOwnFile,
                                     "/mnt/shared/config/server.properties",
                                     "/opt/kafka/config/kraft/server.properties",
                                     "/etc/kafka/kafka.properties",
                                     "/bitnami/kafka/config/server.properties"};

// Returns the name of the variable or file.
std::string Give(FakeContainer& container, const std::string& channel, const std::string& key,
                 const std::string& value) {
  if (channel.starts_with('/')) {
    container.files[channel] += fmt::format("\n{}={}", key, value);
    return channel;
  }
  std::string name = channel + absl::AsciiStrToUpper(absl::StrReplaceAll(key, {{".", "_"}}));
  container.variables[name] = value;
  return name;
}

TEST(ContainerRule, EveryKeyArrivesThroughEveryChannel) {
  for (const kafka::ConfigKey& key : KeysOf(kafka::ConfigResource::kBroker)) {
    for (const char* channel : kChannels) {
      FakeContainer container;
      const std::string place = Give(container, channel, std::string(key.name), "wanted");
      ASSERT_EQ(container.Start().values[std::string(key.name)], "wanted") << place << " " << key.name;
    }
  }
}

TEST(ContainerRule, NoChannelHidesTheSecuritySettingOfAnother) {
  std::vector<std::string> channels(std::begin(kChannels), std::end(kChannels));
  channels.push_back("/mnt/shared/config/broker.properties");
  for (const char* key : {"authorizer.class.name", "ssl.client.auth", "listener.security.protocol.map"}) {
    for (const std::string& channel : channels) {
      for (const std::string& other : channels) {
        FakeContainer container;
        Give(container, other, "num.partitions", "3");
        const std::string place = Give(container, channel, key, "wanted");
        Outcome outcome = container.Start();
        if (outcome.values[key] != "wanted")
          ASSERT_THAT(outcome.errors, HasSubstr(place)) << key << " " << other;
      }
    }
  }
}

TEST(ContainerRule, EveryDroppedLetterOfASecurityVariableIsRefused) {
  for (const std::string key :
       {"authorizer.class.name", "ssl.client.auth", "listener.security.protocol.map"}) {
    for (size_t i = 0; i < key.size(); ++i) {
      FakeContainer container;
      const std::string place = Give(container, "KAFKA_", std::string(key).erase(i, 1), "wanted");
      EXPECT_THAT(container.Start().errors, HasSubstr(place));
    }
  }
}

TEST(ContainerRule, RecordsNeverMissAVolume) {
  for (const std::string volume :
       {"/var/lib/kafka/data", "/var/lib/kafka", "/bitnami", "/bitnami/kafka", "/tmp/kafka-logs",
        "/tmp/kraft-combined-logs", "/var/lib/dohle/data", "/kafka", "/data", "/kafka-1", "/data2"}) {
    for (const bool has_proc : {true, false}) {
      FakeContainer base;
      base.Mount(volume);
      if (!has_proc) base.mount_info.clear();
      SCOPED_TRACE(volume + "\n" + base.mount_info);
      EXPECT_EQ(base.Start().errors, "");
      EXPECT_TRUE(base.Start().values["log.dirs"].starts_with(volume));
      for (const char* key : {"log.dirs", "log.dir", "metadata.log.dir"}) {
        for (const char* channel : {"KAFKA_", "KAFKA_CFG_", "/mnt/shared/config/server.properties"}) {
          for (const std::string& path : {volume + "/x", std::string("/tmp/x"), volume + "/../../../../x"}) {
            FakeContainer container = base;
            Give(container, channel, key, path);
            EXPECT_EQ(container.Start().errors.empty(), path == volume + "/x") << key << "=" << path;
          }
        }
      }
    }
  }
}

TEST(ContainerAdapter, PrefersExistingRecordsAndDoesNotGuess) {
  FakeContainer container;
  for (const char* path : {"/var/lib/kafka/data", "/srv/old"}) container.Mount(path);
  container.files["/srv/old/meta.properties"];
  EXPECT_EQ(container.Start().values["log.dirs"], "/srv/old");
  container.files["/var/lib/kafka/data/meta.properties"];
  EXPECT_THAT(container.Start().errors, HasSubstr("/var/lib/kafka/data and /srv/old"));
}

}  // namespace
}  // namespace dohle::container
