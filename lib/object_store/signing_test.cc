#include "lib/object_store/signing.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dohle::object_store {
namespace {

// The examples are from "Signature Calculations for the Authorization Header" in Amazon's S3 API reference.
std::string SignAmazonExample(std::string path, HttpRequest request) {
  request.target = {true, "examplebucket.s3.amazonaws.com", path};
  request.headers.emplace("x-amz-content-sha256",
                          "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
  Authorize({.url = {Scheme::kS3}, .region = "us-east-1"},
            {.secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", .key_id = "AKIAIOSFODNN7EXAMPLE"},
            absl::FromCivil(absl::CivilDay(2013, 5, 24), absl::UTCTimeZone()), request);
  return request.headers["authorization"];
}

TEST(ObjectStoreSigningTest, MatchesAmazonsExamples) {
  EXPECT_EQ(SignAmazonExample("/test.txt", {.headers = {{"range", "bytes=0-9"}}}),
            "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, "
            "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, "
            "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  const Fields put = {
      {"date", "Fri, 24 May 2013 00:00:00 GMT"},
      {"x-amz-storage-class", "REDUCED_REDUNDANCY"},
      {"x-amz-content-sha256", "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072"}};
  EXPECT_THAT(SignAmazonExample("/test%24file.text", {.method = "PUT", .headers = put}),
              ::testing::EndsWith("98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
  EXPECT_THAT(SignAmazonExample("/", {.query = {{"lifecycle", ""}}}),
              ::testing::EndsWith("fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"));
  EXPECT_THAT(SignAmazonExample("/", {.query = {{"prefix", "J"}, {"max-keys", "2"}}}),
              ::testing::EndsWith("34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}

// The example is from Microsoft's "Authorize with Shared Key".
TEST(ObjectStoreSigningTest, MatchesMicrosoftsExample) {
  const HttpRequest request{
      .target = {.path = "/mycontainer"},
      .query = {{"restype", "container"}, {"comp", "metadata"}, {"timeout", "20"}},
      .headers = {{"x-ms-date", "Fri, 26 Jun 2015 23:39:12 GMT"}, {"x-ms-version", "2015-02-21"}}};
  EXPECT_EQ(AzureStringToSign("myaccount", request),
            "GET\n\n\n\n\n\n\n\n\n\n\n\nx-ms-date:Fri, 26 Jun 2015 23:39:12 GMT\nx-ms-version:2015-02-21\n"
            "/myaccount/mycontainer\ncomp:metadata\nrestype:container\ntimeout:20");
}

}  // namespace
}  // namespace dohle::object_store
