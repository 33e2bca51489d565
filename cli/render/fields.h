// Typed access to the fields of a reply. A missing field aborts the rendering, not the process.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>

#include "core/text/name_text.h"

namespace ashlar::cli {

using Json = nlohmann::json;

/// A reply lacks a field that the protocol promises: a broken invariant between our own programs.
/// Caught in `Session`, which prints an error.
class BadReply : public std::runtime_error {
 public:
  BadReply(const char* field, const char* wanted)
      : std::runtime_error(std::string("field \"") + field + "\" is not " + wanted) {}
};

inline const nlohmann::json& field(const nlohmann::json& object, const char* name) {
  static const nlohmann::json missing;
  const auto found = object.find(name);
  return found == object.end() ? missing : *found;
}

inline const std::string& text(const nlohmann::json& object, const char* name) {
  const nlohmann::json& value = field(object, name);
  if (!value.is_string()) throw BadReply(name, "a text");
  return value.get_ref<const std::string&>();
}

/// A name or another text that a user has chosen, for text output.
inline std::string shown_name(const nlohmann::json& object, const char* name) {
  return name_text::for_terminal(text(object, name));
}

/// As text; empty when the field is absent.
inline std::string optional_text(const nlohmann::json& object, const char* name) {
  return field(object, name).is_null() ? std::string() : text(object, name);
}

inline std::int64_t number(const nlohmann::json& object, const char* name) {
  const nlohmann::json& value = field(object, name);
  if (!value.is_number_integer()) throw BadReply(name, "an integer");
  return value.get<std::int64_t>();
}

inline double real(const nlohmann::json& object, const char* name) {
  const nlohmann::json& value = field(object, name);
  if (!value.is_number()) throw BadReply(name, "a number");
  return value.get<double>();
}

inline bool flag(const nlohmann::json& object, const char* name) {
  const nlohmann::json& value = field(object, name);
  if (!value.is_boolean()) throw BadReply(name, "true or false");
  return value.get<bool>();
}

inline const nlohmann::json& list(const nlohmann::json& object, const char* name) {
  const nlohmann::json& value = field(object, name);
  if (!value.is_array()) throw BadReply(name, "a list");
  return value;
}

inline const nlohmann::json& object(const nlohmann::json& parent, const char* name) {
  const nlohmann::json& value = field(parent, name);
  if (!value.is_object()) throw BadReply(name, "an object");
  return value;
}

/// A text that is an element of a list.
inline const std::string& as_text(const nlohmann::json& value) {
  if (!value.is_string()) throw BadReply("list", "of texts");
  return value.get_ref<const std::string&>();
}

}  // namespace ashlar::cli
