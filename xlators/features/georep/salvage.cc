// Empties /.georep/parked and /.georep/flags into /georep-lost+found.
#include "xlators/features/georep/salvage.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>

#include "xlators/features/georep/flags.h"
#include "xlators/features/georep/shards.h"

namespace ashlar::georep {
namespace {

/// Returns `name` for the number 0, and NAME.NUMBER otherwise.
std::string numbered(std::string_view name, std::uint64_t number) {
  return number == 0 ? std::string(name) : fmt::format("{}.{}", name, number);
}

/// The parked objects come from any directory, so only root may see them. Any user of the primary
/// may have taken the usual name.
Result<Iatt> provide_lost_and_found(Site& site, std::string& path) {
  for (std::uint64_t number = 0;; ++number) {
    const Name name{Gfid::root(), numbered("georep-lost+found", number)};
    path = '/' + name.name;
    TRY(const Site::Found found, site.find(name));
    if (found && found->is_dir() && found->uid == 0 && (found->mode & 077) == 0) return *found;
    if (found) continue;
    TRY(const Iatt made, site.create(name, directory_of(Lane::current().new_gfid())));
    TRY_VOID(site.sync(directory_of(Gfid::root())));
    return made;
  }
}

/// Returns the first name in the directory that is free, and begins with `name`.
Result<Name> free_name(Site& site, const Gfid& directory, std::string_view name) {
  for (std::uint64_t number = 0;; ++number) {
    Name candidate{directory, numbered(name, number)};
    TRY(const Site::Found found, site.find(candidate));
    if (!found) return candidate;
  }
}

/// Returns the paths of the object, or of its file if it is a shard. Returns nothing if it is gone.
Result<std::optional<std::string>> paths_of(Site& site, const Gfid& gfid) {
  TRY(const Site::Found object, site.find(gfid));
  if (!object) return std::nullopt;
  const Getxattr get{.loc = site.loc(*object), .name_ = "glusterfs.gfidtopath"};
  const Result<Getxattr::Reply> reply = site.send(get);
  // The bricks do not know the path if storage.gfid2path is off.
  if (!reply) return fmt::format("<gfid:{}>", gfid.text());
  std::string paths(reply->dict.get_text(get.name_).value_or(""));
  const std::string prefix = fmt::format("/{}/", shards::directory_name);
  if (!paths.starts_with(prefix)) return paths;
  const auto file = shards::file_of({shards::directory_gfid, paths.substr(prefix.size())});
  if (!file || *file == gfid) return paths;
  return paths_of(site, *file);
}

/// Returns one line for each flagged file that has a name.
Result<std::string> list_flagged(Site& site, const Flags& flags, Salvaged& salvaged) {
  const std::string parking = fmt::format("/{}/parked/", home_name);
  std::set<std::string> lines;
  for (const Flag& flag : flags.all()) {
    TRY(const std::optional<std::string> paths, paths_of(site, flag.object));
    if (!paths || (paths->starts_with(parking) && paths->ends_with(incomplete_suffix))) continue;
    const bool is_changing = flag.kind == Flag::Kind::changing;
    if (lines.insert(fmt::format("{} {}\n", is_changing ? "changing" : "skipped", *paths)).second)
      ++(is_changing ? salvaged.changing : salvaged.skipped);
  }
  std::string text;
  for (const std::string& line : lines) text += line;
  return text;
}

}  // namespace

Result<Salvaged> salvage(Site& site) {
  Salvaged salvaged;
  Flags flags(site);
  TRY_VOID(flags.load());
  TRY(const std::string list, list_flagged(site, flags, salvaged));
  TRY(const Site::Listing parked, site.list(parking_gfid));
  if (!parked.empty() || !list.empty()) {
    TRY(const Iatt directory, provide_lost_and_found(site, salvaged.directory));
    for (const auto& entry : parked) {
      const Name name{parking_gfid, entry.first};
      TRY(const Site::Found object, site.find(name));
      if (!object) continue;
      TRY(const Name destination, free_name(site, directory.gfid, name.name));
      TRY_VOID(site.rename(*object, name, destination));
      const bool is_incomplete =
          name.name.substr(std::min(name.name.size(), Gfid::text_length)) == incomplete_suffix;
      ++(is_incomplete ? salvaged.incomplete : salvaged.nameless);
    }
    if (!list.empty()) {
      TRY(const Name name, free_name(site, directory.gfid, "files-to-check"));
      TRY(const Iatt file,
          site.create(name, {.gfid = Lane::current().new_gfid(), .mode = S_IFREG}));
      TRY_VOID(site.write(site.fd(file, O_RDWR), 0, list));
      TRY_VOID(site.sync(file));
      salvaged.list = name.name;
    }
    TRY_VOID(site.sync(directory));
  }
  for (const Flag& flag : std::set<Flag>(flags.all())) TRY_VOID(flags.clear(flag));
  return salvaged;
}

}  // namespace ashlar::georep
