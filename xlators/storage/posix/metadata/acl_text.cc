// Converts POSIX ACLs between the kernel's xattr format and text.
#include "xlators/storage/posix/metadata/acl_text.h"

#include <algorithm>
#include <vector>

#include "core/acl.h"
#include "core/text/text_parts.h"

namespace ashlar::posix {
namespace {

std::string_view tag_name(std::uint16_t tag) {
  switch (tag) {
    case Acl::user_obj:
    case Acl::user:
      return "user:";
    case Acl::group_obj:
    case Acl::group:
      return "group:";
    case Acl::mask:
      return "mask:";
    case Acl::other:
      return "other:";
    default:
      return {};
  }
}

std::string entry_text(const Acl::Entry& entry) {
  std::string text(tag_name(entry.tag));
  if (entry.tag == Acl::user || entry.tag == Acl::group) text += std::to_string(entry.id);
  text += ':';
  text += entry.perm & 4 ? 'r' : '-';
  text += entry.perm & 2 ? 'w' : '-';
  text += entry.perm & 1 ? 'x' : '-';
  return text;
}

std::unexpected<Error> bad_entry(std::string_view text) {
  return fail(Errno::inval, {},
              "invalid ACL entry \"" + std::string(text) + "\"; use a form such as user:1000:r-x");
}

Result<std::uint16_t> parse_permissions(std::string_view text, std::string_view whole) {
  std::uint16_t perm = 0;
  if (text.size() == 1 && text[0] >= '0' && text[0] <= '7')
    return static_cast<std::uint16_t>(text[0] - '0');
  if (text.empty() || text.size() > 3) return bad_entry(whole);
  for (char letter : text) {
    const std::size_t at = std::string_view("xwr").find(letter);
    if (at != std::string_view::npos)
      perm = static_cast<std::uint16_t>(perm | 1u << at);
    else if (letter != '-')
      return bad_entry(whole);
  }
  return perm;
}

Result<Acl::Entry> parse_entry(std::string_view text) {
  const std::string_view whole = text;
  const std::string_view tag = take_until(text, ':');
  std::string_view id = take_until(text, ':');
  // "other:r--" and "mask:r--" may leave the empty id out.
  std::string_view perm = text;
  if (perm.empty() && (tag.starts_with('o') || tag.starts_with('m'))) std::swap(id, perm);
  Acl::Entry entry;
  if (tag == "user" || tag == "u")
    entry.tag = id.empty() ? Acl::user_obj : Acl::user;
  else if (tag == "group" || tag == "g")
    entry.tag = id.empty() ? Acl::group_obj : Acl::group;
  else if ((tag == "mask" || tag == "m") && id.empty())
    entry.tag = Acl::mask;
  else if ((tag == "other" || tag == "o") && id.empty())
    entry.tag = Acl::other;
  else
    return bad_entry(whole);
  if (!id.empty() && !parse_whole(id, entry.id)) return bad_entry(whole);
  TRY(entry.perm, parse_permissions(perm, whole));
  return entry;
}

}  // namespace

Result<std::string> acl_to_text(std::string_view disk) {
  TRY(const Acl acl, Acl::parse(disk));
  std::string text;
  for (const Acl::Entry& entry : acl.entries()) {
    if (!text.empty()) text += ',';
    text += entry_text(entry);
  }
  return text;
}

Result<std::string> acl_from_text(std::string_view text) {
  std::vector<Acl::Entry> entries;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of(",\n"), text.size());
    std::string_view one = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    while (one.starts_with(' ')) one.remove_prefix(1);
    while (one.ends_with(' ') || one.ends_with('\0')) one.remove_suffix(1);
    if (one.empty()) continue;
    TRY(Acl::Entry entry, parse_entry(one));
    entries.push_back(entry);
  }
  if (entries.empty()) return fail(Errno::inval, {}, "the ACL text has no entries");
  // The kernel requires the entries sorted by tag, then by id.
  std::ranges::sort(entries, {}, [](const Acl::Entry& e) { return std::pair(e.tag, e.id); });
  return Acl(std::move(entries)).xattr();
}

Result<std::string> read_acl_text(const Node& node, bool is_default) {
  Result<std::string> disk = node.get_xattr(is_default ? names::acl_default : names::acl_access);
  if (disk) return acl_to_text(*disk);
  if (is_default || disk.error().code != Errno::nodata) return disk;
  struct stat st;
  if (const Errno outcome = node.stat(st); outcome != Errno::ok) return fail(outcome);
  auto bits = [&st](int shift) { return static_cast<std::uint16_t>(st.st_mode >> shift & 7); };
  return entry_text({.tag = Acl::user_obj, .perm = bits(6)}) + "," +
         entry_text({.tag = Acl::group_obj, .perm = bits(3)}) + "," +
         entry_text({.tag = Acl::other, .perm = bits(0)});
}

}  // namespace ashlar::posix
