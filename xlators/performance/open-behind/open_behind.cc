// performance/open-behind: with lazy-open, a file that is opened for reading, and whose content a
// cache above has, is opened at the bricks only when an operation needs it. The option is off by
// default, because the bricks then do not keep the file when another client removes it.
//
// Place     client graph, one child; below quick-read, above translators that keep state per fd.
// Promise   a deferred open succeeds at once; the kernel or libgfapi has checked permissions. The
//           first fop that needs the fd opens it with the original caller's credentials. If that
//           fails, the fop fails, and the next one tries again. An open file stays usable after
//           this client removes it or changes its permissions, because those fops first complete
//           every deferred open that they may affect.
// Memory    about 400 bytes for each deferred open.
//
// These opens are never deferred:
// * Opens of files whose content is not cached. The first read would wait for the open anyway, and
//   would fail if another client had removed the file meanwhile.
// * Opens for writing. The first write would wait anyway, and a read-only brick must be reported.
// * Opens with O_TRUNC, or with O_DIRECT, which a brick may not support.
// * Opens while another fd of the file is open at the bricks, because that fd may be all that keeps
//   an unlinked file alive.
#include <fcntl.h>

#include "core/xlator.h"
#include "late_open.h"
#include "protocol/fops/effects.h"

namespace ashlar {

class OpenBehind final : public EveryFopXlator<OpenBehind> {
 public:
  struct Options {
    bool lazy_open = false;
    bool read_after_open = true;
    bool use_anonymous_fd = false;
    bool pass_through = false;
    static constexpr auto keys = std::tuple{
        key("lazy-open", &Options::lazy_open, "Open at the bricks only when an operation needs it"),
        key("read-after-open", &Options::read_after_open,
            "Reads wait for the open; otherwise they may go out on an anonymous fd"),
        key("use-anonymous-fd", &Options::use_anonymous_fd,
            "Seeks, and reads unless read-after-open is on, need no open"),
        key("pass-through", &Options::pass_through, "Do nothing"),
    };
  };

  OpenBehind(Setup setup, Options options)
      : EveryFopXlator<OpenBehind>(std::move(setup)), options_(options), unopened_(index()) {}

  using EveryFopXlator<OpenBehind>::fop;

  Result<Open::Reply> fop(Call& call, Open& op) override {
    const bool may_wait = may_be_late(op);
    op.xdata.erase(open_keys::content_is_here);
    if (!may_wait) return next(call, op);
    FdPtr fd(new Fd(op.loc.inode, op.flags, call.pid));
    fd->slots().put(index(), std::make_unique<LateOpen>(unopened_, *fd, call, op));
    ++late_opens_;
    return Open::Reply{.fd = std::move(fd)};
  }

  /// An unopened fd has no writes and no locks to flush.
  Result<Flush::Reply> fop(Call& call, Flush& op) override {
    if (is_unopened(op.fd)) return Flush::Reply{};
    return every(call, op);
  }

  /// Tries a stat by inode first, and opens the file only if that fails.
  Result<Fstat::Reply> fop(Call& call, Fstat& op) override {
    if (!is_unopened(op.fd)) return every(call, op);
    Stat stat{.loc = Loc::of(op.fd->inode()), .xdata = op.xdata};
    Result<Stat::Reply> reply = next(call, stat);
    return reply ? reply : every(call, op);
  }

  Result<Read::Reply> fop(Call& call, Read& op) override {
    const bool may_be_anonymous = options_.use_anonymous_fd && !options_.read_after_open;
    return may_be_anonymous ? on_any_fd(call, op) : every(call, op);
  }
  Result<Seek::Reply> fop(Call& call, Seek& op) override {
    return options_.use_anonymous_fd ? on_any_fd(call, op) : every(call, op);
  }

