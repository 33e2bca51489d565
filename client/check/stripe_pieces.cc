// Compares the children of a stripe with the first one, which decides what exists.
#include "client/check/stripe_pieces.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <set>

#include "protocol/fops/file_client.h"

namespace ashlar::fsck {
namespace {

/// A missing directory has no names.
Result<Void> for_each_name_on(Xlator& child, const Call& call, const Gfid& directory,
                              const std::function<void(const std::string&)>& visit) {
  const Loc loc = Loc::of(child.inodes().intern(directory, S_IFDIR));
  const FileClient files(child, call);
  TRY(const auto opened, unless_gone(files.send(Opendir{.loc = loc})));
  if (!opened) return Void{};
  return files.read_entries(Readdir{.fd = opened->fd, .size = listing_bytes},
                            [&](const DirEntry& entry) { visit(entry.name); });
}

}  // namespace

Result<std::vector<Suspect>> find_stray_pieces(const Volume& volume, Xlator& stripe, Xlator& child,
                                               const NamesRequest& directory) {
  std::set<std::string> names;
  TRY_VOID(for_each_name_on(child, volume.call(), directory.directory,
                            [&](const std::string& name) { names.insert(name); }));
  TRY_VOID(for_each_name_on(*stripe.children().front(), volume.call(), directory.directory,
                            [&](const std::string& name) { names.erase(name); }));
  std::vector<Suspect> suspects;
  suspects.reserve(names.size());
  for (const std::string& name : names)
    suspects.push_back(
        {.parent = directory.directory, .name = name, .path = directory.path + '/' + name});
  return suspects;
}

Result<Verdict> examine_piece(const Volume& volume, Xlator& stripe, Xlator& child,
                              const Examination& request,
                              const std::function<Result<bool>(const Gfid&)>& is_needed) {
  Xlator& first = *stripe.children().front();
  const Suspect& suspect = request.suspect;
  const Loc name = Loc::of(stripe.inodes().intern(suspect.parent, S_IFDIR), suspect.name);
  const auto examine_locked = [&]() -> Result<Verdict> {
    const Result<Lookup::Reply> piece = send(child, volume.call(), Lookup{.loc = name});
    if (!piece && !is_gone(piece.error()) && piece.error() != Errno::nodata)
      return std::unexpected(piece.error());
    if (!piece || !piece->stat.is_regular()) return Verdict();
    // If the file has another name, the next lookup of that name gives it to the piece.
    TRY(const bool has_file, is_needed(piece->stat.gfid));
    if (has_file) return Verdict();
    Finding finding{.kind = Kind::leftover,
                    .remedy = Remedy::purge,
                    .path = suspect.path,
                    .bytes = piece->stat.size,
                    .condition = fmt::format("{} has a piece of a file that is gone", child.name()),
                    .objects = {piece->stat.gfid}};
    if (request.mode != Mode::purge) return finding;
    // A power loss must not bring the file back with holes.
    TRY_VOID(send(first, volume.call(), Fsyncdir{.fd = Fd::anonymous(name.parent, O_RDONLY)}));
    TRY_VOID(send(child, volume.call(), Unlink{.loc = name}));
    return finding.repaired("removed");
  };
  Call locker = volume.call();
  locker.lk_owner = LkOwner::from_number(stripe.lane().random());
  Entrylk lock{.loc = Loc::of(name.parent), .volume = stripe.name(), .basename = name.name};
  const Result<Entrylk::Reply> locked = send(first, locker, lock);
  if (!locked) return is_gone(locked.error()) ? Result<Verdict>() : std::unexpected(locked.error());
  Result<Verdict> verdict = examine_locked();
  lock.cmd = EntrylkCmd::unlock;
  (void)send(first, locker, lock);  // a lock that cannot be released went with its connection
  return verdict;
}

}  // namespace ashlar::fsck
