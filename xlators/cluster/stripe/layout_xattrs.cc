// Encodes and decodes the layout xattrs of a piece.
#include "xlators/cluster/stripe/layout_xattrs.h"

#include <algorithm>

namespace ashlar::stripe {
namespace {

constexpr const char *size_word = "stripe-size", *count_word = "stripe-count",
                     *index_word = "stripe-index", *coalesce_word = "stripe-coalesce";

/// The values are decimal text with a terminating NUL. Returns 0 if the xattr is absent or invalid.
std::uint64_t number_in(const Dict& xattrs, const std::string& key) {
  const auto text = xattrs.get_text(key);
  Dict parsed;  // Dict::get_int parses text
  if (text) parsed.set_text(DictKey(key), std::string(*text));
  return static_cast<std::uint64_t>(std::max<std::int64_t>(0, parsed.get_int(key).value_or(0)));
}

}  // namespace

bool LayoutXattrs::is_one(std::string_view xattr) {
  const std::string_view word = xattr.substr(xattr.rfind('.') + 1);
  return xattr.starts_with("trusted.") &&
         (word == size_word || word == count_word || word == index_word || word == coalesce_word);
}

void LayoutXattrs::drop_from(Dict& dict) {
  std::vector<std::string> own;
  for (const auto& [key, value] : dict)
    if (is_one(key.text())) own.emplace_back(key.text());
  for (const std::string& key : own) dict.erase(key);
}

Dict LayoutXattrs::with_layout(const Dict& xdata, const Layout& layout, std::size_t child) const {
  Dict result = xdata;
  const auto set = [&](const char* word, std::uint64_t number) {
    result.set_bytes(DictKey(prefixes_.front() + word), std::to_string(number) + '\0');
  };
  set(size_word, layout.chunk_size);
  set(count_word, layout.count);
  set(index_word, child);
  set(coalesce_word, layout.coalesces ? 1 : 0);
  return result;
}

void LayoutXattrs::ask(Dict& xdata) const {
  for (const std::string& prefix : prefixes_)
    for (const char* word : {size_word, count_word, coalesce_word})
      xdata.set_int(DictKey(prefix + word), 32);
}

std::optional<Layout> LayoutXattrs::read(const Dict& xattrs) const {
  for (const std::string& prefix : prefixes_) {
    const Layout layout{.chunk_size = number_in(xattrs, prefix + size_word),
                        .count = number_in(xattrs, prefix + count_word),
                        .coalesces = number_in(xattrs, prefix + coalesce_word) != 0};
    if (layout.chunk_size != 0 && layout.count != 0) return layout;
  }
  return std::nullopt;
}

void LayoutXattrs::learn_names(const Dict& xattrs) {
  for (const auto& [key, value] : xattrs) {
    if (!is_one(key.text())) continue;
    const std::string prefix(key.text().substr(0, key.text().rfind('.') + 1));
    if (std::ranges::count(prefixes_, prefix) == 0) prefixes_.push_back(prefix);
  }
}

}  // namespace ashlar::stripe
