#include "broker/migrate/report.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/text_list.h"

namespace dohle::migrate {
namespace {

constexpr size_t kReportColumns = 100;

// The text can quote the cluster's settings. Control characters in them must not reach the terminal, and a
// line break must not make a part of a value look like a command.
std::string Wrap(std::string text) {
  std::ranges::replace_if(text, [](unsigned char c) { return c < ' ' || c == 0x7f; }, ' ');
  std::string wrapped;
  size_t line_start = 0;
  for (const std::string_view word : NonEmptyParts(text, ' ')) {
    if (!wrapped.empty()) {
      const bool fits = wrapped.size() - line_start + word.size() < kReportColumns;
      if (!fits) line_start = wrapped.size() + 1;
      wrapped += fits ? " " : "\n  ";
    }
    wrapped += word;
  }
  return wrapped + "\n";
}

}  // namespace

size_t CountProblems(const std::vector<Finding>& findings) {
  return static_cast<size_t>(std::ranges::count(findings, Finding::Severity::kProblem, &Finding::severity));
}

std::string FormatReport(std::vector<Finding> findings) {
  std::ranges::stable_sort(findings, {}, &Finding::severity);
  std::string report;
  for (const Finding& finding : findings) {
    report += Wrap((finding.severity == Finding::Severity::kProblem ? "Problem: " : "Note: ") + finding.text);
    for (const std::string& command : finding.commands) report += fmt::format("    {}\n", command);
    report += "\n";
  }
  const size_t problems = CountProblems(findings);
  if (problems == 0) return report + "The check found no problem.\n";
  return report + fmt::format("The check found {} problem{}. Resolve {}, and then run the check again.\n",
                              problems, problems == 1 ? "" : "s", problems == 1 ? "it" : "them");
}

}  // namespace dohle::migrate
