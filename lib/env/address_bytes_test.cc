#include "lib/env/address_bytes.h"

#include <gtest/gtest.h>

namespace dohle::env {
namespace {

TEST(AddressBytesTest, ThereAndBack) {
  EXPECT_EQ(AddressBytes("127.0.0.1"), std::string("\x7f\0\0\1", 4));
  EXPECT_EQ(AddressBytes("::1"), std::string(15, '\0') + "\1");
  EXPECT_EQ(HostOfAddressBytes(AddressBytes("10.250.3.44")), "10.250.3.44");
  EXPECT_EQ(HostOfAddressBytes(AddressBytes("2001:db8::8:800:200c:417a")), "2001:db8:0:0:8:800:200c:417a");
  EXPECT_EQ(HostOfAddressBytes(AddressBytes("fe80::1%eth0")), "fe80:0:0:0:0:0:0:1");
  EXPECT_EQ(HostOfAddressBytes(AddressBytes("::ffff:1.2.3.4")), "0:0:0:0:0:ffff:102:304");
  EXPECT_EQ(HostOfAddressBytes(AddressBytes("1:2:3:4:5:6:7:8")), "1:2:3:4:5:6:7:8");
}

TEST(AddressBytesTest, HandlesInvalidAddresses) {
  const std::string nowhere(4, '\0');
  for (const char* wrong : {"", "broker-1", "1.2.3", "1.2.3.256", "1.2.3.4.5", "1:2", ":", ":::", "1::2::3",
                            "1:2:3:4:5:6:7:8:9", "12345::", "1:2:3:4:5:6:7:"}) {
    EXPECT_EQ(AddressBytes(wrong), nowhere) << wrong;
  }
  EXPECT_EQ(HostOfAddressBytes("abc"), "");
}

TEST(AddressRangeTest, ContainsTheAddressesOfItsFamilyWithItsPrefix) {
  const struct {
    const char *range, *inside, *outside;
  } cases[] = {{"10.0.0.0/8", "10.255.255.255", "11.0.0.0"},
               {"10.1.200.3/17", "10.1.128.0", "10.1.127.255"},
               {"010.0.0.1/32", "10.0.0.1", "10.0.0.0"},
               {"10.0.0.0/8", "::ffff:10.0.0.1", "::10.0.0.1"},
               {"0.0.0.0/0", "255.255.255.255", "::1"},
               {"::/0", "::1", "::ffff:10.0.0.1"},
               {"2001:DB8::/33", "2001:db8:7fff::1%eth0", "2001:db8:8000::"},
               {"[::1]/+128", "::1", "::"}};
  for (const auto& [text, inside, outside] : cases) {
    const StatusOr<AddressRange> range = AddressRange::Parse(text);
    ASSERT_TRUE(range.ok()) << text;
    EXPECT_TRUE(range->Contains(AddressBytes(inside))) << text;
    EXPECT_FALSE(range->Contains(AddressBytes(outside))) << text;
  }
  for (const char* wrong :
       {"", "/", "10.0.0.1", "::1", "10.0.0/8", "10.0.0.0/", "10.0.0.0/33", "10.0.0.0/008", "10.0.0.0/+8",
        "256.0.0.0/8", "10.0.0.0/8/8", "host/8", "::/129", "::/-1", "g::/8", "::ffff:10.0.0.0/104"}) {
    EXPECT_FALSE(AddressRange::Parse(wrong).ok()) << wrong;
  }
}

}  // namespace
}  // namespace dohle::env
