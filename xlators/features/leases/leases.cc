// features/leases: lets a program cache a file until another program wants to use it.
//
// Place     brick graph, below upcall, which passes recalls up. One child.
// Promise   a change of a file waits while another owner has a lease on it; a read or an open
//           waits for a read-write lease. The brick recalls the lease, and revokes it if it is
//           not released within lease-lock-recall-timeout. Internal callers do not wait.
//           Leases live in memory, and end with their owner's last open file or with its client.
//           With the option off, all fops pass unchanged.
// source    docs/internals/locks.md
#include <algorithm>
#include <cstring>

#include "core/fops/lease.h"
#include "core/keys.h"
#include "core/xlator.h"
#include "protocol/brick/client_link.h"
#include "protocol/local_file.h"
#include "xlators/features/leases/fop_access.h"

namespace ashlar::leases {

class Leases final : public EveryFopXlator<Leases> {
 public:
  struct Options {
    bool is_on = false;
    Seconds recall_timeout{60};
    static constexpr auto keys =
        std::tuple{key("leases", &Options::is_on, "Programs may take leases on files"),
                   key("lease-lock-recall-timeout", &Options::recall_timeout,
                       "Revoke a recalled lease after this time")
                       .range(1, 1 << 30)};
  };
  Leases(Setup setup, Options options)
      : EveryFopXlator<Leases>(std::move(setup)), options_(options) {}

  using EveryFopXlator<Leases>::fop;
  Result<Lease::Reply> fop(Call& call, Lease& op) override;
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Create::Reply> fop(Call& call, Create& op) override;
  Result<Unlink::Reply> fop(Call& call, Unlink& op) override;
  Result<Rename::Reply> fop(Call& call, Rename& op) override;
  Result<CopyFileRange::Reply> fop(Call& call, CopyFileRange& op) override;

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (!applies_to(call, op.xdata)) return next(call, op);
    if (asks_for_local_file(op))
      return raise(Errno::opnotsupp, "local reads are not possible while features.leases is on");
    // A client that granted locks itself would not break the leases of others.
    if constexpr (std::same_as<F, Lk>) op.xdata.erase(lock_keys::shortcuts);
    const std::optional<Access> access = access_of(op);
    const InodePtr inode(access ? target_inode(op) : nullptr);
    if (!inode) return next(call, op);
    const Owner owner = owner_of(call, op.xdata);
    TRY_VOID(admit(owner, inode, *access, may_wait(op)));
    if constexpr (LocksRange<F>) return next(call, op);  // may take long, and changes nothing yet
    const FopInProgress in_progress(*this, inode, owner, *access);
    Result<typename F::Reply> reply = next(call, op);
    if constexpr (std::same_as<F, Open>)
      if (reply) record_open(*reply->fd, owner, *access);
    return reply;
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    if (!options_.is_on) drop_all();
    return Void{};
  }
  void fini() override { drop_all(); }
  void client_gone(Client& client) override;
  void dump(StateDump& out) const override;

 private:
  /// Registers a fop in progress, so that a conflicting lease is refused meanwhile.
  class FopInProgress {
   public:
    FopInProgress(Leases& leases, InodePtr inode, const Owner& owner, Access access)
        : leases_(leases),
          inode_(std::move(inode)),
          number_(leases.begin_use(*inode_, owner, access, false)) {}
    ~FopInProgress() { leases_.end_use(*inode_, number_); }
    FopInProgress(const FopInProgress&) = delete;
    FopInProgress& operator=(const FopInProgress&) = delete;

   private:
    Leases& leases_;
    const InodePtr inode_;
    const std::uint64_t number_;
  };
  struct OpenFile final : Slot {
    OpenFile(Leases& leases_, Inode& inode_, std::uint64_t number_)
        : leases(leases_), inode(inode_), number(number_) {}
    ~OpenFile() override { leases.end_use(inode, number); }
    Leases& leases;
    Inode& inode;  ///< Of the fd, which keeps it.
    const std::uint64_t number;
  };
  /// Attached to a client that has disconnected, so that its remaining requests stop waiting.
  struct Disconnected final : Slot {};

