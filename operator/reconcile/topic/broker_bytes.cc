#include "operator/reconcile/topic/broker_bytes.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"

namespace dohle::reconcile {
namespace {

constexpr std::string_view kIn = "kafka_server_brokertopicmetrics_bytesin_total{";
constexpr std::string_view kOut = "kafka_server_brokertopicmetrics_bytesout_total{";

constexpr size_t kMaxLineBytes = size_t{64} << 10;

// The labels of a sample that the operator needs, and the text after the closing brace.
struct LabelledSample {
  std::string topic;
  std::string group;
  std::string partition;
  std::string_view rest;
};

// Parses a quoted string. `text` must start after the opening quote, and it is advanced past the closing one.
std::optional<std::string> Unquote(std::string_view& text) {
  std::string value;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '"') {
      text.remove_prefix(i + 1);
      return value;
    }
    if (text[i] != '\\') {
      value += text[i];
    } else if (++i < text.size()) {
      value += text[i] == 'n' ? '\n' : text[i];
    }
  }
  return std::nullopt;
}

std::optional<LabelledSample> ReadLabels(std::string_view text) {
  LabelledSample found;
  for (;;) {
    while (!text.empty() && (text.front() == ',' || text.front() == ' ')) text.remove_prefix(1);
    if (text.empty() || text.front() == '}') break;
    const size_t equals = text.find("=\"");
    if (equals == std::string_view::npos) return std::nullopt;
    const std::string_view name = text.substr(0, equals);
    text.remove_prefix(equals + 2);
    std::optional<std::string> value = Unquote(text);
    if (!value) return std::nullopt;
    if (name == "topic") {
      found.topic = std::move(*value);
    } else if (name == "consumergroup") {
      found.group = std::move(*value);
    } else if (name == "partition") {
      found.partition = std::move(*value);
    }
  }
  if (text.empty()) return std::nullopt;
  found.rest = text.substr(1);
  return found;
}

std::optional<double> ReadValue(std::string_view text) {
  while (!text.empty() && text.front() == ' ') text.remove_prefix(1);
  text = text.substr(0, text.find_first_of(" \r"));  // A timestamp may follow the value.
  double value = 0;
  if (!absl::SimpleAtod(std::string(text), &value) || !std::isfinite(value) || value < 0) return std::nullopt;
  return value;
}

void ReadPageInfoLine(std::string_view line, BrokerPageInfo* info) {
  const size_t name_end = std::min(line.find_first_of("{ "), line.size());
  const std::string_view name = line.substr(0, name_end);
  const std::string_view rest = line.substr(std::min(name_end + 1, line.size()));
  if (name == "process_start_time_seconds") {
    constexpr double kMaxStartTimeSeconds = 1e12;
    info->start_time_ms =
        static_cast<int64_t>(std::min(ReadValue(rest).value_or(0), kMaxStartTimeSeconds) * 1000);
  } else if (name == "dohle_group_coordinator_partitions") {
    info->has_complete_lag = true;
    info->partial_lag.clear();
  } else if (!info->has_complete_lag &&
             (name == "kafka_consumergroup_members" || name == "kafka_consumergroup_lag")) {
    std::optional<LabelledSample> labelled = ReadLabels(rest);
    if (!labelled) return;
    auto& partitions = info->partial_lag[labelled->group];
    int32_t partition = 0;
    if (absl::SimpleAtoi(labelled->partition, &partition))
      partitions.emplace(std::move(labelled->topic), partition);
  }
}

}  // namespace

void ReadTopicBytes(std::string_view page, StringMap<TopicBytes>* topics, BrokerPageInfo* info) {
  while (!page.empty()) {
    const size_t end = std::min(page.find('\n'), page.size());
    std::string_view line = page.substr(0, end);
    page.remove_prefix(std::min(end + 1, page.size()));
    if (info != nullptr) ReadPageInfoLine(line, info);
    const bool in = line.starts_with(kIn);
    if (!in && !line.starts_with(kOut)) continue;
    line.remove_prefix(in ? kIn.size() : kOut.size());
    std::optional<LabelledSample> labelled = ReadLabels(line);
    if (!labelled || labelled->topic.empty()) continue;
    const std::optional<double> value = ReadValue(labelled->rest);
    if (!value) continue;
    if (topics->size() >= kMaxTopicsPerPage && !topics->contains(std::string_view(labelled->topic))) continue;
    TopicBytes& bytes = (*topics)[std::move(labelled->topic)];
    (in ? bytes.in : bytes.out) += *value;
  }
}

void TopicBytesReader::Feed(std::string_view piece) {
  const size_t end = piece.rfind('\n');
  if (end == std::string_view::npos) {
    if (line_.size() < kMaxLineBytes) line_ += piece;
    return;
  }
  const size_t first = piece.find('\n') + 1;
  line_ += piece.substr(0, first);
  ReadTopicBytes(line_, topics_, info_);
  ReadTopicBytes(piece.substr(first, end + 1 - first), topics_, info_);
  line_ = piece.substr(end + 1);
}

void TopicBytesReader::Finish() {
  ReadTopicBytes(line_, topics_, info_);
  line_.clear();
}

void TopicByteRates::Add(const std::string& name, int64_t time_ms, StringMap<TopicBytes> totals) {
  Broker& broker = brokers_[name];
  const double seconds = static_cast<double>(time_ms - broker.time_ms) / 1000.0;
  broker.rates.clear();
  if (broker.time_ms != 0 && seconds > 0) {
    for (const auto& [topic, now] : totals) {
      // A broker creates the counters of a topic with the first request, for example after a leader has
      // moved.
      const auto found = broker.totals.find(std::string_view(topic));
      const TopicBytes before = found == broker.totals.end() ? TopicBytes() : found->second;
      // A counter that has decreased was reset by a restart.
      const double in = now.in >= before.in ? now.in - before.in : now.in;
      const double out = now.out >= before.out ? now.out - before.out : now.out;
      if (in > 0 || out > 0) broker.rates[topic] = {in / seconds, out / seconds};
    }
  }
  broker.time_ms = time_ms;
  broker.totals = std::move(totals);
}

void TopicByteRates::KeepOnly(const std::vector<std::string>& brokers) {
  for (auto it = brokers_.begin(); it != brokers_.end();) {
    const bool kept = std::find(brokers.begin(), brokers.end(), it->first) != brokers.end();
    if (kept) {
      ++it;
    } else {
      brokers_.erase(it++);
    }
  }
}

TopicBytes TopicByteRates::Of(std::string_view topic) const {
  TopicBytes sum;
  for (const auto& [name, broker] : brokers_) {
    const auto rate = broker.rates.find(topic);
    if (rate == broker.rates.end()) continue;
    sum.in += rate->second.in;
    sum.out += rate->second.out;
  }
  return sum;
}

}  // namespace dohle::reconcile
