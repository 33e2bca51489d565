// Counts and lists the files of a brick by walking its gfid handles.
#include "xlators/storage/posix/backend/inventory.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "core/storage/files.h"
#include "protocol/brick/handle_walk.h"
#include "protocol/cluster/migration.h"
#include "xlators/storage/posix/backend/back_refs.h"

namespace ashlar::posix {
namespace {

struct CountedFile {
  Gfid gfid;
  struct stat st;
};

/// Returns those of the objects that are files with a name. Linkto files are left out.
template <class Gfids>
Result<std::vector<CountedFile>> files_among(const Brick& brick, const Gfids& gfids) {
  std::vector<CountedFile> files;
  for (const Gfid& gfid : gfids) {
    const Node handle = brick.handle(gfid);
    struct stat st{};
    const Errno code = handle.stat(st);
    if (code == Errno::noent) continue;
    if (code != Errno::ok) return fail(code);
    if (st.st_nlink < 2 || (is_linkto(st) && handle.get_xattr(names::linkto))) continue;
    files.push_back({gfid, st});
  }
  return files;
}

/// Gfids are random, so the first ones are a fair sample.
Result<std::string> estimate_files(const Brick& brick) {
  constexpr std::size_t samples_max = 2000;
  HandleWalk walk(brick.path() + "/.glusterfs");
  std::vector<HandleWalk::Handle> sample;
  for (std::size_t steps = 0; !walk.is_done() && sample.size() + steps < samples_max; ++steps)
    TRY_VOID(walk.append_next(sample));
  std::ranges::sort(sample);  // the order of the disk
  TRY(const std::vector<CountedFile> files,
      files_among(brick, std::views::transform(sample, &HandleWalk::Handle::gfid)));
  return std::to_string(files.size() * HandleWalk::positions / walk.cursor());
}

/// True if all names of the file are in self-heal's anonymous-inode directory.
bool is_in_hidden_directory(const Brick& brick, const CountedFile& file) {
  const Result<std::string> paths =
      gfid_to_path(brick, brick.handle(file.gfid), file.st, file.gfid, std::string_view("\0", 1));
  if (!paths) return false;
  for (std::size_t at = 0; at < paths->size();) {
    const std::string_view path(paths->c_str() + at);
    const std::size_t slash = path.find('/', 1);
    if (slash == std::string_view::npos) return false;
    const std::string_view top = path.substr(1, slash - 1);
    if (!top.starts_with(root_names::anonymous_prefix)) return false;
    at += path.size() + 1;
  }
  return true;
}

Result<std::string> list_files(const Brick& brick, unsigned digit) {
  std::vector<std::string> gfids;
  constexpr unsigned each = HandleWalk::positions / inventory_keys::digits.size();
  HandleWalk walk(brick.path() + "/.glusterfs", digit * each, (digit + 1) * each);
  while (!walk.is_done() && gfids.size() < inventory_keys::gfids_max) {
    TRY(const std::vector<Gfid> listed, walk.next());
    TRY(const std::vector<CountedFile> some, files_among(brick, listed));
    for (const CountedFile& file : some)
      if (gfids.size() < inventory_keys::gfids_max && !is_in_hidden_directory(brick, file))
        gfids.push_back(file.gfid.text());
  }
  return fmt::format("{}", fmt::join(gfids, " "));
}

/// The retired source of a migration may also be open, but it is a linkto file and has no data.
Result<std::string> list_unlinked(const Brick& brick) {
  TRY(const std::vector<std::string> entries, list_directory(".", brick.unlink_dir()));
  std::vector<std::string> gfids;
  for (const std::string& entry : entries) {
    const std::optional<Gfid> gfid = Gfid::parse(entry);
    if (!gfid) continue;
    const Node file = brick.unlinked(*gfid);
    struct stat st{};
    const Errno code = file.stat(st);
    if (code == Errno::noent) continue;
    if (code != Errno::ok) return fail(code);
    if (is_linkto(st) && file.get_xattr(names::linkto)) continue;
    if (gfids.size() < inventory_keys::gfids_max) gfids.push_back(entry);
  }
  return fmt::format("{}", fmt::join(gfids, " "));
}

}  // namespace

Result<std::string> read_inventory(const Brick& brick, std::string_view query) {
  if (query == inventory_keys::unlinked) return list_unlinked(brick);
  if (query == inventory_keys::count) return estimate_files(brick);
  constexpr std::string_view prefix = inventory_keys::gfids;
  if (!query.starts_with(prefix) || query.size() != prefix.size() + 1) return fail(Errno::nodata);
  const std::size_t digit = inventory_keys::digits.find(query.back());
  if (digit == std::string_view::npos) return fail(Errno::nodata);
  return list_files(brick, static_cast<unsigned>(digit));
}

}  // namespace ashlar::posix
