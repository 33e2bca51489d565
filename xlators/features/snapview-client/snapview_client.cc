// features/snapview-client: shows the snapshots of each directory in a virtual subdirectory.
//
// Place     top of the client graph. Its children are the volume and the snapshot daemon.
// Promise   fops on the virtual directory and below it go to the daemon, which refuses changes. All
//           others go to the volume unchanged, whether or not the daemon runs. Open files and
//           working directories survive a restart of the daemon, and a change to another node's.
// source    docs/guide/snapshots.md#previous-versions
#include <fcntl.h>
#include <unistd.h>

#include <ranges>
#include <string>
#include <utility>

#include "core/xlator.h"

namespace ashlar {
namespace {

/// In a LOOKUP: the name is the virtual directory, and its parent is a directory of the volume.
constexpr KeyName entry_point_key{"entry-point"};
constexpr KeyName path_key{"glusterfs.gfidtopath"};

/// Marks an inode of the daemon.
struct InSnapshot final : Slot {
  Gfid top;           ///< The directory of the volume through which it was found. Null if unknown.
  std::string below;  ///< Its path from there.
};

/// The descriptor that stands in for one that was lost with a daemon.
struct Reopened final : Slot {
  FdPtr fd;
};

}  // namespace

class SnapviewClient final : public EveryFopXlator<SnapviewClient> {
 public:
  struct Options {
    std::string directory = ".snaps";
    static constexpr auto keys = std::tuple{
        key("snapshot-directory", &Options::directory, "The name of the virtual directory")};
  };
  SnapviewClient(Setup setup, Options options)
      : EveryFopXlator<SnapviewClient>(std::move(setup)), options_(std::move(options)) {}

  using EveryFopXlator<SnapviewClient>::fop;
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Getxattr::Reply> fop(Call& call, Getxattr& op) override;
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override {
    const InodePtr directory = op.fd ? op.fd->inode() : InodePtr();
    if (!is_virtual(directory)) return next(call, op);
    TRY(Readdirp::Reply reply, ask_daemon(call, op));
    for (const DirEntry& entry : reply.entries)
      if (entry.stat.is_valid()) mark(entry.stat, Loc::of(directory, entry.name));
    return reply;
  }
  Result<Statfs::Reply> fop(Call& call, Statfs& op) override {
    if (is_virtual(op.loc.inode)) op.loc = Loc::of(inodes().root());
    return next(call, op);
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (AnyOf<F, Rename, Link, CopyFileRange>) {
      // After EXDEV, programs copy the data themselves.
      if (is_virtual(op.to)) return raise(Errno::rofs);
      if (is_virtual(op.from)) return raise(std::same_as<F, Rename> ? Errno::rofs : Errno::xdev);
    } else if constexpr (FdFop<F>) {
      if (is_virtual(op.fd)) return ask_daemon(call, op);
    } else if constexpr (LocFop<F>) {
      if (is_virtual(op.loc)) return EntryWrite<F> ? raise(Errno::rofs) : ask_daemon(call, op);
    }
    return next(call, op);
  }

  Result<Void> init() override {
    if (children().size() == 2) return Void{};
    return raise(Errno::inval, "name the volume and then the snapshot daemon as subvolumes");
  }
  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    return Void{};
  }
  void notify(Xlator& from, const Event& event) override {
    if (&from == children().front()) return notify_parents(event);
    if (std::holds_alternative<ChildUp>(event)) is_daemon_up_ = true;
    if (std::holds_alternative<ChildDown>(event) || std::holds_alternative<ChildConnecting>(event))
      is_daemon_up_ = false;
  }

 private:
  Xlator& daemon() const { return *children().back(); }
  bool is_virtual(const InodePtr& inode) const {
    return inode && inode->slots().get<InSnapshot>(index()) != nullptr;
  }
  bool is_virtual(const FdPtr& fd) const { return fd && is_virtual(fd->inode()); }
  bool is_virtual(const Loc& loc) const {
    return is_virtual(loc.inode) || is_virtual(loc.parent) || loc.name == options_.directory;
  }
  void mark(const Iatt& stat, const Loc& found_as);
  template <class F>
  Result<typename F::Reply> ask_daemon(Call& call, const F& op);
  bool look_up_again(Call& call, const InodePtr& inode);
  bool reopen(Call& call, const FdPtr& fd);

  Options options_;
  bool is_daemon_up_ = false;
};

