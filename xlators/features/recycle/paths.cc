// Asks the bricks for the paths of an object, and walks them with the caller's permissions.
//
// A brick joins the paths of a file with storage.gfid2path-separator, which clients do not know and
// which names may contain. The walk therefore also finds out where a path ends.
#include "paths.h"

#include <algorithm>
#include <climits>
#include <cstddef>
#include <optional>
#include <ranges>
#include <string_view>
#include <utility>
#include <vector>

#include "bin.h"
#include "protocol/permissions.h"

namespace ashlar::recycle {
namespace {

constexpr std::size_t separator_bytes_max = 7;

class PathWalk {
 public:
  PathWalk(Xlator& owner, const Call& own, const Call& caller)
      : owner_(owner), own_(own), caller_(caller) {}

  struct Object {
    Iatt stat;  ///< Not valid if the object does not exist.
    bool is_searchable = false;
  };

  Result<Object> look_up(Loc loc) {
    if (loc.name.size() > NAME_MAX) return Object{};
    Lookup look{.loc = std::move(loc)};
    look.xdata.set_int(keys::acl_access, 0);
    const Result<Lookup::Reply> found = FileClient::below(owner_, own_).send(std::move(look));
    // The bricks refuse some reserved names with EPERM.
    if (!found && (is_gone(found.error()) || found.error() == Errno::perm)) return Object{};
    if (!found) return std::unexpected(found.error());
    acl::Permissions permissions(found->stat);
    if (const auto bytes = found->xdata.get_bytes(keys::acl_access)) {
      TRY(permissions.access, Acl::parse(*bytes));
    }
    return Object{
        .stat = found->stat,
        .is_searchable = found->stat.is_dir() &&
                         (caller_.uid == 0 || permissions.permits(caller_, acl::execute))};
  }

  /// Returns the beginning of `text` that is a path of `target`, or nothing.
  Result<std::string> follow(std::string_view text, const Gfid& target) {
    struct Step {
      InodePtr directory;
      std::size_t begin, end;
    };
    std::vector<Step> steps;
    TRY(Object at, look_up(Loc::of(owner_.inodes().root())));
    for (std::size_t begin = 1; at.is_searchable && begin < text.size();) {
      const std::size_t end = std::min(text.find('/', begin), text.size());
      if (end == begin) break;
      steps.push_back({owner_.inodes().intern(at.stat), begin, end});
      TRY(at, look_up(Loc::of(steps.back().directory, text.substr(begin, end - begin))));
      if (at.stat.gfid == target) return std::string(text.substr(0, end));
      begin = end + 1;
    }
    for (const auto& [directory, begin, end] : std::views::reverse(steps)) {
      for (std::size_t cut = 1; cut <= separator_bytes_max && cut < end - begin; ++cut) {
        const std::string_view name = text.substr(begin, end - cut - begin);
        if (name == "." || name == "..") continue;
        TRY(const Object file, look_up(Loc::of(directory, name)));
        if (file.stat.gfid == target) return std::string(text.substr(0, end - cut));
      }
    }
    return std::string();
  }

 private:
  Xlator& owner_;
  const Call& own_;
  const Call& caller_;
};

}  // namespace

Result<std::string> searchable_path(Xlator& owner, const Call& own, const Call& caller,
                                    const Gfid& gfid) {
  constexpr KeyName paths_xattr{"glusterfs.gfidtopath"};
  if (gfid.is_root()) return std::string("/");
  PathWalk walk(owner, own, caller);
  TRY(const PathWalk::Object object, walk.look_up(Loc::of(owner.inodes().intern(gfid))));
  if (!object.stat.is_valid()) return std::string();
  Getxattr ask{.loc = Loc::of(owner.inodes().intern(object.stat)),
               .name_ = std::string(paths_xattr.text)};
  const Result<Getxattr::Reply> reply = FileClient::below(owner, own).send(std::move(ask));
  if (!reply && (is_gone(reply.error()) || reply.error() == Errno::nodata)) return std::string();
  if (!reply) return std::unexpected(reply.error());
  const std::string_view paths = reply->dict.get_text(paths_xattr).value_or("");
  if (object.stat.is_dir()) return caller.uid == 0 ? std::string(paths) : walk.follow(paths, gfid);
  for (std::size_t at = 0; at < paths.size(); at = paths.find('/', at + 1)) {
    TRY(std::string path, walk.follow(paths.substr(at), gfid));
    if (!path.empty()) return path;
  }
  return std::string();
}

}  // namespace ashlar::recycle