  bool applies_to(const Call& call, const Dict& xdata) const {
    return options_.is_on && !call.is_internal() && call.client &&
           !xdata.contains(keys::internal_fop);
  }
  static Owner owner_of(const Call& call, const Dict& xdata);
  FileLeases* find(const Inode& inode) const {
    return const_cast<Inode&>(inode).slots().get<FileLeases>(index());
  }
  FileLeases& of(Inode& inode) { return inode.slots().get_or_make<FileLeases>(index()); }

  Result<Void> admit(const Owner& owner, const InodePtr& inode, Access access, bool may_wait);
  Result<std::unique_ptr<FopInProgress>> admit_change_of_name(Call& call, const Owner& owner,
                                                              const Loc& loc, bool may_wait = true);
  void recall(const InodePtr& inode);
  void await_release(const InodePtr& inode);
  Result<Void> take(const Owner& owner, const InodePtr& inode, LeaseType type);
  void drop_all();
  /// Call this after every change of the file's grants. Updates leased_ and wakes waiting fops.
  void list(const InodePtr& inode);

  std::uint64_t begin_use(Inode& inode, const Owner& owner, Access access, bool is_open_file);
  void end_use(Inode& inode, std::uint64_t number);
  void record_open(Fd& fd, const Owner& owner, Access access) {
    const std::uint64_t number = begin_use(*fd.inode(), owner, access, true);
    fd.slots().put(index(), std::make_unique<OpenFile>(*this, *fd.inode(), number));
  }

  Options options_;
  std::vector<InodePtr> leased_;  ///< Files that have leases.
  std::uint64_t uses_ = 0;        ///< The number of the latest use.
  std::uint64_t recalls_ = 0, revocations_ = 0;
};

Owner Leases::owner_of(const Call& call, const Dict& xdata) {
  Owner owner{.client = call.client};
  const std::optional<std::string_view> id = xdata.get_bytes(lease_id_key);
  if (id && id->size() == sizeof(LeaseId))
    std::memcpy(owner.id.emplace().data(), id->data(), id->size());
  return owner;
}

// --- Fops that conflict with a lease ------------------------------------------------------------

/// Suspends while another owner's lease forbids the access.
/// errors  again: the fop would have to wait · intr · notconn: the client has disconnected
Result<Void> Leases::admit(const Owner& owner, const InodePtr& inode, Access access,
                           bool may_wait) {
  const FileLeases* leases = find(*inode);
  if (!leases || !leases->forbids(owner, access)) return Void{};
  recall(inode);
  if (!may_wait) return raise(Errno::again);
  const auto is_over = [&] {
    return !leases->forbids(owner, access) || owner.client->slots().get<Disconnected>(index());
  };
  MessageWait waiting(owner.client);
  waiting.begin();
  if (find(*inode)->changed.wait_until(is_over) != Wake::signaled) return raise(Errno::intr);
  if (leases->forbids(owner, access)) return raise(Errno::notconn);
  return Void{};
}

/// As admit, for the object that `loc` names. The object gets no conflicting lease while the
/// result exists, which is null if the name does not. Suspends.
Result<std::unique_ptr<Leases::FopInProgress>> Leases::admit_change_of_name(Call& call,
                                                                            const Owner& owner,
                                                                            const Loc& loc,
                                                                            bool may_wait) {
  InodePtr inode = loc.inode;
  if (!inode) {
    Lookup lookup{.loc = loc};
    // If the lookup fails, the fop itself fails too, or there is no lease.
    if (const Result<Lookup::Reply> found = next(call, lookup); found && found->stat.is_valid())
      inode = inodes().intern(found->stat);
  }
  if (!inode) return nullptr;
  TRY_VOID(admit(owner, inode, Access::change, may_wait));
  return std::make_unique<FopInProgress>(*this, inode, owner, Access::change);
}

