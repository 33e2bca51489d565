// Reads and type-checks the arguments of a request.
#include "glusterd/commands/fields.h"

#include <fmt/format.h>

namespace ashlar::glusterd {
namespace {

std::unexpected<CommandError> wrong_field(const char* name, const char* type) {
  return refuse(fmt::format("the request's field \"{}\" is missing or not a {}", name, type));
}

}  // namespace

const nlohmann::json* Fields::find(const char* name) const {
  const auto found = object_.find(name);
  return found == object_.end() ? nullptr : &*found;
}

Outcome<std::string> Fields::text(const char* name) const {
  const nlohmann::json* field = find(name);
  if (field == nullptr || !field->is_string()) return wrong_field(name, "text");
  return field->get<std::string>();
}

Outcome<std::int64_t> Fields::number(const char* name) const {
  const nlohmann::json* field = find(name);
  if (field == nullptr || !field->is_number_integer()) return wrong_field(name, "whole number");
  return field->get<std::int64_t>();
}

Outcome<bool> Fields::boolean(const char* name) const {
  const nlohmann::json* field = find(name);
  if (field == nullptr || !field->is_boolean()) return wrong_field(name, "boolean");
  return field->get<bool>();
}

Outcome<std::vector<std::string>> Fields::texts(const char* name) const {
  constexpr const char* type = "list of texts";
  const nlohmann::json* field = find(name);
  if (field == nullptr || !field->is_array()) return wrong_field(name, type);
  std::vector<std::string> texts;
  for (const nlohmann::json& one : *field) {
    if (!one.is_string()) return wrong_field(name, type);
    texts.push_back(one.get<std::string>());
  }
  return texts;
}

Outcome<std::vector<std::pair<std::string, std::string>>> Fields::pairs(const char* name) const {
  constexpr const char* type = "list of keys and values";
  const nlohmann::json* field = find(name);
  if (field == nullptr || !field->is_array()) return wrong_field(name, type);
  std::vector<std::pair<std::string, std::string>> pairs;
  for (const nlohmann::json& one : *field) {
    if (!one.is_object()) return wrong_field(name, type);
    const Fields pair(one);
    TRY(std::string key, pair.text("key"));
    TRY(std::string value, pair.text("value"));
    pairs.emplace_back(std::move(key), std::move(value));
  }
  return pairs;
}

Fields Fields::object(const char* name) const {
  static const nlohmann::json empty = nlohmann::json::object();
  const nlohmann::json* field = find(name);
  return Fields(field != nullptr && field->is_object() ? *field : empty);
}

}  // namespace ashlar::glusterd
