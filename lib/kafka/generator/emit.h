// Pure functions that produce the text of the generated C++ files.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/kafka/generator/schema.h"

namespace dohle::kafka::generator {

std::string SnakeCase(const std::string& name);  // Converts "ProduceRequest" to "produce_request".
std::string ApiName(const Message& request);     // Returns "Produce" for ProduceRequest.

// Returns the #include directive for the message's header, without a newline.
std::string Include(const Message& message);

// Returns a lower bound, over all versions, for the encoded size of `message_struct`. It is at least 1.
int MinSize(const Message& message, const Struct& message_struct);
// Returns the same lower bound for one element of the field `array`.
int MinElementSize(const Message& message, const Field& array);

// Return the text of the header and of the source file for one message.
std::string MessageHeader(const Message& message);
std::string MessageSource(const Message& message);

using Messages = std::vector<Message>;
// Returns the messages that still have a version. No code is generated for the others.
Messages WithoutRemoved(Messages messages);

// The functions below take all messages, sorted by name, and each returns the text of one file. The list must
// include the removed APIs, because they keep their API keys.

// Returns declarations.h, which has a forward declaration of each message.
std::string DeclarationsHeader(const Messages& messages);
// Return api_keys.h and api_keys.cc, which define ApiKey and the table of all APIs.
std::string ApiKeysHeader(const Messages& messages);
std::string ApiKeysSource(const Messages& messages);
// Return metadata_record.h and metadata_record.cc, which define the variant of all metadata records.
std::string MetadataRecordHeader(const Messages& messages);
std::string MetadataRecordSource(const Messages& messages);
// Returns metadata_printers.cc or printers.cc, which together define ToString() for every message.
enum class PrinterSet { kMetadataLog, kOthers };
std::string PrintersSource(const Messages& messages, PrinterSet set);
// Returns registry.cc, which defines AllMessages() from lib/kafka/message_registry.h.
std::string RegistrySource(const Messages& messages);

// Returns `text` with each placeholder replaced by its value. The placeholder for the name "KEY" is "@KEY@".
std::string Fill(std::string_view text, const std::vector<std::pair<std::string, std::string>>& values);

// Accumulates lines of code and indents them according to the open braces.
class Lines {
 public:
  // Appends a line and a newline. A leading '}' reduces the indentation, and a trailing '{' increases it.
  // Lines that start with "namespace " or "}  // namespace" do not change the indentation.
  void Add(const std::string& line);
  std::string Take() { return std::move(text_); }

 private:
  std::string text_;
  int depth_ = 0;
};

}  // namespace dohle::kafka::generator
