// Implements ChildGroup, and the error classes of answers.h.
#include "xlators/cluster/common/child_group.h"

#include <fcntl.h>

#include "core/keys.h"
#include "protocol/caller_flags.h"

namespace ashlar::cluster {
namespace {

constexpr std::int32_t flags_of_first_open = O_CREAT | O_EXCL | O_TRUNC;

}  // namespace

ChildGroup::ChildGroup(Xlator& self, const std::vector<Xlator*>& xlators)
    : self_(self), log_(self.name()) {
  for (Xlator* xlator : xlators) children_.push_back({.xlator = xlator});
}

std::optional<std::size_t> ChildGroup::find(const Xlator& xlator) const {
  for (std::size_t child = 0; child < size(); ++child)
    if (children_[child].xlator == &xlator) return child;
  return std::nullopt;
}

std::optional<std::size_t> ChildGroup::find(std::string_view name) const {
  for (std::size_t child = 0; child < size(); ++child)
    if (children_[child].xlator->name() == name) return child;
  return std::nullopt;
}

void ChildGroup::set_child_up(std::size_t child, bool is_up) {
  Child& state = children_[child];
  state.has_reported = true;
  // A second ChildUp means a new connection, so the session changes in that case too.
  if (!state.is_up && !is_up) return;
  state.is_up = is_up;
  state.supports_compound = state.supports_steps = false;
  ++state.session;
  ++generation_;
  if (is_up)
    up_.add(child);
  else
    up_.remove(child);
  earlier_sessions_.push_back(
      std::exchange(current_sessions_, std::make_shared<const Sessions>(sessions())));
  std::erase_if(earlier_sessions_, [](const auto& weak) { return weak.expired(); });
}

std::vector<ChildSet> ChildGroup::used_by_earlier_work() const {
  std::vector<ChildSet> sets;
  for (const auto& weak : earlier_sessions_)
    if (const SessionsInUse used = weak.lock()) sets.push_back(same_session(all(), *used));
  return sets;
}

bool ChildGroup::have_all_reported() const {
  for (const Child& child : children_)
    if (!child.has_reported) return false;
  return true;
}

bool ChildGroup::all_support_steps() const {
  for (const Child& child : children_)
    if (!child.is_up || !child.supports_steps) return false;
  return true;
}

Result<Void> ChildGroup::check_put(const Put& op, std::optional<ChildSet> locked) const {
  // Without a lock, protocol/client is the first to know of a brick of GlusterFS.
  const bool is_possible = atomic_put::is_requested(op) &&
                           (locked ? *locked == all() && all_support_steps() : up_ == all());
  if (is_possible) return Void{};
  return raise(Errno::opnotsupp, "a put must be atomic, and all bricks must be up and support it");
}

Sessions ChildGroup::sessions() const {
  Sessions sessions{};
  for (std::size_t child = 0; child < size(); ++child) sessions[child] = children_[child].session;
  return sessions;
}

ChildSet ChildGroup::same_session(ChildSet set, const Sessions& sessions) const {
  return (set & up_).where(
      [&](std::size_t child) { return children_[child].session == sessions[child]; });
}

Result<FdPtr> ChildGroup::child_fd(std::size_t child, const FdPtr& fd) {
  if (!fd) return raise(Errno::badf);
  if (fd->is_anonymous()) return fd;
  OpenFd* open = open_fd(*fd);
  if (!open) return raise(Errno::badf, "the fd was not opened through this graph");
  if (open->fds[child]) return open->fds[child];
  const FdPtr keep = fd;
  TRY(FdPtr opened, open_on(child, *keep));
  // An fd that another fiber has opened meanwhile may already hold locks.
  if (!open->fds[child]) open->fds[child] = std::move(opened);
  return open->fds[child];
}

Result<FdPtr> ChildGroup::open_on(std::size_t child, Fd& fd) {
  Call own = caller_flags::for_housekeeping({.pid = fd.pid()});
  const Loc loc = Loc::of(fd.inode());
  if (fd.inode()->is_dir()) {
    Opendir op{.loc = loc};
    TRY(const Opendir::Reply reply, wind_opened(child, own, op));
    return reply.fd;
  }
  Open op{.loc = loc, .flags = open_fd(fd)->flags & ~flags_of_first_open};
  const Result<Open::Reply> reply = wind_opened(child, own, op);
  // The caller's permission has been checked, so this is a fault of the child's copy.
  if (!reply && reply.error() == Errno::perm)
    return raise(Errno::badf, "the brick refuses to open its copy; is the file immutable there?");
  if (!reply) return std::unexpected(reply.error());
  return reply->fd;
}

void ChildGroup::log_disk_error(std::size_t child, std::string_view fop, const Error& error) const {
  // A brick also answers EIO to a request that was placed by an outdated layout.
  if (is_disk_error(error.code) && !error.xdata.contains(keys::preop_check_failed))
    log_.warning("{} failed on {}: {}", fop, children_[child].xlator->name(), describe(error));
}

FdPtr ChildGroup::make_fd(const InodePtr& inode, std::int32_t flags, std::int32_t pid,
                          std::array<FdPtr, children_max> fds) const {
  FdPtr fd(new Fd(inode, flags, pid));
  auto open = std::make_unique<OpenFd>();
  open->fds = std::move(fds);
  open->flags = flags;
  // As in Linux, a new fd is exempt only from losses that another one has reported.
  if (const auto* known = ledger::find_account(*inode, self_); known && !known->due_loss())
    open->losses_seen = known->losses();
  fd->slots().put(index(), std::move(open));
  if (on_new_fd) on_new_fd(*fd);
  return fd;
}

Error lookup_error(const Answers<Lookup>& answers) {
  const ChildSet absent = failed_with(answers, Errno::noent);
  if (absent.empty()) return most_relevant_error(answers);
  Error error = answers[absent.front()]->error();
  for (const std::size_t child : absent)
    if (answers[child]->error().xdata.get_int(keys::preop_check_failed).value_or(0) != 0)
      error = answers[child]->error();
  return error;
}

bool is_child_failure(Errno code) {
  switch (code) {
    case Errno::notconn:
    case Errno::noent:
    case Errno::stale:
    case Errno::badf:
    case Errno::badfd:
    case Errno::timedout:
    case Errno::nosys:
      return true;
    default:
      return is_damage(code);
  }
}

bool is_damage(Errno code) {
  // XFS and ext4 report corrupt metadata as EUCLEAN, and a wrong checksum as EBADMSG.
  return code == Errno::io || code == Errno::badmsg || code == static_cast<Errno>(EUCLEAN);
}

bool is_disk_error(Errno code) {
  return is_damage(code) || code == Errno::nospc || code == Errno::dquot || code == Errno::rofs;
}

/// The account of the protocol/client below `child`.
static ledger::Account& brick_account(const Xlator* child, const Fd& fd) {
  return ledger::account_of(*fd.inode(), ledger::brick_below(*child));
}

const Error* ChildGroup::known_crash(ChildSet children, const Fd& fd) {
  for (const std::size_t child : children)
    if (const Error* loss = brick_account(children_[child].xlator, fd).due_loss()) return loss;
  return nullptr;
}

Nanos ChildGroup::lost_since(ChildSet children, const Fd& fd) const {
  Nanos since = never;
  for (const std::size_t child : children)
    since = std::min(since, brick_account(children_[child].xlator, fd).lost_since());
  return since;
}

ChildSet ChildGroup::keepers(ChildSet lost, const Fd& fd) const {
  ChildSet keeping = all() - lost;
  for (const std::size_t child : lost)
    keeping = keeping & brick_account(children_[child].xlator, fd).kept_by;
  return keeping;
}

bool ChildGroup::has_unsynced_attributes(const Fd& fd) const {
  return std::ranges::any_of(children_, [&](const Child& child) {
    return brick_account(child.xlator, fd).has_unsynced_attributes();
  });
}

void ChildGroup::record_sync_elsewhere(ChildSet children, const Fd& fd) {
  for (const std::size_t child : children)
    brick_account(children_[child].xlator, fd).record_sync_elsewhere();
}

}  // namespace ashlar::cluster
