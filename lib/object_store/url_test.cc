#include "lib/object_store/url.h"

#include <gtest/gtest.h>

namespace dohle::object_store {
namespace {

TEST(ObjectStoreUrlTest, ParsesEachScheme) {
  EXPECT_EQ(ParseUrl("s3://acme/a/b/").value(), (Url{Scheme::kS3, "", "acme", "a/b/"}));
  EXPECT_EQ(ParseUrl("azure://acme/logs/a").value(), (Url{Scheme::kAzure, "acme", "logs", "a/"}));
  for (const char* text : {"s3://acme/a/b", "gs://acme", "azure://acme/logs", "file:///my files/x"})
    EXPECT_EQ(ParseUrl(text).value().ToString(), text);
  for (const char* text :
       {"", "acme", "s3://", "s3:///a", "s3://a//b", "s3://a/../b", "s3://id:key@a", "gs://a?b",
        "azure://acme", "azure://a.b/c", "file://relative", "file:///", "file:///a\nb"})
    EXPECT_FALSE(ParseUrl(text).ok()) << text;
}

TEST(ObjectStoreUrlTest, NormalizesEndpoints) {
  EXPECT_EQ(ParseEndpoint("https://store.example:443/").value().ToString(), "https://store.example");
  for (const char* text : {"http://store:443/a/b", "http://[fd00:ec2::23]/v1", "https://[::1]:1"})
    EXPECT_EQ(ParseEndpoint(text).value().ToString(), text);
  for (const char* text :
       {"store", "ftp://a", "http://", "http://a:", "http://a:65536", "http://u:p@a", "http://a/?b"})
    EXPECT_FALSE(ParseEndpoint(text).ok()) << text;
}

}  // namespace
}  // namespace dohle::object_store
