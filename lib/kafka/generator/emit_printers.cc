// Generates the definitions of ToString. Only tests and tools print messages, so these definitions have their
// own library and the programs do not wait for them to compile.
#include "lib/kafka/generator/emit.h"

namespace dohle::kafka::generator {
namespace {

void AddPrintFields(const std::string& type, const Struct& fields, Lines& out) {
  out.Add("static void PrintFields([[maybe_unused]] Printer& out, [[maybe_unused]] const " + type + "& m) {");
  for (const Field& field : fields.fields) {
    const std::string method = field.base == Base::kBytes ? "BytesField" : "Field";
    out.Add("out." + method + "(\"" + field.name + "\", m." + field.name + ");");
  }
  out.Add("}");
  out.Add("");
}

}  // namespace

std::string PrintersSource(const Messages& messages) {
  Lines out;
  out.Add("// Generated from lib/kafka/schema.");
  out.Add("#include \"lib/kafka/messages/metadata_record.h\"");
  out.Add("#include \"lib/kafka/printer.h\"");
  for (const Message& message : messages) {
    if (!message.versions.empty()) out.Add(Include(message));
  }
  out.Add("");
  out.Add("namespace dohle::kafka {");
  out.Add("");
  for (const Message& message : messages) {
    if (message.versions.empty()) continue;
    for (const Struct& nested : message.structs)
      AddPrintFields(message.name + "::" + nested.name, nested, out);
    AddPrintFields(message.name, message.body, out);
    out.Add("std::string ToString(const " + message.name + "& message) {");
    out.Add("Printer out(" + message.name + "::kName);");
    out.Add("PrintFields(out, message);");
    out.Add("return out.Finish();");
    out.Add("}");
    out.Add("");
  }
  out.Add("std::string ToString(const MetadataRecord& record) {");
  out.Add("return std::visit([](const auto& message) { return ToString(message); }, record);");
  out.Add("}");
  out.Add("");
  out.Add("}  // namespace dohle::kafka");
  return out.Take();
}

}  // namespace dohle::kafka::generator
