#include "cli/kafka_scripts/translation.h"

#include <algorithm>

#include "absl/strings/str_replace.h"
#include "cli/kafka_scripts/script_forms.h"
#include "lib/base/aligned_text.h"
#include "lib/base/text_list.h"

namespace dohle::cli {
namespace {

using ScriptWords = std::vector<std::string>;

// Apache Kafka has renamed these flags over time (KIP-1147). The table of the forms knows the second name.
constexpr std::pair<std::string_view, std::string_view> kFlagSynonyms[] = {
    {"--broker-list", "--bootstrap-server"},       {"--producer.config", "--command-config"},
    {"--consumer.config", "--command-config"},     {"--producer-property", "--command-property"},
    {"--consumer-property", "--command-property"}, {"--reader-property", "--property"},
    {"--formatter-property", "--property"}};

// Names the commands for the forms that have no translation.
constexpr std::pair<std::string_view, std::string_view> kOtherCommands[] = {
    {"kafka-configs",
     "`dohle user set-password`, `dohle quota`, `dohle group config` or `dohle cluster config`"},
    {"kafka-acls", "`dohle acl delete`"},
    {"kafka-consumer-groups", "`dohle group`"},
    {"kafka-share-groups", "`dohle group reset` or `dohle group delete`"},
    {"kafka-cluster", "`dohle cluster`"},
    {"kafka-metadata-quorum", "`dohle cluster`"}};

std::vector<ScriptForm> FormsOf(std::string_view script) {
  if (script.ends_with(".sh")) script.remove_suffix(3);
  std::vector<ScriptForm> forms = ScriptForms();
  std::erase_if(forms, [&](const ScriptForm& form) { return form.script != script; });
  return forms;
}

// Returns the first of `patterns` that matches `word`, or an empty string.
std::string_view MatchingPattern(std::string_view patterns, std::string_view word) {
  for (const std::string_view pattern : NonEmptyParts(patterns, ' ')) {
    if (pattern.ends_with('=') ? word.starts_with(pattern) : word == pattern) return pattern;
  }
  return {};
}

// Replaces "--user a" with "--entity-type=users" and "--entity-name=a", and "--user-defaults" likewise.
ScriptWords ExpandEntityFlags(const ScriptWords& words) {
  ScriptWords expanded;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    expanded.push_back(word);
    for (const std::string type : {"topic", "broker", "group", "user", "client", "ip"}) {
      const std::string flag = "--" + type;
      std::string entity = "--entity-default";
      if (word == flag && i + 1 < words.size()) {
        entity = "--entity-name=" + words[++i];
      } else if (word.starts_with(flag + '=')) {
        entity = "--entity-name" + word.substr(flag.size());
      } else if (word != flag + "-defaults") {
        continue;
      }
      expanded.back() = "--entity-type=" + type + 's';
      expanded.push_back(entity);
    }
  }
  return expanded;
}

ScriptWords JoinFlagsWithValues(const std::vector<ScriptForm>& forms, const ScriptWords& words) {
  std::string patterns;
  for (const ScriptForm& form : forms) {
    patterns.append(" ").append(form.selectors);
    for (const ScriptRule& rule : form.rules) patterns.append(" ").append(rule.patterns);
  }
  ScriptWords joined;
  for (size_t i = 0; i < words.size(); ++i) {
    std::string& word = joined.emplace_back(words[i]);
    // Kafka's parser also accepts a long flag with one hyphen.
    if (word.size() > 2 && word[0] == '-' && word[1] != '-' && word[2] != '=') word.insert(0, "-");
    const std::string name = word.substr(0, word.find('='));
    const bool lacks_value = name == word && i + 1 < words.size();
    for (const auto& [synonym, known] : kFlagSynonyms) {
      if (name == synonym) word.replace(0, name.size(), known);
    }
    if (lacks_value && patterns.find(' ' + word + '=') != std::string::npos) word += '=' + words[++i];
    // Java resolves an empty host name to the loopback address.
    if (word.starts_with("--bootstrap-server=:") || word.starts_with("--bootstrap-controller=:"))
      word.insert(word.find(':'), "127.0.0.1");
  }
  return joined;
}

bool SelectsForm(const ScriptWords& words, const ScriptForm& form) {
  for (const std::string_view selector : NonEmptyParts(form.selectors, ' ')) {
    const auto matches = [&](const std::string& word) { return !MatchingPattern(selector, word).empty(); };
    if (std::none_of(words.begin(), words.end(), matches)) return false;
  }
  return true;
}

// Splits "a=1, b=[2,3]" into "a=1" and "b=2,3".
ScriptWords ListElements(std::string_view list) {
  ScriptWords elements(1);
  bool in_brackets = false;
  for (const char c : list) {
    if (c == '[' || c == ']') {
      in_brackets = c == '[';
    } else if (c == ',' && !in_brackets) {
      elements.emplace_back();
    } else if (c != ' ' || !elements.back().empty()) {
      elements.back() += c;
    }
  }
  return elements;
}

void AppendWords(std::string_view text, ScriptWords& out) {
  for (const std::string_view word : NonEmptyParts(text, ' ')) out.emplace_back(word);
}

// Returns false if `form` does not support `word`.
bool TranslateWord(const ScriptForm& form, const std::string& word, ScriptWords& flags,
                   ScriptWords& arguments) {
  for (const ScriptRule& rule : form.rules) {
    const std::string_view pattern = MatchingPattern(rule.patterns, word);
    if (pattern.empty()) continue;
    if (rule.words.empty()) return true;
    const std::string value = word.substr(pattern.size()) + (pattern.ends_with("-ms=") ? "ms" : "");
    for (const std::string& element : rule.is_list ? ListElements(value) : ScriptWords{value}) {
      if (rule.words == "=") {
        arguments.push_back(std::string(pattern) + element);
        continue;
      }
      if (rule.words != "--") AppendWords(rule.words, flags);
      if (pattern.ends_with('=')) (rule.words == "--" ? arguments : flags).push_back(element);
    }
    return true;
  }
  return !MatchingPattern(form.selectors, word).empty();
}

// Returns the --format that corresponds to the properties of Kafka's DefaultMessageFormatter.
std::string ConsoleConsumerFormat(const ScriptWords& words) {
  const auto property = [&](std::string_view name, std::string value) {
    const std::string prefix = fmt::format("--property={}=", name);
    for (const std::string& word : words) {
      if (word.starts_with(prefix)) value = word.substr(prefix.size());
    }
    return value;
  };
  const std::string separator =
      absl::StrReplaceAll(property("key.separator", "\t"), {{"%", "%%"}, {"\\", "\\\\"}});
  std::string format;
  const auto add = [&](std::string_view name, const char* by_default, const char* field) {
    if (property(name, by_default) == "true") format += (format.empty() ? "" : separator) + field;
  };
  add("print.partition", "false", "Partition:%p");
  add("print.offset", "false", "Offset:%o");
  add("print.key", "false", "%k");
  add("print.value", "true", "%s");
  return format + "\\n";
}

}  // namespace

