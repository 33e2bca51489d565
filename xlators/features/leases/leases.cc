// features/leases: a program keeps a file to itself until somebody else wants it.
//
// Place     brick graph, below upcall, which hands recalls up. One child.
// Promise   nobody changes a file on which another one has a lease, nor reads or opens it when that
//           is a read-write lease: who tries makes the brick recall the lease, and waits until it is
//           given back, or taken away after lease-lock-recall-timeout. Internal callers do not wait.
//           Leases live in memory, and end with the last open file of their owner, or its client.
//           Off, no fop is touched.
// source    `spec/wire.md` §6.8, `spec/brick.md` §18.12
#include <algorithm>
#include <cstring>

#include "core/keys.h"
#include "core/lease.h"
#include "core/xlator.h"
#include "protocol/local_file.h"
#include "xlators/features/leases/touched.h"

namespace ashlar::leases {

class Leases final : public EveryFopXlator<Leases> {
 public:
  struct Options {
    bool is_on = false;
    Seconds recall_timeout{60};
    static constexpr auto keys =
        std::tuple{key("leases", &Options::is_on, "Programs may take leases on files"),
                   key("lease-lock-recall-timeout", &Options::recall_timeout,
                       "Take a lease away that was not given back for so long")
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
    if (!binds(call, op.xdata)) return next(call, op);
    if (asks_for_local_file(op)) return raise(Errno::opnotsupp, "leases bind reads");
    const std::optional<Access> access = access_of(op);
    const InodePtr inode(access ? target_inode(op) : nullptr);
    if (!inode) return next(call, op);
    const Owner owner = owner_of(call, op.xdata);
    TRY_VOID(admit(owner, inode, *access, may_wait(op)));
    if constexpr (LocksRange<F>) return next(call, op);  // may take long, and changes nothing yet
    const Passage passage(*this, inode, owner, *access);
    Result<typename F::Reply> reply = next(call, op);
    if constexpr (std::same_as<F, Open>)
      if (reply) note_open(*reply->fd, owner, *access);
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
  /// A fop under way, for those that ask for a lease meanwhile.
  class Passage {
   public:
    Passage(Leases& leases, InodePtr inode, const Owner& owner, Access access)
        : leases_(leases),
          inode_(std::move(inode)),
          number_(leases.begin_use(*inode_, owner, access, false)) {}
    ~Passage() { leases_.end_use(*inode_, number_); }
    Passage(const Passage&) = delete;
    Passage& operator=(const Passage&) = delete;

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
  /// Kept with clients that have left: what they still ask for waits no more.
  struct Gone final : Slot {};

  bool binds(const Call& call, const Dict& xdata) const {
    return options_.is_on && !call.is_internal() && call.client &&
           !xdata.contains(keys::internal_fop);
  }
  static Owner owner_of(const Call& call, const Dict& xdata);
  FileLeases* find(const Inode& inode) const {
    return const_cast<Inode&>(inode).slots().get<FileLeases>(index());
  }
  FileLeases& of(Inode& inode) { return inode.slots().get_or_make<FileLeases>(index()); }

  Result<Void> admit(const Owner& owner, const InodePtr& inode, Access access, bool may_wait);
  Result<InodePtr> admit_change_of_name(Call& call, const Owner& owner, const Loc& loc,
                                        bool may_wait = true);
  void recall(const InodePtr& inode);
  void await_return(const InodePtr& inode);
  Result<Void> take(const Owner& owner, const InodePtr& inode, LeaseType type);
  void drop_all();
  /// To be called after every change of its grants.
  void list(const InodePtr& inode);

  std::uint64_t begin_use(Inode& inode, const Owner& owner, Access access, bool is_open_file);
  void end_use(Inode& inode, std::uint64_t number);
  void note_open(Fd& fd, const Owner& owner, Access access) {
    const std::uint64_t number = begin_use(*fd.inode(), owner, access, true);
    fd.slots().put(index(), std::make_unique<OpenFile>(*this, *fd.inode(), number));
  }

  Options options_;
  std::vector<InodePtr> leased_;  ///< Files that have leases.
  std::uint64_t uses_ = 0;        ///< Numbers them.
  std::uint64_t recalls_ = 0, revocations_ = 0;
};

Owner Leases::owner_of(const Call& call, const Dict& xdata) {
  Owner owner{.client = call.client};
  const std::optional<std::string_view> id = xdata.get_bytes(lease_id_key);
  if (id && id->size() == sizeof(LeaseId))
    std::memcpy(owner.id.emplace().data(), id->data(), id->size());
  return owner;
}

// --- Fops that leases of others forbid ----------------------------------------------------------

/// Suspends while somebody else's lease forbids it.
/// errors  again: it would have to wait · intr · notconn: the client has left meanwhile
Result<Void> Leases::admit(const Owner& owner, const InodePtr& inode, Access access,
                           bool may_wait) {
  const FileLeases* leases = find(*inode);
  if (!leases || !leases->forbids(owner, access)) return Void{};
  recall(inode);
  if (!may_wait) return raise(Errno::again);
  const auto is_over = [&] {
    return !leases->forbids(owner, access) || owner.client->slots().get<Gone>(index());
  };
  if (find(*inode)->changed.wait_until(is_over) != Wake::signaled) return raise(Errno::intr);
  if (leases->forbids(owner, access)) return raise(Errno::notconn);
  return Void{};
}

/// Also looks up what has the name, when anybody has a lease; null: nothing, or nobody has. Suspends.
Result<InodePtr> Leases::admit_change_of_name(Call& call, const Owner& owner, const Loc& loc,
                                              bool may_wait) {
  if (leased_.empty()) return InodePtr();
  InodePtr inode = loc.inode;
  if (!inode) {
    Lookup lookup{.loc = loc};
    // What fails here fails in the fop itself, or has no lease.
    if (const Result<Lookup::Reply> found = next(call, lookup); found && found->stat.is_valid())
      inode = inodes().intern(found->stat);
  }
  if (inode) TRY_VOID(admit(owner, inode, Access::change, may_wait));
  return inode;
}

/// Content that comes with a lookup is a read; who does not get it reads, and waits there.
Result<Lookup::Reply> Leases::fop(Call& call, Lookup& op) {
  Result<Lookup::Reply> reply = next(call, op);
  if (!reply || leased_.empty() || !binds(call, op.xdata)) return reply;
  if (!reply->xdata.contains(keys::content)) return reply;
  const InodePtr inode = inodes().find(reply->stat.gfid);
  const FileLeases* leases = inode ? find(*inode) : nullptr;
  if (leases && leases->forbids(owner_of(call, op.xdata), Access::read))
    reply->xdata.erase(keys::content);
  return reply;
}

Result<Create::Reply> Leases::fop(Call& call, Create& op) {
  if (!binds(call, op.xdata)) return next(call, op);
  const Owner owner = owner_of(call, op.xdata);
  if (!(op.flags & O_EXCL)) TRY_VOID(admit_change_of_name(call, owner, op.loc, may_wait(op)));
  Result<Create::Reply> reply = next(call, op);
  if (reply) note_open(*reply->fd, owner, access_of_open(op.flags));
  return reply;
}

Result<Unlink::Reply> Leases::fop(Call& call, Unlink& op) {
  if (binds(call, op.xdata)) TRY_VOID(admit_change_of_name(call, owner_of(call, op.xdata), op.loc));
  return next(call, op);
}

Result<Rename::Reply> Leases::fop(Call& call, Rename& op) {
  if (binds(call, op.xdata)) {
    const Owner owner = owner_of(call, op.xdata);
    TRY_VOID(admit_change_of_name(call, owner, op.from));
    TRY_VOID(admit_change_of_name(call, owner, op.to));
  }
  return next(call, op);
}

Result<CopyFileRange::Reply> Leases::fop(Call& call, CopyFileRange& op) {
  if (!binds(call, op.xdata) || !op.from || !op.to) return next(call, op);
  const Owner owner = owner_of(call, op.xdata);
  TRY_VOID(admit(owner, op.from->inode(), Access::read, true));
  TRY_VOID(admit(owner, op.to->inode(), Access::change, true));
  const Passage passage(*this, op.to->inode(), owner, Access::change);
  return next(call, op);
}

// --- Leases -------------------------------------------------------------------------------------

Result<Lease::Reply> Leases::fop(Call& call, Lease& op) {
  if (!binds(call, op.xdata)) return next(call, op);
  const InodePtr& inode = op.loc.inode;
  if (!inode || op.lease.lease_id == LeaseId{}) return raise(Errno::inval);
  const Owner owner{.client = call.client, .id = op.lease.lease_id};
  const auto type = static_cast<LeaseType>(op.lease.lease_type);
  Lease::Reply reply{.lease = op.lease};
  if (op.lease.cmd == lease_cmd::get) {
    const FileLeases* leases = find(*inode);
    reply.lease.lease_type = static_cast<std::uint32_t>(leases ? leases->type() : LeaseType::none);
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
  // Who is late has lost it already.
  if (!leases.grants.empty() && !leases.give_back(owner, type)) return raise(Errno::inval);
  list(inode);
  return reply;
}

/// errors  perm: others use the file, or have a lease, which is recalled
Result<Void> Leases::take(const Owner& owner, const InodePtr& inode, LeaseType type) {
  if (inode->is_dir()) return raise(Errno::perm, "leases are for files");
  FileLeases& leases = of(*inode);
  const Access access = type == LeaseType::read_write ? Access::change : Access::read;
  if (leases.forbids(owner, access)) recall(inode);
  // Who has opened it before leases were switched on is not known.
  const bool has_unknown_users = inode->open_fds() > leases.open_files();
  if (leases.is_recalled || has_unknown_users || leases.is_used_beside(owner, type))
    return raise(Errno::perm);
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
  nursery_.spawn([this, inode] { await_return(inode); });
  for (const ClientPtr& holder : holders)
    notify_parents(RecallLease{.client = holder, .gfid = inode->gfid()});
}

/// Ends a recall: when all leases have been given back, or by taking them away.
void Leases::await_return(const InodePtr& inode) {
  FileLeases& leases = *find(*inode);
  const Nanos deadline = lane().now() + std::chrono::seconds(options_.recall_timeout.count);
  const Wake wake = leases.changed.wait_until([&] { return leases.grants.empty(); }, deadline);
  if (wake == Wake::timed_out) {
    ++revocations_;
    for (const FileLeases::Grant& grant : leases.grants)
      log_.warning("{}: client {} has not given its lease back for {} s, and loses it",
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
  client.slots().get_or_make<Gone>(index());
  for (const InodePtr& inode : std::vector(leased_)) {
    std::erase_if(find(*inode)->grants, [&](const FileLeases::Grant& grant) {
      return grant.owner.client.get() == &client;
    });
    list(inode);
  }
}

// --- Who uses a file ----------------------------------------------------------------------------

std::uint64_t Leases::begin_use(Inode& inode, const Owner& owner, Access access,
                                bool is_open_file) {
  of(inode).uses.push_back(
      {.number = ++uses_, .owner = owner, .access = access, .is_open_file = is_open_file});
  return uses_;
}

/// An owner that closes its last file has no more use for its leases.
void Leases::end_use(Inode& inode, std::uint64_t number) {
  FileLeases* leases = find(inode);
  if (!leases) return;
  const auto found = std::ranges::find(leases->uses, number, &FileLeases::Use::number);
  if (found == leases->uses.end()) return;
  const FileLeases::Use ended = std::move(*found);
  leases->uses.erase(found);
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
