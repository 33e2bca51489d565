// Conversion between values and JSON, the format in which nodes store and exchange the
// configuration. A reader ignores unknown fields and uses defaults for missing ones, so nodes of
// adjacent releases can work together.
#pragma once

#include <fmt/format.h>

#include <exception>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"
#include "protocol/cli_protocol.h"
#include "protocol/json/bytes.h"

namespace ashlar {

inline void to_json(nlohmann::json& json, const Gfid& gfid) { json = gfid.text(); }
inline void from_json(const nlohmann::json& json, Gfid& gfid) {
  const auto parsed = Gfid::parse(json.get_ref<const std::string&>());
  if (!parsed) throw std::invalid_argument("not a UUID");  // value_of_json catches it
  gfid = *parsed;
}

namespace glusterd {

/// Accessors for untrusted JSON. A field that is missing or has another type reads as empty or
/// zero.
inline std::string text_in(const nlohmann::json& object, const std::string& key) {
  const auto found = object.is_object() ? object.find(key) : object.end();
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}
inline std::uint64_t number_in(const nlohmann::json& object, const std::string& key) {
  const auto found = object.is_object() ? object.find(key) : object.end();
  return found != object.end() && found->is_number() ? found->get<std::uint64_t>() : 0;
}
inline bool flag_in(const nlohmann::json& object, const std::string& key) {
  const auto found = object.is_object() ? object.find(key) : object.end();
  return found != object.end() && found->is_boolean() && found->get<bool>();
}
/// Returns the elements of an array field, or an empty list.
inline std::vector<nlohmann::json> list_in(const nlohmann::json& object, const std::string& key) {
  const auto found = object.is_object() ? object.find(key) : object.end();
  if (found == object.end() || !found->is_array()) return {};
  return {found->begin(), found->end()};
}
inline nlohmann::json object_in(const nlohmann::json& object, const std::string& key) {
  const auto found = object.is_object() ? object.find(key) : object.end();
  return found != object.end() && found->is_object() ? *found : nlohmann::json::object();
}

/// errors  inval: a field has the wrong type; the message begins with `what`
template <class T>
Result<T> value_of_json(const nlohmann::json& json, std::string_view what) {
  std::string reason;
  try {
    return json.get<T>();
  } catch (const std::exception& error) {  // the library reports errors only by exception
    reason = error.what();
  }
  return fail(Errno::inval, "glusterd", fmt::format("{}: {}", what, reason));
}

/// errors  inval: not JSON, or as value_of_json
template <class T>
Result<T> value_of_text(std::string_view text, std::string_view what) {
  return value_of_json<T>(cli_protocol::parse_json(text), what);
}

template <class T>
std::string text_of_value(const T& value) {
  return json_bytes::encode(nlohmann::json(value));
}

}  // namespace glusterd
}  // namespace ashlar
