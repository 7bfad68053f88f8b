#include "cli/decode/schema.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"

namespace dohle::decode {
namespace {

using ::testing::HasSubstr;

// Returns the JSON for a payload in hexadecimal, or the error.
std::string DecodeHex(const SchemaSource& source, const std::string& hex) {
  const auto schema = Schema::Parse(source);
  if (!schema.ok()) return "invalid schema: " + std::string(Message(schema.status()));
  const auto json = (*schema)->Decode({absl::HexStringToBytes(absl::StrReplaceAll(hex, {{" ", ""}}))});
  return json.ok() ? *json : "error: " + std::string(Message(json.status()));
}

std::string AsAvro(std::string schema, const std::string& hex) { return DecodeHex({"AVRO", {schema}}, hex); }

std::string AsProtobuf(std::string declarations, const std::string& hex) {
  return DecodeHex({"PROTOBUF", {"syntax = \"proto2\"; package p; " + declarations}}, hex);
}

std::string AsJson(const std::string& text) {
  return DecodeHex({"JSON", {"{}"}}, absl::BytesToHexString(text));
}

std::string Times(int count, const std::string& text) {
  std::string all;
  for (int i = 0; i < count; ++i) all += text;
  return all;
}

TEST(AvroSchemaTest, ReadsBlocksUnionsAndDecimals) {
  EXPECT_EQ(AsAvro(R"({"type":"array","items":"int"})", "03 04 0201 02 06 00"), "[1,-1,3]");
  EXPECT_EQ(AsAvro(R"(["null","double"])", "02 000000000000f07f"), R"("Infinity")");
  EXPECT_EQ(AsAvro(R"(["int","float"])", "02 cdcccc3d"), R"({"float":0.1})");
  EXPECT_EQ(AsAvro(R"("bytes")", "0102"), R"("AQI=")");
  EXPECT_EQ(AsAvro(R"([{"type":"bytes","logicalType":"decimal","scale":3,"default":"\u0000"}])", "00 02 fb"),
            R"("-0.005")");
  EXPECT_EQ(AsAvro(R"({"type":"fixed","name":"F","size":2,"logicalType":"decimal"})", "0100"), R"("256")");
}

TEST(AvroSchemaTest, AcceptsARepeatedDefinitionOnlyIfItIsTheSame) {
  const std::string color = R"({"type":"enum","name":"a.Color","symbols":["RED"]})";
  EXPECT_EQ(DecodeHex({"AVRO", {color, color, R"("a.Color")"}}, "00"), R"("RED")");
  EXPECT_THAT(DecodeHex({"AVRO", {color, R"({"type":"fixed","name":"a.Color","size":1})"}}, "00"),
              HasSubstr("twice"));
}

TEST(AvroSchemaTest, RefusesHostileInput) {
  EXPECT_THAT(AsAvro(R"("string")", "01"), HasSubstr("exceeds"));
  EXPECT_EQ(AsAvro(R"("int")", "ffffffff0f"), "-2147483648");
  EXPECT_THAT(AsAvro(R"("int")", "8080808010"), HasSubstr("32 bits"));
  EXPECT_THAT(AsAvro(R"("int")", "0000"), HasSubstr("continues"));
  EXPECT_THAT(AsAvro(R"({"type":"enum","name":"E","symbols":["A"]})", "01"), HasSubstr("out of range"));
  EXPECT_THAT(AsAvro(R"({"type":"array","items":"null"})", "ffffffffffffffffff01 00"),
              HasSubstr("too large"));
  EXPECT_THAT(AsAvro(R"({"type":"record","name":"R","fields":[{"name":"r","type":"R"}]})", ""),
              HasSubstr("levels"));
  EXPECT_THAT(AsAvro(R"({"type":"fixed","name":"F","size":-1})", "00"), HasSubstr("invalid schema"));
  EXPECT_THAT(AsAvro(Times(100'000, "["), ""), HasSubstr("invalid schema"));
}

TEST(ProtobufSchemaTest, MergesMessagesAndKeepsUnknownFields) {
  const std::string schema = R"(import "absent.proto";
      message M { optional M m = 1; repeated sint32 n = 2; optional group G = 3 { optional bool b = 1; }
                  optional absent.Type t = 4; optional int32 i = 5; map<int32, string> names = 6; })";
  EXPECT_EQ(AsProtobuf(schema, "00 1001 0a02 2801 1202 0203 0a04 2802 1000"),
            R"({"m":{"n":[0],"i":2},"n":[-1,1,-2]})");
  EXPECT_EQ(AsProtobuf(schema, "00 1b 0801 1c 2201ff 3200 3807"),
            R"({"g":{"b":true},"t":"/w==","names":{"0":""},"7":7})");
}

TEST(ProtobufSchemaTest, ReadsAMapWhoseEntryIsSpelledOut) {
  EXPECT_EQ(AsProtobuf(R"(message M { repeated E e = 1;
      message E { option map_entry = true; optional string key = 1; optional bool value = 2; } })",
                       "00 0a05 0a0161 1001"),
            R"({"e":{"a":true}})");
}

TEST(ProtobufSchemaTest, RefusesHostileInput) {
  const std::string schema = "message M { optional google.protobuf.Any a = 1; repeated fixed64 n = 2; }";
  EXPECT_THAT(AsProtobuf(schema, "02 02"), HasSubstr("indexes"));
  EXPECT_THAT(AsProtobuf(schema, "00 0801"), HasSubstr("another type"));
  EXPECT_THAT(AsProtobuf(schema, "00 0a0a 0a03702e4d 1203 120100"), HasSubstr("truncated"));
  EXPECT_THAT(AsProtobuf(schema, "00" + Times(100'000, "1b")), HasSubstr("too deeply"));
  EXPECT_THAT(AsProtobuf(Times(10'000, "message A {"), "00"), HasSubstr("too deeply"));
  EXPECT_THAT(AsProtobuf(Times(10'000, "message A { optional X x = 1 [default = }];"), "00"),
              HasSubstr("too deeply"));
  EXPECT_THAT(AsProtobuf(Times(10'000, "message A { ? {{}} }"), "00"), HasSubstr("invalid schema: line 1"));
}

TEST(JsonSchemaTest, YieldsOneLineWithoutControlCharacters) {
  EXPECT_EQ(AsJson("{\"b\": \"\\\" \xc2\x9b\",\n \"a\": 1.10}\n"), R"({"b":"\" \u009b","a":1.10})");
  for (const std::string& text : {std::string("1\0}", 3), std::string("\xef\xbb\xbf[]"), std::string(),
                                  Times(65, "[") + Times(65, "]")})
    EXPECT_THAT(AsJson(text), HasSubstr("not valid JSON"));
}

}  // namespace
}  // namespace dohle::decode
