#include "broker/server/tls/listener_tls.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/env/sim/sim_world.h"
#include "lib/tls/testing/test_certificates.h"

namespace dohle::server {
namespace {

using ::testing::HasSubstr;

class ListenerTlsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    WriteKey(tls::Issue({"node"}, &old_authority_));
    Write("/trust", tls::CertificatePem(old_authority_));
    listener_ =
        *ListenerTls::Open(env_, registry_, {.listener = "SSL", .accepts = true, .connects = true}, Values());
  }

  EffectiveValues Values() const { return *EffectiveValues::Parse(settings_); }
  void Write(const std::string& path, const std::string& content) {
    ASSERT_TRUE(env_.file_system.WriteFileAtomically(path, content).ok());
  }
  void WriteKey(const tls::Identity& identity) {
    Write("/key", tls::KeyPem(identity) + tls::CertificatePem(identity));
  }
  void TrustBoth() {
    Write("/trust", tls::CertificatePem(old_authority_) + tls::CertificatePem(new_authority_));
  }
  // Returns whether the credentials have changed.
  bool Reload(ListenerTls::State state = ListenerTls::State::kInUse) {
    const std::shared_ptr<const Credentials> before = listener_->Current();
    listener_->Reload(Values(), state);
    return listener_->Current() != before;
  }
  std::string Rejection() const { return std::string(Message(listener_->Check(Values()))); }
  std::string Metrics() { return registry_.Collect(0); }

  env::SimWorld world_{1};
  env::Env& env_ = world_.AddNode("server").env();
  metrics::Registry registry_;
  const tls::Identity old_authority_ = tls::NewAuthority("old");
  const tls::Identity new_authority_ = tls::NewAuthority("new");
  ConfigMap settings_ = {{"ssl.keystore.location", "/key"},
                         {"ssl.truststore.location", "/trust"},
                         {"ssl.client.auth", "required"}};
  std::unique_ptr<ListenerTls> listener_;
};

TEST_F(ListenerTlsTest, ReportsAnInvalidFileOnceAndRecovers) {
  EXPECT_FALSE(Reload());
  Write("/key", "garbage");
  EXPECT_FALSE(Reload());
  EXPECT_FALSE(Reload());
  EXPECT_THAT(Metrics(), HasSubstr("dohle_tls_reloads_total{listener=\"SSL\",result=\"rejected\"} 1\n"));
  EXPECT_THAT(Metrics(), HasSubstr("dohle_tls_reload_failing{listener=\"SSL\"} 1\n"));
  WriteKey(tls::Issue({.common_name = "node", .not_after_ms = 1'800'000'000'000}, &old_authority_));
  EXPECT_TRUE(Reload());
  EXPECT_THAT(Metrics(), HasSubstr("dohle_tls_reload_failing{listener=\"SSL\"} 0\n"));
  EXPECT_EQ(listener_->Current()->key_store_expiry_ms, 1'800'000'000'000);
}

TEST_F(ListenerTlsTest, KeepsTheNamesUnlessChangesAreAllowed) {
  WriteKey(tls::Issue({"other", "DNS:other"}, &old_authority_));
  EXPECT_THAT(Rejection(), HasSubstr("ssl.allow.dn.changes"));
  settings_["ssl.allow.dn.changes"] = "true";
  EXPECT_THAT(Rejection(), HasSubstr("DNS:server"));
  settings_["ssl.allow.san.changes"] = "true";
  EXPECT_EQ(Rejection(), "");
  settings_.erase("ssl.truststore.location");
  EXPECT_THAT(Rejection(), HasSubstr("cannot be added to or removed from"));
}

