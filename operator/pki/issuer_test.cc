#include "operator/pki/issuer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/tls/key_store.h"
#include "lib/tls/session.h"
#include "lib/tls/testing/test_certificates.h"

namespace dohle::pki {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using tls::kDayMs;
using tls::kTestNowMs;

class IssuerTest : public testing::Test {
 protected:
  Identity Leaf(Usage usage, int64_t validity_ms = 90 * kDayMs) const {
    return *Issue(authority_, {{"node", {"shop", "kafka"}, "dohle.dev"}, usage, {}, kTestNowMs, validity_ms});
  }
  std::shared_ptr<const tls::Context> ContextOf(const Identity& identity) const {
    return *tls::Context::Create(
        {.identity = *tls::ParseKeyStore(identity.key_pem + ToPem(identity.chain), {}),
         .trusted = {authority_.certificate().der},
         .client_auth = tls::ClientAuth::kRequired});
  }

  const Identity authority_ = *CreateAuthority({"root"}, kTestNowMs, 365 * kDayMs);
};

TEST_F(IssuerTest, ACertificateSurvivesItsEncodings) {
  const Identity issued = *Issue(authority_, {{"node", {"shop", "kafka"}, "dohle.dev"},
                                              Usage::kServer,
                                              {"*.shop.svc", "10.0.0.1", CanonicalHost("[fd00::1]")},
                                              kTestNowMs,
                                              kDayMs,
                                              {"urn:example:1"}});
  const Identity parsed = *ParseIdentity(ToPem(issued.chain), issued.key_pem);
  EXPECT_TRUE(parsed == issued);
  EXPECT_EQ(parsed.certificate().subject, "CN=node,OU=shop,OU=kafka,O=dohle.dev");
  EXPECT_THAT(parsed.certificate().hosts, ElementsAre("*.shop.svc", "10.0.0.1", "fd00:0:0:0:0:0:0:1"));
  EXPECT_THAT(parsed.certificate().uris, ElementsAre("urn:example:1"));
  EXPECT_TRUE(NamesHost(parsed.certificate(), "a.shop.svc"));
  EXPECT_FALSE(NamesHost(parsed.certificate(), "a.b.shop.svc"));
  EXPECT_FALSE(NamesHost(parsed.certificate(), "shop.svc"));
  const StatusOr<tls::Identity> store = tls::ParseKeyStore(*ToPkcs12(issued, "node", "secret"), {"secret"});
  ASSERT_TRUE(store.ok()) << store.status();
  EXPECT_THAT(store->chain, ElementsAre(issued.certificate().der));
}

TEST_F(IssuerTest, AClientCertificateCannotServe) {
  const auto client = ContextOf(Leaf(Usage::kClient)), server = ContextOf(Leaf(Usage::kServer));
  EXPECT_TRUE(tls::Session::TryHandshake(*client, *server, kTestNowMs).ok());
  EXPECT_FALSE(tls::Session::TryHandshake(*client, *client, kTestNowMs).ok());
  EXPECT_FALSE(tls::Session::TryHandshake(*server, *server, kTestNowMs).ok());
}

TEST_F(IssuerTest, RecognizesTheIssuerByItsKey) {
  const Identity namesake = *CreateAuthority({"root"}, kTestNowMs, kDayMs);
  EXPECT_TRUE(IsIssuedBy(Leaf(Usage::kClient).certificate(), authority_.certificate()));
  EXPECT_FALSE(IsIssuedBy(Leaf(Usage::kClient).certificate(), namesake.certificate()));
  EXPECT_THAT(Message(ParseIdentity(ToPem(authority_.chain), namesake.key_pem).status()),
              HasSubstr("does not belong"));
}

TEST_F(IssuerTest, SignsWithAnIntermediateAuthority) {
  const tls::Identity root = tls::NewAuthority("root");
  const tls::Identity middle = tls::Issue({.common_name = "middle", .authority = true}, &root);
  const Identity authority =
      *ParseIdentity(tls::CertificatePem(middle) + tls::CertificatePem(root), tls::KeyPem(middle));
  EXPECT_TRUE(CheckAuthority(authority, kTestNowMs).ok());
  EXPECT_EQ(
      Issue(authority, {.subject = {"alice"}, .now_ms = kTestNowMs, .validity_ms = kDayMs})->chain.size(),
      2u);
  EXPECT_THAT(Message(CheckAuthority(Leaf(Usage::kServer), kTestNowMs)), HasSubstr("CA:TRUE"));
  EXPECT_THAT(Message(CheckAuthority(authority, kTestNowMs + 400 * kDayMs)), HasSubstr("expired"));
}

TEST_F(IssuerTest, RenewsOnlyIfThatHelps) {
  const auto due = [&](const Identity& leaf, int64_t validity_days, int64_t day) {
    return IsDueForRenewal(leaf.certificate(), authority_.certificate(), validity_days * kDayMs, 50,
                           kTestNowMs + day * kDayMs);
  };
  const Identity leaf = Leaf(Usage::kClient), limited = Leaf(Usage::kClient, 1000 * kDayMs);
  EXPECT_FALSE(due(leaf, 90, 44));
  EXPECT_TRUE(due(leaf, 90, 45));
  EXPECT_TRUE(due(leaf, 30, 0));
  EXPECT_TRUE(due(leaf, 90, -1));
  EXPECT_EQ(limited.certificate().not_after_ms, authority_.certificate().not_after_ms);
  EXPECT_FALSE(due(limited, 1000, 364));
}

TEST_F(IssuerTest, RejectsNamesThatDoNotFit) {
  for (const char* host : {"", "a_b.example", "a..b", "a,DNS:b", "a.*.b", "-a", "a b"})
    EXPECT_EQ(CanonicalHost(host), "") << host;
  EXPECT_EQ(CanonicalHost("Kafka.Example.COM."), "kafka.example.com");
  EXPECT_FALSE(Issue(authority_, {.subject = {std::string(65, 'a')}, .now_ms = kTestNowMs}).ok());
}

}  // namespace
}  // namespace dohle::pki
