// Accessors for JSON from files and other processes. A field that is missing or has another type
// reads as empty or zero.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace ashlar::csi {

using Json = nlohmann::json;

inline const Json& field_in(const Json& object, const char* key) {
  static const Json missing;
  const auto found = object.find(key);
  return found == object.end() ? missing : *found;
}

inline std::string text_in(const Json& object, const char* key) {
  const Json& field = field_in(object, key);
  return field.is_string() ? field.get<std::string>() : "";
}

inline std::int64_t number_in(const Json& object, const char* key) {
  const Json& field = field_in(object, key);
  return field.is_number_integer() ? field.get<std::int64_t>() : 0;
}

inline bool flag_in(const Json& object, const char* key) { return field_in(object, key) == true; }

inline std::vector<std::string> texts_in(const Json& object, const char* key) {
  std::vector<std::string> texts;
  if (const Json& field = field_in(object, key); field.is_array())
    for (const Json& one : field) texts.push_back(one.is_string() ? one.get<std::string>() : "");
  return texts;
}

}  // namespace ashlar::csi
