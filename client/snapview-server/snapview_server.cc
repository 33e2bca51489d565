// features/snapview-server: serves the virtual snapshot directories of one volume.
//
// Place     the leaf of the snapshot daemon's graph, below protocol/server.
// Promise   a LOOKUP with the key "entry-point" gives the virtual directory of any parent. Its
//           entries are that parent in each active snapshot. Requests reach the snapshot's bricks
//           with the caller's identity, so these check the permissions. Changes fail with rofs.
// Gfids     an object's gfid is mixed with the snapshot and the parent, so that no directory has
//           two paths. Only the last million are remembered; the others are stale until a client
//           looks up their names again.
// source    docs/guide/snapshots.md#previous-versions
#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <ranges>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "client/places.h"
#include "client/snapview-server/snapshot_client.h"
#include "core/xlator.h"
#include "protocol/fops/gone.h"
#include "protocol/names/internal_xattrs.h"

namespace ashlar::snapview {
namespace {

using ClientRef = std::shared_ptr<SnapshotClient>;

/// What a gfid of this translator stands for.
struct Node {
  ClientRef snapshot;  ///< Null for a virtual directory.
  Gfid real;           ///< For a virtual directory, its parent.
  Gfid mask;           ///< The same for everything below one entry of a virtual directory.
  std::uint32_t type = S_IFDIR;
};

struct OpenNode final : Slot {
  explicit OpenNode(Node opened) : node(std::move(opened)) {}
  ~OpenNode() override {
    if (node.snapshot) node.snapshot->files.erase(this);
  }
  const Node node;
  std::vector<DirEntry> entries;  ///< Of a directory, once it has been read.
};

Gfid combined(Gfid gfid, const Gfid& mask) {
  for (std::size_t i = 0; i < gfid.bytes.size(); ++i) gfid.bytes[i] ^= mask.bytes[i];
  return gfid;
}

Gfid mask_of(const Gfid& snapshot, const Gfid& parent) {
  const std::uint64_t hash = GfidHash()(parent) * 0x9e3779b97f4a7c15;
  return combined(snapshot, Gfid::from_random(hash, hash ^ hash >> 29));
}

/// The other keys of a request are meant for a brick, not for a client graph.
Dict acl_requests(const Dict& xdata) {
  Dict wanted;
  for (const KeyName key : {keys::acl_access, keys::acl_default})
    if (xdata.contains(key)) wanted.set_int(key, 0);
  return wanted;
}

/// Whether a client may read this xattr. Any other name is a request to one brick or translator,
/// whose answer would not describe the file that the snapshot's graph presents.
bool is_file_xattr(std::string_view name) {
  constexpr std::string_view allowed[] = {"glusterfs.get_real_filename:",
                                          "glusterfs.locations",
                                          "glusterfs.pathinfo",
                                          "glusterfs.posix.",
                                          "security.",
                                          "system.",
                                          "trusted.glusterfs.node-uuid",
                                          "trusted.glusterfs.pathinfo",
                                          "user."};
  const auto matches = [&](std::string_view prefix) { return name.starts_with(prefix); };
  return std::ranges::any_of(allowed, matches) || (matches("trusted.") && !is_internal_xattr(name));
}

Dict file_xattrs(const Dict& xattrs) {
  Dict kept;
  for (const auto& [key, value] : xattrs)
    if (is_file_xattr(key.text())) kept.set(key, value);
  return kept;
}

}  // namespace

class SnapviewServer final : public EveryFopXlator<SnapviewServer> {
 public:
  struct Options {
    std::string volume, snapshots, server = "localhost";
    std::uint16_t port = 24007;
    static constexpr auto keys = std::tuple{
        key("volname", &Options::volume, "The volume"),
        key("snapshots", &Options::snapshots, "Its active snapshots: ID:NAME, separated by commas"),
        key("volfile-server", &Options::server, "The address of glusterd"),
        key("volfile-server-port", &Options::port, "The port of glusterd"),
    };
  };
  SnapviewServer(Setup setup, Options options)
      : EveryFopXlator<SnapviewServer>(std::move(setup)), options_(std::move(options)) {}

