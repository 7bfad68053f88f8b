// Parses and runs a scenario, which is a text with one command on each line. README.md lists the commands.
//
//   # A comment.
//   cluster main {brokers: 3}
//   wait healthy
//   patch Cluster/main
//     spec:
//       brokers: 4
//   freeze main-broker-1 for 30s
//   wait 5m condition Cluster/main Ready=True
//
// Spaces separate the words of a line, except within double quotes. The indented lines that follow a command are
// its block. A word that begins with '{' starts a block of one line. `$NAME` stands for a remembered value.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tests/product/world.h"

namespace dohle::product {

struct Step {
  int line = 0;
  std::string name;                // The command or the check.
  std::vector<std::string> words;  // The words after the name.
  std::string block;               // The block without its indentation.
};

// Returns kInvalidArgument with the line of a syntax error.
StatusOr<std::vector<Step>> ParseScript(std::string_view text);
// Parses a duration such as "500ms", "30s" or "1h30m".
StatusOr<absl::Duration> ParseTime(std::string_view word);
// Returns the step that begins with the word `first` of `step`, such as the check of a `wait`.
Step InnerStep(const Step& step, size_t first);

// One run of a scenario. Other sources extend it in functions that they pass to RunScenario().
class Script {
 public:
  // An error fails the scenario.
  using Action = std::function<Status(const Step& step)>;

  explicit Script(uint64_t seed);
  ~Script();

  World& world() { return world_; }

  // Adds a command, which is only called with at least `min_words` words.
  void AddCommand(std::string name, size_t min_words, Action action);
  // Adds a check for `wait`, `expect`, `hold` and `not`. It returns OK if it holds now, and otherwise an
  // error that states what it has found. kInvalidArgument means that the step is malformed. `wait` and `hold` call
  // it every 100 ms, or every second if it has advanced the time.
  void AddCheck(std::string name, size_t min_words, Action check);
  // Adds a function that runs after the last step, unless the scenario has already failed.
  void AtEnd(std::function<Status()> action);
  // Keeps `state` alive until the clients' coroutines have been destroyed. The World outlives it.
  void Keep(std::shared_ptr<void> state);
  // Sets the value of `$name`.
  void Remember(const std::string& name, std::string value);
  // Replaces each known `$name`. A command receives its words in that form, but not its block.
  std::string Expand(std::string text) const;

  // The time of the last command `mark`. Checks that count changes start there.
  void Mark() { marked_ = world_.now(); }
  absl::Duration marked() const { return marked_; }

  // Runs steps, and returns the first error or World::failure(). A command may call these methods too.
  Status Run(std::string_view text);
  Status Run(const Step& step);
  // Evaluates the check `step.name` once.
  Status Check(const Step& step);
  // Runs the functions of AtEnd().
  Status Finish();

 private:
  struct Row {
    size_t min_words = 0;
    Action action;
  };

  using Rows = std::map<std::string, Row, std::less<>>;

  Status Call(const Rows& rows, std::string_view what, Step step);

  World world_;
  Rows commands_;
  Rows checks_;
  absl::Duration marked_;
  std::map<std::string, std::string> values_;
  std::vector<std::function<Status()>> at_end_;
  std::vector<std::shared_ptr<void>> kept_;
};

// Adds commands, checks or observers before the first step.
using Extension = void (*)(Script& script);

struct Outcome {
  bool passed = false;
  std::string report;  // The error and the end of the history, if the scenario has failed.
  // The whole history, which is the same for the same text and seed. It ends with a hash of the schedule. An extension
  // can pass results to the test with World::Note().
  std::vector<std::string> history;
  absl::Duration simulated;
  absl::Duration processor_time;
};

// Runs a scenario in a child process, so that runs share no state, and a failed assertion also yields a report. If the
// variable DOHLE_SIM_LOG is "history", the history is printed. With "info" or "debug", so are the programs' logs.
Outcome RunScenario(std::string_view text, uint64_t seed, const std::vector<Extension>& extensions);

// Runs several scenarios at a time, each as RunScenario() does. The process must start no other children.
class ScenarioPool {
 public:
  struct Finished {
    uint64_t seed = 0;
    Outcome outcome;
  };

  void Start(std::string_view text, uint64_t seed, const std::vector<Extension>& extensions);
  // Waits until any of the running scenarios has ended. At least one must be running.
  Finished AwaitAny();
  size_t running() const { return children_.size(); }

 private:
  struct Child {
    uint64_t seed = 0;
    int output = -1;  // The descriptor of the file to which the child writes.
  };

  std::map<int, Child> children_;  // The key is the process ID.
};

// Returns the extensions with which all scenarios run. extensions.cc lists them.
std::vector<Extension> AllExtensions();

}  // namespace dohle::product
