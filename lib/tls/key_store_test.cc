#include "lib/tls/key_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <iterator>

#include "lib/tls/testing/test_certificates.h"

namespace dohle::tls {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::UnorderedElementsAre;

std::string StoreFile(const std::string& name) {
  std::ifstream in("lib/tls/testdata/" + name, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

std::vector<std::string> Subjects(const std::vector<std::string>& certificates) {
  std::vector<std::string> subjects;
  for (const std::string& der : certificates) subjects.push_back(DescribeCertificate(der)->subject);
  return subjects;
}

std::string KeyStoreError(std::string_view content, const StorePasswords& passwords = {}) {
  return std::string(Message(ParseKeyStore(content, passwords).status()));
}

const std::pair<std::string, StorePasswords> kStores[] = {{"java.jks", {"störe-secret", "key-secret"}},
                                                          {"java.p12", {"store-secret", "key-secret"}},
                                                          {"legacy.p12", {"store-secret", std::nullopt}},
                                                          {"encrypted.pem", {std::nullopt, "key-secret"}}};

TEST(KeyStoreTest, ReadsTheKeyAndItsChainFromEveryFormat) {
  for (const auto& [name, passwords] : kStores) {
    const StatusOr<Identity> identity = ParseKeyStore(StoreFile(name), passwords);
    ASSERT_TRUE(identity.ok()) << name << ": " << identity.status();
    ASSERT_GE(identity->chain.size(), 2u) << name;
    EXPECT_THAT(Subjects({identity->chain[0], identity->chain[1]}),
                ElementsAre("CN=leaf", "CN=intermediate"));
    EXPECT_TRUE(Context::Create({.identity = *identity}).ok()) << name;
    EXPECT_THAT(DescribeCertificate(identity->chain[0])->alternative_names,
                ElementsAre("DNS:leaf", "IP Address:10.0.0.1"));
  }
}

TEST(KeyStoreTest, NamesTheWrongPassword) {
  for (const auto& [name, passwords] : kStores) {
    EXPECT_THAT(KeyStoreError(StoreFile(name), {passwords.store, "wrong"}), HasSubstr("ssl.key.password"))
        << name;
    if (!passwords.store) continue;
    EXPECT_THAT(KeyStoreError(StoreFile(name), {"wrong", passwords.key}), HasSubstr("password of the store"));
  }
}

TEST(KeyStoreTest, TrustsTheSameEntriesAsJava) {
  EXPECT_THAT(Subjects(*ParseTrustStore(StoreFile("java.jks"), std::nullopt)),
              UnorderedElementsAre("CN=root", "CN=leaf"));
  EXPECT_THAT(Subjects(*ParseTrustStore(StoreFile("java.p12"), "store-secret")),
              UnorderedElementsAre("CN=root", "CN=leaf"));
  EXPECT_THAT(Message(ParseTrustStore(StoreFile("java.p12"), std::nullopt).status()),
              HasSubstr("no password"));
}

TEST(KeyStoreTest, RejectsTruncatedFiles) {
  for (const char* name : {"java.jks", "java.p12"}) {
    const std::string content = StoreFile(name);
    for (size_t size = 0; size < content.size(); ++size)
      ASSERT_FALSE(ParseTrustStore(content.substr(0, size), std::nullopt).ok()) << name << " " << size;
  }
  const std::string pem = StoreFile("encrypted.pem");
  EXPECT_THAT(KeyStoreError(pem.substr(0, pem.size() - 50), {std::nullopt, "key-secret"}),
              HasSubstr("incomplete"));
}

TEST(KeyStoreTest, ReadsPemWithoutLineBreaksAndExplainsMistakes) {
  const Identity identity = Issue({"a"}, nullptr);
  std::string pem = CertificatePem(identity) + KeyPem(identity);
  std::ranges::replace(pem, '\n', ' ');
  EXPECT_TRUE(ParseKeyStore(pem, {}).value_or(Identity()) == identity);
  EXPECT_THAT(KeyStoreError(CertificatePem(identity)), HasSubstr("no private key"));
  EXPECT_THAT(KeyStoreError(KeyPem(identity)), HasSubstr("no certificate"));
  EXPECT_THAT(KeyStoreError(pem + KeyPem(identity)), HasSubstr("more than one private key"));
  const Identity mismatched{Issue({"a"}, nullptr).private_key, identity.chain};
  EXPECT_THAT(Message(Context::Create({.identity = mismatched}).status()), HasSubstr("does not belong"));
}

}  // namespace
}  // namespace dohle::tls
