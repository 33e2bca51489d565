// Reads GlusterFS's limits, predicts their usage under Ashlar, and writes the script that sets them
// again.
#include "glusterd/quota/classic.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cctype>
#include <cstring>
#include <filesystem>
#include <optional>
#include <set>
#include <string_view>
#include <system_error>
#include <utility>

#include "core/text/name_text.h"
#include "glusterd/quota/survey.h"
#include "glusterd/store/file_ops.h"
#include "protocol/quota_charge.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

namespace fs = std::filesystem;

/// The path in the volume of the directory that has this limit; nothing if the brick lacks it.
std::optional<std::string> path_on(const Brick& brick, const QuotaLimit& limit) {
  std::error_code error;
  const std::string root = fs::canonical(brick.path, error);
  if (error) return std::nullopt;
  const std::string path = fs::canonical(quota::handle_path(root, account_of(limit).gfid), error);
  if (error || !path.starts_with(root)) return std::nullopt;
  return path == root ? "/" : path.substr(root.size());
}

/// Returns 0 if the directory has no value for the limit.
std::int64_t hard_limit_on(const Volume& volume, const Brick& brick, const std::string& path,
                           const QuotaLimit& limit) {
  std::string value(16, '\0');
  const ssize_t size = BrickXattrs(volume.xattr_form)
                           .get(brick.path + path, limit_xattr(volume, limit.is_objects).c_str(),
                                value.data(), value.size());
  return size == std::ssize(value) ? static_cast<std::int64_t>(quota::leading_number(value)) : 0;
}

/// What the local bricks have of a limit. The name is empty if they lack its directory.
QuotaLimit stored_limit(const Volume& volume, const std::vector<Brick>& local_bricks,
                        QuotaLimit limit) {
  for (const Brick& brick : local_bricks) {
    const std::optional<std::string> path = path_on(brick, limit);
    if (!path || limit.hard > 0) continue;
    limit.name = *path;
    limit.hard = hard_limit_on(volume, brick, *path, limit);
  }
  return limit;
}

/// Enabling quota raises the number in the names of the xattrs.
bool was_disabled_since(Volume volume, const std::vector<Brick>& local_bricks,
                        const QuotaLimit& limit) {
  while (volume.quota_version > 0) {
    --volume.quota_version;
    if (stored_limit(volume, local_bricks, limit).hard > 0) return true;
  }
  return false;
}

std::string shell_quoted(std::string_view word) {
  std::string text = "'";
  for (const char c : word) text += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return text + "'";
}

std::string command_to_set(const Volume& volume, const QuotaLimit& limit) {
  const bool is_plain = std::ranges::all_of(limit.name, [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view("/._-").contains(static_cast<char>(c));
  });
  return fmt::format("gluster volume quota {} {} {} {}", volume.name,
                     limit.is_objects ? "limit-objects" : "limit-usage",
                     is_plain ? limit.name : shell_quoted(name_text::for_terminal(limit.name)),
                     limit.hard > 0     ? std::to_string(limit.hard)
                     : limit.is_objects ? "NUMBER"
                                        : "SIZE");
}

/// The bytes that Ashlar would count below `path`. Files that vanish during the walk are skipped.
Result<std::int64_t> bytes_below(const Brick& brick, const std::string& path) {
  TRY(const BrickXattrs xattrs, BrickXattrs::of_root(brick.path));
  quota::Usage sum;
  std::set<ino_t> linked;
  std::error_code error;
  for (fs::recursive_directory_iterator at(brick.path + path, error), end; !error && at != end;
       at.increment(error)) {
    if (path == "/" && at.depth() == 0 && at->path().filename() == ".glusterfs")
      at.disable_recursion_pending();
    struct stat file{};
    if (::lstat(at->path().c_str(), &file) != 0 || !S_ISREG(file.st_mode)) continue;
    if (file.st_nlink > 2 && !linked.insert(file.st_ino).second) continue;
    TRY(const quota::Charge charge, quota::read_charge(xattrs, brick.path, at->path()));
    sum += charge.usage();
  }
  if (error) return fail(static_cast<Errno>(error.value()), "glusterd", "cannot walk " + path);
  return sum.bytes;
}

