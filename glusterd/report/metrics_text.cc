// Formats and escapes Prometheus samples.
#include "glusterd/report/metrics_text.h"

#include <fmt/format.h>

#include "core/text/name_text.h"

namespace ashlar::glusterd {
namespace {

// One byte that is not UTF-8 makes Prometheus reject the whole page, and different names must give
// different labels.
std::string escaped(const std::string& value) {
  std::string result;
  for (const char c : name_text::to_unicode(value)) {
    if (c == '\\' || c == '"') result += '\\';
    if (c == '\n')
      result += "\\n";
    else
      result += c;
  }
  return result;
}

}  // namespace

void MetricsText::add(std::string_view lines) {
  is_complete_ = is_complete_ && text_.size() + lines.size() <= bytes_max_;
  if (is_complete_) text_ += lines;
}

void MetricsText::family(std::string_view name, std::string_view type, std::string_view help) {
  family_ = name;
  add(fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name, help, type));
}

void MetricsText::sample(double value, Labels labels, std::string_view suffix) {
  std::string line = family_ + std::string(suffix);
  const std::size_t name_bytes = line.size();
  for (const auto& [name, text] : labels)
    line += fmt::format("{}{}=\"{}\"", line.size() == name_bytes ? '{' : ',', name, escaped(text));
  if (!labels.empty()) line += '}';
  add(fmt::format("{} {}\n", line, value));
}

}  // namespace ashlar::glusterd