/// Content in a lookup's reply counts as a read. Without it, the client sends a read, which waits.
Result<Lookup::Reply> Leases::fop(Call& call, Lookup& op) {
  Result<Lookup::Reply> reply = next(call, op);
  if (!reply || leased_.empty() || !applies_to(call, op.xdata)) return reply;
  if (!reply->xdata.contains(keys::content)) return reply;
  const InodePtr inode = inodes().find(reply->stat.gfid);
  const FileLeases* leases = inode ? find(*inode) : nullptr;
  if (leases && leases->forbids(owner_of(call, op.xdata), Access::read))
    reply->xdata.erase(keys::content);
  return reply;
}

Result<Create::Reply> Leases::fop(Call& call, Create& op) {
  if (!applies_to(call, op.xdata)) return next(call, op);
  const Owner owner = owner_of(call, op.xdata);
  TRY(const auto existing,
      op.flags& O_EXCL ? nullptr : admit_change_of_name(call, owner, op.loc, may_wait(op)));
  Result<Create::Reply> reply = next(call, op);
  if (reply) record_open(*reply->fd, owner, access_of_open(op.flags));
  return reply;
}

Result<Unlink::Reply> Leases::fop(Call& call, Unlink& op) {
  if (!applies_to(call, op.xdata)) return next(call, op);
  TRY(const auto removed, admit_change_of_name(call, owner_of(call, op.xdata), op.loc));
  return next(call, op);
}

Result<Rename::Reply> Leases::fop(Call& call, Rename& op) {
  if (!applies_to(call, op.xdata)) return next(call, op);
  const Owner owner = owner_of(call, op.xdata);
  TRY(const auto renamed, admit_change_of_name(call, owner, op.from));
  TRY(const auto replaced, admit_change_of_name(call, owner, op.to));
  return next(call, op);
}

Result<CopyFileRange::Reply> Leases::fop(Call& call, CopyFileRange& op) {
  if (!applies_to(call, op.xdata) || !op.from || !op.to) return next(call, op);
  const Owner owner = owner_of(call, op.xdata);
  TRY_VOID(admit(owner, op.from->inode(), Access::read, true));
  TRY_VOID(admit(owner, op.to->inode(), Access::change, true));
  const FopInProgress in_progress(*this, op.to->inode(), owner, Access::change);
  return next(call, op);
}

// --- Leases -------------------------------------------------------------------------------------

Result<Lease::Reply> Leases::fop(Call& call, Lease& op) {
  if (!applies_to(call, op.xdata)) return next(call, op);
  const InodePtr& inode = op.loc.inode;
  if (!inode || op.lease.lease_id == LeaseId{}) return raise(Errno::inval);
  const Owner owner{.client = call.client, .id = op.lease.lease_id};
  const auto type = static_cast<LeaseType>(op.lease.lease_type);
  Lease::Reply reply{.lease = op.lease};
  if (op.lease.cmd == lease_cmd::get) {
    const FileLeases* leases = find(*inode);
    reply.lease.lease_type = leases ? leases->types() : lease_type::none;
    return reply;
  }
  const bool is_known = type == LeaseType::read || type == LeaseType::read_write;
  if (!is_known || (op.lease.cmd != lease_cmd::set && op.lease.cmd != lease_cmd::unlock))
    return raise(Errno::inval);
  if (op.lease.cmd == lease_cmd::set) {
    TRY_VOID(take(owner, inode, type));
    return reply;
  }
  FileLeases& leases = of(*inode);
  // A late release succeeds: the lease has been revoked already.
  if (!leases.grants.empty() && !leases.release(owner, type)) return raise(Errno::inval);
  list(inode);
  return reply;
}

/// Clients release a file on the bricks only after close(2) has returned, so a use by another owner
/// gets a moment to end. Suspends then.
/// errors  perm: another owner uses the file, or has a lease, which is then recalled
Result<Void> Leases::take(const Owner& owner, const InodePtr& inode, LeaseType type) {
  if (inode->is_dir()) return raise(Errno::perm, "a directory cannot have a lease");
  FileLeases& leases = of(*inode);
  constexpr Nanos release_time = std::chrono::milliseconds(250);
  const auto is_unused = [&] {
    // Opens from before leases were switched on have no known owner.
    return inode->open_fds() <= leases.open_files() && !leases.is_used_by_other(owner, type);
  };
  if (!leases.is_recalled) leases.changed.wait_until(is_unused, lane().now() + release_time);
  if (!options_.is_on || owner.client->slots().get<Disconnected>(index()))
    return raise(Errno::perm);
  const Access access = type == LeaseType::read_write ? Access::change : Access::read;
  if (leases.forbids(owner, access)) recall(inode);
  if (leases.is_recalled || !is_unused()) return raise(Errno::perm);
  leases.grant(owner, type);
  list(inode);
  return Void{};
}