/// Returns the warning about one limit, if the directory would exceed it.
Result<std::optional<QuotaWarning>> warning_for(const Volume& volume,
                                                const std::vector<Brick>& local_bricks,
                                                const QuotaLimit& limit) {
  std::int64_t hard = 0;
  double bytes = 0;
  std::size_t sets_seen = 0;
  std::string name;
  for (const std::span<const Brick> set : brick_sets(volume)) {
    const auto brick = std::ranges::find_if(set, [&](const Brick& one) {
      return std::ranges::find(local_bricks, one) != local_bricks.end() && !is_arbiter(volume, one);
    });
    const std::optional<std::string> path =
        brick == set.end() ? std::nullopt : path_on(*brick, limit);
    if (!path) continue;
    name = *path;
    if (const std::int64_t stored = hard_limit_on(volume, *brick, name, limit)) hard = stored;
    TRY(const std::int64_t here, bytes_below(*brick, name));
    bytes += static_cast<double>(here);
    ++sets_seen;
  }
  if (hard <= 0) return std::nullopt;
  bytes *= static_cast<double>(brick_sets(volume).size()) / static_cast<double>(sets_seen);
  if (bytes <= static_cast<double>(hard)) return std::nullopt;
  return QuotaWarning{
      .text = fmt::format("Ashlar will count about {:.0f} bytes in {}, more than its quota of {}, "
                          "and refuse new data there. Unlike GlusterFS, it counts all shards of a "
                          "sharded file",
                          bytes, name, hard),
      .remedy = "Raise the limit: " + command_to_set(volume, {.account = "", .name = name})};
}

}  // namespace

Result<std::vector<QuotaLimit>> read_quota_conf(const std::string& volume_directory) {
  constexpr std::string_view header = "GlusterFS Quota conf | version: v1.";
  constexpr char objects_kind = 2;
  const std::string file = volume_directory + "/quota.conf";
  std::vector<QuotaLimit> limits;
  const Result<std::string> text = read_file(file);
  if (!text && text.error() == Errno::noent) return limits;
  if (!text) return std::unexpected(text.error());
  std::string_view rest = *text;
  // A record is a gfid, followed since version 1.2 by the kind of limit.
  const std::size_t record_bytes =
      sizeof(Gfid) + (rest.starts_with(std::string(header) + "1") ? 0 : 1);
  rest.remove_prefix(std::min(rest.size(), header.size() + 2));
  if (!text->empty() && (!text->starts_with(header) || rest.size() % record_bytes != 0))
    return fail(
        Errno::inval, "glusterd",
        file + " is damaged; copy it from another node. Disabling quota deletes all limits");
  for (; !rest.empty(); rest.remove_prefix(record_bytes)) {
    Gfid gfid;
    std::memcpy(gfid.bytes.data(), rest.data(), gfid.bytes.size());
    if (gfid.is_null()) continue;
    limits.push_back(
        {.account = gfid.text(),
         .is_objects = record_bytes > sizeof gfid && rest[sizeof gfid] == objects_kind});
  }
  return limits;
}

std::string limit_xattr(const Volume& volume, bool is_objects) {
  const std::string name =
      is_objects ? "trusted.glusterfs.quota.limit-objects" : "trusted.glusterfs.quota.limit-set";
  return volume.quota_version == 0 ? name : fmt::format("{}.{}", name, volume.quota_version);
}

