// performance/delegations: caches the directories that the bricks have delegated to this client.
//
// Place     client graph, below features/utime. The first child leads to the cluster translators,
//           and the others are the protocol/client of every brick.
// Promise   an answer from the cache is the answer that the bricks would give at that moment.
//           Everything else goes to the first child unchanged. In write mode, simple changes are
//           acknowledged first and sent later, but before any other client can look.
// Cost      a cached answer: none, or 1 round trip after an idle period.
// Memory    cache-size.
// source    docs/internals/delegations.md
#include <algorithm>
#include <string>
#include <utility>

#include "answers.h"
#include "core/xlator.h"
#include "local_changes.h"
#include "own_change.h"
#include "protocol/cluster/attached_acquire.h"
#include "protocol/delegation.h"
#include "protocol/mount/change_forwarder.h"
#include "protocol/mount/unwritten.h"
#include "requested_xattrs.h"

namespace ashlar::delegation {
namespace {

template <class F>
concept Answerable = AnyOf<F, Lookup, Stat, Fstat, Access, Readlink, Getxattr, Fgetxattr, Open,
                           Opendir, Read, Readdirp>;

template <class F>
concept Loggable =
    AnyOf<F, Create, Mkdir, Symlink, Unlink, Rmdir, Rename, Setattr, Fsetattr, Write>;

/// Fops for which replicate would first assess the replicas of an object that was only listed.
template <class F>
concept TakesAgreement = AnyOf<F, Stat, Access, Readlink, Getxattr, Setattr, Setxattr>;

/// Fops whose outcome may depend on any logged change, or that promise something about them all.
/// Statfs is the only request that a plain umount(8) causes.
template <class F>
concept FollowsWholeLog = AnyOf<F, Statfs, Readdir, Readdirp, Fsync, Fsyncdir, Lk, Lease, Inodelk,
                                Finodelk, Entrylk, Fentrylk>;

/// Whether the request asks for nothing but what the cache has. A lookup may omit the content.
template <class F>
bool is_plain(const Call& call, const F& op) {
  if (call.is_internal() || !target_inode(op)) return false;
  return std::ranges::all_of(op.xdata, [](const Dict::Entry& entry) {
    if (AnyOf<F, Lookup, Readdirp> && requests_cached_xattr(entry.first.text())) return true;
    // The age of a listing matters only if it has to continue on the bricks.
    if (std::same_as<F, Readdirp> && entry.first == removed_names::key) return true;
    return std::same_as<F, Lookup> &&
           (entry.first == keys::gfid_req || entry.first == keys::mdata ||
            entry.first == keys::content || entry.first == lookup_keys::may_be_old);
  });
}

}  // namespace

class ClientDelegations final : public EveryFopXlator<ClientDelegations>,
                                public ChangeForwarder,
                                public failed_changes::Keeper {
 public:
  struct Options {
    std::string mode = "read";
    Size cache_size{.bytes = 128 << 20};
    std::string spare_bricks;
    bool upcalls = false;
    static constexpr auto keys = std::tuple{
        key("mode", &Options::mode, "The delegations that the client asks for")
            .one_of("off|read|write"),
        key("cache-size", &Options::cache_size, "Memory for names, attributes and contents")
            .range(1 << 20, 1e15),
        key("spare-bricks", &Options::spare_bricks,
            "For each set, COUNT:BRICK,BRICK,...; that many of its bricks may be down"),
        key("upcalls", &Options::upcalls,
            "Send an upcall for what leaves the cache, and ask for no write delegations"),
    };
  };

  ClientDelegations(Setup setup, const Options& options)
      : EveryFopXlator<ClientDelegations>(std::move(setup)), first_options_(options) {
    apply(options);
  }

  Result<failed_changes::Failures> take_failures() override { return changes_.take_failures(); }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (std::same_as<F, Ipc>)
      if (op.op == unwritten::query_ipc)
        return unwritten::reply(changes_.has_unwritten(unwritten::file_in(op)));
    if constexpr (Loggable<F>)
      if (directories_.mode() == Mode::write && !call.is_internal() && target_inode(op))
        if (auto answer = local_changes_.apply(call, op)) return *std::move(answer);
    if (is_change(op)) return change(call, op);
    if constexpr (AnyOf<F, Readdir, Readdirp>)
      if (op.fd && !call.is_internal()) directories_.record_listing(op.fd->gfid());
    if constexpr (Answerable<F>) {
      if (is_plain(call, op) && directories_.mode() != Mode::off) {
        if (auto answer = answers_.answer(call, op)) {
          ++hits_;
          return *std::move(answer);
        }
        ++misses_;
        return miss(call, op);
      }
    }
    if constexpr (std::same_as<F, Flush>) {
      if (opens_.is_unopened(op.fd)) {
        TRY_VOID(changes_.find_error(op.fd->gfid()));
        return Flush::Reply{};
      }
    }
    return send(call, op);
  }

