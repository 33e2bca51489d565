// The dictionary of xdata and xattrs.
#include "core/dict.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

namespace ashlar {

DictKey::DictKey(std::string_view text) : view_(keys::well_known(text)) {
  if (view_.empty()) *this = DictKey(text, true);
}

DictKey::DictKey(std::string_view text, bool copy) : view_(text) {
  if (!copy) return;
  owned_ = std::make_unique<char[]>(text.size());
  std::ranges::copy(text, owned_.get());
  view_ = {owned_.get(), text.size()};
}

Dict::Dict(const Dict& other) = default;
Dict& Dict::operator=(const Dict& other) = default;
Dict& Dict::operator=(Dict&& other) noexcept = default;
Dict::~Dict() = default;

void Dict::reserve(std::size_t count) { entries_.reserve(count); }
void Dict::clear() { entries_.clear(); }

const DictValue* Dict::find(std::string_view key) const {
  for (const Entry& entry : entries_)
    if (entry.first.text() == key) return &entry.second;
  return nullptr;
}

void Dict::set(DictKey key, DictValue value) {
  for (Entry& entry : entries_) {
    if (entry.first == key) {
      entry.second = std::move(value);
      return;
    }
  }
  entries_.emplace_back(std::move(key), std::move(value));
}

void Dict::set_int(DictKey key, std::int64_t value) { set(std::move(key), value); }
void Dict::set_uint(DictKey key, std::uint64_t value) { set(std::move(key), value); }
void Dict::set_text(DictKey key, std::string value) {
  set(std::move(key), DictText{std::move(value)});
}
void Dict::set_bytes(DictKey key, std::string value) {
  set(std::move(key), DictBytes{std::move(value)});
}
void Dict::set_gfid(DictKey key, const Gfid& value) { set(std::move(key), value); }
void Dict::set_iatt(DictKey key, const Iatt& value) { set(std::move(key), DictIatt(value)); }

bool Dict::erase(std::string_view key) {
  return std::erase_if(entries_, [&](const Entry& e) { return e.first.text() == key; }) > 0;
}

void Dict::merge(Dict other) {
  for (Entry& entry : other.entries_) set(std::move(entry.first), std::move(entry.second));
}

std::optional<std::int64_t> Dict::get_int(std::string_view key) const {
  const DictValue* value = find(key);
  if (!value) return {};
  if (auto* number = std::get_if<std::int64_t>(value)) return *number;
  if (auto* number = std::get_if<std::uint64_t>(value)) return static_cast<std::int64_t>(*number);
  auto text = get_text(key);
  if (!text || text->empty()) return {};
  const std::string terminated(*text);
  char* end = nullptr;
  errno = 0;
  const long long number = std::strtoll(terminated.c_str(), &end, 0);
  if (errno != 0 || *end != '\0') return {};
  return number;
}

std::optional<std::string_view> Dict::get_text(std::string_view key) const {
  auto bytes = get_bytes(key);
  return bytes ? std::optional(bytes->substr(0, bytes->find('\0'))) : std::nullopt;
}

std::optional<std::string_view> Dict::get_bytes(std::string_view key) const {
  const DictValue* value = find(key);
  if (!value) return {};
  if (auto* text = std::get_if<DictText>(value)) return text->text;
  if (auto* bytes = std::get_if<DictBytes>(value)) return bytes->bytes;
  return {};
}

std::optional<Gfid> Dict::get_gfid(std::string_view key) const {
  const DictValue* value = find(key);
  if (!value) return {};
  if (auto* gfid = std::get_if<Gfid>(value)) return *gfid;
  auto bytes = get_bytes(key);
  if (!bytes || bytes->size() != 16) return {};
  Gfid gfid;
  std::memcpy(gfid.bytes.data(), bytes->data(), 16);
  return gfid;
}

const Iatt* Dict::get_iatt(std::string_view key) const {
  const DictValue* value = find(key);
  auto* held = value ? std::get_if<DictIatt>(value) : nullptr;
  return held ? held->iatt.get() : nullptr;
}

bool operator==(const Dict& a, const Dict& b) {
  return a.size() == b.size() && std::ranges::all_of(a, [&](const Dict::Entry& entry) {
           const DictValue* other = b.find(entry.first.text());
           return other && *other == entry.second;
         });
}

std::string on_disk(const DictValue& value) {
  struct Visitor {
    std::string operator()(std::int64_t v) const { return fmt::format("{}", v) + '\0'; }
    std::string operator()(std::uint64_t v) const { return fmt::format("{}", v) + '\0'; }
    std::string operator()(double v) const { return fmt::format("{:f}", v) + '\0'; }
    std::string operator()(const DictText& v) const { return v.text + '\0'; }
    std::string operator()(const DictBytes& v) const { return v.bytes; }
    std::string operator()(const Gfid& v) const { return {v.bytes.begin(), v.bytes.end()}; }
    // Attributes are never stored as xattrs; their text form keeps the function total.
    std::string operator()(const DictIatt& v) const { return v.iatt->gfid.text() + '\0'; }
    std::string operator()(const MdataIatt&) const { return {}; }
  };
  return std::visit(Visitor{}, value);
}

}  // namespace ashlar
