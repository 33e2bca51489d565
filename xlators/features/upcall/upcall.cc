// features/upcall: notifies clients when an object that they may have cached changes.
//
// Place     brick graph, one child.
// Promise   with cache-invalidation on, a client that has accessed an object within the last
//           cache-invalidation-timeout is notified when another client changes the object, and
//           when the brick forgets it. A client is not notified of its own changes. If a reply
//           may predate another client's change, a notification follows that reply.
//           With the option off, all fops pass unchanged.
// Memory    a watch for each client and object seen within twice the timeout, and no more than
//           WatchRegistry's bound.
#include "changes.h"
#include "core/xlator.h"
#include "watch_registry.h"
#include "xattr_interest.h"

namespace ashlar {
namespace {

constexpr std::uint32_t ipc_target_upcall = 2;  ///< GlusterFS's IPC number for this translator.

}  // namespace

class Upcall final : public EveryFopXlator<Upcall> {
 public:
  struct Options {
    bool is_on = false;
    std::int64_t timeout_s = 60;
    static constexpr auto keys = std::tuple{
        key("cache-invalidation", &Options::is_on, "Notify clients of changes by other clients"),
        key("cache-invalidation-timeout", &Options::timeout_s,
            "Seconds after an access in which a client is notified of changes")
            .range(0, 1 << 30),
    };
  };

  Upcall(Setup setup, Options options)
      : EveryFopXlator<Upcall>(std::move(setup)),
        options_(options),
        watches_(index(), [this](const Watch& watch) { notify_lost(watch); }) {}

  using EveryFopXlator<Upcall>::fop;
  Result<Ipc::Reply> fop(Call& call, Ipc& op) override {
    if (!options_.is_on || op.op != ipc_target_upcall) return next(call, op);
    interest_.add(op.xdata);
    return Ipc::Reply{};
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (!options_.is_on) return next(call, op);
    const Cause cause{.client = call.client, .began = changes_};
    const Before before{.xattrs = interest_.filter(xattrs_to_change(op)),
                        .victim = victim_of(call, op)};
    Result<typename F::Reply> reply = next(call, op);
    if (!options_.is_on) return reply;  // switched off meanwhile
    record_access(op, reply, cause);
    if (reply)
      for (Change& change : changes_of(inodes(), op, *reply, before)) record_change(change, cause);
    return reply;
  }

  Result<Void> init() override {
    apply(options_);
    return Void{};
  }
  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(const Options fresh, load_options<Options>(map, name()));
    apply(fresh);
    return Void{};
  }
  void fini() override { is_stopping_ = true; }
  void client_gone(Client& client) override { watches_.drop_client(client); }
  void dump(StateDump& out) const override;

 private:
  /// The client of a fop, and the value of changes_ when the fop began.
  struct Cause {
    ClientPtr client;
    std::uint64_t began = 0;
  };

  void apply(const Options& fresh);
  void run();
  Nanos timeout() const { return std::chrono::seconds(options_.timeout_s); }

  template <class F>
  InodePtr victim_of(Call& call, const F& op) {
    if constexpr (RemovesName<F>)
      return find(call, op.loc);
    else if constexpr (std::same_as<F, Rename>)
      return find(call, op.to);
    else
      return {};
  }
  InodePtr find(Call& call, const Loc& loc);

  /// Registers a watch on each object that the reply shows to the caller.
  template <class F>
  void record_access(const F& op, const Result<typename F::Reply>& reply, const Cause& cause) {
    if constexpr (std::same_as<F, Lookup>)
      record_access(op.loc.parent.get(),
                    cause);  // the client may also cache that the name is absent
    if (!reply) return;
    if constexpr (Looks<F> || InodeWrite<F>) record_access(target_inode(op), cause);
    if constexpr (AnyOf<F, Lookup, Link, Rename> || AddsName<F>)
      if constexpr (requires { reply->stat; })
        if (reply->stat.is_valid()) record_access(inodes().intern(reply->stat).get(), cause);
    if constexpr (std::same_as<F, Readdirp>)
      for (const DirEntry& entry : reply->entries)
        if (entry.stat.is_valid()) record_access(inodes().intern(entry.stat).get(), cause);
  }
  void record_access(Inode* inode, const Cause& cause);
  void record_change(Change& change, const Cause& cause);
  void notify_lost(const Watch& watch);
  void post(const ClientPtr& client, const Gfid& gfid, std::uint32_t flags);
  void send_invalidation(CacheInvalidation event);