  Result<Void> init() override {
    directories_.set_sends_upcalls(first_options_.upcalls);
    if (children().size() > 1)
      return directories_.leases().set_spare_bricks(first_options_.spare_bricks);
    return raise(Errno::inval, "name the cluster translator and then every brick as subvolumes");
  }
  void set_successor(Xlator* next) override {
    auto* const same = dynamic_cast<ClientDelegations*>(next);
    successor_.set(same, same ? &same->directories_.leases() : nullptr);
  }
  void catch_up() override {
    const Shield shield;
    (void)changes_.drain(changes_.end());  // it fails only if it is canceled
  }
  void fini() override {
    directories_.set_sends_upcalls(false);
    directories_.set_mode(Mode::off);
    catch_up();
    directories_.leases().end();
  }
  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(const Options options, load_options<Options>(map, name()));
    TRY_VOID(directories_.leases().set_spare_bricks(options.spare_bricks));
    directories_.set_sends_upcalls(options.upcalls);
    apply(options);
    return Void{};
  }
  void notify(Xlator& from, const Event& event) override;
  void dump(StateDump& out) const override {
    out.section("xlator.performance.delegations." + name());
    directories_.dump(out);
    cache_.dump(out);
    changes_.dump(out);
    out.value("hits", hits_);
    out.value("misses", misses_);
  }

 private:
  void apply(const Options& options) {
    cache_.set_capacity(options.cache_size.bytes);
    directories_.set_mode(options.mode == "off"                       ? Mode::off
                          : options.mode == "read" || options.upcalls ? Mode::read
                                                                      : Mode::write);
    directories_.trim();
  }

  template <class F>
  Result<typename F::Reply> send(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> miss(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> change(Call& call, F& op);
  Result<Lookup::Reply> look_up(Call& call, Lookup& op);
  Result<Mkdir::Reply> make_directory(Call& call, const Mkdir& op, OwnChange& change);

  const Options first_options_;
  Cache cache_;
  Successor successor_{[this](Graph& next) {
    directories_.set_mode(Mode::off);
    directories_.leases().share_with(next);
  }};
  ChangeLog changes_{*this, nursery_, cache_.activity, successor_};
  Fetcher fetcher_{*this, cache_, changes_};
  DeferredOpens opens_{*this, nursery_, changes_};
  Directories directories_{
      *this, nursery_, cache_, fetcher_, opens_, changes_, [this](const Event& event) {
        notify_parents(event);
      }};
  LocalChanges local_changes_{*this, cache_, directories_, fetcher_, opens_, changes_};
  Prefetcher prefetcher_{lane(), nursery_, cache_, directories_, fetcher_};
  Answers answers_{*this, cache_, directories_, fetcher_, opens_, prefetcher_};
  std::uint64_t hits_ = 0, misses_ = 0;
};

/// Passes the fop on with the child's fds, after the logged changes that concern it.
template <class F>
Result<typename F::Reply> ClientDelegations::send(Call& call, F& op) {
  // After a rewind, the fd must not return to the cached listing with which it began.
  if constexpr (AnyOf<F, Readdir, Readdirp>)
    if (DeferredFd* open = opens_.find(op.fd); open && op.offset == 0) open->listing.reset();
  TRY_VOID(FollowsWholeLog<F> ? changes_.drain(changes_.end()) : changes_.wait_for(touched_by(op)));
  if constexpr (AnyOf<F, Fsync, Fsyncdir>)
    if (op.fd) TRY_VOID(changes_.take_error(*op.fd->inode()));
  // The translators above may have acknowledged further changes of a new file.
  if constexpr (AnyOf<F, Write, Setattr, Fsetattr, Fsync>)
    if (const Inode* file = target_inode(op); file && successor_.has_created(file->gfid()))
      return successor_.send(call, op);
  if constexpr (std::same_as<F, CopyFileRange>) {
    CopyFileRange below = op;
    TRY(below.from, opens_.real(op.from));
    TRY(below.to, opens_.real(op.to));
    return next(call, below);
  } else if constexpr (FdFop<F>) {
    if (!opens_.find(op.fd)) return next(call, op);
    if constexpr (std::same_as<F, Fsyncdir>)
      if (opens_.is_unopened(op.fd)) return opens_.sync_directory(call, op);
    const FdPtr given = op.fd;
    Result<FdPtr> real = opens_.real(given);
    // A directory that has been removed is empty.
    if constexpr (AnyOf<F, Readdir, Readdirp>)
      if (!real && (real.error() == Errno::stale || real.error() == Errno::noent))
        return typename F::Reply{};
    TRY(op.fd, std::move(real));
    Result<typename F::Reply> reply = next(call, op);
    op.fd = given;  // the caller may send the fop again
    return reply;
  } else if constexpr (std::same_as<F, Lookup>) {
    if (changes_.end() == 0) return next(call, op);
    // Only the reply tells which object's logged changes the lookup had to follow.
    const Tick sent = cache_.activity.now();
    Lookup first = op;
    TRY(Lookup::Reply reply, next(call, first));
    if (cache_.activity.is_unchanged_since(object_key(reply.stat.gfid), sent)) return reply;
    TRY_VOID(changes_.wait_for(reply.stat.gfid));
    return next(call, op);
  } else if constexpr (TakesAgreement<F>) {
    F hinted = op;
    directories_.add_agreement(op.loc.gfid(), hinted.xdata);
    return next(call, hinted);
  } else {
    return next(call, op);
  }
}

/// A name that leads elsewhere than the cache says was changed behind the bricks' back, or by a
/// repair in the cluster translators.
Result<Lookup::Reply> ClientDelegations::look_up(Call& call, Lookup& op) {
  const Gfid expected = op.loc.is_named() ? cache_.find_name(op.loc) : op.loc.gfid();
  const Object* object = cache_.object(expected);
  const bool wants_xattrs = requests_cached_xattrs(op.xdata);
  if (!object || (wants_xattrs && object->xattr_state == Object::Xattrs::too_large)) {
    const Gfid parent = op.loc.pargfid();
    TRY(Lookup::Reply reply, send(call, op));
    directories_.record_disk_wait(reply.xdata);
    if (reply.stat.is_dir() && !parent.is_null()) directories_.found_in(reply.stat.gfid, parent);
    return reply;
  }
  TRY_VOID(changes_.wait_for(expected));
  const Tick sent = cache_.activity.now();
  Result<Lookup::Reply> reply = fetcher_.look_up(call, op);
  const bool differs = reply ? reply->stat.gfid != expected : reply.error() == Errno::noent;
  if (differs && op.loc.is_named() &&
      cache_.activity.is_unchanged_since(name_key(op.loc.pargfid(), op.loc.name), sent))
    directories_.drop(op.loc.pargfid());
  directories_.trim();
  // If the xattrs are too large for the cache, the brick has omitted the requested ones too.
  if (reply && wants_xattrs && !reply->xdata.contains(xattrs_key)) return send(call, op);
  return reply;
}

/// Sends a fop that the cache could not answer, and caches the reply if a delegation covers it.
template <class F>
Result<typename F::Reply> ClientDelegations::miss(Call& call, F& op) {
  if constexpr (std::same_as<F, Lookup>) {
    return look_up(call, op);
  } else if constexpr (std::same_as<F, Opendir>) {
    TRY(Opendir::Reply reply, send(call, op));
    reply.fd = opens_.open_directory(op.loc.inode, call.pid, std::move(reply.fd));
    return reply;
  } else {
    if constexpr (std::same_as<F, Fstat>) {
      if (opens_.is_unopened(op.fd)) {
        Stat by_inode{.loc = Loc::of(op.fd->inode())};
        return miss(call, by_inode);
      }
    }
    const Gfid gfid = target_inode(op)->gfid();
    TRY_VOID(changes_.wait_for(gfid));
    const Tick sent = cache_.activity.now();
    TRY(typename F::Reply reply, send(call, op));
    Object* object = cache_.fillable(gfid, sent);
    if (!object || !is_cacheable(reply.xdata)) return reply;
    if constexpr (AnyOf<F, Stat, Fstat>) {
      if (reply.stat.is_valid()) cache_.set_stat(*object, reply.stat);
    } else if constexpr (std::same_as<F, Readlink>) {
      if (reply.path.size() < op.size) cache_.set_content(*object, gfid, reply.path);
    } else if constexpr (AnyOf<F, Getxattr, Fgetxattr>) {
      if (op.name_.empty()) {
        cache_.set_xattr_listing(
            *object, {call.uid, call.time_flags & caller_flags::privileges, reply.dict});
        directories_.trim();
      }
    }
    return reply;
  }
}

/// The ACQUIRE travels with the mkdir, and costs no round trip of its own.
Result<Mkdir::Reply> ClientDelegations::make_directory(Call& call, const Mkdir& op,
                                                       OwnChange& change) {
  const Gfid gfid = op.xdata.get_gfid(keys::gfid_req).value_or(Gfid::null());
  const Id id =
      gfid.is_null() || call.is_internal() ? 0 : directories_.expect_new(op.loc.pargfid(), gfid);
  bool is_granted = false;
  Result<Mkdir::Reply> reply = raise(Errno::canceled);
  Mkdir own = op;
  const auto make = [&] { reply = next(call, own); };
  if (id != 0)
    is_granted = directories_.acquire_new(id, own, false, make);
  else
    make();
  change.finish(op, reply);
  change.hold_new_directory(id, op, reply && is_granted ? reply->stat : Iatt{});
  return reply;
}

template <class F>
Result<typename F::Reply> ClientDelegations::change(Call& call, F& op) {
  if constexpr (!ChangesObject<F> && !ChangesNames<F>) {
    return send(call, op);
  } else {
    // With the gfid, the bricks leave the directory's delegation to this client.
    if constexpr (std::same_as<F, Rmdir>)
      if (const Gfid gfid = cache_.find_name(op.loc); !op.loc.inode && !gfid.is_null())
        op.loc.inode = inodes().intern(gfid, cache_.object(gfid)->type);
    if constexpr (NewEntry<F>) directories_.record_new_entry(op.loc.pargfid());
    OwnChange change(cache_, directories_, call, op);
    call.time_flags |= tracked_flag;
    if constexpr (std::same_as<F, Unlink>) {
      TRY_VOID(changes_.drain_for_removal(touched_by(op)));
      TRY_VOID(opens_.prepare_removal(op.loc));
    } else {
      TRY_VOID(changes_.drain(changes_.end()));
    }
    if constexpr (std::same_as<F, Rename>) {
      // A file that may lack its data must not replace another.
      if (op.to.inode && op.from.inode && !op.from.inode->is_dir())
        TRY_VOID(changes_.find_error(op.from.gfid()));
      opens_.open_files_in(op.from.pargfid());
      TRY_VOID(opens_.prepare_removal(op.to));
    }
    if constexpr (std::same_as<F, Mkdir>) {
      return make_directory(call, op, change);
    } else if constexpr (ChangesNames<F>) {
      const F request = op;  // the child may alter it
      Result<typename F::Reply> reply = next(call, op);
      change.finish(request, reply);
      return reply;
    } else {
      Result<typename F::Reply> reply = send(call, op);
      change.finish(op, reply);
      return reply;
    }
  }
}

/// Each event of a brick arrives twice if the cluster translators pass it on.
void ClientDelegations::notify(Xlator& from, const Event& event) {
  if (&from != children().front()) return directories_.leases().notify(from, event);
  const auto* recall = std::get_if<RecallLease>(&event);
  if (recall && recall->lease_type == renew_op) return;
  const auto* reported = std::get_if<CacheInvalidation>(&event);
  if (!reported || attached::decision_in(reported->xdata).empty()) notify_parents(event);
}

}  // namespace ashlar::delegation

ASHLAR_XLATOR(ashlar::delegation::ClientDelegations, "performance/delegations")
