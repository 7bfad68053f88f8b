// Validates specs whose fields already have the right types and formats. The checks repeat the CRD's rules
// that do not use oldSelf, and add conditions that the CRD cannot express. The functions depend only on their
// arguments and on the time zone database, and they may be called on any thread.
#pragma once

#include <array>
#include <string_view>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/api/field_error.h"
#include "operator/api/topic.h"

namespace dohle::api {

// The placeholders that a listener's advertisedHost may contain. advertisedPort accepts {id} and {nodePort}.
inline constexpr std::array<std::string_view, 6> kAdvertisedPlaceholders = {
    "{id}", "{pod}", "{podIP}", "{nodeIP}", "{cluster}", "{namespace}"};

// Append the errors in `spec` to `errors`, up to a total of kMaxFieldErrors. `name` is the object's
// metadata.name, and it is not checked if it is empty. No error is added for a path that already has one.
void Validate(std::string_view name, const ClusterSpec& spec, std::vector<FieldError>& errors);
void Validate(std::string_view name, const TopicSpec& spec, std::vector<FieldError>& errors);

}  // namespace dohle::api
