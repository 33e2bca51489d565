// POSIX access control lists in the kernel's xattr format.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/result.h"

namespace ashlar {

/// A POSIX access control list, as stored in the xattrs system.posix_acl_access and _default.
class Acl {
 public:
  enum Tag : std::uint16_t {
    user_obj = 0x01,
    user = 0x02,
    group_obj = 0x04,
    group = 0x08,
    mask = 0x10,
    other = 0x20
  };
  struct Entry {
    std::uint16_t tag = 0;
    std::uint16_t perm = 0;
    std::uint32_t id = 0xffffffff;  ///< Of user and group; undefined for the others.
    friend bool operator==(const Entry&, const Entry&) = default;
  };

  Acl() = default;
  explicit Acl(std::vector<Entry> entries) : entries_(std::move(entries)) {}
  /// errors  inval: not a list of version 2, or an entry with an unknown tag or permission
  static Result<Acl> parse(std::string_view xattr);
  /// Encodes the entries in their current order. The kernel requires them sorted by tag, then id.
  std::string xattr() const;

  const std::vector<Entry>& entries() const { return entries_; }
  bool has_mask() const;

  /// Returns the access list and the mode of a new object that is created with `mode` in a
  /// directory whose default list this is.
  struct Inherited;
  Inherited inherit(std::uint32_t mode) const;

 private:
  std::vector<Entry> entries_;
};

struct Acl::Inherited {
  Acl access;
  std::uint32_t mode = 0;
};

}  // namespace ashlar