std::string KafkaScriptNames() {
  std::string names;
  for (const ScriptForm& form : ScriptForms()) {
    const std::string line = fmt::format("{}\n", form.script);
    if (!names.ends_with(line)) names += line;
  }
  return names;
}

std::string KafkaScriptHelp(std::string_view script) {
  std::vector<TextRow> rows;
  std::string_view others = "`dohle --help`";
  for (const ScriptForm& form : FormsOf(script)) {
    rows.push_back({"", JoinWords(script, form.selectors), JoinWords("dohle", form.command)});
    for (const auto& [name, commands] : kOtherCommands) {
      if (name == form.script) others = commands;
    }
  }
  return fmt::format("Dohle translates these forms of Apache Kafka's script:\n{}For other tasks, use {}.\n",
                     AlignedText(rows), others);
}

StatusOr<CommandLine> TranslateKafkaScript(std::string_view script, const std::vector<Subject>& subjects,
                                           const std::vector<std::string>& words) {
  const std::vector<ScriptForm> forms = FormsOf(script);
  if (forms.empty())
    return absl::InvalidArgumentError("Dohle does not provide this script. See `dohle --help`.");
  ScriptWords joined = JoinFlagsWithValues(forms, words);
  if (forms[0].script == "kafka-configs") joined = ExpandEntityFlags(joined);
  for (const std::string& word : joined) {
    if (word == "--help" || word == "--version") return CommandLine{.version = word == "--version"};
  }
  const auto form = std::find_if(forms.begin(), forms.end(),
                                 [&](const ScriptForm& each) { return SelectsForm(joined, each); });
  if (form == forms.end())
    return absl::InvalidArgumentError("The action is missing or not supported. " + KafkaScriptHelp(script));

  // Kafka's scripts never ask, and they wait for a broker for default.api.timeout.ms.
  ScriptWords translated, arguments = {"--"};
  AppendWords(fmt::format("{} --yes --timeout 60s {}", form->command, form->defaults), translated);
  if (form->command == "topic consume") translated.push_back("--format=" + ConsoleConsumerFormat(joined));
  for (const std::string& word : joined) {
    if (TranslateWord(*form, word, translated, arguments)) continue;
    // The message omits the value, which may be a password.
    const size_t end = word.find('=', word.starts_with("--property=") ? word.find('=') + 1 : 0);
    return InvalidArgumentError(
        "Dohle's version of this script does not support {} here. Use `dohle {}`, whose --help "
        "lists its flags.",
        word.substr(0, end), form->command);
  }
  translated.insert(translated.end(), arguments.begin(), arguments.end());
  DOHLE_ASSIGN_OR_RETURN(CommandLine line, ParseCommandLine("dohle", subjects, translated,
                                                            /*count_arguments=*/form->steps == nullptr));
  if (form->steps != nullptr) {
    line.command = form->steps;
    for (const std::string& word : line.invocation.arguments) {
      const size_t equals = std::min(word.find('='), word.size());
      line.invocation.flags[word.substr(0, equals)].push_back(word.substr(std::min(equals + 1, word.size())));
    }
  }
  line.options.format = form->format;
  return line;
}

}  // namespace dohle::cli
