// Describes and validates the fields of link.h. The functions are pure and may be called on any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "lib/link/messages.h"
#include "operator/api/field_error.h"
#include "operator/api/fields.h"

namespace dohle::api {

// These describe the field `link` of a Cluster's spec and of its status.
void DescribeLink(FieldVisitor& v, std::optional<Link>& link);
void DescribeLinkStatus(FieldVisitor& v, std::optional<LinkStatus>& status);

// Appends the errors that the descriptions cannot express.
void CheckLink(const Link& link, std::vector<FieldError>& errors);

// Returns one regular expression that matches whatever one of `patterns` matches. It is "" for an empty list.
std::string JoinPatterns(const std::vector<std::string>& patterns);
// Returns true if `observed` has all topics that the source and the patterns of `spec` select.
bool HasListedSource(const Link& spec, const link::LinkStatus& observed);

}  // namespace dohle::api