  /// A message without attributes.
  struct Notice {
    ClientPtr client;
    Gfid gfid;
    std::uint32_t flags = 0;
  };

  Options options_;
  WatchRegistry watches_;
  XattrInterest interest_;
  /// Sent after the running fiber yields: it may be about to reply, or be destroying an inode.
  std::vector<Notice> outbox_;
  Condition outbox_filled_;
  std::uint64_t changes_ = 0;  ///< Counts changes of any object.
  std::uint64_t sent_ = 0;
  bool is_running_ = false;
  bool is_stopping_ = false;
};

void Upcall::apply(const Options& fresh) {
  options_ = fresh;
  if (!options_.is_on) {
    watches_.reap(never);
    outbox_filled_.notify_one();
    return;
  }
  if (std::exchange(is_running_, true)) return;
  nursery_.spawn([this] { run(); });
}

/// Sends the queued notices, and drops expired watches.
void Upcall::run() {
  while (options_.is_on) {
    const Nanos pause = std::max<Nanos>(timeout(), std::chrono::seconds(1));
    const Wake wake = outbox_filled_.wait_until(
        [this] { return !outbox_.empty() || !options_.is_on; }, lane().now() + pause);
    if (wake == Wake::canceled) break;
    for (const Notice& notice : std::exchange(outbox_, {}))
      send_invalidation({.client = notice.client, .gfid = notice.gfid, .flags = notice.flags});
    watches_.reap(lane().now() - 2 * timeout());
  }
  is_running_ = false;
}

/// The object with that name; null when there is none. Suspends.
/// order  if another object takes the name before the fop runs, only the parent's change is
///        reported
InodePtr Upcall::find(Call& call, const Loc& loc) {
  if (loc.inode) return loc.inode;
  Lookup lookup{.loc = loc};
  Result<Lookup::Reply> found = next(call, lookup);
  // If the lookup fails, the fop itself fails too, or no object loses a name.
  return found && found->stat.is_valid() ? inodes().intern(found->stat) : InodePtr();
}

void Upcall::record_access(Inode* inode, const Cause& cause) {
  if (!inode || !cause.client) return;
  WatchedObject& object = watches_.object_of(*inode);
  watches_.renew(object, cause.client, lane().now());
  if (object.last_change_by_other(cause.client.get()) > cause.began)
    post(cause.client, object.gfid(), changed::inval_attr | changed::data);
}

void Upcall::record_change(Change& change, const Cause& cause) {
  if (!change.inode) return;
  record_access(change.inode.get(), cause);
  WatchedObject& object = watches_.object_of(*change.inode);
  object.record_change(cause.client.get(), ++changes_);
  change.event.gfid = object.gfid();
  watches_.for_others(object, cause.client.get(), lane().now() - timeout(),
                      [&](const ClientPtr& client) {
                        change.event.client = client;
                        send_invalidation(change.event);
                      });
}

void Upcall::notify_lost(const Watch& watch) {
  if (is_stopping_ || watch.last_access < lane().now() - timeout()) return;
  post(watch.client, watch.object.gfid(), changed::forget);
}

void Upcall::post(const ClientPtr& client, const Gfid& gfid, std::uint32_t flags) {
  outbox_.push_back({client, gfid, flags});
  outbox_filled_.notify_one();
}

void Upcall::send_invalidation(CacheInvalidation event) {
  ++sent_;
  event.expire_time_s = static_cast<std::uint32_t>(options_.timeout_s);
  notify_parents(event);
}

void Upcall::dump(StateDump& out) const {
  out.section("xlator.features.upcall." + name());
  out.value("cache-invalidation", options_.is_on ? 1 : 0);
  out.value("cache-invalidation-timeout", options_.timeout_s);
  out.value("watches", watches_.size());
  out.value("notifications-sent", sent_);
  out.value("every-xattr", interest_.is_everything() ? 1 : 0);
  for (const std::string& pattern : interest_.patterns()) out.value("xattr", pattern);
}

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::Upcall, "features/upcall")
