// Dict: the small dictionary that carries xdata and xattrs with a fop.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "core/gfid.h"
#include "core/iatt.h"
#include "core/keys.h"

namespace ashlar {

/// Name of a dict entry. Well-known names point at static text; others own a copy.
class DictKey {
 public:
  DictKey(KeyName name)
      : view_(name.text) {}  // NOLINT(google-explicit-constructor): the same key, spelled
  explicit DictKey(std::string_view text);
  DictKey(const DictKey& other) : DictKey(other.view_, other.owned_ != nullptr) {}
  DictKey(DictKey&&) noexcept = default;
  DictKey& operator=(const DictKey& other) { return *this = DictKey(other); }
  DictKey& operator=(DictKey&&) noexcept = default;

  std::string_view text() const { return view_; }
  friend bool operator==(const DictKey& a, const DictKey& b) { return a.view_ == b.view_; }

 private:
  DictKey(std::string_view text, bool copy);
  std::string_view view_;
  std::unique_ptr<char[]> owned_;
};

/// Text in a dict; carried without its terminating NUL.
struct DictText {
  std::string text;
  friend bool operator==(const DictText&, const DictText&) = default;
};
/// Raw bytes in a dict: xattr values, counters.
struct DictBytes {
  std::string bytes;
  friend bool operator==(const DictBytes&, const DictBytes&) = default;
};
/// Attributes in a dict, held apart so that the common values stay small.
struct DictIatt {
  std::unique_ptr<Iatt> iatt;
  explicit DictIatt(const Iatt& value) : iatt(std::make_unique<Iatt>(value)) {}
  DictIatt(const DictIatt& other) : DictIatt(*other.iatt) {}
  DictIatt(DictIatt&&) noexcept = default;
  DictIatt& operator=(const DictIatt& other) { return *this = DictIatt(other); }
  DictIatt& operator=(DictIatt&&) noexcept = default;
  friend bool operator==(const DictIatt& a, const DictIatt& b) { return *a.iatt == *b.iatt; }
};

/// Value of a dict entry.
using DictValue = std::variant<std::int64_t, std::uint64_t, double, DictText, DictBytes, Gfid,
                               DictIatt, MdataIatt>;

/// Small map of named values that travels with fops (xdata, xattrs). Keys are unique.
/// Lookup is linear: dicts hold a handful of entries. An empty dict allocates nothing.
/// Getters convert leniently, because different versions of peers store the same key in different
/// types.
class Dict {
 public:
  using Entry = std::pair<DictKey, DictValue>;

  // Copying and destruction are defined out of line, so that they are compiled only once.
  Dict() = default;
  Dict(const Dict& other);
  Dict(Dict&& other) noexcept : entries_(std::move(other.entries_)) {}
  Dict& operator=(const Dict& other);
  Dict& operator=(Dict&& other) noexcept;
  ~Dict();

  bool empty() const { return entries_.empty(); }
  std::size_t size() const { return entries_.size(); }
  auto begin() const { return entries_.begin(); }
  auto end() const { return entries_.end(); }
  void reserve(std::size_t count);

  bool contains(std::string_view key) const { return find(key) != nullptr; }
  bool contains(KeyName key) const { return contains(key.text); }
  /// The value, or nullptr; valid until the dict changes.
  const DictValue* find(std::string_view key) const;
  const DictValue* find(KeyName key) const { return find(key.text); }

  /// Adds the entry or replaces the value of an existing one.
  void set(DictKey key, DictValue value);
  void set_int(DictKey key, std::int64_t value);
  void set_uint(DictKey key, std::uint64_t value);
  void set_text(DictKey key, std::string value);
  void set_bytes(DictKey key, std::string value);
  void set_gfid(DictKey key, const Gfid& value);
  void set_iatt(DictKey key, const Iatt& value);
  /// True when the key was there.
  bool erase(std::string_view key);
  bool erase(KeyName key) { return erase(key.text); }
  void clear();
  /// Sets every entry of `other` here.
  void merge(Dict other);

  /// Integer entries and numbers in text (strtol rules); nothing when absent or not a number.
  std::optional<std::int64_t> get_int(std::string_view key) const;
  std::optional<std::int64_t> get_int(KeyName key) const { return get_int(key.text); }
  /// Text or bytes up to the first NUL.
  std::optional<std::string_view> get_text(std::string_view key) const;
  std::optional<std::string_view> get_text(KeyName key) const { return get_text(key.text); }
  /// Text or bytes whole.
  std::optional<std::string_view> get_bytes(std::string_view key) const;
  std::optional<std::string_view> get_bytes(KeyName key) const { return get_bytes(key.text); }
  /// A gfid, or 16 raw bytes.
  std::optional<Gfid> get_gfid(std::string_view key) const;
  std::optional<Gfid> get_gfid(KeyName key) const { return get_gfid(key.text); }
  const Iatt* get_iatt(std::string_view key) const;
  const Iatt* get_iatt(KeyName key) const { return get_iatt(key.text); }

  /// Same entries, in any order.
  friend bool operator==(const Dict& a, const Dict& b);

 private:
  std::vector<Entry> entries_;
};

/// The bytes that an xattr of this value has on disk.
std::string on_disk(const DictValue& value);

}  // namespace ashlar
