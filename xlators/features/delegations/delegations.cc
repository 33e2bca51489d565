// features/delegations: grants delegations of directories, and recalls them before another client
// interferes.
//
// Place     brick graph, above features/index; one child.
// Promise   while a client has a delegation and a lease, no other client's change of anything that
//           it covers reaches the child. Under a write delegation, no other client's fop does.
//           A translator below that changes an object on its own reports it with a
//           CacheInvalidation without a client, and the fop's reply waits for that recall.
//           Unlocks never wait, and the other clients need to know nothing of delegations.
// Cost      an ACQUIRE lists the directory; other fops cost a few hash lookups.
// source    docs/internals/delegations.md
#include <optional>

#include "core/xlator.h"
#include "inspector.h"
#include "lease_file.h"
#include "protocol/brick/client_link.h"
#include "protocol/cluster/attached_acquire.h"
#include "protocol/previous_release.h"
#include "table.h"
#include "xattr_replies.h"

namespace ashlar::delegation {
namespace {

template <class F>
concept DomainLock = AnyOf<F, Inodelk, Finodelk, Entrylk, Fentrylk>;

/// Fops that neither observe nor change what a delegation covers.
template <class F>
bool is_exempt(const F& op) {
  if constexpr (AnyOf<F, Entrylk, Fentrylk>)
    return op.cmd == EntrylkCmd::unlock;
  else if constexpr (AnyOf<F, Inodelk, Finodelk, Lk>)
    return op.flock.type == Flock::unlock;
  else if constexpr (std::same_as<F, Lookup>)
    return op.xdata.contains(lag::reads_counters);
  else
    return AnyOf<F, Flush, Statfs, Ipc>;
}

}  // namespace

class BrickDelegations final : public EveryFopXlator<BrickDelegations> {
 public:
  struct Options {
    std::string grant = "write";
    std::string lease_file;
    static constexpr auto keys = std::tuple{
        key("grant", &Options::grant, "The strongest delegation that the brick grants")
            .one_of("none|read|write"),
        key("lease-file", &Options::lease_file, "File that records the running leases"),
    };
  };

  BrickDelegations(Setup setup, Options options)
      : EveryFopXlator<BrickDelegations>(std::move(setup)), options_(std::move(options)) {}

  using EveryFopXlator<BrickDelegations>::fop;
  Result<Ipc::Reply> fop(Call& call, Ipc& op) override {
    return op.op == renew_op && call.client ? renew(call, op.xdata) : next(call, op);
  }
  Result<Lease::Reply> fop(Call& call, Lease& op) override {
    if (const auto object = op.xdata.get_gfid(claim_key); object && call.client)
      return claim(call, op.xdata, *object);
    return op.xdata.contains(id_key) && op.loc.inode ? acquire(call, op) : every(call, op);
  }
  Result<Mkdir::Reply> fop(Call& call, Mkdir& op) override;
  Result<Readdir::Reply> fop(Call& call, Readdir& op) override { return list(call, op); }
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override { return list(call, op); }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    const HolderId sender = identify(call);
    if (is_exempt(op)) return next(call, op);
    const bool rolls_back = effects_of(op).rolls_back;
    const bool changes = rolls_back || is_change(op);
    const Touched touched = touched_by(op);
    std::optional<Table::Request> request;
    if (changes || DomainLock<F>) request.emplace(table_, sender, touched);
    if (changes || table_.has_write_delegations()) TRY_VOID(admit(call, sender, touched, changes));
    if (request) request->set_admitted();
    if constexpr (AnyOf<F, Write, Setattr, Fsetattr>)
      if (const Inode* object = target_inode(op); object && is_unprotected(call, sender, *object))
        return raise(Errno::notconn, "the write delegation has been revoked");
    // The connection has ended during the wait, and other clients may have seen the old state
    // since.
    if (changes && call.deadline <= lane().now()) return raise(Errno::intr);
    const bool is_heal = call.pid == pids::self_heal && !AnyOf<F, Xattrop, Fxattrop>;
    const bool is_tracked = (call.time_flags & tracked_flag) != 0;
    if (rolls_back || (changes && !is_tracked && (ChangesNames<F> || is_heal)))
      recall_from_sender(sender, touched);
    const std::uint64_t own_changes = own_changes_;
    Result<typename F::Reply> reply = pass(call, op, sender);
    if (changes && call.client) record_progress(*call.client);
    if (own_changes != own_changes_) wait_for_outdated(call, sender);
    return reply;
  }