  using EveryFopXlator<SnapviewServer>::fop;
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override;
  Result<Readdir::Reply> fop(Call& call, Readdir& op) override {
    Readdirp plus{.fd = op.fd, .offset = op.offset, .size = op.size};
    return fop(call, plus);
  }
  /// Nothing changes here, so no lock conflicts with another.
  Result<Lk::Reply> fop(Call&, Lk& op) override {
    Lk::Reply reply{.flock = op.flock};
    if (op.cmd == LockCmd::getlk) reply.flock.type = Flock::unlock;
    return reply;
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (AnyOf<F, Open, Opendir>)
      return open(call, op);
    else if constexpr (AnyOf<F, Stat, Fstat, Access, Readlink, Getxattr, Fgetxattr, Read, Seek>)
      return read(call, op);
    else if constexpr (AnyOf<F, Flush, Fsync, Fsyncdir, Ipc>)
      return typename F::Reply{};
    else
      return raise(Errno::rofs);
  }

  Result<Void> init() override {
    TRY_VOID(follow_snapshots());
    nursery_.spawn([this] { notify_parents(ChildUp{}); });
    return Void{};
  }
  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    return follow_snapshots();
  }
  void fini() override {
    for (const Snapshot& snapshot : std::exchange(snapshots_, {})) snapshot.client->close();
  }

 private:
  struct Snapshot {
    Gfid id;
    std::string name;
    ClientRef client;
  };