/// A daemon knows only the objects that it was asked for by name. Suspends.
template <class F>
Result<typename F::Reply> SnapviewClient::ask_daemon(Call& call, const F& op) {
  const auto send = [&] {
    F own = op;
    if constexpr (FdFop<F>)
      if (const auto* other = op.fd->slots().template get<Reopened>(index())) own.fd = other->fd;
    return daemon().fop(call, own);
  };
  Result<typename F::Reply> reply = send();
  if (reply || (reply.error() != Errno::stale && reply.error() != Errno::badfd)) return reply;
  if constexpr (FdFop<F>) {
    if (!look_up_again(call, op.fd->inode()) || !reopen(call, op.fd)) return reply;
  } else {
    if (!look_up_again(call, is_virtual(op.loc.inode) ? op.loc.inode : op.loc.parent)) return reply;
  }
  return send();
}

/// Looks up each name on the path of the inode. Returns true if the path still leads to it, which
/// it does not in another snapshot of the same name. Suspends.
bool SnapviewClient::look_up_again(Call& call, const InodePtr& inode) {
  const InSnapshot* own = inode ? inode->slots().get<InSnapshot>(index()) : nullptr;
  if (own == nullptr || own->top.is_null()) return false;
  const std::string path = own->below.substr(1);
  InodePtr at = inodes().intern(own->top, S_IFDIR);
  bool is_entry_point = true;
  for (const auto part : std::views::split(path, '/')) {
    Lookup look{.loc = Loc::of(at, std::string(part.begin(), part.end()))};
    if (std::exchange(is_entry_point, false)) look.xdata.set_text(entry_point_key, "true");
    const Result<Lookup::Reply> found = daemon().fop(call, look);
    if (!found) return false;
    at = inodes().intern(found->stat);
  }
  return at->gfid() == inode->gfid();
}

/// Suspends.
bool SnapviewClient::reopen(Call& call, const FdPtr& fd) {
  const auto open = [&](auto op) {
    auto opened = daemon().fop(call, op);
    if (opened) fd->slots().get_or_make<Reopened>(index()).fd = std::move(opened->fd);
    return opened.has_value();
  };
  const Loc loc = Loc::of(fd->inode());
  return fd->inode()->is_dir() ? open(Opendir{.loc = loc})
                               : open(Open{.loc = loc, .flags = O_RDONLY});
}

void SnapviewClient::mark(const Iatt& stat, const Loc& found_as) {
  const InodePtr inode = inodes().intern(stat);
  InSnapshot& own = inode->slots().get_or_make<InSnapshot>(index());
  if (!found_as.is_named() || !found_as.parent) return;
  const InSnapshot* parent = found_as.parent->slots().get<InSnapshot>(index());
  own.top = parent ? parent->top : found_as.pargfid();
  own.below = (parent ? parent->below : "") + "/" + found_as.name;
}

Result<Lookup::Reply> SnapviewClient::fop(Call& call, Lookup& op) {
  const Loc loc = op.loc;
  if (!is_virtual(loc)) {
    Result<Lookup::Reply> reply = next(call, op);
    if (reply || loc.is_named() || (reply.error() != Errno::stale && reply.error() != Errno::noent))
      return reply;
    // A handle from before a graph switch, or from an NFS client, may be the daemon's. The volume's
    // stale handles must not wait for a reconnect.
    if (!is_daemon_up_) return reply;
    Lookup again{.loc = loc};
    Result<Lookup::Reply> found = daemon().fop(call, again);
    if (!found) return reply;
    mark(found->stat, loc);
    return found;
  }
  if (loc.parent && !is_virtual(loc.parent)) {
    Access search{.loc = Loc::of(loc.parent), .mask = X_OK};
    if (call.uid != 0) TRY_VOID(next(call, search));
    op.xdata.set_text(entry_point_key, "true");
  }
  TRY(Lookup::Reply reply, ask_daemon(call, op));
  mark(reply.stat, loc);
  return reply;
}

/// libgfapi finds ".." and the working directory by a directory's path.
Result<Getxattr::Reply> SnapviewClient::fop(Call& call, Getxattr& op) {
  if (op.name_ != path_key.text || !is_virtual(op.loc.inode)) return every(call, op);
  const InSnapshot& own = *op.loc.inode->slots().get<InSnapshot>(index());
  if (own.top.is_null()) return raise(Errno::stale);
  const std::string below = own.below;
  Getxattr ask{.loc = Loc::of(inodes().intern(own.top, S_IFDIR)), .name_ = op.name_};
  TRY(Getxattr::Reply reply, next(call, ask));
  std::string path(reply.dict.get_text(path_key).value_or(""));
  if (path.ends_with('/')) path.pop_back();
  reply.dict.set_text(path_key, path + below);
  return reply;
}

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::SnapviewClient, "features/snapview-client")
