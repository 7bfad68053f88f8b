#include "operator/resources/link_config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/decode.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/pod_settings.h"

namespace dohle::resources {
namespace {

// `fields` continues the object spec.link after its address.
api::Decoded<api::ClusterSpec> DecodeLinked(const std::string& fields) {
  return api::DecodeClusterSpec(
      k8s::ReadJson(R"({"spec":{"link":{"bootstrapServers":"old:9093")" + fields + "}}}"));
}

std::string RestartsBetween(const api::ClusterSpec& before, const api::ClusterSpec& after) {
  const k8s::ObjectMeta meta;
  const Options options;
  return *ChangesSince(k8s::WriteJson(PodSettings({meta, before, options}, {}, {})),
                       PodSettings({meta, after, options}, {}, {}));
}

TEST(LinkConfigTest, RefusesMistakes) {
  using ::testing::HasSubstr;
  const auto errors = [](const std::string& fields) { return api::ToString(DecodeLinked(fields).errors); };
  EXPECT_EQ(errors(R"(,"topics":["a","b.*"],"throttle":"5M")"), "");
  EXPECT_THAT(errors(R"(,"topics":["a","*"])"), HasSubstr("spec.link.topics[1] is not a usable"));
  EXPECT_THAT(errors(R"x(,"promote":["a)|(.*","b"])x"), HasSubstr("spec.link.promote[0]"));
  EXPECT_THAT(errors(R"(,"groups":[""])"), HasSubstr("it is empty"));
  EXPECT_THAT(errors(R"(,"authentication":{"type":"Plain","secretName":"s"})"), HasSubstr("encryption"));
  EXPECT_THAT(errors(R"(,"tls":{"caSecretName":"a\nb"})"), HasSubstr("must be the name of a Secret"));
  EXPECT_THAT(errors(R"(},"config":{"dohle.link.topics":".*")"), HasSubstr("Use spec.link instead"));
}

TEST(LinkConfigTest, OnlyTheDynamicSettingsSelectAnything) {
  const api::ClusterSpec spec = DecodeLinked(R"(,"topics":["a","b"],"groups":[],"throttle":"5M")").value;
  EXPECT_EQ(LiveConfig(spec),
            (ConfigValues{{"dohle.link.topics", "(?:a)|(?:b)"}, {"dohle.link.throttled.rate", "5000000"}}));
  EXPECT_EQ(LinkProperties(spec).at("dohle.link.topics"), "");
  EXPECT_EQ(LinkProperties(spec).at("dohle.link.groups"), "");
  EXPECT_EQ(LiveConfig(DecodeLinked("").value).at("dohle.link.topics"), ".*");
}

TEST(LinkConfigTest, OnlyTheConnectionNeedsARestart) {
  const api::ClusterSpec plain = DecodeLinked("").value, encrypted = DecodeLinked(R"(,"tls":{})").value;
  EXPECT_EQ(RestartsBetween(plain, DecodeLinked(R"(,"topics":["a"],"promote":["a"],"throttle":1)").value),
            "");
  EXPECT_EQ(RestartsBetween({}, plain), "link.bootstrapServers");
  EXPECT_EQ(RestartsBetween(plain, {}), "link");
  EXPECT_EQ(RestartsBetween(plain, encrypted), "link.tls");
  EXPECT_EQ(RestartsBetween(encrypted, plain), "link.tls");
  const k8s::ObjectMeta meta;
  const Options options;
  EXPECT_NE(PropertiesMapName({meta, plain, options}), PropertiesMapName({meta, encrypted, options}));
}

}  // namespace
}  // namespace dohle::resources
