// A list of names with values: the headers of a message, a query string, or a stored record.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ashlar::s3 {

struct Field {
  std::string name, value;
  friend bool operator==(const Field&, const Field&) = default;
};

/// Keeps the order of its fields. Names are compared exactly, and may repeat.
class Fields {
 public:
  Fields();
  Fields(const Fields& other);
  Fields(Fields&& other) noexcept;
  Fields& operator=(const Fields& other);
  Fields& operator=(Fields&& other) noexcept;
  ~Fields();

  /// Reads `a=1&b=2`, where `+` is a space. Returns nothing if a percent escape is invalid.
  static std::optional<Fields> parse_query(std::string_view text);
  /// The inverse of parse_query. It escapes as little as possible, because xattrs have little room.
  std::string to_record() const;

  void add(std::string_view name, std::string_view value);
  void add_number(std::string_view name, std::uint64_t value);
  /// Replaces the first field of this name, or adds one.
  void set(std::string_view name, std::string_view value);
  /// Appends the value to the first field of this name after a comma, as HTTP does, or adds one.
  void combine(std::string_view name, std::string_view value);
  /// Sorts by name, then by value.
  void sort();

  /// The value of the first field of this name. It is valid until the list changes.
  std::optional<std::string_view> find(std::string_view name) const;
  /// As find, but a missing field is empty.
  std::string_view get(std::string_view name) const { return find(name).value_or(""); }
  bool has(std::string_view name) const { return find(name).has_value(); }

  bool empty() const { return fields_.empty(); }
  std::size_t size() const { return fields_.size(); }
  const Field* begin() const { return fields_.data(); }
  const Field* end() const { return fields_.data() + fields_.size(); }
  friend bool operator==(const Fields&, const Fields&) = default;

 private:
  Field* first_named(std::string_view name);

  std::vector<Field> fields_;
};

}  // namespace ashlar::s3
