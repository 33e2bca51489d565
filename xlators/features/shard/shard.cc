// The parts that all fops share: cached file state, protection of /.shard, and the conversion of
// block 0's attributes to those of the whole file.
#include "xlators/features/shard/shard.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/cluster/lock_delegation.h"
#include "protocol/lock_keys.h"

namespace ashlar::shard {

Shard::Shard(Setup setup, Options options)
    : EveryFopXlator<Shard>(std::move(setup)),
      options_(options),
      store_(*this),
      sizes_(*this, store_, log_),
      removals_(*this, store_, log_) {
  store_.set_limit(static_cast<std::size_t>(options.lru_limit));
  removals_.set_rate(static_cast<std::uint64_t>(options.deletion_rate));
}

Shard::~Shard() = default;

// --- Life cycle ---------------------------------------------------------------------------------

Result<Void> Shard::reconfigure(const OptionMap& map) {
  TRY(options_, load_options<Options>(map, name()));
  store_.set_limit(static_cast<std::size_t>(options_.lru_limit));
  removals_.set_rate(static_cast<std::uint64_t>(options_.deletion_rate));
  return Void{};
}

void Shard::notify(Xlator& from, const Event& event) {
  if (std::holds_alternative<ChildUp>(event)) removals_.start();
  const auto* waits = std::get_if<EntrylkContention>(&event);
  if (waits && waits->domain == cluster::brick_connected_domain) {
    inodes().for_each([&](Inode& inode) {
      if (const KnownFile* file = inode.slots().get<KnownFile>(index()); file && file->state)
        SizeKeeper::request_release(*file->state);
    });
    return;
  }
  if (waits && waits->domain == sizes_.domain()) {
    const FileStatePtr state = known(Gfid::parse(waits->name).value_or(Gfid::null()));
    if (state) SizeKeeper::request_release(*state);
    return;
  }
  Xlator::notify(from, event);
}

void Shard::fini() {
  removals_.close();
  sizes_.close();
  store_.clear();
  // Releasing an inode can change the table, so that is not done while it is traversed.
  std::vector<ledger::WrittenShards> written;
  inodes().for_each([&](Inode& inode) {
    if (const auto* known = ledger::Ledger::find(inode); known && known->shards)
      written.push_back(std::exchange(*known->shards, {}));
  });
}

void Shard::dump(StateDump& out) const {
  out.section("xlator.features.shard." + name());
  out.value("shard-block-size", options_.block_size.bytes);
  out.value("inode-count", store_.size());
  out.value("lru-max-limit", options_.lru_limit);
  out.value("removed-files", removals_.removed_files());
}

// --- Internal names -----------------------------------------------------------------------------

/// errors  perm: the fop addresses /.shard or something in it
Result<Void> Shard::refuse_own(const Loc& loc) const {
  const auto is_own = [](const Gfid& gfid) {
    return gfid == directory_gfid || gfid == markers_gfid;
  };
  const bool is_top = loc.parent && loc.parent->is_root() && loc.name == directory_name;
  if (is_top || is_own(loc.gfid()) || is_own(loc.pargfid())) return raise(Errno::perm);
  return Void{};
}

template <class F>
Result<Void> Shard::refuse_own_names(const F& op) const {
  if constexpr (LocFop<F>) {
    return refuse_own(op.loc);
  } else if constexpr (AnyOf<F, Rename, Link>) {
    TRY_VOID(refuse_own(op.from));
    return refuse_own(op.to);
  } else {
    return Void{};
  }
}

// --- Cached file state --------------------------------------------------------------------------

void Shard::drop_own(Dict& xdata) {
  xdata.erase(block_size_key);
  xdata.erase(sizes_key);
  xdata.erase(reach_key);
}

/// Returns null if the file is not sharded or not cached.
FileStatePtr Shard::known(const Gfid& gfid) const {
  const InodePtr inode = gfid.is_null() ? InodePtr() : inodes().find(gfid);
  const KnownFile* file = inode ? inode->slots().get<KnownFile>(index()) : nullptr;
  return file ? file->state : nullptr;
}

/// Updates the cache from a reply that has the xattrs of request_sizes. Returns null if the file is
/// not sharded.
/// errors  io: the xattrs on the brick are damaged
Result<FileStatePtr> Shard::update_state(const Iatt& stat, const Dict& xattrs,
                                         std::uint64_t asked) {
  if (!stat.is_valid() || !stat.is_regular()) return FileStatePtr();
  const InodePtr inode = inodes().intern(stat);
  KnownFile& file = inode->slots().get_or_make<KnownFile>(index());
  const auto block_size_xattr = xattrs.get_bytes(block_size_key);
  if (!block_size_xattr) return file.state;
  const auto block_size = parse_block_size(*block_size_xattr);
  const auto sizes = Sizes::parse(xattrs.get_bytes(sizes_key).value_or(""));
  if (!block_size || !sizes || (file.state && file.state->block_size != *block_size))
    return raise(Errno::io,
                 fmt::format("<gfid:{}> has damaged xattrs {}*; restore them on its brick",
                             stat.gfid.text(), own_prefix));
  if (!file.state) file.state = std::make_shared<FileState>(*block_size, *inode);
  FileState& state = *file.state;
  state.observe(stat);
  sizes_.observe(state, *sizes, asked);
  return file.state;
}

/// Returns null if the file is not sharded.
/// Suspends; cost 0, or 1 round trip for a file that was never looked up
Result<FileStatePtr> Shard::state_of(const Call& caller, const InodePtr& inode, const FdPtr& fd) {
  if (const KnownFile* file = inode->slots().get<KnownFile>(index())) return file->state;
  if (inode->type() != 0 && inode->type() != S_IFREG) return FileStatePtr();
  Call call = as_root(caller);
  Fstat op{.fd = fd};
  request_sizes(op.xdata);
  const std::uint64_t asked = sizes_.changes();
  TRY(const Fstat::Reply reply, next(call, op));
  inode->set_type(reply.stat.mode);
  return update_state(reply.stat, reply.xdata, asked);
}

/// Returns the fd to pass to the child.
FdPtr Shard::below(const FdPtr& fd) const {
  if (!fd) return fd;
  if (const OpenFile* open = fd->slots().get<OpenFile>(index()); open && open->below)
    return open->below;
  if (fd->is_anonymous() && (fd->flags() & O_APPEND) && known(fd->gfid()))
    return Fd::anonymous(fd->inode(), fd->flags() & ~O_APPEND);
  return fd;
}

bool Shard::has_locks(const FdPtr& fd) const {
  const OpenFile* open = fd ? fd->slots().get<OpenFile>(index()) : nullptr;
  return open != nullptr && open->has_locks;
}

/// Precedes a request that reads the file up to `end`. The caller does not hold the size lock.
/// errors  as SizeKeeper::check_posix_locks. Suspends; cost as SizeKeeper::await_last_holder
Result<Void> Shard::admit_read(const Call& call, const FdPtr& fd, std::uint64_t end) {
  TRY(const File file, file_of(call, fd));
  if (!file.state) return Void{};
  if (end > file.block_size()) TRY_VOID(sizes_.await_last_holder(call, file));
  return sizes_.check_posix_locks(call, file);
}

Result<File> Shard::file_of(const Call& call, const FdPtr& fd) {
  if (!fd) return raise(Errno::badf);
  TRY(FileStatePtr state, state_of(call, fd->inode(), fd));
  return File{.inode = fd->inode(),
              .fd = below(fd),
              .state = std::move(state),
              .appends = (fd->flags() & O_APPEND) != 0,
              .has_locks = has_locks(fd)};
}

Result<File> Shard::file_of(const Call& call, const InodePtr& inode) {
  if (!inode) return raise(Errno::inval, "the request has no inode");
  FdPtr fd = Fd::anonymous(inode, O_RDWR);
  TRY(FileStatePtr state, state_of(call, inode, fd));
  return File{.inode = inode, .fd = std::move(fd), .state = std::move(state)};
}

// --- Replies ------------------------------------------------------------------------------------

/// Converts the attributes of block 0 to those of the whole file.
void Shard::to_logical_stat(Iatt& stat) const {
  if (!stat.is_valid() || !stat.is_regular()) return;
  const InodePtr inode = inodes().find(stat.gfid);
  const KnownFile* file = inode ? inode->slots().get<KnownFile>(index()) : nullptr;
  if (!file) {
    // The size is unknown, so clear the type, which makes the attributes invalid.
    const Gfid gfid = stat.gfid;
    stat = {};
    stat.gfid = gfid;
  } else if (file->state) {
    file->state->observe(stat);
    stat = file->state->stat;
  }
}

/// Converts the attributes from before a change, without updating the cache.
void Shard::to_logical_prestat(Iatt& stat) const {
  if (const FileStatePtr state = known(stat.gfid)) {
    stat.size = state->stat.size;
    stat.blocks = state->stat.blocks;
  }
}

template <class F>
Result<typename F::Reply> Shard::handle(Call& call, F& op) {
  if constexpr (AnyOf<F, Put, Icreate, Namelink>) {
    return raise(Errno::opnotsupp, "sharded volumes make files by create and mknod only");
  } else if constexpr (std::same_as<F, Lk>) {
    // A read lock can replace a write lock.
    if (op.fd && op.cmd != LockCmd::getlk && op.flock.type != Flock::write)
      if (const FileStatePtr written = known(op.fd->gfid())) {
        // The lock is released in any case, and the next fsync reports a loss.
        (void)hand_over_writes(call, {.inode = op.fd->inode(), .state = written}, op.fd);
        (void)store_times(op.fd->inode(), written);  // logged; the next flush or fsync retries
      }
    Result<Lk::Reply> reply = pass(call, op);
    if (OpenFile* open = reply ? op.fd->slots().template get<OpenFile>(index()) : nullptr)
      track_locks(open->has_locks, op, *reply);
    if (!reply || op.cmd == LockCmd::getlk || op.flock.type == Flock::unlock) return reply;
    const FileStatePtr state = known(op.fd->gfid());
    if (state && lock_delegation::keeps_cache(reply->xdata, state->posix_locked_at)) return reply;
    // As after an open: a replica of a shard may have missed the writes of the lock's last holder.
    store_.forget_all(op.fd->gfid());
    if (state) state->posix_locked_at = lane().now();
    return reply;
  } else {
    // The reply has the attributes of a file that may never have been looked up.
    if constexpr (AnyOf<F, Link>) TRY_VOID(file_of(call, op.from.inode));
    return pass(call, op);
  }
}

}  // namespace ashlar::shard
