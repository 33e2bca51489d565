// Xattr names with a meaning here, and the counter of changes (spec/cluster.md §2.13, §2.18).
#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <tuple>

#include "xlators/cluster/distribute/distribute.h"

namespace ashlar::distribute {
namespace {

constexpr std::string_view hashed_subvolume_prefix = "dht.file.hashed-subvol.";

bool is_path_info(std::string_view name) {
  return name == "trusted.glusterfs.pathinfo" || name == "glusterfs.pathinfo";
}
bool is_node_uuid(std::string_view name) {
  return name == "trusted.glusterfs.node-uuid" || name == "trusted.glusterfs.list-node-uuids";
}

/// Commands of GlusterFS that move data or names; set on a file or directory.
constexpr std::array commands = {"distribute.fix.layout", "trusted.distribute.fix.layout",
                                 "trusted.distribute.migrate-data", "distribute.migrate-data",
                                 "glusterfs.dht.nuke"};

DictReply one_text(std::string_view name, std::string text) {
  DictReply reply;
  reply.dict.set_text(DictKey(name), std::move(text));
  return reply;
}

}  // namespace

/// errors  opnotsupp: distribute's own xattr, or a command that is not built
template <class F>
Result<Void> Distribute::refuse_own(const Call& call, const F& op) const {
  auto check = [&](std::string_view name) -> Result<Void> {
    if (xattrs_.is_own(name) && !call.is_internal()) return raise(Errno::opnotsupp);
    if (std::ranges::find(commands, name) != commands.end())
      return raise(Errno::opnotsupp, fmt::format("{} is not built yet", name));
    return Void{};
  };
  if constexpr (requires { op.dict; }) {
    for (const auto& [key, value] : op.dict) TRY_VOID(check(key.text()));
    return Void{};
  } else {
    return check(op.name_);
  }
}

template Result<Void> Distribute::refuse_own(const Call&, const Setxattr&) const;
template Result<Void> Distribute::refuse_own(const Call&, const Fsetxattr&) const;
template Result<Void> Distribute::refuse_own(const Call&, const Removexattr&) const;
template Result<Void> Distribute::refuse_own(const Call&, const Fremovexattr&) const;

namespace {

/// Samba asks for the entry that a name means without regard to case; any subvolume may have it.
constexpr std::string_view real_filename = "glusterfs.get_real_filename:";

/// errors  nodata: none has it · of a subvolume that could not be asked
Result<DictReply> first_found(Answers<Getxattr> answers) {
  Result<DictReply> outcome = fail(Errno::nodata);
  for (auto& answer : answers) {
    if (answer) return std::move(answer);
    if (answer.error() != Errno::nodata && !is_absent(answer.error().code))
      outcome = std::move(answer);
  }
  return outcome;
}

}  // namespace

/// The answer to a name that is distribute's to answer. Suspends
std::optional<Result<DictReply>> Distribute::answer_xattr(Call& call, const std::string& name,
                                                          const InodePtr& inode) {
  if (name.empty() || name.starts_with("user.")) return std::nullopt;
  if (name == rebalance_status || name == rebalance_stop) return tell_rebalance(name);
  if (is_path_info(name)) return path_info(call, name, inode);
  if (is_node_uuid(name) && inode->is_dir() && !is_single()) return node_uuids(call, name, inode);
  if (name.starts_with(real_filename) && inode->is_dir())
    return first_found(at_all(call, Getxattr{.loc = Loc::of(inode), .name_ = name}));
  if (name == "dht.subvol.status")
    return one_text(name, std::ranges::count(is_up_, false) == 0 ? "1" : "0");
  if (name == "trusted.distribute.linkinfo") return Result<DictReply>(raise(Errno::inval));
  if (xattrs_.is_own(name) && !call.is_internal())
    return Result<DictReply>(raise(Errno::opnotsupp));
  if (!name.starts_with(hashed_subvolume_prefix)) return std::nullopt;
  if (!inode->is_dir()) return Result<DictReply>(raise(Errno::nodata));
  const auto layout = layout_of(call, inode);
  if (!layout) return Result<DictReply>(std::unexpected(layout.error()));
  const std::string_view entry = std::string_view(name).substr(hashed_subvolume_prefix.size());
  const auto child = (*layout)->child_at(rules_.hash(entry));
  if (!child) return Result<DictReply>(raise(Errno::nodata));
  return one_text(name, child_name(*child));
}

/// `(<DISTRIBUTE:name> …)`; a directory's ends with its layout.
Result<DictReply> Distribute::path_info(Call& call, const std::string& name,
                                        const InodePtr& inode) {
  Getxattr ask{.loc = Loc::of(inode), .name_ = name};
  const bool is_dir = inode->is_dir();
  std::vector<Child> places = all_;
  if (!is_dir && !is_single()) {
    TRY(const Child cached, cached_of(call, inode));
    places = {cached};
  }
  const Answers<Getxattr> answers = at_some<Getxattr>(places, call, [&](Child) { return ask; });
  std::string text = fmt::format("(<DISTRIBUTE:{}>", this->name());
  Result<DictReply> failure = raise(Errno::nodata);
  bool is_answered = false;
  for (const auto& answer : answers) {
    if (!answer) {
      failure = std::unexpected(answer.error());
      continue;
    }
    is_answered = true;
    text += ' ';
    text += answer->dict.get_text(name).value_or(std::string_view());
  }
  if (!is_answered) return failure;
  text += ')';
  if (is_dir) {
    text = fmt::format("({} ({}-layout", text, this->name());
    if (const LayoutPtr& layout = state_of(*inode).layout)
      for (const Child child : all_)
        text += fmt::format(" ({} {} {})", child_name(child), (*layout)[child].range.start,
                            (*layout)[child].range.stop);
    text += "))";
  }
  return one_text(name, std::move(text));
}

Result<DictReply> Distribute::node_uuids(Call& call, const std::string& name,
                                         const InodePtr& inode) {
  Getxattr ask{.loc = Loc::of(inode), .name_ = name};
  const Answers<Getxattr> answers = at_all(call, ask);
  std::string text;
  for (const auto& answer : answers) {
    if (!text.empty()) text += ' ';
    const auto uuid = answer ? answer->dict.get_text(name) : std::nullopt;
    text += uuid ? std::string(*uuid) : Gfid::null().text();
  }
  return one_text(name, std::move(text));
}

/// Who has the attributes of a directory that count; nothing for the root and for directories
/// without an MDS. Suspends; cost 0 when known
Result<std::optional<Child>> Distribute::mds_of(Call& call, const InodePtr& inode) {
  TRY_VOID(layout_of(call, inode));
  return state_of(*inode).mds;
}

/// A change that another copy lacks is healed from that of the MDS. When a rebalance has made another one the MDS meanwhile,
/// which may be the one that lacks it, the application must know. errors  notconn: nobody knows whether the change stays.
/// Suspends; cost 1 round trip
Result<Void> Distribute::check_mds(Call& call, const InodePtr& inode, Child mds, const Error& why) {
  const Result<LayoutPtr> seen = refresh_layout(call, inode);
  if (seen && state_of(*inode).mds == mds) return Void{};
  return raise(Errno::notconn, "a copy of the directory lacks the change: " + describe(why));
}

/// Where applications lock a directory: at the subvolume that has the first range, so that all clients
/// agree. While it is away none can be had: a client that knew its range would look there.
Child Distribute::lock_child(const InodePtr& inode) {
  const LayoutPtr& layout = state_of(*inode).layout;
  if (!layout) return 0;
  const Child first = *std::ranges::min_element(all_, {}, [&](Child child) {
    const auto& entry = (*layout)[child];
    return std::tuple(entry.presence != Presence::present, entry.range.start, entry.range.stop);
  });
  if ((*layout)[first].presence == Presence::present && (*layout)[first].range.start == 0)
    return first;
  const auto away = std::ranges::find_if(
      all_, [&](Child child) { return (*layout)[child].presence == Presence::down; });
  return away == all_.end() ? first : *away;
}

/// The open copy of a directory on that subvolume; where it is not open the fd is anonymous.
FdPtr Distribute::directory_fd_on(Child child, const FdPtr& fd) {
  const FdState* state = fd->slots().get<FdState>(index());
  if (fd->is_anonymous() || !state || state->first == child) return fd;
  if (child < state->others.size() && state->others[child]) return state->others[child];
  return Fd::anonymous(fd->inode(), O_RDONLY);
}

/// Adds to the counter of changes on the MDS. Suspends; cost 1 round trip
Result<Void> Distribute::count(Call& call, const InodePtr& inode, Child mds, std::int32_t change) {
  std::string bytes;
  for (int shift = 24; shift >= 0; shift -= 8)
    bytes += static_cast<char>(static_cast<std::uint32_t>(change) >> shift);
  Xattrop op{.loc = Loc::of(inode), .flags = XattropFlags::add32};
  op.dict.set_bytes(DictKey(xattrs_.mds), std::move(bytes));
  Call own = as_root(call);
  TRY_VOID(at(mds, own, op));
  return Void{};
}

}  // namespace ashlar::distribute
