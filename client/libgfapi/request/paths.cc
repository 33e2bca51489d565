// Path resolution. Every component is looked up on each call, because this client is not notified
// when another client changes a name.

#include "client/libgfapi/request/request.h"
#include "core/text/text_parts.h"
#include "protocol/fops/gone.h"

namespace ashlar::gfapi {
namespace {

constexpr std::size_t name_bytes_max = 255;
constexpr std::size_t link_bytes_max = 4096;
constexpr int links_max = 40;

}  // namespace

/// The state of one resolution: the directories passed so far, and a stack of remaining components.
class Request::Walk {
 public:
  Walk(Request& request, const Gfid& base, Trail trail, std::string_view path)
      : request_(request), base_(base), trail_(std::move(trail)) {
    append(path);
  }

  Result<ResolvedPath> run(Last last) {
    while (!rest_.empty()) {
      const std::string name = std::move(rest_.back());
      rest_.pop_back();
      if (name.size() > name_bytes_max) return fail(Errno::nametoolong);
      if (name == ".") continue;
      if (name == "..") {
        TRY_VOID(go_up());
        continue;
      }
      const bool is_last = rest_.empty();
      if (is_last && last == Last::leave) return place(name, std::nullopt);
      Lookup look{.loc = Loc::of(request_.inode(here(), S_IFDIR), name),
                  .xdata = request_.new_gfid_xdata()};
      const Result<Lookup::Reply> found = request_.send(look);
      if (!found && is_last && found.error() == Errno::noent) return place(name, std::nullopt);
      if (!found) return std::unexpected(found.error());
      if (found->stat.is_link() && (!is_last || last == Last::follow)) {
        TRY_VOID(follow(found->stat));
      } else if (is_last) {
        request_.last_found_ = found->stat.gfid;
        return place(name, found->stat);
      } else if (!found->stat.is_dir()) {
        return fail(Errno::notdir);
      } else {
        trail_.push_back({.gfid = found->stat.gfid, .name = name});
      }
    }
    if (last == Last::leave) return place({}, std::nullopt);
    TRY(const Iatt directory, request_.attributes_of(here()));
    return place({}, directory);
  }

 private:
  const Gfid& here() const { return trail_.empty() ? base_ : trail_.back().gfid; }

  ResolvedPath place(std::string name, std::optional<Iatt> object) {
    const Gfid directory = here();
    return {.directory = directory,
            .name = std::move(name),
            .object = std::move(object),
            .trail = std::move(trail_)};
  }

  void append(std::string_view path) {
    std::vector<std::string> names = nonempty_parts<std::string>(path, '/');
    rest_.insert(rest_.end(), std::move_iterator(names.rbegin()), std::move_iterator(names.rend()));
  }

  Result<Void> follow(const Iatt& link) {
    if (++links_ > links_max) return fail(Errno::loop);
    request_.last_found_ = link.gfid;
    Readlink read{.loc = Loc::of(request_.inode(link.gfid, link.type())), .size = link_bytes_max};
    TRY(const Readlink::Reply text, request_.send(read));
    if (text.path.empty()) return fail(Errno::noent);
    if (text.path.starts_with('/')) {
      trail_.clear();
      base_ = Gfid::root();
    }
    append(text.path);
    return Void{};
  }

  /// The trail of the working directory is as old as the last chdir, and may have been renamed.
  Result<Void> follow_rename() {
    const Gfid here = trail_.back().gfid,
               parent = trail_.size() > 1 ? trail_[trail_.size() - 2].gfid : base_;
    Lookup look{.loc = Loc::of(request_.inode(parent, S_IFDIR), trail_.back().name)};
    const Result<Lookup::Reply> found = request_.send(look);
    if (found ? found->stat.gfid == here : found.error() == Errno::acces) return Void{};
    Result<Trail> now = request_.trail_of(here);
    if (is_gone(now)) return Void{};  // a removed directory keeps its parent
    TRY(trail_, std::move(now));
    base_ = Gfid::root();
    return Void{};
  }

  /// The root is its own parent.
  Result<Void> go_up() {
    if (!trail_.empty()) TRY_VOID(follow_rename());
    if (trail_.empty() && !base_.is_root()) {
      TRY(trail_, request_.trail_of(base_));
      base_ = Gfid::root();
    }
    if (!trail_.empty()) trail_.pop_back();
    return Void{};
  }

  Request& request_;
  Gfid base_;
  Trail trail_;
  std::vector<std::string> rest_;
  int links_ = 0;
};

Result<Iatt> Request::attributes_of(const Gfid& gfid) {
  Lookup look{.loc = Loc::of(inode(gfid))};
  TRY(const Lookup::Reply found, send(look));
  return found.stat;
}

/// Asks the volume for the directory's path, then resolves that path to get the gfids along it.
Result<Trail> Request::trail_of(const Gfid& directory) {
  constexpr std::string_view path_name = "glusterfs.gfidtopath";
  if (directory.is_root()) return Trail();
  Getxattr ask{.loc = Loc::of(inode(directory, S_IFDIR)), .name_ = std::string(path_name)};
  TRY(const Getxattr::Reply reply, send(ask));
  const auto path = reply.dict.get_text(path_name);
  if (!path) return fail(Errno::noent);
  TRY(ResolvedPath self, Walk(*this, Gfid::root(), {}, *path).run(Last::leave));
  self.trail.push_back({.gfid = directory, .name = std::move(self.name)});
  return std::move(self.trail);
}

Result<ResolvedPath> Request::find(const char* path, Last last) {
  if (!path || *path == '\0') return fail(Errno::inval);
  const bool is_absolute = *path == '/';
  return Walk(*this, Gfid::root(), is_absolute ? Trail() : volume_.working_directory, path)
      .run(last);
}

Result<ResolvedPath> Request::find_from(const Gfid& directory, const char* path, Last last) {
  if (!path || *path == '\0') return fail(Errno::inval);
  return Walk(*this, directory, {}, path).run(last);
}

Result<Iatt> Request::object_at(const char* path, bool follow) {
  TRY(const ResolvedPath place, find(path, follow ? Last::follow : Last::look));
  if (!place.object) return fail(Errno::noent);
  return *place.object;
}

Result<Loc> Request::name_at(const char* path, Errno nameless) {
  TRY(const ResolvedPath place, find(path, Last::leave));
  if (place.name.empty()) return fail(nameless);
  return loc_of(place);
}

Loc Request::loc_of(const ResolvedPath& place) const {
  return Loc::of(inode(place.directory, S_IFDIR), place.name);
}

}  // namespace ashlar::gfapi