TEST_F(ListenerTlsTest, WaitsUntilANewCertificateIsValid) {
  WriteKey(tls::Issue({.common_name = "node", .not_before_ms = tls::kTestNowMs + 60'000}, &old_authority_));
  EXPECT_FALSE(Reload());
  world_.RunFor(absl::Minutes(2));
  EXPECT_TRUE(Reload());
}

TEST_F(ListenerTlsTest, AnAuthorityMustBeTrustedWhileItIsUsed) {
  Write("/trust", tls::CertificatePem(new_authority_));
  EXPECT_THAT(Rejection(), HasSubstr("could no longer connect"));
  WriteKey(tls::Issue({"node"}, &new_authority_));
  EXPECT_FALSE(Reload());
  TrustBoth();
  EXPECT_TRUE(Reload());
  EXPECT_THAT(Metrics(), HasSubstr("dohle_tls_reload_failing{listener=\"SSL\"} 0\n"));
  Write("/trust", tls::CertificatePem(new_authority_));
  EXPECT_TRUE(Reload());
}

TEST_F(ListenerTlsTest, CanSkipTheStepsOfAReplacementIfThatIsAllowed) {
  settings_["dohle.ssl.allow.authority.changes"] = "true";
  Write("/trust", tls::CertificatePem(new_authority_));
  EXPECT_THAT(Rejection(), HasSubstr("could no longer connect"));
  const tls::Identity identity = tls::Issue({"node"}, &new_authority_);
  WriteKey(identity);
  EXPECT_TRUE(Reload());
  EXPECT_EQ(ListCertificates(*listener_->Current(), listener_->use()),
            "SSL keystore " + tls::Fingerprint(identity.chain.front()) + " key\nSSL truststore " +
                tls::Fingerprint(new_authority_.chain.front()) + " trust\n");
}

TEST_F(ListenerTlsTest, ReadsAKeyAndAChainFromADirectory) {
  const tls::Identity first = tls::Issue({"node"}, &old_authority_),
                      second = tls::Issue({"node"}, &old_authority_);
  ASSERT_TRUE(env_.file_system.CreateDirectories("/secret").ok());
  settings_["ssl.keystore.location"] = "/secret";
  Write("/secret/tls.crt", tls::CertificatePem(first));
  EXPECT_THAT(Rejection(), HasSubstr("tls.key"));
  Write("/secret/tls.key", tls::KeyPem(first));
  EXPECT_TRUE(Reload());
  Write("/secret/tls.crt", tls::CertificatePem(second));
  EXPECT_FALSE(Reload());
  Write("/secret/tls.key", tls::KeyPem(second));
  EXPECT_TRUE(Reload());
  EXPECT_EQ(listener_->Current()->key_store_fingerprints.front(), tls::Fingerprint(second.chain.front()));
}

TEST_F(ListenerTlsTest, ADamagedKeyStoreDoesNotDelayTheTrustStore) {
  Write("/key", "");
  TrustBoth();
  EXPECT_TRUE(Reload());
  EXPECT_THAT(Metrics(), HasSubstr("dohle_tls_reload_failing{listener=\"SSL\"} 1\n"));
}

TEST_F(ListenerTlsTest, ADamagedKeyStoreDoesNotDelayClientAuthentication) {
  settings_["ssl.client.auth"] = "none";
  EXPECT_TRUE(Reload());
  Write("/key", "");
  settings_["ssl.client.auth"] = "required";
  EXPECT_TRUE(Reload());
  EXPECT_EQ(listener_->Current()->context->client_auth(), tls::ClientAuth::kRequired);
}

TEST_F(ListenerTlsTest, AnExpiredCertificateCanBeReplaced) {
  world_.RunFor(absl::Hours(24 * 100));
  WriteKey(tls::Issue({.common_name = "node", .not_after_ms = 1'800'000'000'000}, &old_authority_));
  EXPECT_TRUE(Reload());
}

TEST_F(ListenerTlsTest, UnusedCredentialsCanBeReplacedByAnyOthers) {
  WriteKey(tls::Issue({"other"}, &new_authority_));
  Write("/trust", tls::CertificatePem(new_authority_));
  EXPECT_TRUE(Reload(ListenerTls::State::kUnused));
}

}  // namespace
}  // namespace dohle::server
