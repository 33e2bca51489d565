// Reads the table of media types.
#include "xlators/protocol/s3/model/content_types.h"

#include <algorithm>

#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {

ContentTypes::ContentTypes(std::string_view table) {
  std::string text(table);
  std::ranges::replace(text, '\t', ' ');
  for (const std::string_view line : split(text, '\n')) {
    const std::vector<std::string_view> words = split(trim(line.substr(0, line.find('#'))), ' ');
    for (std::size_t i = 1; i < words.size(); ++i)
      if (!words[i].empty()) by_extension_.emplace(lowercase(words[i]), words.front());
  }
}

std::string_view ContentTypes::of(std::string_view file_name) const {
  const std::size_t dot = file_name.rfind('.');
  const auto found =
      by_extension_.find(dot == file_name.npos ? "" : lowercase(file_name.substr(dot + 1)));
  if (found == by_extension_.end()) return "binary/octet-stream";
  return found->second;
}

}  // namespace ashlar::s3