  Result<Void> follow_snapshots();
  void show(Iatt& stat, const Node& near);
  Result<Node> node_of(const Gfid& gfid);
  Result<Node> node_of(const FdPtr& fd);
  Iatt virtual_directory(const Gfid& parent);
  Result<Lookup::Reply> look_up(const Call& call, const Node& node, const std::string& name,
                                const Dict& xdata);
  Result<std::vector<DirEntry>> list_by_name(Call& call, OpenNode& directory, const Dict& xdata);
  std::vector<DirEntry> list_snapshots(const Call& call, const Gfid& parent);
  template <class F>
  Result<typename F::Reply> send(const Call& caller, const Node& node, F op,
                                 const OpenNode* file = nullptr);
  template <class F>
  Result<typename F::Reply> open(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> read(Call& call, F& op);

  Options options_;
  XlatorLoader loader_{places::xlator_dir};
  std::vector<Snapshot> snapshots_;
  FileTime changed_at_;
  std::unordered_map<Gfid, Node, GfidHash> nodes_, older_nodes_;
};

Result<Void> SnapviewServer::follow_snapshots() {
  std::vector<Snapshot> active;
  for (const auto part : std::views::split(options_.snapshots, ',')) {
    const std::string text(part.begin(), part.end());
    const std::optional<Gfid> id = Gfid::parse(text.substr(0, Gfid::text_length));
    if (!id || text.size() <= Gfid::text_length + 1)
      return raise(Errno::inval, "option snapshots: \"" + text + "\" is not ID:NAME");
    const std::string name = text.substr(Gfid::text_length + 1);
    const auto known = std::ranges::find(snapshots_, *id, &Snapshot::id);
    Arguments arguments{.volfile_servers = {options_.server},
                        .volfile_server_port = options_.port,
                        .volfile_id = "/snaps/" + name + "/" + options_.volume,
                        .process_name = "snapd"};
    active.push_back({*id, name,
                      known != snapshots_.end() ? known->client
                                                : std::make_shared<SnapshotClient>(
                                                      lane(), loader_, std::move(arguments))});
  }
  for (const Snapshot& old : std::exchange(snapshots_, active))
    if (std::ranges::count(active, old.id, &Snapshot::id) == 0)
      nursery_.spawn([client = old.client] { client->close(); });
  changed_at_ = lane().wall_time();
  return Void{};
}

// --- Gfids --------------------------------------------------------------------------------------

/// Gives an object the gfid that clients see, and remembers it.
/// near  a node below the same entry of a virtual directory
void SnapviewServer::show(Iatt& stat, const Node& near) {
  constexpr std::size_t nodes_max = 500'000;
  if (!stat.is_valid()) return;
  if (nodes_.size() >= nodes_max) older_nodes_ = std::exchange(nodes_, {});
  const Gfid real = std::exchange(stat.gfid, combined(stat.gfid, near.mask));
  stat.ino = stat.gfid.ino();
  nodes_.insert_or_assign(stat.gfid, Node{near.snapshot, real, near.mask, stat.type()});
}

Result<Node> SnapviewServer::node_of(const Gfid& gfid) {
  if (auto older = older_nodes_.extract(gfid)) nodes_.insert(std::move(older));
  const auto found = nodes_.find(gfid);
  if (found == nodes_.end()) return raise(Errno::stale);
  return found->second;
}

Result<Node> SnapviewServer::node_of(const FdPtr& fd) {
  if (!fd) return raise(Errno::badf);
  const OpenNode* file = fd->slots().get<OpenNode>(index());
  return file ? file->node : node_of(fd->gfid());
}

Iatt SnapviewServer::virtual_directory(const Gfid& parent) {
  Iatt stat{.gfid = parent,
            .flags = Iatt::has_all_but_btime,
            .size = 4096,
            .atime = changed_at_,
            .mtime = changed_at_,
            .ctime = changed_at_,
            .nlink = 2,
            .blksize = 4096,
            .mode = S_IFDIR | 0555};
  show(stat, {.mask = mask_of(Gfid::null(), parent)});
  return stat;
}

// --- Requests -----------------------------------------------------------------------------------

/// Sends the fop for the node's object to its snapshot. With a name in `op.loc`, the object is the
/// parent. An fd that the fop opens is kept for `file`. Suspends.
template <class F>
Result<typename F::Reply> SnapviewServer::send(const Call& caller, const Node& node, F op,
                                               const OpenNode* file) {
  TRY(const SnapshotClient::Use use, node.snapshot->use());
  F own = std::move(op);  // ends before `use`
  InodePtr inode = use.graph().inodes().intern(node.real, node.type);
  if constexpr (FdFop<F>) {
    const auto opened = node.snapshot->files.find(file);
    own.fd = opened != node.snapshot->files.end() ? opened->second : Fd::anonymous(inode, O_RDONLY);
  } else {
    own.loc = own.loc.is_named() ? Loc::of(inode, own.loc.name) : Loc::of(inode);
  }
  Call call = caller;
  call.client = {};
  Result<typename F::Reply> reply = use.graph().top().fop(call, own);
  if (!reply) return raise(reply.error().code, reply.error().detail);
  if constexpr (AnyOf<F, Open, Opendir>) node.snapshot->files[file] = std::move(reply->fd);
  if constexpr (AnyOf<F, Getxattr, Fgetxattr>) reply->dict = file_xattrs(reply->dict);
  if constexpr (requires { reply->stat; }) show(reply->stat, node);
  reply->xdata = [&] {
    Dict acls;
    for (const KeyName key : {keys::acl_access, keys::acl_default})
      if (const DictValue* value = reply->xdata.find(key)) acls.set(key, *value);
    return acls;
  }();
  return reply;
}

/// name  empty for the node itself
Result<Lookup::Reply> SnapviewServer::look_up(const Call& call, const Node& node,
                                              const std::string& name, const Dict& xdata) {
  if (node.snapshot) {
    TRY(Lookup::Reply reply,
        send(call, node, Lookup{.loc = {.name = name}, .xdata = acl_requests(xdata)}));
    reply.postparent = {};
    return reply;
  }
  if (name.empty()) return Lookup::Reply{.stat = virtual_directory(node.real)};
  const auto snapshot = std::ranges::find(snapshots_, name, &Snapshot::name);
  if (snapshot == snapshots_.end()) return raise(Errno::noent);
  const Node top{snapshot->client, node.real, mask_of(snapshot->id, node.real)};
  Result<Lookup::Reply> reply = look_up(call, top, "", xdata);
  return reply || !is_gone(reply.error()) ? std::move(reply) : raise(Errno::noent);
}

Result<Lookup::Reply> SnapviewServer::fop(Call& call, Lookup& op) {
  if (op.loc.is_named() && op.xdata.contains("entry-point"))
    return Lookup::Reply{.stat = virtual_directory(op.loc.pargfid())};
  if (op.loc.name == "." || op.loc.name == "..") return raise(Errno::inval);
  TRY(const Node node, node_of(op.loc.is_named() ? op.loc.pargfid() : op.loc.gfid()));
  return look_up(call, node, op.loc.name, op.xdata);
}

template <class F>
Result<typename F::Reply> SnapviewServer::read(Call& call, F& op) {
  const OpenNode* file = nullptr;
  F inner = op;
  inner.xdata.clear();
  Result<Node> node = raise(Errno::stale);
  if constexpr (FdFop<F>) {
    node = node_of(op.fd);
    if (op.fd) file = op.fd->slots().template get<OpenNode>(index());
  } else {
    node = node_of(op.loc.gfid());
    inner.loc = {};
  }
  if (!node) return std::unexpected(node.error());
  if constexpr (std::same_as<F, Access>)
    if ((op.mask & W_OK) != 0) return raise(Errno::rofs);
  if constexpr (AnyOf<F, Getxattr, Fgetxattr>)
    if (!op.name_.empty() && !is_file_xattr(op.name_)) return raise(Errno::nodata);
  if (node->snapshot) return send(call, *node, std::move(inner), file);
  if constexpr (AnyOf<F, Stat, Fstat>) return StatReply{.stat = virtual_directory(node->real)};
  if constexpr (AnyOf<F, Getxattr, Fgetxattr>)
    if (!op.name_.empty()) return raise(Errno::nodata);
  if constexpr (AnyOf<F, Read, Seek, Readlink>) return raise(Errno::inval);
  return typename F::Reply{};
}

template <class F>
Result<typename F::Reply> SnapviewServer::open(Call& call, F& op) {
  F inner;
  std::int32_t flags = O_RDONLY;
  if constexpr (std::same_as<F, Open>) flags = inner.flags = op.flags;
  if ((flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC) != 0) return raise(Errno::rofs);
  TRY(const Node node, node_of(op.loc.gfid()));
  FdPtr fd(new Fd(op.loc.inode, flags, call.pid));
  const OpenNode& file = fd->slots().put(index(), std::make_unique<OpenNode>(node));
  if (node.snapshot) TRY_VOID(send(call, node, std::move(inner), &file));
  return typename F::Reply{.fd = std::move(fd)};
}

// --- Listings -----------------------------------------------------------------------------------

/// Leaves out the snapshots that do not have the directory.
std::vector<DirEntry> SnapviewServer::list_snapshots(const Call& call, const Gfid& parent) {
  const std::vector<Snapshot> all = snapshots_;
  const auto found = parallel(all, [&](const Snapshot& snapshot) {
    return look_up(call, {.real = parent}, snapshot.name, {});
  });
  std::vector<DirEntry> entries;
  const auto add = [&](const std::string& name, std::uint64_t ino) {
    entries.push_back({.d_ino = ino, .d_off = entries.size() + 1, .d_type = DT_DIR, .name = name});
  };
  add(".", virtual_directory(parent).ino);
  add("..", parent.ino());
  for (std::size_t i = 0; i < all.size(); ++i)
    if (found[i] || found[i].error() != Errno::noent)
      add(all[i].name, combined(parent, mask_of(all[i].id, parent)).ino());
  return entries;
}

Result<Readdirp::Reply> SnapviewServer::fop(Call& call, Readdirp& op) {
  OpenNode* file = op.fd ? op.fd->slots().get<OpenNode>(index()) : nullptr;
  if (file == nullptr) return raise(Errno::badf);
  if (!file->node.snapshot && (op.offset == 0 || file->entries.empty())) {
    file->entries = list_snapshots(call, file->node.real);
  } else if (file->entries.empty()) {
    TRY(file->entries, list_by_name(call, *file, op.xdata));
  }
  constexpr std::size_t entry_bytes_max = 512;
  const std::size_t first = std::min<std::size_t>(op.offset, file->entries.size());
  const std::size_t count =
      std::min(std::max<std::size_t>(op.size / entry_bytes_max, 1), file->entries.size() - first);
  const auto begin = file->entries.begin() + static_cast<std::ptrdiff_t>(first);
  return Readdirp::Reply{.entries = {begin, begin + static_cast<std::ptrdiff_t>(count)},
                         .at_end = first + count == file->entries.size()};
}

/// Reads a whole directory of a snapshot. Replicas list in different orders, so only a position in
/// the sorted listing stays valid when a client continues on another daemon. Suspends.
Result<std::vector<DirEntry>> SnapviewServer::list_by_name(Call& call, OpenNode& directory,
                                                           const Dict& xdata) {
  constexpr std::uint32_t page_bytes = 128 << 10;
  std::vector<DirEntry> entries;
  for (;;) {
    Readdirp page{.offset = entries.empty() ? 0 : entries.back().d_off,
                  .size = page_bytes,
                  .xdata = acl_requests(xdata)};
    TRY(Readdirp::Reply reply, send(call, directory.node, std::move(page), &directory));
    if (reply.entries.empty()) break;
    std::ranges::move(reply.entries, std::back_inserter(entries));
  }
  std::ranges::sort(entries, {}, &DirEntry::name);
  for (std::uint64_t position = 0; DirEntry& entry : entries) {
    entry.d_off = ++position;
    entry.d_ino ^= directory.node.mask.ino();
    if (entry.name == "." || entry.name == "..") entry.stat = {};
    show(entry.stat, directory.node);
  }
  return entries;
}

}  // namespace ashlar::snapview

ASHLAR_XLATOR(ashlar::snapview::SnapviewServer, "features/snapview-server")