  Result<Void> init() override {
    if (options_.lease_file.empty())
      return raise(Errno::inval, "option lease-file is missing: name a file on the brick");
    leases_.load();
    return Void{};
  }
  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    if (options_.grant != "write") table_.recall_all(options_.grant == "read");
    return Void{};
  }
  void notify(Xlator& from, const Event& event) override {
    const auto* changed = std::get_if<CacheInvalidation>(&event);
    if (!changed || changed->client || changed->xdata.contains(lag::heal_due))
      return Xlator::notify(from, event);
    ++own_changes_;
    table_.recall_outdated(object_key(changed->gfid));
  }
  void client_gone(Client& client) override;
  void dump(StateDump& out) const override {
    out.section("xlator.features.delegations." + name());
    out.value("grant", options_.grant);
    table_.dump(out);
    out.value("refusals", refusals_);
    out.value("last-refusal", last_refusal_);
  }

 private:
  struct Identity final : Slot {
    HolderId id = 0;
    HolderId predecessor = 0;  ///< The holder whose log this client sends.
    bool wants_reports = false;
  };

  HolderId identify(const Call& call);
  void record_progress(Client& client);
  Result<Void> admit(const Call& call, HolderId sender, const Touched& touched, bool changes);
  void wait_for_outdated(const Call& call, HolderId sender);
  void recall_from_sender(HolderId sender, const Touched& touched);
  void recall_by_name(HolderId sender, const Loc& name);
  Result<Void> check_expected(Call& call, const Loc& name, const Dict& xdata, HolderId sender);
  bool is_unprotected(const Call& call, HolderId sender, const Inode& object);
  void watch_space();
  template <class F>
  Result<typename F::Reply> pass(Call& call, F& op, HolderId sender);

  Result<Ipc::Reply> renew(const Call& call, const Dict& request);
  Result<Lease::Reply> claim(const Call& call, const Dict& request, const Gfid& object);
  bool wants_report(const Call& call, const Lease& op) const;
  /// report  if not null, the delegation is granted even if objects need heal
  Result<Lease::Reply> acquire(const Call& call, const Lease& op, GrantReport* report = nullptr);
  bool acquire_attached(const Call& call, const Lease& op, Dict& reply);
  template <AnyOf<Readdir, Readdirp> F>
  Result<Readdir::Reply> list(Call& call, F& op);
  Result<Void> grant(const Call& call, const Lease& op, HolderId sender, Id id,
                     GrantReport* report);
  Result<Inspector::Findings> find_coverage(const Call& call, const Lease& op, HolderId sender,
                                            Delegation& delegation, bool accepts_heal);

  Options options_;
  Table table_{
      lane(), [this](const ClientPtr& client) {
        notify_parents(RecallLease{.client = client, .gfid = Gfid::root(), .lease_type = renew_op});
      }};
  LeaseFile leases_{lane(), options_.lease_file};
  Inspector inspector_{*this};
  Nanos next_space_check_{0};
  bool has_logged_lease_error_ = false;
  std::uint64_t own_changes_ = 0;  ///< Counts the changes that translators below have reported.
  std::uint64_t refusals_ = 0;
  std::string last_refusal_;
};

// --- Ordinary fops ------------------------------------------------------------------------------

HolderId BrickDelegations::identify(const Call& call) {
  if (!call.client) return 0;
  if (const auto* known = call.client->slots().get<Identity>(index())) return known->id;
  const std::string_view uid = call.client->uid();
  const HolderId id = std::hash<std::string_view>()(uid.substr(0, uid.find("-RECON_NO:"))) | 1;
  call.client->slots().get_or_make<Identity>(index()).id = id;
  leases_.connected(id);
  if (Holder* holder = table_.find(id)) holder->client = call.client;
  return id;
}

