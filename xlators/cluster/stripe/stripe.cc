// Options, child status, cached file state and attributes. Names and metadata come from the first
// child; sizes and times are merged from all children.
#include "xlators/cluster/stripe/stripe.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>

#include "core/reply_attributes.h"
#include "protocol/caller_flags.h"
#include "protocol/cluster/clones.h"
#include "protocol/cluster/locations.h"
#include "protocol/inode_keys.h"
#include "protocol/lock_keys.h"
#include "protocol/recovery/requests.h"
#include "xlators/cluster/common/ipc_answers.h"
#include "xlators/cluster/common/location_xattrs.h"
#include "xlators/cluster/common/quota_move.h"

namespace ashlar::stripe {
namespace {

constexpr std::uint64_t size_min = 16 << 10, size_unit = 512;

/// The fops that go to every child that has the object.
template <class F>
concept ConcernsAll = AnyOf<F, Setattr, Fsetattr, Setxattr, Fsetxattr, Removexattr, Fremovexattr,
                            Xattrop, Fxattrop, Flush, Fsync, Fsyncdir, Ipc>;

}  // namespace

Stripe::Stripe(Setup setup, Options options)
    : EveryFopXlator<Stripe>(std::move(setup)),
      options_(std::move(options)),
      xattrs_(name()),
      group_(*this, children()) {}

Stripe::~Stripe() = default;

// --- Options ------------------------------------------------------------------------------------

/// Parses "128KB" or "*.img:1MB,*:128KB". The first pattern that matches a new file's name applies.
/// errors  inval, naming the part that is wrong
Result<std::vector<Stripe::SizeRule>> Stripe::parse_sizes(const std::string& text) const {
  std::vector<SizeRule> rules;
  for (std::size_t at = 0; at <= text.size();) {
    const std::size_t end = std::min(text.find(',', at), text.size());
    const std::string part = text.substr(at, end - at);
    at = end + 1;
    const std::size_t colon = part.rfind(':');
    const std::string size = colon == std::string::npos ? part : part.substr(colon + 1);
    const Result<Size> bytes = option_text::parse_size(size);
    if (!bytes || bytes->bytes < size_min || bytes->bytes % size_unit != 0)
      return raise(Errno::inval,
                   fmt::format("{}: option block-size {}: \"{}\" must be at least 16KB and a "
                               "multiple of 512 bytes",
                               name(), text, size));
    rules.push_back({.pattern = colon == std::string::npos ? "*" : part.substr(0, colon),
                     .bytes = bytes->bytes});
  }
  return rules;
}

Result<Void> Stripe::init() {
  if (group_.size() < 2 || group_.size() > cluster::children_max)
    return raise(Errno::inval, fmt::format("{} has {} subvolumes; a stripe needs 2 to {}", name(),
                                           group_.size(), cluster::children_max));
  TRY(sizes_, parse_sizes(options_.block_size));
  return Void{};
}

Result<Void> Stripe::reconfigure(const OptionMap& map) {
  TRY(Options changed, load_options<Options>(map, name()));
  TRY(sizes_, parse_sizes(changed.block_size));
  options_ = std::move(changed);
  return Void{};
}

Layout Stripe::layout_for(std::string_view file_name) const {
  constexpr std::uint64_t usual = 128 << 10;
  const std::string wanted(file_name);
  const auto rule = std::ranges::find_if(sizes_, [&](const SizeRule& one) {
    return ::fnmatch(one.pattern.c_str(), wanted.c_str(), 0) == 0;
  });
  return {.chunk_size = rule == sizes_.end() ? usual : rule->bytes,
          .count = group_.size(),
          .coalesces = options_.coalesces};
}

// --- Children -----------------------------------------------------------------------------------

/// The stripe is up only while all children are up, because every file needs all of them.
void Stripe::notify(Xlator& from, const Event& event) {
  const std::optional<std::size_t> child = group_.find(from);
  if (!child) return;
  const bool is_up = std::holds_alternative<ChildUp>(event);
  const bool is_down = std::holds_alternative<ChildDown>(event);
  const bool tries_again = std::holds_alternative<ChildConnecting>(event) && group_[*child].is_up;
  if (is_up || is_down || tries_again) {
    group_.set_child_up(*child, is_up);
    const bool is_whole = group_.up() == group_.all();
    if (!is_whole && !group_.have_all_reported() && !has_reported_) return;
    if (has_reported_ && is_whole == is_reported_up_) return;
    has_reported_ = true;
    is_reported_up_ = is_whole;
    if (is_whole) return notify_parents(ChildUp{});
    log_.warning("{} is down: the files of this stripe are unavailable until it is up",
                 is_up ? "a subvolume" : from.name());
    return notify_parents(ChildDown{});
  }
  if (std::holds_alternative<ChildConnecting>(event)) return;
  if (const auto* invalidation = std::get_if<CacheInvalidation>(&event)) {
    CacheInvalidation whole = *invalidation;
    whole.stat = {};  // these describe only one piece
    return notify_parents(whole);
  }
  notify_parents(event);
}

void Stripe::dump(StateDump& out) const {
  out.section("xlator.cluster.stripe." + name());
  out.value("child_count", group_.size());
  for (std::size_t child = 0; child < group_.size(); ++child)
    out.value(fmt::format("child_up[{}]", child), group_[child].is_up ? 1 : 0);
  out.value("block-size", options_.block_size);
  out.value("coalesce", options_.coalesces ? 1 : 0);
}

Call Stripe::as_root(const Call& call) { return caller_flags::for_housekeeping(call); }

// --- Cached file state --------------------------------------------------------------------------

/// Caches a file's layout from the xattrs of its first piece. Returns null for other types.
/// errors  io: the xattrs are damaged or belong to another volume
/// Suspends; cost 0, or 1 round trip for the first file that was created under a former name of
/// this stripe
Result<Stripe::FileState*> Stripe::update_state(const Call& caller, const Iatt& stat,
                                                const Dict& xattrs) {
  if (!stat.is_valid() || !stat.is_regular()) return nullptr;
  const InodePtr inode = inodes().intern(stat);
  std::optional<Layout> layout = xattrs_.read(xattrs);
  if (!layout) {
    Call call = as_root(caller);
    // Only a request with an fd finds a file that is deleted but open.
    TRY(const DictReply all, group_.wind(0, call, Fgetxattr{.fd = Fd::anonymous(inode, O_RDONLY)}));
    xattrs_.learn_names(all.dict);
    layout = xattrs_.read(all.dict);
  }
  if (!layout || layout->count != group_.size())
    return raise(Errno::io, fmt::format("<gfid:{}> has no valid xattrs trusted.{}.stripe-size and "
                                        "-count for a stripe of {}; restore them on its bricks",
                                        stat.gfid.text(), name(), group_.size()));
  FileState& state = inode->slots().get_or_make<FileState>(index());
  state.layout = *layout;
  state.may_be_new = (stat.mode & 07777) == S_ISVTX;
  return &state;
}

Result<Stripe::FileState*> Stripe::state_of(const Call& caller, const InodePtr& inode) {
  if (!inode) return raise(Errno::inval, "the request has no inode");
  FileState* const known = inode->slots().get<FileState>(index());
  if (known && !known->may_be_new) return known;
  if (inode->type() != 0 && inode->type() != S_IFREG) return nullptr;
  Call call = as_root(caller);
  Lookup look{.loc = Loc::of(inode)};
  const Result<Lookup::Reply> found = fop(call, look);
  if (!found && known && is_gone(found.error())) return known;  // unlinked, but still open
  if (!found) return std::unexpected(found.error());
  inode->set_type(found->stat.mode);
  // A symbolic link may have replaced its linkto file.
  return found->stat.is_regular() ? inode->slots().get<FileState>(index()) : nullptr;
}

Iatt Stripe::merge(const Layout& layout, const std::vector<const Iatt*>& pieces) {
  Iatt whole = *pieces.front();
  whole.size = whole.blocks = 0;
  for (std::size_t child = 0; child < pieces.size(); ++child) {
    if (!pieces[child]) continue;
    const Iatt& piece = *pieces[child];
    whole.size = std::max(whole.size, layout.file_size(child, piece.size));
    whole.blocks += piece.blocks;
    whole.atime = std::max(whole.atime, piece.atime);
    whole.mtime = std::max(whole.mtime, piece.mtime);
    whole.ctime = std::max(whole.ctime, piece.ctime);
  }
  return whole;
}

// --- Attributes ---------------------------------------------------------------------------------

/// cost  1 round trip
template <class F>
Result<StatReply> Stripe::merged_stat(Call& call, F& op) {
  const InodePtr inode(target_inode(op));
  TRY(FileState* const state, state_of(call, inode));
  if (!state) return group_.wind(0, call, op);
  const Answers<F> answers = group_.wind_all(group_.all(), call, op);
  std::vector<const Iatt*> pieces;
  for (std::size_t child = 0; child < group_.size(); ++child) {
    const Result<StatReply>& answer = *answers[child];
    // A missing piece counts as empty. The next lookup creates it.
    if (!answer && (child == 0 || !is_gone(answer.error()))) return std::unexpected(answer.error());
    pieces.push_back(answer ? &answer->stat : nullptr);
  }
  StatReply reply = **answers.front();
  reply.stat = state->stat = merge(state->layout, pieces);
  return reply;
}

Result<Stat::Reply> Stripe::fop(Call& call, Stat& op) { return merged_stat(call, op); }
Result<Fstat::Reply> Stripe::fop(Call& call, Fstat& op) { return merged_stat(call, op); }

/// Reports the space of the fullest child, multiplied by the number of children.
/// cost  1 round trip
Result<Statfs::Reply> Stripe::fop(Call& call, Statfs& op) {
  Answers<Statfs> answers = group_.wind_all(group_.all(), call, op);
  if (const ChildSet lost = failed(answers); !lost.empty())
    return std::move(*answers[lost.front()]);
  if ((*answers[0])->xdata.contains(quota_keys::deem_statfs)) return **answers[0];
  const auto available = [&](std::size_t child) {
    const Statvfs& one = (*answers[child])->statfs;
    return one.bavail * one.frsize;
  };
  std::size_t fullest = 0;
  for (std::size_t child = 1; child < group_.size(); ++child)
    if (available(child) < available(fullest)) fullest = child;
  Statfs::Reply reply = std::move(**answers[fullest]);
  for (std::uint64_t* number : {&reply.statfs.blocks, &reply.statfs.bfree, &reply.statfs.bavail})
    *number *= group_.size();
  return reply;
}

/// cost  1 round trip
template <class F>
Result<DictReply> Stripe::get_xattr(Call& call, F& op) {
  // Only the first child has POSIX locks.
  if (cluster::is_location_xattr(op.name_) && op.name_ != lock_keys::lockinfo.text)
    return cluster::gather_locations(group_, call, op, "STRIPE");
  if (cluster::is_quota_move_question(op))
    return cluster::gather_quota_move(group_, call, op, group_.all(), quota::between_parts);
  if (op.name_ == locations::holders.text)
    return cluster::gather_holders(group_, call, InodePtr(target_inode(op)), group_.all(),
                                   locations::fragments);
  if (LayoutXattrs::is_one(op.name_)) return raise(Errno::nodata);
  TRY(DictReply reply, group_.wind(0, call, op));
  LayoutXattrs::drop_from(reply.dict);
  return reply;
}
Result<Getxattr::Reply> Stripe::fop(Call& call, Getxattr& op) { return get_xattr(call, op); }
Result<Fgetxattr::Reply> Stripe::fop(Call& call, Fgetxattr& op) { return get_xattr(call, op); }

/// cost  1 round trip
Result<Lk::Reply> Stripe::fop(Call& call, Lk& op) {
  if (op.flock.type == Flock::unlock && !group_[0].is_up) group_.release_on_down_children(call, op);
  TRY(Lk::Reply reply, group_.wind(0, call, op));
  if (cluster::OpenFd* open = group_.open_fd(*op.fd)) track_locks(open->has_locks, op, reply);
  FileState* const state = op.fd->inode()->slots().get<FileState>(index());
  const bool is_grant = op.cmd != LockCmd::getlk && op.flock.type != Flock::unlock;
  if (state == nullptr || !is_grant || call.is_internal()) return reply;
  ++state->grants;
  // The grant cannot be taken back, because it may have replaced other locks of its owner.
  if (const Result<Void> awaited = await_last_holder(call, op.fd); !awaited)
    log_.debug("<gfid:{}>: the next read or change waits for the lock's last holder: {}",
               op.fd->gfid().text(), describe(awaited.error()));
  return reply;
}

Result<Void> Stripe::await_last_holder(const Call& call, const FdPtr& fd) {
  FileState* const state = fd->inode()->slots().get<FileState>(index());
  if (state == nullptr || state->awaited_grants == state->grants) return Void{};
  const std::uint64_t grants = state->grants;
  return with_file_lock(call, fd, guard_purpose, [&](Call&) -> Result<Void> {
    state->awaited_grants = std::max(state->awaited_grants, grants);
    return Void{};
  });
}

Result<Void> Stripe::check_locks(Call& call, const FdPtr& fd) {
  if (has_locks(fd)) TRY_VOID(group_.wind(0, call, lock_probe(fd)));
  return Void{};
}

constexpr std::uint32_t owner_and_mode =
    setattr_valid::uid | setattr_valid::gid | setattr_valid::mode;

/// Sends `op` to the other children, with the first piece's owner and mode.
/// Suspends; cost 1 round trip
template <class F>
Answers<F> Stripe::follow_first(const Call& caller, F op, const Iatt& first) {
  op.stbuf.mode = first.mode;
  op.stbuf.uid = first.uid;
  op.stbuf.gid = first.gid;
  op.valid |= owner_and_mode;
  Call call = as_root(caller);
  return group_.wind_all(others(), call, op);
}

/// Changes the owner or mode. Distribute detects a migration by the mode, and a write sees only the
/// mode of the pieces that it touches. So the first piece is changed under a lock, and the others
/// then get its resulting owner and mode. Suspends; cost 4 round trips
template <class F>
Result<Answers<F>> Stripe::change_mode(Call& call, const F& op) {
  FdPtr fd;
  if constexpr (FdFop<F>)
    fd = op.fd;
  else
    fd = Fd::anonymous(op.loc.inode, O_RDWR);
  return with_file_lock(call, fd, "mode", [&](Call& guarded) -> Result<Answers<F>> {
    TRY(typename F::Reply first, group_.wind(0, guarded, op));
    F rest = op;
    setattr_keys::drop_conditions(rest.xdata);
    if (!setattr_keys::applies_to(op.xdata, first.prestat.mode)) rest.valid = 0;
    Answers<F> answers = follow_first(guarded, std::move(rest), first.poststat);
    answers[0].emplace(std::move(first));
    return answers;
  });
}

/// Copies the first piece's owner and mode to pieces that an interrupted change did not reach. Each
/// brick checks permissions against its own piece. Suspends; cost 0, or 4 round trips
void Stripe::repair_permissions(const Call& caller, const std::vector<const Iatt*>& pieces) {
  const Iatt& first = *pieces.front();
  // A write clears set-user-ID and set-group-ID only on the pieces that it touches.
  const std::uint32_t bits = first.is_dir() ? 07777 : 0777;
  const auto differs = [&](const Iatt* piece) {
    return piece && (piece->uid != first.uid || piece->gid != first.gid ||
                     (piece->mode & bits) != (first.mode & bits));
  };
  if (std::ranges::none_of(pieces, differs)) return;
  Call call = as_root(caller);
  const Loc loc = Loc::of(inodes().intern(first));
  const Result<Void> repaired = with_file_lock(
      call, Fd::anonymous(loc.inode, O_RDWR), "mode", [&](Call& guarded) -> Result<Void> {
        TRY(const Stat::Reply now, group_.wind(0, guarded, Stat{.loc = loc}));
        const Answers<Setattr> answers = follow_first(guarded, Setattr{.loc = loc}, now.stat);
        if (const ChildSet lost = failed(answers); !lost.empty())
          return std::unexpected(answers[lost.front()]->error());
        return Void{};
      });
  if (!repaired)
    log_.info(
        "<gfid:{}>: cannot copy the owner and mode to all pieces: {}; the next lookup retries",
        first.gfid.text(), describe(repaired.error()));
}

/// Handles the remaining fops. Changes to an object go to every child that has it. The rest, such
/// as locks, go to the first child.
/// cost  1 round trip; 4 to change the mode or owner
template <class F>
Result<typename F::Reply> Stripe::every(Call& call, F& op) {
  if constexpr (AnyOf<F, Put, Icreate, Namelink>) {
    return raise(Errno::opnotsupp, "striped volumes make files by create and mknod only");
  } else if constexpr (!ConcernsAll<F>) {
    return group_.wind(0, call, op);
  } else {
    if constexpr (std::same_as<F, Ipc>) {
      if (clones::is_query(op)) return clones::answer(clones::Support::none);
      if (lost_writes::is_query(op)) return cluster::report_lost_writes(group_, call, op);
    }
    if constexpr (std::same_as<F, Flush>)
      if (op.fd && !group_[0].is_up) group_.release_on_down_children(call, op);
    FileState* state = nullptr;
    bool is_on_all = true;
    if (const InodePtr inode{target_inode(op)}) {
      TRY(state, state_of(call, inode));
      is_on_all = state || inode->is_dir();
    }
    if (!is_on_all) return group_.wind(0, call, op);
    const auto to_all = [&]() -> Result<Answers<F>> {
      if constexpr (AnyOf<F, Setattr, Fsetattr>)
        if (op.valid & owner_and_mode) return change_mode(call, op);
      return group_.wind_all(group_.all(), call, op);
    };
    TRY(Answers<F> answers, to_all());
    if constexpr (std::same_as<F, Fsync>) TRY_VOID(group_.account(*op.fd->inode()).report());
    if (!*answers[0]) return std::move(*answers[0]);
    for (const std::size_t child : failed(answers)) {
      const Errno code = answers[child]->error().code;
      // A piece that is missing at a sync may have been lost with its writes.
      const bool is_harmless =
          !AnyOf<F, Fsync, Fsyncdir> && (is_gone(code) || code == Errno::nodata);
      if (!is_harmless) return std::move(*answers[child]);
    }
    if constexpr (std::same_as<F, Fsyncdir>)
      if (!whole_commit::is_confirmed_by_all(answers))
        (*answers[0])->xdata.erase(whole_commit::key);
    typename F::Reply reply = std::move(**answers[0]);
    if constexpr (requires { reply.poststat; }) {
      if (!state) return reply;
      std::vector<const Iatt*> before = {&reply.prestat}, after = {&reply.poststat};
      for (const std::size_t child : others()) {
        before.push_back(*answers[child] ? &(*answers[child])->prestat : nullptr);
        after.push_back(*answers[child] ? &(*answers[child])->poststat : nullptr);
      }
      const Iatt merged_before = merge(state->layout, before);
      reply.poststat = state->stat = merge(state->layout, after);
      reply.prestat = merged_before;
    } else if (Iatt* const attributes = attributes_in(reply); attributes && state) {
      std::vector<const Iatt*> pieces = {attributes};
      for (const std::size_t child : others())
        pieces.push_back(*answers[child] ? attributes_in(**answers[child]) : nullptr);
      *attributes = merge(state->layout, pieces);
    }
    return reply;
  }
}

}  // namespace ashlar::stripe
