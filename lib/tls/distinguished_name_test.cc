#include "lib/tls/distinguished_name.h"

#include <gtest/gtest.h>

#include <utility>

#include "absl/strings/escaping.h"

namespace dohle::tls {
namespace {

// The expected texts were printed by X500Principal.getName() of Java 17.
TEST(DistinguishedNameTest, EqualsTheFormOfJava) {
  const std::pair<const char*, const char*> names[] = {
      {"3059310b3009060355040613024445310e300c060355040813055374617465310d300b06035504071304546f776e310c300a0"
       "60355040a13034f7267310d300b060355040b1304556e6974310e300c06035504031305616c696365",
       R"(CN=alice,OU=Unit,O=Org,L=Town,ST=State,C=DE)"},
      {"3032311a3018060355040a0c1156c3b667656c20227822203c793e3b207a3114301206035504030c0b206dc3bc6c6c6572233"
       "120",
       R"(CN=\ müller\#1\ ,O=Vögel \"x\" \<y\>\; z)"},
      {"3033310e300c06035504031305613d622c63310a300806035504051301373115301306092a864886f70d01090116066140622"
       "e6465",
       R"(1.2.840.113549.1.9.1=#16066140622e6465,2.5.4.5=#130137,CN=a\=b\,c)"},
      {"3045310d300b06035504091304526f616431173015060a0992268993f22c64011916076578616d706c65311b3008060355040"
       "3130161300f060a0992268993f22c640101130162",
       R"(CN=a+UID=b,DC=example,STREET=Road)"},
      {"300e310c300a06035504030c03610062", R"(CN=a\00b)"},
      {"300d310b3009060355040303020007", R"(CN=#03020007)"},
      {"3000", R"()"},
  };
  for (const auto& [hex, text] : names)
    EXPECT_EQ(JavaDistinguishedName(absl::HexStringToBytes(hex)).value_or("<invalid>"), text);
}

// Java 17 reads the bytes of a BMPString as UTF-8, which loses letters. Different names must stay different.
TEST(DistinguishedNameTest, DecodesBmpStrings) {
  EXPECT_EQ(*JavaDistinguishedName(absl::HexStringToBytes("300f310d300b06035504031e0400e40062")), "CN=äb");
}

TEST(DistinguishedNameTest, RejectsInvalidEncodings) {
  EXPECT_FALSE(JavaDistinguishedName("").ok());
  EXPECT_FALSE(JavaDistinguishedName("\x30\x05\x31").ok());
}

}  // namespace
}  // namespace dohle::tls