void BrickDelegations::record_progress(Client& client) {
  if (const auto* identity = client.slots().get<Identity>(index()))
    for (const HolderId holder : {identity->id, identity->predecessor})
      table_.record_progress(holder);
}

/// Waits until no other client's delegation is in the way. The brick's own requests only flag
/// objects for heal, which must not be delayed. Suspends.
Result<Void> BrickDelegations::admit(const Call& call, HolderId sender, const Touched& touched,
                                     bool changes) {
  if (changes && sender != 0 && leases_.wait_for_grace() == Wake::canceled)
    return raise(Errno::canceled);
  for (MessageWait waiting(call.client);;) {
    const Nanos deadline = table_.recall_others(sender, touched, changes);
    if (deadline <= lane().now() || sender == 0) return Void{};
    // The sender cannot reconnect, and keeps its locks, until its lost connection's requests end.
    if (call.deadline <= lane().now()) return raise(Errno::intr);
    const Nanos next_check = std::min(deadline, lane().now() + std::chrono::seconds(1));
    waiting.begin();
    if (table_.wait_for_others(next_check) == Wake::canceled) return raise(Errno::canceled);
  }
}

/// Waits until no other client's cache hides a change that the brick has made itself. Suspends.
void BrickDelegations::wait_for_outdated(const Call& call, HolderId sender) {
  MessageWait waiting(call.client);
  for (Nanos until; (until = table_.outdated_until(sender)) > lane().now();) {
    waiting.begin();
    if (table_.wait_for_others(until) == Wake::canceled) return;
  }
}

/// The sender's cache knows nothing of this change. The change need not wait: the callback precedes
/// its reply, and it stops the cache from answering.
void BrickDelegations::recall_from_sender(HolderId sender, const Touched& touched) {
  for (const Key key : touched)
    table_.recall_own(sender, key, [](const Delegation&) { return true; });
}

/// The sender may not know which directory loses this name.
void BrickDelegations::recall_by_name(HolderId sender, const Loc& name) {
  table_.recall_own(sender, name_key(name.pargfid(), name.name),
                    [](const Delegation&) { return true; });
}

/// A logged unlink that arrives after its delegation has ended must not remove another file.
Result<Void> BrickDelegations::check_expected(Call& call, const Loc& name, const Dict& xdata,
                                              HolderId sender) {
  const std::optional<Gfid> expected = xdata.get_gfid(expected_key);
  if (!expected || table_.holds_for_writing(sender, object_key(name.pargfid()))) return Void{};
  Lookup look{.loc = Loc::of(name.parent, name.name)};
  TRY(const Lookup::Reply found, next(call, look));
  if (found.stat.gfid == *expected) return Void{};
  return raise(Errno::stale, "the name leads to another file");
}

/// Whether this is a logged change that another client may have overtaken.
bool BrickDelegations::is_unprotected(const Call& call, HolderId sender, const Inode& object) {
  if (call.time_flags & claimed_flag) return !table_.has_claim(sender, object_key(object.gfid()));
  if ((call.time_flags & delegated_flag) == 0) return false;
  const Holder* holder = table_.find(sender);
  return !holder || !holder->revoked_writes.empty();
}

void BrickDelegations::watch_space() {
  if (!table_.has_write_delegations() || lane().now() < next_space_check_) return;
  next_space_check_ = lane().now() + std::chrono::milliseconds(100);
  nursery_.spawn([this] {
    if (!inspector_.has_room()) table_.recall_all(true);
  });
}

