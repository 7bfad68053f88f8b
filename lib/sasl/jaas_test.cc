#include "lib/sasl/jaas.h"

#include <gtest/gtest.h>

namespace dohle::sasl {
namespace {

TEST(Jaas, ReadsQuotesEscapesAndComments) {
  const auto entry = ParseJaasEntry(
      R"(a.B$C REQUIRED /* x=y */ word=a-1.b single='"' "user_a@b"="\"\\\n\101\374" empty="" // c=d
         user_ü=ü;)");
  ASSERT_TRUE(entry.ok()) << entry.status();
  EXPECT_EQ(entry->login_module, "a.B$C");
  const decltype(entry->options) expected = {
      {"word", "a-1.b"}, {"single", "\""}, {"user_a@b", "\"\\\nAü"}, {"empty", ""}, {"user_ü", "ü"}};
  EXPECT_EQ(entry->options, expected);
}

TEST(Jaas, RefusesWhatApacheKafkaRefusesWithoutQuotingIt) {
  for (const char* text :
       {"", "M;", "M hush;", "M required a=hush", "M required a=1hush;", "M required hush;",
        "M required a=\"hush\", b=c;", "M required a=\"hush\n\";", "M required a=hush@b;",
        "M required a=\"hush\\", "M required a=hush; N required;"}) {
    const Status status = ParseJaasEntry(text).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << text;
    EXPECT_EQ(Message(status).find("hush"), std::string_view::npos) << status;
  }
}

TEST(Jaas, ReadsTheSectionsOfAFile) {
  const auto file =
      ParseJaasFile("KafkaServer {\n A required x=\"1\";\n B optional;\n};\ninner.KafkaServer { };");
  ASSERT_TRUE(file.ok()) << file.status();
  ASSERT_EQ(file->at("KafkaServer").size(), 2u);
  EXPECT_EQ(file->at("KafkaServer")[0].Option("x"), "1");
  EXPECT_TRUE(file->at("inner.KafkaServer").empty());
  EXPECT_EQ(Message(ParseJaasFile("S {\n A required;\n}").status()),
            "line 3 has a syntax error: expected a semicolon after the closing brace");
  EXPECT_FALSE(ParseJaasFile("S { }; S { };").ok());
}

}  // namespace
}  // namespace dohle::sasl