void Leases::recall(const InodePtr& inode) {
  FileLeases& leases = *find(*inode);
  if (std::exchange(leases.is_recalled, true)) return;
  ++recalls_;
  std::vector<ClientPtr> holders;
  for (const FileLeases::Grant& grant : leases.grants)
    if (std::ranges::find(holders, grant.owner.client) == holders.end())
      holders.push_back(grant.owner.client);
  nursery_.spawn([this, inode] { await_release(inode); });
  for (const ClientPtr& holder : holders)
    notify_parents(RecallLease{.client = holder, .gfid = inode->gfid()});
}

/// Ends a recall: waits until all leases are released, and revokes them at the timeout.
void Leases::await_release(const InodePtr& inode) {
  FileLeases& leases = *find(*inode);
  const Nanos deadline = lane().now() + std::chrono::seconds(options_.recall_timeout.count);
  const Wake wake = leases.changed.wait_until([&] { return leases.grants.empty(); }, deadline);
  if (wake == Wake::timed_out) {
    ++revocations_;
    for (const FileLeases::Grant& grant : leases.grants)
      log_.warning(
          "<gfid:{}>: revoking the lease of client {}, which did not release it within {} s",
          inode->gfid().text(), grant.owner.client->uid(), options_.recall_timeout.count);
  }
  leases.grants.clear();
  leases.is_recalled = false;
  list(inode);
}

void Leases::list(const InodePtr& inode) {
  FileLeases& leases = *find(*inode);
  std::erase(leased_, inode);
  if (!leases.grants.empty()) leased_.push_back(inode);
  leases.changed.notify_all();
}

void Leases::drop_all() {
  for (const InodePtr& inode : std::vector(leased_)) {
    find(*inode)->grants.clear();
    list(inode);
  }
}

void Leases::client_gone(Client& client) {
  client.slots().get_or_make<Disconnected>(index());
  for (const InodePtr& inode : std::vector(leased_)) {
    std::erase_if(find(*inode)->grants, [&](const FileLeases::Grant& grant) {
      return grant.owner.client.get() == &client;
    });
    list(inode);
  }
}

// --- Uses of a file -----------------------------------------------------------------------------

std::uint64_t Leases::begin_use(Inode& inode, const Owner& owner, Access access,
                                bool is_open_file) {
  of(inode).uses.push_back(
      {.number = ++uses_, .owner = owner, .access = access, .is_open_file = is_open_file});
  return uses_;
}

/// An owner that closes its last open file loses its leases.
void Leases::end_use(Inode& inode, std::uint64_t number) {
  FileLeases* leases = find(inode);
  if (!leases) return;
  const auto found = std::ranges::find(leases->uses, number, &FileLeases::Use::number);
  if (found == leases->uses.end()) return;
  const FileLeases::Use ended = std::move(*found);
  leases->uses.erase(found);
  leases->changed.notify_all();
  if (!ended.is_open_file) return;
  const auto is_over = [&](const FileLeases::Grant& grant) {
    return grant.owner.may_have(ended.owner) &&
           std::ranges::none_of(leases->uses, [&](const FileLeases::Use& use) {
             return grant.owner.may_have(use.owner);
           });
  };
  if (std::erase_if(leases->grants, is_over) > 0) list(InodePtr(&inode));
}

void Leases::dump(StateDump& out) const {
  out.section("xlator.features.leases." + name());
  out.value("files", leased_.size());
  out.value("recalls", recalls_);
  out.value("revocations", revocations_);
}

}  // namespace ashlar::leases

ASHLAR_XLATOR(ashlar::leases::Leases, "features/leases")
