// Parses, encodes and inherits POSIX access control lists.
#include "core/acl.h"

#include <algorithm>

namespace ashlar {
namespace {

constexpr std::uint32_t version = 2;
constexpr std::size_t header_bytes = 4, entry_bytes = 8;
constexpr std::uint16_t perm_max = 7;

template <class N>
N get_le(std::string_view bytes) {
  N number = 0;
  for (std::size_t i = sizeof(N); i-- > 0;)
    number = static_cast<N>(number << 8 | static_cast<unsigned char>(bytes[i]));
  return number;
}

template <class N>
void put_le(std::string& out, N number) {
  for (std::size_t i = 0; i < sizeof(N); ++i)
    out.push_back(static_cast<char>(number >> (8 * i) & 0xff));
}

bool is_known(std::uint16_t tag) {
  return tag == Acl::user_obj || tag == Acl::user || tag == Acl::group_obj || tag == Acl::group ||
         tag == Acl::mask || tag == Acl::other;
}

}  // namespace

Result<Acl> Acl::parse(std::string_view xattr) {
  Acl acl;
  if (xattr.size() < header_bytes || (xattr.size() - header_bytes) % entry_bytes != 0 ||
      get_le<std::uint32_t>(xattr) != version)
    return fail(Errno::inval, {}, "not an access control list of version 2");
  for (xattr.remove_prefix(header_bytes); !xattr.empty(); xattr.remove_prefix(entry_bytes)) {
    const Entry entry{.tag = get_le<std::uint16_t>(xattr),
                      .perm = get_le<std::uint16_t>(xattr.substr(2)),
                      .id = get_le<std::uint32_t>(xattr.substr(4))};
    if (!is_known(entry.tag) || entry.perm > perm_max)
      return fail(Errno::inval, {}, "an access control list with an unknown entry");
    acl.entries_.push_back(entry);
  }
  return acl;
}

std::string Acl::xattr() const {
  std::string out;
  put_le(out, version);
  for (const Entry& entry : entries_) {
    put_le(out, entry.tag);
    put_le(out, entry.perm);
    put_le(out, entry.id);
  }
  return out;
}

bool Acl::has_mask() const {
  return std::ranges::any_of(entries_, [](const Entry& entry) { return entry.tag == mask; });
}

Acl::Inherited Acl::inherit(std::uint32_t mode) const {
  Inherited out{.access = *this, .mode = mode & ~0777u};
  const bool is_masked = has_mask();
  for (Entry& entry : out.access.entries_) {
    unsigned shift = 0;
    if (entry.tag == user_obj)
      shift = 6;
    else if (entry.tag == mask || (entry.tag == group_obj && !is_masked))
      shift = 3;
    else if (entry.tag != other)
      continue;
    entry.perm = static_cast<std::uint16_t>(entry.perm & (mode >> shift));
    out.mode |= std::uint32_t{entry.perm} << shift;
  }
  return out;
}

}  // namespace ashlar