template <class F>
Result<typename F::Reply> BrickDelegations::pass(Call& call, F& op, HolderId sender) {
  if constexpr (AnyOf<F, Lookup, Readdirp>) {
    if (!expand_xattr_request(op.xdata)) return next(call, op);
    TRY(typename F::Reply reply, next(call, op));
    std::size_t room = xattr_bytes_per_reply;
    if constexpr (std::same_as<F, Lookup>)
      finish_xattr_reply(reply.xdata, room);
    else
      for (DirEntry& entry : reply.entries) finish_xattr_reply(entry.dict, room);
    return reply;
  } else if constexpr (DomainLock<F>) {
    const InodePtr inode(target_inode(op));
    if (inode) inspector_.forget_earlier_lockers(inode, sender);
    if (inode) inspector_.record_lock_request(*inode, sender);
    Result<typename F::Reply> reply = next(call, op);
    if (inode) inspector_.record_lock_request(*inode, sender);
    return reply;
  } else if constexpr (NewEntry<F> || AnyOf<F, Put, Link, Rename>) {
    Gfid directory;
    if constexpr (LocFop<F>) {
      directory = op.loc.pargfid();
      if (const auto gfid = op.xdata.get_gfid(keys::gfid_req))
        table_.cover_entry(sender, directory, *gfid);
    } else {
      directory = op.to.pargfid();
    }
    if constexpr (std::same_as<F, Rename>) {
      TRY_VOID(check_expected(call, op.from, op.xdata, sender));  // into the recycle bin
      for (const Loc* name : {&op.from, &op.to}) recall_by_name(sender, *name);
    }
    watch_space();
    TRY(typename F::Reply reply, next(call, op));
    // The delegation may have been granted while the fop ran.
    table_.cover_entry(sender, directory, reply.stat.gfid);
    return reply;
  } else {
    if constexpr (std::same_as<F, Unlink>) TRY_VOID(check_expected(call, op.loc, op.xdata, sender));
    if constexpr (std::same_as<F, Rmdir>)
      if (!op.loc.inode) recall_by_name(sender, op.loc);
    if constexpr (AnyOf<F, Write, CopyFileRange>) watch_space();
    return next(call, op);
  }
}

// --- RENEW and ACQUIRE --------------------------------------------------------------------------

Result<Ipc::Reply> BrickDelegations::renew(const Call& call, const Dict& request) {
  const HolderId sender = identify(call);
  if (const auto named = request.get_int(generation::holder_key)) {
    const auto predecessor = static_cast<HolderId>(*named);
    call.client->slots().get_or_make<Identity>(index()).predecessor = predecessor;
    table_.set_successor(predecessor, sender);
    return Ipc::Reply{};
  }
  if (request.contains(last_key)) {
    table_.remove_holder(sender);
    TRY_VOID(leases_.forget(sender));
    return Ipc::Reply{};
  }
  if (Holder* holder = table_.find(sender))
    for (const Id id : ids_in(request)) table_.remove(*holder, id);
  if (const Result<Void> recorded = leases_.record(sender); !recorded) {
    if (!std::exchange(has_logged_lease_error_, true))
      log_.warning("clients get no delegations: {}", describe(recorded.error()));
    return raise(recorded.error().code);
  }
  has_logged_lease_error_ = false;
  call.client->slots().get_or_make<Identity>(index()).wants_reports =
      request.contains(wants_reports_key);
  watch_space();
  Holder& holder = table_.add_holder(sender);
  if (!holder.client) holder.client = call.client;
  holder.lease_end = lane().now() + lease_time;
  Ipc::Reply reply;
  reply.xdata.set_int(granted_key, 1);
  reply.xdata.set_int(previous_release::accepts_attached, 1);
  reply.xdata.set_int(generation::holder_key, static_cast<std::int64_t>(sender));
  if (!holder.recalled.empty())
    reply.xdata.set_bytes(ids_key, encode_ids({holder.recalled.begin(), holder.recalled.end()}));
  return reply;
}

/// Another client with a lock may be halfway through a change, which the claim would interrupt.
/// The sender returns a claim even after a refusal.
Result<Lease::Reply> BrickDelegations::claim(const Call& call, const Dict& request,
                                             const Gfid& object) {
  if (call.deadline <= lane().now()) return raise(Errno::intr);  // the connection has ended
  const HolderId sender = identify(call);
  Holder& holder = table_.add_holder(sender);
  if (!holder.client) holder.client = call.client;
  const auto id = static_cast<Id>(request.get_int(id_key).value_or(0));
  if (!request.contains(write_key) || !table_.claim(holder, id, object_key(object)) ||
      inspector_.is_locked_by_another(object, sender))
    return raise(Errno::again, "another client uses the object");
  return Lease::Reply{};
}

