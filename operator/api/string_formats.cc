#include "operator/api/string_formats.h"

#include "operator/api/regular_expression.h"

namespace dohle::api {
namespace {

constexpr int64_t kMaxPlainSize = 999'999'999'999'999;  // The pattern of a size accepts 15 digits.

// Compiles the pattern of each format once, when it is first needed.
template <const StringFormat& kFormat>
bool MatchesFormat(std::string_view text) {
  static const RegularExpression expression = RegularExpression::Constant(kFormat.pattern);
  return expression.MatchesPartOf(text);
}

}  // namespace

const StringFormat kNameFormat = {
    "^[a-z]([-a-z0-9]*[a-z0-9])?$",
    "must consist of lower case letters, digits and dashes, begin with a letter and not end with a dash",
    MatchesFormat<kNameFormat>};
const StringFormat kListenerNameFormat = {
    "^[a-z][a-z0-9]*$", "must consist of lower case letters and digits, and begin with a letter",
    MatchesFormat<kListenerNameFormat>};
const StringFormat kLabelValueFormat = {"^[a-zA-Z0-9]([-._a-zA-Z0-9]*[a-zA-Z0-9])?$",
                                        "must be the value of a node label, which consists of at most 63 "
                                        "letters, digits, dots, underscores and dashes",
                                        MatchesFormat<kLabelValueFormat>};
// The rule compares types with `in`, because the API server estimates an unbounded cost for `==` on types.
const StringFormat kSizeFormat = {"^[1-9][0-9]{0,14}([.][0-9]{1,9})?([kMGTPE]|[KMGTPE]i)?$",
                                  "must be a size such as 10Gi or 500M", MatchesFormat<kSizeFormat>,
                                  kMaxPlainSize, "type(self) in [type(0)] || isQuantity(self)"};
const StringFormat kThrottleFormat = {
    "^(Auto|Disabled|[1-9][0-9]{0,14}([.][0-9]{1,9})?([kMGTPE]|[KMGTPE]i)?)$",
    "must be Auto, Disabled or a rate in bytes per second such as 50M", MatchesFormat<kThrottleFormat>,
    kMaxPlainSize};
const StringFormat kIntOrPercentFormat = {"^[1-9][0-9]{0,2}%?$",
                                          "must be a number such as 2 or a percentage such as 33%",
                                          MatchesFormat<kIntOrPercentFormat>, 999};
const StringFormat kAdvertisedPortFormat = {
    "^([0-9]|[{]id[}]|[{]nodePort[}])+$",
    "must be a port number, which may contain the placeholders {id} and {nodePort}",
    MatchesFormat<kAdvertisedPortFormat>, 65535};
const StringFormat kBootstrapServersFormat = {
    R"re(^([-._a-zA-Z0-9]+|\[[0-9a-fA-F:.]+\]):[0-9]{1,5}(,([-._a-zA-Z0-9]+|\[[0-9a-fA-F:.]+\]):[0-9]{1,5})*$)re",
    "must be a comma-separated list of addresses of the form host:port",
    MatchesFormat<kBootstrapServersFormat>};
const StringFormat kTopicNameFormat = {"^[-._a-zA-Z0-9]+$",
                                       "must consist of letters, digits, dots, underscores and dashes",
                                       MatchesFormat<kTopicNameFormat>};
const StringFormat kDaysFormat = {
    "^(Mon|Tue|Wed|Thu|Fri|Sat|Sun)(-(Mon|Tue|Wed|Thu|Fri|Sat|Sun))?"
    "(, ?(Mon|Tue|Wed|Thu|Fri|Sat|Sun)(-(Mon|Tue|Wed|Thu|Fri|Sat|Sun))?)*$",
    "must name days of the week with three letters, such as Sat, Mon-Fri or Tue,Thu",
    MatchesFormat<kDaysFormat>};
const StringFormat kTimeOfDayFormat = {
    "^([01][0-9]|2[0-3]):[0-5][0-9]$",
    "must be a time of day from 00:00 to 23:59 in the form HH:MM with a leading zero",
    MatchesFormat<kTimeOfDayFormat>};
const StringFormat kSecretReferenceFormat = {
    "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$",
    "must be the name of a Secret, which consists of lower case letters, digits, dashes and dots",
    MatchesFormat<kSecretReferenceFormat>};
const StringFormat kHttpUrlFormat = {
    "^https?://[!-~]+$", "must be a URL that begins with https:// or http://", MatchesFormat<kHttpUrlFormat>};

}  // namespace dohle::api
