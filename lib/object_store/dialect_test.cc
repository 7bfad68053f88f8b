#include "lib/object_store/dialect.h"

#include <gtest/gtest.h>

namespace dohle::object_store {
namespace {

Bucket BucketOf(const Options& options) { return LocateBucket(*ParseUrl(options.url), options).value(); }

HttpResponse ErrorResponse(int status, std::string code) {
  return {status, {}, "<Error><Code>" + code + "</Code></Error>"};
}

TEST(ObjectStoreDialectTest, AddressesTheClouds) {
  const auto address = [](const Options& options) {
    return DeleteRequest(BucketOf(options), "k").target.ToString();
  };
  EXPECT_EQ(address({.url = "s3://b/p"}), "https://b.s3.us-east-1.amazonaws.com/p/k");
  EXPECT_EQ(address({.url = "s3://a.b", .environment = {{"AWS_REGION", "cn-north-1"}}}),
            "https://s3.cn-north-1.amazonaws.com.cn/a.b/k");
  EXPECT_EQ(address({.url = "gs://b/p"}), "https://storage.googleapis.com/b/p/k");
  EXPECT_EQ(address({.url = "azure://a/c/p"}), "https://a.blob.core.windows.net/c/p/k");
  EXPECT_EQ(ListRequest(BucketOf({.url = "s3://b/p"}), "", "").target.path, "/");
}

TEST(ObjectStoreDialectTest, SendsChecksumsAndEncryptionKeys) {
  const auto headers = [](std::string url) {
    return CreateRequest(BucketOf({.url = url, .kms_key = "key"}), "k", {.bytes = "123456789"}).headers;
  };
  // The check value of CRC-32C is 0xE3069283.
  EXPECT_EQ(headers("s3://b")["x-amz-checksum-crc32c"], "4waSgw==");
  EXPECT_EQ(headers("gs://b")["x-goog-hash"], "crc32c=4waSgw==");
  EXPECT_EQ(headers("gs://b")["x-goog-encryption-kms-key-name"], "key");
  EXPECT_EQ(headers("azure://a/c")["x-ms-encryption-scope"], "key");
  EXPECT_FALSE(LocateBucket({Scheme::kS3}, {.kms_key = "key\r\nx-amz-acl:public-read"}).ok());
}

TEST(ObjectStoreDialectTest, ClassifiesErrors) {
  const auto get = [](int status, std::string code) {
    return ParseGetResponse(ErrorResponse(status, code), 0, 1).status().code();
  };
  EXPECT_EQ(get(404, "NoSuchKey"), StatusCode::kNotFound);
  EXPECT_EQ(get(404, ""), StatusCode::kFailedPrecondition);
  EXPECT_EQ(get(301, "PermanentRedirect"), StatusCode::kFailedPrecondition);
  EXPECT_EQ(get(400, "ExpiredToken"), StatusCode::kPermissionDenied);
  EXPECT_EQ(get(403, "RequestTimeTooSkewed"), StatusCode::kUnavailable);
  EXPECT_EQ(get(503, "SlowDown"), StatusCode::kUnavailable);
  EXPECT_EQ(ParseCreateResponse(ErrorResponse(409, "ConditionalRequestConflict")).code(),
            StatusCode::kUnavailable);
  EXPECT_FALSE(ParseCreateResponse({200, {}, "<html/>"}).ok());
  EXPECT_FALSE(ParseDeleteResponse(ErrorResponse(404, "NoSuchBucket")).ok());
}

TEST(ObjectStoreDialectTest, AcceptsOnlyTheRequestedRange) {
  const auto accepted = [](std::string range, std::string body) {
    return ParseGetResponse({206, {{"content-range", range}}, body}, 2, 3).ok();
  };
  EXPECT_TRUE(accepted("bytes 2-4/9", "234"));
  EXPECT_TRUE(accepted("bytes 2-3/4", "23"));
  EXPECT_FALSE(accepted("bytes 2-3/9", "23"));
  EXPECT_FALSE(accepted("bytes 2-4/9", "23"));
  EXPECT_FALSE(accepted("bytes 0-2/9", "012"));
  EXPECT_FALSE(accepted("bytes 2-5/6", "2345"));
  EXPECT_FALSE(ParseGetResponse({200, {{"etag", "e"}, {"content-length", "3"}}, "012"}, 2, 3).ok());
}

TEST(ObjectStoreDialectTest, NeverTakesAPartialListingForAWholeOne) {
  const auto parse = [](std::string xml) {
    return ParseListResponse(BucketOf({.url = "s3://b/p"}),
                             {200, {}, "<ListBucketResult>" + xml + "</ListBucketResult>"}, "", "same");
  };
  const std::string last = "<IsTruncated>false</IsTruncated>";
  EXPECT_TRUE(
      parse(last + "<Contents><Key>p/folder/</Key><Size>0</Size></Contents>").value().objects.empty());
  EXPECT_FALSE(parse("").ok());
  EXPECT_FALSE(parse(last + "<Contents>").ok());
  EXPECT_FALSE(parse(last + "<Contents><Key>other/k</Key><Size>1</Size></Contents>").ok());
  EXPECT_FALSE(parse("<IsTruncated>true</IsTruncated>").ok());
  EXPECT_FALSE(parse("<NextContinuationToken>same</NextContinuationToken>").ok());
  EXPECT_FALSE(ParseListResponse(BucketOf({.url = "azure://a/c"}), {200, {}, "<html/>"}, "", "").ok());
}

}  // namespace
}  // namespace dohle::object_store
