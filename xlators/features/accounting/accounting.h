// features/accounting: counts a brick's usage by directory, user and group, and enforces quotas.
//
// Place     brick graph, directly above storage/posix. One child. Volfiles do not name it.
// Promise   while quota is enabled, every change is counted, whoever makes it, and a change that
//           would exceed a hard limit fails with EDQUOT before it has any effect.
// Skips     heal, rebalance and a client's housekeeping are never refused.
// Cost      no writes. 1 syscall for a create, 1 lookup for each name that is removed or renamed,
//           and 3 syscalls for a link, a rename, and the first change of a file that is not cached.
// source    docs/internals/quota.md
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "core/xlator.h"
#include "protocol/fops/effects.h"
#include "xlators/features/accounting/brick_quota.h"

namespace ashlar::quota {

template <class F>
concept MakesObject = NewEntry<F> || std::same_as<F, Put>;

class Accounting final : public EveryFopXlator<Accounting> {
 public:
  using Options = quota::Options;
  Accounting(Setup setup, Options options)
      : EveryFopXlator<Accounting>(std::move(setup)), options_(std::move(options)) {}

  Result<Void> init() override;
  void fini() override;
  Result<Void> reconfigure(const OptionMap& options) override;

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (AnyOf<F, Open, Create, Write, Fxattrop, Fstat, Lookup>)
      if (op.xdata.contains(quota_keys::room)) return serve_with_room(call, op);
    return serve(call, op);
  }

 private:
  using Change = Tracker::Change;

  template <class F>
  Result<typename F::Reply> serve(Call& call, F& op) {
    if constexpr (ChangesObject<F> || EntryWrite<F> || AnyOf<F, Put, Statfs, Fsync>) {
      const Admission admission(*this);
      return quota_ ? track(call, op) : next(call, op);
    } else if constexpr (std::same_as<F, Ipc>) {
      return control(call, op);
    } else if constexpr (std::same_as<F, Getxattr>) {
      return op.name_ == quota_keys::move_xattr.text ? report_move(op) : next(call, op);
    } else {
      return next(call, op);
    }
  }

  template <class F>
  Result<typename F::Reply> serve_with_room(Call& call, F& op) {
    InodePtr inode(target_inode(op));
    Result<typename F::Reply> reply = serve(call, op);
    if (!reply || !quota_) return reply;
    if constexpr (AnyOf<F, Open, Create>) inode = reply->fd->inode();
    if (inode) add_room(inode, reply->xdata);
    return reply;
  }

  /// Keeps quota from being enabled or disabled during a fop. The constructor may suspend.
  class Admission {
   public:
    explicit Admission(Accounting& owner);
    ~Admission();
    Admission(const Admission&) = delete;
    Admission& operator=(const Admission&) = delete;

   private:
    Accounting& owner_;
  };

  // accounting.cc
  bool is_as_configured() const;
  void follow_options();
  Result<Ipc::Reply> control(Call& call, Ipc& op);

  // objects.cc
  template <ChangesObject F>
  Result<typename F::Reply> track(Call& call, F& op);
  Result<Statfs::Reply> track(Call& call, Statfs& op);
  Result<Fsync::Reply> track(Call& call, Fsync& op);
  template <ChangesObject F>
  Result<Void> admit(const Call& call, const F& op, Change& change);
  bool fits(const Call& call, const Dict& xdata, const Charge& before, const Charge& after);
  Result<Void> check(const Call& call, const Dict& xdata, const Charge& before,
                     const Charge& after);
  void add_room(const InodePtr& inode, Dict& xdata);

  // kept_files.cc
  Result<Void> check_kept_file(const Call& call, const Dict& xdata, const InodePtr& inode,
                               Charge before, Charge after);

  // names.cc
  template <MakesObject F>
  Result<typename F::Reply> track(Call& call, F& op);
  Result<Link::Reply> track(Call& call, Link& op);
  Result<Rename::Reply> track(Call& call, Rename& op);
  Result<Unlink::Reply> track(Call& call, Unlink& op);
  Result<Rmdir::Reply> track(Call& call, Rmdir& op);
  template <class F>
  Result<ParentReply> remove(Call& call, F& op);
  Result<Void> check_move(const Call& call, const Dict& xdata, const Change& object,
                          const Gfid& from, const Gfid& to);
  Result<Getxattr::Reply> report_move(const Getxattr& op);
  InodePtr find_named(const Loc& loc);
  void begin_change(std::optional<Change>& change, const Loc& loc);

  Tracker& tracker() { return quota_->tracker(); }
  Enforcer& enforcer() { return quota_->enforcer(); }

  Options options_;
  std::unique_ptr<BrickQuota> quota_;  ///< Null while quota is disabled.
  std::size_t admitted_ = 0;
  bool is_switching_ = false;
  Condition changed_;
};

}  // namespace ashlar::quota