/// A write delegation needs bricks that agree, and a new directory has nothing to report.
bool BrickDelegations::wants_report(const Call& call, const Lease& op) const {
  const auto* identity = call.client ? call.client->slots().get<Identity>(index()) : nullptr;
  return identity && identity->wants_reports && !op.xdata.contains(write_key) &&
         !op.xdata.contains(new_gfid_key);
}

/// Never waits for another client. A refusal leaves an existing read delegation as it is.
Result<Lease::Reply> BrickDelegations::acquire(const Call& call, const Lease& op,
                                               GrantReport* report) {
  const HolderId sender = identify(call);
  const auto id = static_cast<Id>(op.xdata.get_int(id_key).value_or(0));
  const bool is_new = !table_.find(sender, id);
  const Result<Void> granted = grant(call, op, sender, id, report);
  Lease::Reply reply;
  if (granted) {
    reply.xdata.set_int(granted_key, 1);
    return reply;
  }
  if (is_new && table_.find(sender, id)) table_.remove(*table_.find(sender), id);
  ++refusals_;
  last_refusal_ =
      granted.error().detail.empty() ? describe(granted.error()) : granted.error().detail;
  log_.debug("no delegation of {}: {}", describe(op.loc), last_refusal_);
  return reply;
}

/// Adds the decision to the xdata of the fop's reply, and returns true for a grant.
bool BrickDelegations::acquire_attached(const Call& call, const Lease& op, Dict& reply) {
  GrantReport report;
  const bool reports = wants_report(call, op);
  const Result<Lease::Reply> decided = acquire(call, op, reports ? &report : nullptr);
  const bool is_granted = decided && decided->xdata.contains(granted_key);
  if (is_granted && reports) report.add_to(reply);
  reply.set(is_granted ? attached::granted_id_key : attached::refused_id_key,
            *op.xdata.find(id_key));
  return is_granted;
}

/// The delegation covers the directory before it exists, so no other client can have changed it.
Result<Mkdir::Reply> BrickDelegations::fop(Call& call, Mkdir& op) {
  std::optional<attached::Request> request = attached::Request::take_from(op.xdata);
  const std::optional<Gfid> gfid = op.xdata.get_gfid(keys::gfid_req);
  if (!request || !gfid || !op.loc.parent) return every(call, op);
  Lease lease{.loc = Loc::of(op.loc.parent), .xdata = std::move(request->acquire)};
  lease.xdata.set_gfid(new_gfid_key, *gfid);
  lease.xdata.set_text(new_name_key, op.loc.name);
  Dict decision;
  acquire_attached(call, lease, decision);
  TRY(Mkdir::Reply reply, every(call, op));
  if (reply.stat.gfid == *gfid) reply.xdata.merge(std::move(decision));
  return reply;
}

/// With an attached ACQUIRE, everything in the reply is read after the grant. The listing is empty
/// after a refusal, because it might have to wait for another client. A READDIRP can then return a
/// digest together with its entries.
template <AnyOf<Readdir, Readdirp> F>
Result<Readdir::Reply> BrickDelegations::list(Call& call, F& op) {
  std::optional<attached::Request> request = attached::Request::take_from(op.xdata);
  if (!request || !op.fd || op.offset != 0) return every(call, op);
  const Loc directory = Loc::of(op.fd->inode());
  Dict steps;
  if (!acquire_attached(call, {.loc = directory, .xdata = std::move(request->acquire)}, steps))
    return Readdir::Reply{.at_end = true, .xdata = std::move(steps)};
  if (!request->lookup.empty()) {
    Lookup look{.loc = directory, .xdata = std::move(request->lookup)};
    TRY(const Lookup::Reply found, every(call, look));
    attached::add_lookup_reply(steps, found);
  }
  if (std::same_as<F, Readdirp> && op.xdata.contains(listing_keys::digest)) {
    Readdir hash{.fd = op.fd, .xdata = op.xdata};
    op.xdata.erase(listing_keys::digest);
    TRY(Readdir::Reply hashed, every(call, hash));
    steps.merge(std::move(hashed.xdata));
  }
  TRY(Readdir::Reply reply, every(call, op));
  reply.xdata.merge(std::move(steps));
  return reply;
}

