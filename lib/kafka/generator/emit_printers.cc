// Generates the definitions of ToString. `dohle log dump` prints the records of the metadata log, and only tests
// print other messages. The two sets have separate sources, so that no program waits for the larger one.
#include "lib/kafka/generator/emit.h"

namespace dohle::kafka::generator {
namespace {

constexpr int kFirstExtensionTag = 10000;

constexpr std::string_view kPrintersSource = R"(// Generated from lib/kafka/schema.
#include "lib/kafka/messages/metadata_record.h"
#include "lib/kafka/printer.h"
@INCLUDES@
namespace dohle::kafka {
@FUNCTIONS@
}  // namespace dohle::kafka
)";

constexpr std::string_view kVariantToString = R"(
std::string ToString(const MetadataRecord& record) {
  return std::visit([](const auto& message) { return ToString(message); }, record);
}
)";

constexpr std::string_view kToString = R"(
std::string ToString(const @NAME@& message) {
  Printer out(@NAME@::kName);
  PrintFields(out, message);
  return out.Finish();
}
)";

std::string PrintFields(const std::string& type, const Struct& fields) {
  std::string text =
      "\nstatic void PrintFields([[maybe_unused]] Printer& out, [[maybe_unused]] const " + type + "& m) {\n";
  for (const Field& field : fields.fields) {
    const std::string method = field.base == Base::kBytes ? "BytesField" : "Field";
    // A message that does not use an extension is printed with the same fields as in Apache Kafka.
    if (field.tag >= kFirstExtensionTag) {
      const std::string unused = field.default_value.value_or(field.base == Base::kBool ? "false" : "0");
      const std::string is_used = field.array ? ".size() > 0)" : " != " + unused + ")";
      text += "  if (m." + field.name + (field.can_be_null() ? ".has_value())" : is_used);
    }
    text += "  out." + method + "(\"" + field.name + "\", m." + field.name + ");\n";
  }
  return text + "}\n";
}

PrinterSet PrinterSetOf(const Message& message) {
  for (const char* control_record : {"KRaftVersionRecord", "LeaderChangeMessage", "SnapshotFooterRecord",
                                     "SnapshotHeaderRecord", "VotersRecord"}) {
    if (message.name == control_record) return PrinterSet::kMetadataLog;
  }
  return message.kind == "metadata_record" ? PrinterSet::kMetadataLog : PrinterSet::kOthers;
}

}  // namespace

std::string PrintersSource(const Messages& messages, PrinterSet set) {
  std::string includes, functions;
  for (const Message& message : WithoutRemoved(messages)) {
    if (PrinterSetOf(message) != set) continue;
    includes += Include(message) + "\n";
    for (const Struct& nested : message.structs)
      functions += PrintFields(message.name + "::" + nested.name, nested);
    functions += PrintFields(message.name, message.body) + Fill(kToString, {{"NAME", message.name}});
  }
  if (set == PrinterSet::kMetadataLog) functions += kVariantToString;
  return Fill(kPrintersSource, {{"INCLUDES", includes}, {"FUNCTIONS", functions}});
}

}  // namespace dohle::kafka::generator
