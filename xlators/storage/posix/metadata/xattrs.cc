// Classifies xattr names, and answers the keys that lookup and other fops carry in their xdata.
#include "xlators/storage/posix/metadata/xattrs.h"

#include <fnmatch.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "protocol/names/internal_xattrs.h"
#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/data/data_file.h"
#include "xlators/storage/posix/metadata/acl_text.h"

namespace ashlar::posix {
namespace {

using namespace std::string_view_literals;

constexpr std::uint64_t content_bytes_max = 16 * 1024 * 1024;

constexpr std::array skipped_keys = {
    keys::trusted_gfid.text,    keys::gfid_req.text,         keys::acl_access.text,
    keys::acl_default.text,     keys::internal_fop.text,     keys::entrylk_count.text,
    keys::inodelk_count.text,   keys::posixlk_count.text,    keys::parent_entrylk.text,
    keys::gfidless_lookup.text, keys::inodelk_dom_count.text};
/// Request keys that other translators, or the code on the lane, answer.
constexpr std::array answered_elsewhere = {
    keys::open_fd_count.text,     keys::open_active_fd_count.text,
    keys::link_count.text,        keys::multi_dom_lk_count.text,
    keys::unlinked_lookup.text,   keys::umask.text,
    keys::connection_id.text,     keys::volume_id.text,
    keys::preop_parent_key.text,  lookup_keys::disk_wait.text,
    listing_keys::gfids_only.text};

/// Most names differ from a pattern before its first wildcard, which is much faster to check.
bool matches(std::string_view pattern, std::string_view text) {
  return text.starts_with(pattern.substr(0, pattern.find_first_of("*?[\\"))) &&
         ::fnmatch(std::string(pattern).c_str(), std::string(text).c_str(), 0) == 0;
}

bool is_pattern(std::string_view key) { return key.find_first_of("*?[") != std::string_view::npos; }

/// GlusterFS's bitrot detection leaves these. They describe one copy, so heal must not see them.
bool is_of_bitrot(std::string_view name) { return name.starts_with("trusted.bit-rot."); }

bool is_state_of_fragment(std::string_view name) {
  return name == disperse_keys::sync_mark.text || name == disperse_keys::left_behind_xattr.text;
}

bool is_listed_by_list_xattr(std::string_view name) {
  return !is_identity(name) && name != "security.selinux" && !is_gfid2path(name) &&
         !is_georep(name) && !name.starts_with("trusted.glusterfs.quota.") &&
         !is_state_of_fragment(name) && !is_of_bitrot(name) && !is_state_of_brick(name);
}

/// True for keys whose answers are xattrs on the disk.
bool asks_for_xattr(std::string_view key) {
  if (key == keys::list_xattr.text) return true;
  if (key == keys::mdata.text || is_identity(key)) return false;
  return has_namespace(key) || is_pattern(key);
}

Result<Void> add_value(const Node& node, const std::string& name, Dict& reply) {
  Result<std::string> value = node.get_xattr(name.c_str());
  if (value)
    reply.set_bytes(DictKey(name), *std::move(value));
  else if (value.error() != Errno::nodata)  // it may have been removed since it was listed
    return fail(value.error().code, {}, "cannot read the xattr " + name);
  return Void{};
}

/// Adds the value of a virtual xattr, if the object has one.
Result<Void> add_text(std::string_view key, Result<std::string> text, Dict& reply) {
  if (text)
    reply.set_text(DictKey(key), *std::move(text));
  else if (is_storage_error(text.error().code))
    return std::unexpected(std::move(text).error());
  return Void{};
}

void add_content(const XattrRequest& request, const Gfid& gfid, Node& node, const struct stat& st,
                 const DictValue* limit, Dict& reply) {
  const auto* unsigned_limit = std::get_if<std::uint64_t>(limit);
  const auto* signed_limit = std::get_if<std::int64_t>(limit);
  const std::uint64_t bytes_max = unsigned_limit ? *unsigned_limit
                                  : signed_limit && *signed_limit > 0
                                      ? static_cast<std::uint64_t>(*signed_limit)
                                      : 0;
  const auto size = static_cast<std::uint64_t>(st.st_size);
  if (!S_ISREG(st.st_mode) || size > std::min(bytes_max, content_bytes_max)) return;
  if (node.open_for_xattrs() != Errno::ok) return;
  std::string bytes(size + 1, '\0');  // the short read proves that the last block ends here
  // The content is optional. Without it the client reads the file, and gets the error then.
  const DataFile file(request.brick, gfid, node, st.st_ino);
  bitrot::Unconfirmed unconfirmed;
  const ssize_t got = file.read(std::as_writable_bytes(std::span(bytes)), 0, &unconfirmed);
  if (got < 0) {
    if (request.keys.contains(lookup_keys::content_error))
      reply.set_int(lookup_keys::content_error, -got);
    return;
  }
  const bool is_for_copy = request.keys.contains(bitrot::unconfirmed_key);
  if (!unconfirmed.empty() || (is_for_copy && file.awaits_confirmation())) return;
  bytes.resize(std::min(static_cast<std::uint64_t>(got), size));
  reply.set_bytes(keys::content, std::move(bytes));
}

Result<Void> add_acl_text(std::string_view key, const Node& node, const struct stat& st,
                          Dict& reply) {
  const bool is_default = key.starts_with("glusterfs.posix.default_acl");
  if (S_ISLNK(st.st_mode) || (is_default && !S_ISDIR(st.st_mode))) return Void{};
  return add_text(key, read_acl_text(node, is_default), reply);
}

Result<Void> add_special(const XattrRequest& request, const Dict::Entry& entry, Node& node,
                         const struct stat& st, const Gfid& gfid, Dict& reply) {
  const std::string_view key = entry.first.text();
  if (key == keys::content.text) {
    add_content(request, gfid, node, st, &entry.second, reply);
  } else if (key == keys::get_size.text) {
    if (S_ISREG(st.st_mode)) reply.set_uint(keys::get_size, static_cast<std::uint64_t>(st.st_size));
  } else if (key == keys::request_link_count.text) {
    reply.set(keys::request_link_count, entry.second);
  } else if (key == disperse_keys::last_targets.text) {
    if (request.brick.changes().has(gfid)) reply.set_int(disperse_keys::last_targets, 1);
  } else if (key == "glusterfs.ancestry.path") {
    return add_text(key, ancestry_path(request.brick, node, st, gfid), reply);
  } else if (key.starts_with("glusterfs.posix.acl") ||
             key.starts_with("glusterfs.posix.default_acl")) {
    return add_acl_text(key, node, st, reply);
  }
  return Void{};
}

/// The names to look for. If the object has more than can be listed, these are the names that the
/// request spells out, so that a user's xattrs cannot make the object unreachable. `reply` then
/// says so, unless the request needs no others.
Result<std::vector<std::string>> candidate_names(const Dict& wanted, const Node& node,
                                                 Dict& reply) {
  const bool needs_all = std::ranges::any_of(wanted, [](const Dict::Entry& entry) {
    return entry.first == keys::list_xattr || is_pattern(entry.first.text());
  });
  Result<std::vector<std::string>> names =
      needs_all ? node.list_xattrs() : node.list_xattrs_within_limit();
  if (names || (names.error() != Errno::toobig && names.error() != Errno::opnotsupp)) return names;
  std::vector<std::string> spelled_out;
  if (names.error() == Errno::opnotsupp) return spelled_out;
  if (needs_all) reply.set_int(lookup_keys::xattrs_incomplete, 1);
  for (const auto& [key, value] : wanted)
    if (!is_pattern(key.text())) spelled_out.emplace_back(key.text());
  return spelled_out;
}

void add_names(const std::vector<std::string>& present, Dict& reply) {
  std::string listed;
  for (const std::string& name : present)
    if (!is_hidden_in_list(name, 0)) listed.append(name).push_back('\0');
  reply.set_bytes(xattr_listing::names_key, std::move(listed));
}

Result<Void> add_listed(const Dict& wanted, const Node& node, Dict& reply) {
  TRY(const std::vector<std::string> candidates, candidate_names(wanted, node, reply));
  if (wanted.contains(xattr_listing::names_key)) add_names(candidates, reply);
  for (const std::string& name : candidates) {
    if (!has_namespace(name) || is_identity(name) || name == names::mdata) continue;
    const bool is_wanted = std::ranges::any_of(wanted, [&](const Dict::Entry& entry) {
      const std::string_view key = entry.first.text();
      if (key == keys::list_xattr.text) return is_listed_by_list_xattr(name);
      return key == name || (is_pattern(key) && matches(key, name));
    });
    if (is_wanted) TRY_VOID(add_value(node, name, reply));
  }
  return Void{};
}

}  // namespace

bool has_namespace(std::string_view name) {
  return name.starts_with("trusted.") || name.starts_with("user.") || name.starts_with("system.") ||
         name.starts_with("security.");
}

bool is_identity(std::string_view name) {
  return name == keys::trusted_gfid.text || name == keys::volume_id.text;
}

bool is_gfid2path(std::string_view name) { return name.starts_with(names::gfid2path); }

bool is_georep(std::string_view name) {
  if (name.find(".glusterfs.") == std::string_view::npos) return false;
  for (const char* pattern : {"*.glusterfs.*.stime", "*.glusterfs.*.xtime", "*.glusterfs.lockinfo",
                              "*.glusterfs.*.entry_stime", "*.glusterfs.volume-mark.*"})
    if (matches(pattern, name)) return true;
  return false;
}

bool is_hidden_in_list(std::string_view name, std::int32_t pid) {
  return is_identity(name) || is_gfid2path(name) || is_georep(name) || is_of_bitrot(name) ||
         is_state_of_fragment(name) || is_state_of_brick(name) ||
         (name == names::mdata && !Call{.pid = pid}.is_internal());
}

bool is_creation_key(std::string_view name) {
  return std::ranges::find(skipped_keys, name) != skipped_keys.end() || is_identity(name) ||
         name.starts_with("glusterfs.internal-ctx") || name.starts_with("force-replace") ||
         is_gfid2path(name) || !has_namespace(name);
}

bool has_request_keys(const Dict& keys) {
  return std::ranges::any_of(keys, [](const Dict::Entry& entry) {
    const std::string_view key = entry.first.text();
    return std::ranges::find(answered_elsewhere, key) == answered_elsewhere.end() &&
           key != keys::gfid_req.text && key != keys::mdata.text;
  });
}

Result<Dict> answer(const XattrRequest& request, Node& node, const struct stat& st,
                    const Gfid& gfid, const std::optional<Mdata>& mdata) {
  Dict reply;
  std::size_t asked = 0;
  for (const Dict::Entry& entry : request.keys) {
    const std::string_view key = entry.first.text();
    if (asks_for_xattr(key))
      ++asked;
    else
      TRY_VOID(add_special(request, entry, node, st, gfid, reply));
  }
  if (asked > 0) TRY_VOID(add_listed(request.keys, node, reply));
  const bool wants_mdata =
      request.keys.contains(keys::mdata) || request.keys.contains(keys::list_xattr);
  if (wants_mdata && mdata) reply.set_bytes(keys::mdata, mdata->encode());
  return reply;
}

}  // namespace ashlar::posix