  Result<CopyFileRange::Reply> fop(Call& call, CopyFileRange& op) override {
    CopyFileRange below = op;
    TRY(below.from, real_fd(op.from));
    TRY(below.to, real_fd(op.to));
    return next(call, below);
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    // After such a change, a deferred open might be refused.
    if constexpr (InodeWrite<F>)
      if (const Effects effects = effects_of(op); effects.attributes || effects.xattrs)
        return after_opening(call, op, InodePtr(effects.object));
    if constexpr (AnyOf<F, Unlink, Lease>) {
      // Bricks release a lease when its owner has no file open.
      return after_opening(call, op, op.loc.inode);
    } else if constexpr (std::same_as<F, Rename>) {
      return after_opening(call, op, op.to.inode);
    } else {
      return on_real_fd(call, op);
    }
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    return Void{};
  }

  void dump(StateDump& out) const override {
    out.section("xlator.performance.open-behind." + name());
    out.value("late-opens", late_opens_);
    out.value("opened-since", real_opens_);
    out.value("not-open", unopened_.size());
  }

 private:
  bool may_be_late(const Open& op) const {
    if (!options_.lazy_open || options_.pass_through || !op.loc.inode) return false;
    if (!op.xdata.contains(open_keys::content_is_here)) return false;
    if ((op.flags & O_ACCMODE) != O_RDONLY || op.flags & (O_TRUNC | O_DIRECT)) return false;
    return unopened_.may_add(op.loc.inode) &&
           op.loc.inode->open_fds() == unopened_.count(op.loc.inode);
  }

  LateOpen* late_open(const FdPtr& fd) const {
    return fd && !fd->is_anonymous() ? fd->slots().get<LateOpen>(index()) : nullptr;
  }
  bool is_unopened(const FdPtr& fd) const {
    const LateOpen* late = late_open(fd);
    return late && !late->real();
  }

  /// Opens on a separate fiber, because several fops may wait and any of them may be canceled.
  void start_opening(const FdPtr& fd) {
    late_open(fd)->begin();
    ++real_opens_;
    nursery_.spawn([this, fd] {
      LateOpen& late = *late_open(fd);
      Call caller = late.caller();
      Open op = late.op();
      late.end(next(caller, op));
    });
  }

  /// Returns the child's fd. Suspends if the file is not open yet; cost 1 round trip.
  Result<FdPtr> real_fd(const FdPtr& fd) {
    LateOpen* late = late_open(fd);
    if (!late) return fd;
    if (late->real()) return late->real();
    if (!late->is_opening()) start_opening(fd);
    return late->wait();
  }

  template <class F>
  Result<typename F::Reply> on_real_fd(Call& call, F& op) {
    if constexpr (FdFop<F>) {
      if (late_open(op.fd)) {
        // The caller may resend the fop, so its fd is restored afterwards.
        TRY(FdPtr real, real_fd(op.fd));
        const FdPtr given = std::exchange(op.fd, std::move(real));
        Result<typename F::Reply> reply = next(call, op);
        op.fd = given;
        return reply;
      }
    }
    return next(call, op);
  }

  template <class F>
  Result<typename F::Reply> on_any_fd(Call& call, F& op) {
    if (!is_unopened(op.fd)) return on_real_fd(call, op);
    const FdPtr given = std::exchange(op.fd, Fd::anonymous(op.fd->inode(), op.fd->flags()));
    Result<typename F::Reply> reply = next(call, op);
    op.fd = given;
    return reply;
  }

  /// Completes the deferred opens of the inode (null: of all), then passes the fop on. Suspends.
  template <class F>
  Result<typename F::Reply> after_opening(Call& call, F& op, const InodePtr& inode) {
    const Unopened::Ban ban(unopened_, inode);
    open_all(unopened_.of(inode));
    return on_real_fd(call, op);
  }

  void open_all(const std::vector<FdPtr>& fds) {
    if (fds.empty()) return;
    Shield shield;  // canceling this fop must not cost another caller its file
    parallel(fds, [this](const FdPtr& fd) {
      // A failure is reported when the fd is next used.
      return real_fd(fd).has_value();
    });
  }

  Options options_;
  Unopened unopened_;
  std::uint64_t late_opens_ = 0;
  std::uint64_t real_opens_ = 0;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::OpenBehind, "performance/open-behind")
