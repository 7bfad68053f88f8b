// DumpOutput prints the lines of `dohle log dump` through a small buffer, and counts the problems. A line has a
// type and fields, and it is printed as "type name=value ..." or as a JSON object. The class is not thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/core/report.h"
#include "cli/core/terminal.h"

namespace dohle::cli {

// Each member corresponds to a flag of the command.
struct DumpOptions {
  bool json = false;
  bool summary = false;
  bool records = false;
  bool base64 = false;
  bool show_secrets = false;
  bool contiguous = false;
};

class DumpOutput {
 public:
  using Fields = std::vector<std::pair<std::string_view, Cell>>;

  // `terminal` must outlive this object.
  DumpOutput(Terminal& terminal, DumpOptions options) : terminal_(terminal), options_(options) {}

  const DumpOptions& options() const { return options_; }

  // Starts the file or directory to which the following calls refer.
  void Begin(std::string path);
  // Prints a part of the file's content, unless only a summary is wanted.
  void Detail(std::string_view type, Fields fields);
  // Reports invalid content that starts at the byte `position`.
  void Damage(uint64_t position, std::string_view problem);
  // Reports that a part of the file could not be checked.
  void Unverified(std::string_view problem);
  // Prints the file's summary with its `totals`, or with the error that has ended the reading.
  void End(const StatusOr<Fields>& totals);

  // Returns the first error of the terminal, after which the caller should stop reading.
  const Status& status() const { return status_; }
  int64_t files() const { return files_; }
  // Returns kDataLoss, which names the first problem, if any file was damaged or could not be verified.
  Status Verdict() const;

 private:
  void Print(std::string_view type, Fields fields);
  void Flush();

  Terminal& terminal_;
  const DumpOptions options_;
  std::string buffer_;
  Status status_;
  std::string path_;
  bool damaged_ = false;
  bool unverified_ = false;
  int64_t files_ = 0;
  int64_t failed_files_ = 0;
  std::string first_problem_;
};

// Returns a cell that people also see in quotes and with escapes.
Cell QuotedCell(std::string_view text);

}  // namespace dohle::cli
