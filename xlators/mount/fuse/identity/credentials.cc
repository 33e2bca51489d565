// Reads a process's groups, capabilities and user namespace from /proc, and caches them.
#include "xlators/mount/fuse/identity/credentials.h"

#include <fmt/format.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <string>

#include "core/lane.h"
#include "core/storage/files.h"

namespace ashlar::fuse {
namespace {

/// Returns an empty string when the process has exited.
std::string read_proc_file(std::int32_t pid, std::string_view name) {
  return read_file(fmt::format("/proc/{}/{}", pid, name)).value_or(std::string());
}

/// Returns the rest of the line that begins with `label`, which includes the preceding newline.
std::string_view status_field(std::string_view status, std::string_view label) {
  const std::size_t start = status.find(label);
  if (start == std::string_view::npos) return {};
  const std::string_view rest = status.substr(start + label.size());
  return rest.substr(0, rest.find('\n'));
}

template <class Number>
std::vector<Number> numbers_in(std::string_view text, int base = 10) {
  std::vector<Number> numbers;
  const char* at = text.data();
  const char* const end = text.data() + text.size();
  while (at < end) {
    Number number = 0;
    auto [next, error] = std::from_chars(at, end, number, base);
    if (error == std::errc()) numbers.push_back(number);
    at = next == at ? at + 1 : next;
  }
  return numbers;
}

/// Returns 0 when the kernel has no user namespaces or does not show the one of this process.
ino_t user_namespace_of(const std::string& process) {
  struct stat found{};
  return ::stat(("/proc/" + process + "/ns/user").c_str(), &found) == 0 ? found.st_ino : 0;
}

Credentials credentials_of_process(std::int32_t pid, std::uint32_t uid, std::uint32_t gid) {
  Credentials credentials = Credentials::parse(read_proc_file(pid, "status"), uid, gid);
  if (credentials.is_known && user_namespace_of(std::to_string(pid)) != user_namespace_of("self"))
    credentials.user_namespace = {.uids = IdMap::parse(read_proc_file(pid, "uid_map")),
                                  .gids = IdMap::parse(read_proc_file(pid, "gid_map"))};
  return credentials;
}

std::vector<std::uint32_t> groups_of_user(std::uint32_t uid, std::uint32_t gid) {
  passwd entry;
  passwd* found = nullptr;
  std::string space(16384, '\0');
  if (::getpwuid_r(uid, &entry, space.data(), space.size(), &found) != 0 || !found) return {};
  int count = 64;
  std::vector<std::uint32_t> groups(static_cast<std::size_t>(count));
  while (::getgrouplist(entry.pw_name, gid, groups.data(), &count) < 0)
    groups.resize(static_cast<std::size_t>(count));
  groups.resize(static_cast<std::size_t>(count));
  return groups;
}

}  // namespace

FileSystemIds ids_of_process(std::int32_t pid) {
  if (pid <= 0) return {};
  const std::string status = offload_brief([=] { return read_proc_file(pid, "status"); });
  const auto uids = numbers_in<std::uint32_t>(status_field(status, "\nUid:"));
  const auto gids = numbers_in<std::uint32_t>(status_field(status, "\nGid:"));
  if (uids.empty() || gids.empty()) return {};
  return {.uid = uids.back(), .gid = gids.back()};
}

IdMap IdMap::parse(std::string_view text) {
  // Each line has the first id inside of the namespace, the first id outside, and a count.
  const auto numbers = numbers_in<std::uint32_t>(text);
  IdMap map;
  for (std::size_t i = 0; i + 2 < numbers.size(); i += 3)
    map.ranges_.push_back({.first = numbers[i + 1], .count = numbers[i + 2]});
  return map;
}

bool IdMap::contains(std::uint32_t id) const {
  return std::ranges::any_of(ranges_, [id](const Range& range) {
    return id >= range.first && id - range.first < range.count;
  });
}

Credentials Credentials::parse(std::string_view status, std::uint32_t uid, std::uint32_t gid) {
  // The fields list the real, effective, saved and file system ids; requests carry the last.
  const auto uids = numbers_in<std::uint32_t>(status_field(status, "\nUid:"));
  const auto gids = numbers_in<std::uint32_t>(status_field(status, "\nGid:"));
  const auto effective = numbers_in<std::uint64_t>(status_field(status, "\nCapEff:"), 16);
  Credentials credentials;
  credentials.groups = numbers_in<std::uint32_t>(status_field(status, "\nGroups:"));
  credentials.is_known = !uids.empty() && uids.back() == uid && !gids.empty() &&
                         gids.back() == gid && !effective.empty();
  if (credentials.is_known) credentials.capabilities = effective.front();
  return credentials;
}

bool Credentials::has_over(int capability, std::uint32_t uid, std::uint32_t gid) const {
  if (!has_in_own_namespace(capability)) return false;
  return !user_namespace ||
         (user_namespace->uids.contains(uid) && user_namespace->gids.contains(gid));
}

const CredentialCache::Entry* CredentialCache::find(std::int32_t pid, std::uint32_t uid,
                                                    std::uint32_t gid) const {
  const auto found = entries_.find(pid);
  if (found == entries_.end()) return nullptr;
  const Entry& entry = found->second;
  const bool is_valid =
      entry.expires > Lane::current().now() && entry.uid == uid && entry.gid == gid;
  return is_valid ? &entry : nullptr;
}

CredentialsPtr CredentialCache::get(std::int32_t pid, std::uint32_t uid, std::uint32_t gid) {
  if (const Entry* entry = find(pid, uid, gid)) return entry->credentials;
  return refresh(pid, uid, gid);
}

CredentialsPtr CredentialCache::refresh(std::int32_t pid, std::uint32_t uid, std::uint32_t gid) {
  if (pid <= 0) return unknown_;  // the kernel itself, or a process of another pid namespace
  auto fresh = std::make_shared<Credentials>(
      offload_brief([=] { return credentials_of_process(pid, uid, gid); }));
  Nanos expires = Lane::current().now() + timeout_;
  if (const Entry* entry = find(pid, uid, gid); entry && from_database_) {
    fresh->groups = entry->credentials->groups;
    expires = entry->expires;
  } else if (from_database_) {
    fresh->groups = offload([=] { return groups_of_user(uid, gid); });
  }
  if (timeout_ == Nanos(0)) return fresh;
  if (entries_.size() >= entries_max) entries_.clear();
  entries_.insert_or_assign(
      pid, Entry{.uid = uid, .gid = gid, .expires = expires, .credentials = fresh});
  return fresh;
}

}  // namespace ashlar::fuse
