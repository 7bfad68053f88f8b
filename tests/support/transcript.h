// Runs the text scenarios of state machines. Each step of a file consists of commands, a `----` line, the
// expected output and a blank line. A line that starts with `%` is a comment, and a line that starts with `config`
// sets up the harness.
//
// With DOHLE_REWRITE_TESTDATA=1, a test writes the actual output to its file instead. Review the diff.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <vector>

namespace dohle {

// A command of the form `verb key=value ...`. A word without a value counts as a key.
class TranscriptCommand {
 public:
  explicit TranscriptCommand(const std::string& line) {
    std::istringstream words(line);
    words >> verb_;
    for (std::string word; words >> word;)
      values_[word.substr(0, word.find('='))] = word.substr(word.find('=') + 1);
  }

  const std::string& verb() const { return verb_; }
  bool Has(const std::string& key) const { return values_.contains(key); }
  std::string Text(const std::string& key) const { return Has(key) ? values_.at(key) : ""; }
  int32_t Number(const std::string& key, int32_t otherwise = 0) const {
    return Has(key) ? std::stoi(values_.at(key)) : otherwise;
  }

 private:
  std::string verb_;
  std::map<std::string, std::string> values_;
};

// Runs the commands in `text`, and returns the transcript with the actual output. `make_harness` takes the
// `config` line and returns a unique_ptr to an object with the method Run(). If that object also has
// CompareWithReplay(), a replay of the written records must reproduce the state at the end.
template <typename MakeHarness>
std::string PlayTranscript(const std::string& text, MakeHarness make_harness) {
  std::istringstream in(text);
  std::string result;
  std::string config;
  decltype(make_harness(config)) harness;
  std::string commands;
  bool expecting = false;
  for (std::string line; std::getline(in, line);) {
    if (expecting) {
      if (line.empty()) expecting = false;
      continue;
    }
    if (line.starts_with("config")) config = line;
    if (line.empty() || line[0] == '%' || line.starts_with("config")) {
      result += line + "\n";
    } else if (line == "----") {
      if (harness == nullptr) harness = make_harness(config);
      result += commands + "----\n";
      std::istringstream each(commands);
      for (std::string command; std::getline(each, command);) result += harness->Run(command);
      result += "\n";
      commands.clear();
      expecting = true;
    } else {
      commands += line + "\n";
    }
  }
  EXPECT_EQ(commands, "") << "the last commands have no expected output";
  EXPECT_NE(harness, nullptr) << "the file contains no commands";
  if constexpr (requires { harness->CompareWithReplay(); }) {
    if (harness == nullptr) return result;
    harness->Run("commit-writes");
    EXPECT_EQ(harness->CompareWithReplay(), "");
  }
  return result;
}

// Fails the current test unless the file at `path` matches the actual output.
template <typename MakeHarness>
void CheckTranscript(const std::filesystem::path& path, MakeHarness make_harness) {
  std::ostringstream expected;
  expected << std::ifstream(path).rdbuf();
  const std::string played = PlayTranscript(expected.str(), make_harness);
  if (std::getenv("DOHLE_REWRITE_TESTDATA") != nullptr) {
    std::ofstream(path) << played;
    return;
  }
  EXPECT_EQ(played, expected.str());
}

// Returns the *.txt files in `directory`, sorted by name.
inline std::vector<std::filesystem::path> TranscriptFiles(const std::filesystem::path& directory) {
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    if (entry.path().extension() == ".txt") files.push_back(entry.path());
  }
  std::sort(files.begin(), files.end());
  return files;
}

}  // namespace dohle