std::vector<QuotaWarning> classic_quota_warnings(const Volume& volume,
                                                 const std::vector<Brick>& local_bricks,
                                                 const std::string& volume_directory) {
  if (!is_enabled(volume, "features.quota")) return {};
  const auto unchecked = [](const Error& error) {
    return QuotaWarning{.text = "a quota limit cannot be checked: " + describe(error),
                        .remedy = "Compare the limits with 'du' on a mount"};
  };
  const Result<std::vector<QuotaLimit>> limits = read_quota_conf(volume_directory);
  if (!limits) return {unchecked(limits.error())};
  std::vector<QuotaWarning> warnings;
  for (const QuotaLimit& limit : *limits) {
    if (const QuotaLimit stored = stored_limit(volume, local_bricks, limit);
        !stored.name.empty() && stored.hard <= 0)
      warnings.push_back(
          {.text = fmt::format("no brick of this node has the value of a quota limit of {}, so the "
                               "limit may be lost in the move",
                               name_text::for_terminal(stored.name)),
           .remedy = "Set it again: " + command_to_set(volume, stored)});
    if (limit.is_objects) continue;
    const Result<std::optional<QuotaWarning>> warning = warning_for(volume, local_bricks, limit);
    if (!warning)
      warnings.push_back(unchecked(warning.error()));
    else if (*warning)
      warnings.push_back(**warning);
  }
  return warnings;
}

std::vector<QuotaWarning> lost_limit_warnings(const Volume& volume,
                                              const std::vector<QuotaLimit>& current,
                                              const std::vector<Brick>& local_bricks,
                                              const std::string& volume_directory) {
  // A damaged file has stopped the import, which reports it.
  const std::vector<QuotaLimit> listed =
      read_quota_conf(volume_directory).value_or(std::vector<QuotaLimit>());
  std::set<std::pair<std::string, bool>> had, has;
  for (const QuotaLimit& limit : listed) had.emplace(limit.account, limit.is_objects);
  for (const QuotaLimit& limit : current) has.emplace(limit.account, limit.is_objects);
  std::vector<QuotaWarning> warnings;
  for (const QuotaLimit& limit : listed) {
    if (has.contains({limit.account, limit.is_objects})) continue;
    const QuotaLimit stored = stored_limit(volume, local_bricks, limit);
    // Pools exist whose import has dropped both limits of a directory that had two.
    const std::pair other(limit.account, !limit.is_objects);
    const bool lacks_both = had.contains(other) && !has.contains(other);
    if (stored.name.empty() || (stored.hard > 0 && !lacks_both)) continue;
    if (stored.hard <= 0 && was_disabled_since(volume, local_bricks, limit)) continue;
    warnings.push_back(
        {.text = fmt::format("{} on volume {} had a quota limit under GlusterFS, and has lost it",
                             name_text::for_terminal(stored.name), volume.name),
         .remedy = fmt::format("If you no longer want the limits that are reported, delete "
                               "{}/quota.conf. Otherwise run: {}",
                               volume_directory, command_to_set(volume, stored))});
  }
  return warnings;
}

std::string restore_quota_script(const VolumeRecord& record,
                                 const std::vector<Brick>& local_bricks) {
  const std::string volume = shell_quoted(record.volume.name);
  std::string script = fmt::format(
      "#!/bin/sh\n"
      "# Enables quota and sets the limits. Run it on one node when GlusterFS serves all bricks.\n"
      "status=0\n"
      "quota() {{ gluster --mode=script volume quota {} \"$@\" || status=1; }}\n"
      "quota enable\n",
      volume);
  for (const QuotaLimit& limit : *record.quota_limits) {
    const quota::Account account = account_of(limit);
    if (account.kind != quota::Account::Kind::directory) {
      script += fmt::format("echo 'GlusterFS has no limits for a {}. Left out:' {} >&2\n",
                            kind_name(account), shell_quoted(limit.name));
      continue;
    }
    std::optional<std::string> path;
    for (const Brick& brick : local_bricks)
      if (!path) path = path_on(brick, limit);
    script += fmt::format("quota {} {} {}{}\n", limit.is_objects ? "limit-objects" : "limit-usage",
                          shell_quoted(path.value_or(limit.name)), limit.hard,
                          limit.soft_percent < 0 ? "" : fmt::format(" {}", limit.soft_percent));
  }
  return script +
         fmt::format(
             "# GlusterFS counts a file only after it has been looked up.\n"
             "mount=$(mktemp -d) && mount -t glusterfs localhost:/{} \"$mount\" || exit 1\n"
             "find \"$mount\" -exec stat {{}} + >/dev/null || status=1\n"
             "umount \"$mount\" && rmdir \"$mount\"\n"
             "exit $status\n",
             volume);
}

}  // namespace ashlar::glusterd
