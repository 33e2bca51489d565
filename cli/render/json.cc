// Prints a document as JSON, with the types that its elements record.
#include "cli/render/json.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>

#include "cli/render/document.h"
#include "protocol/json/bytes.h"

namespace ashlar::cli {
namespace {

using Ordered = nlohmann::ordered_json;  // members as in the document

template <class Number>
bool read_number(std::string_view text, Ordered& into) {
  Number number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || end != text.data() + text.size()) return false;
  into = number;
  return true;
}

Ordered leaf(JsonType type, const std::string& text) {
  if (type == JsonType::flag) return text == "1";
  if (type != JsonType::text && (text == "N/A" || text == "-")) return nullptr;
  Ordered value;
  if (type == JsonType::number &&
      (read_number<std::int64_t>(text, value) || read_number<std::uint64_t>(text, value) ||
       read_number<double>(text, value)))
    return value;
  return text;
}

// Recursion is safe: the documents are our own and only a few levels deep.
Ordered value_of(const Element& element) {  // NOLINT(misc-no-recursion)
  if (element.type != JsonType::object) return leaf(element.type, element.value);
  Ordered object = Ordered::object();
  for (const Element& child : element.children) {
    if (std::ranges::find(element.lists, child.name) != element.lists.end())
      object[child.name].push_back(value_of(child));
    else
      object[child.name] = value_of(child);
  }
  for (const std::string_view name : element.lists)
    if (!object.contains(std::string(name))) object[std::string(name)] = Ordered::array();
  return object;
}

std::string trimmed(std::string text) {
  const auto is_blank = [](char c) { return c == '\n' || c == ' '; };
  while (!text.empty() && is_blank(text.back())) text.pop_back();
  return text;
}

}  // namespace

std::string json_text(const Element& root) { return json_bytes::print(value_of(root), 2) + "\n"; }

Output as_json(const Reply& reply, Output shown) {
  if (reply.op_ret != 0 && shown.exit_code == 0) {
    const int code = -reply.op_ret & 0xff;
    shown.exit_code = code == 0 ? 1 : code;
  }
  if (shown.document) return shown;
  const std::string text = trimmed(shown.out + shown.err);
  const bool has_failed = shown.exit_code != 0;
  const std::string& reason = reply.op_errstr.empty() && has_failed ? text : reply.op_errstr;
  Element root =
      envelope({.op_ret = has_failed ? -1 : 0, .op_errno = reply.op_errno, .op_errstr = reason});
  root.add("output", text);
  return {.exit_code = shown.exit_code, .document = std::move(root)};
}

std::string json_failure(int op_errno, std::string_view reason) {
  return json_text(
      envelope({.op_ret = -1, .op_errno = op_errno, .op_errstr = std::string(reason)}));
}

}  // namespace ashlar::cli