/// Covers the directory itself first, so that a change of its names during the listing is noticed.
Result<Inspector::Findings> BrickDelegations::find_coverage(const Call& call, const Lease& op,
                                                            HolderId sender, Delegation& delegation,
                                                            bool accepts_heal) {
  const std::optional<Gfid> new_gfid = op.xdata.get_gfid(new_gfid_key);
  delegation.directory = object_key(new_gfid.value_or(op.loc.gfid()));
  if (!table_.cover(delegation, {delegation.directory}, false))
    return raise(Errno::again, "another client uses the directory");
  const auto limit =
      static_cast<std::size_t>(op.xdata.get_int(limit_key).value_or(unlisted_entries_max));
  if (!new_gfid) return inspector_.inspect(call.client, sender, op.loc.inode, limit, accepts_heal);
  return Inspector::Findings{.parent = op.loc.gfid(),
                             .name = std::string(op.xdata.get_text(new_name_key).value_or("")),
                             .objects = {*new_gfid}};
}

Result<Void> BrickDelegations::grant(const Call& call, const Lease& op, HolderId sender, Id id,
                                     GrantReport* report) {
  const bool is_write = op.xdata.contains(write_key);
  const auto is_allowed = [&] {
    return options_.grant == "write" || (options_.grant == "read" && !is_write);
  };
  if (!is_allowed()) return raise(Errno::again, "the volume's options rule it out");
  // The holder of a delegation checks permissions itself, and does not know that it is squashed.
  if (const ClientLink* link = ClientLink::of(call.client); link && link->squashes_root)
    return raise(Errno::again, "the client's grant squashes root");
  if (leases_.grace_end() > lane().now()) return raise(Errno::again, "the brick has just started");
  Holder* holder = table_.find(sender);
  Delegation* delegation = holder ? table_.add(*holder, id) : nullptr;
  if (!delegation) return raise(Errno::again, "the client has no lease, or the table is full");
  TRY(const Inspector::Findings found,
      find_coverage(call, op, sender, *delegation, report != nullptr));
  if (is_write && !inspector_.has_room()) return raise(Errno::again, "the brick is almost full");
  // Nothing suspends from here on.
  delegation = table_.find(sender, id);
  if (!delegation || !is_allowed()) return raise(Errno::again, "it was recalled meanwhile");
  std::vector<Key> keys;
  keys.reserve(found.objects.size() + 2);
  for (const Gfid& object : found.objects) keys.push_back(object_key(object));
  if (!found.parent.is_null()) {
    keys.push_back(name_key(found.parent, found.name));
    if (is_write) keys.push_back(delegation->parent_listing = listing_key(found.parent));
  }
  if (inspector_.was_locked_meanwhile(found, sender) ||
      !table_.cover(*delegation, std::move(keys), is_write))
    return raise(Errno::again, "another client uses the directory");
  if (report) *report = found.report;
  return Void{};
}

/// The client may be alive and unaware of the disconnect, so its delegations last until its lease
/// ends.
void BrickDelegations::client_gone(Client& client) {
  const auto* identity = client.slots().get<Identity>(index());
  Holder* holder = identity ? table_.find(identity->id) : nullptr;
  if (!holder || holder->client.get() != &client) return;
  table_.disconnect(*holder);
  nursery_.spawn([this, id = identity->id, end = holder->lease_end] {
    if (this_fiber::sleep_until(end) == Wake::canceled) return;
    const Holder* left = table_.find(id);
    if (left && !left->client && left->lease_end <= lane().now()) table_.remove_holder(id);
  });
}

}  // namespace ashlar::delegation

ASHLAR_XLATOR(ashlar::delegation::BrickDelegations, "features/delegations")
