#pragma once

#include <algorithm>
#include <optional>

#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/xlator_test.h"

extern "C" const ashlar::XlatorModule ashlar_xlator;

namespace ashlar {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// features/locks over a FakeChild, and short ways to ask it for locks. Outcomes are codes: ok,
/// again …
class LocksTest : public XlatorTest {
 public:
  void with_locks(BodyRef<> body) { with_locks({}, body); }
  void with_locks(const OptionMap& options, BodyRef<> body) {
    if (!before_start)
      before_start = [this] {
        child->on<Getxattr>([](Call&, Getxattr&) -> Result<Getxattr::Reply> {
          return fail(Errno::nodata);  // no locks from a former life of the brick
        });
      };
    with(ashlar_xlator, options, [this, body] {
      alice = ClientPtr(new Client("alice"));
      bob = ClientPtr(new Client("bob"));
      carol = ClientPtr(new Client("carol"));
      file = inode(20);
      dir = inode(21, S_IFDIR);
      body();
      waiters.join();
      file = dir = {};
    });
  }

  static Call call_of(const ClientPtr& client, std::uint64_t owner = 1) {
    return {.pid = 100, .lk_owner = LkOwner::from_number(owner), .client = client};
  }
  template <class R>
  static Errno code(const Result<R>& result) {
    return result ? Errno::ok : result.error().code;
  }

  struct Range {
    std::int64_t start = 0, len = 0;
  };
  Errno inodelk(Call call, std::uint32_t type, Range range, LockCmd cmd = LockCmd::setlk,
                std::string volume = "volume") {
    return code(
        send(call, Inodelk{.loc = Loc::of(file),
                           .volume = std::move(volume),
                           .cmd = cmd,
                           .flock = {.type = type, .start = range.start, .len = range.len}}));
  }
  Errno entrylk(Call call, std::string name, EntrylkCmd cmd = EntrylkCmd::lock_nb,
                std::string volume = "volume") {
    return code(send(call, Entrylk{.loc = Loc::of(dir),
                                   .volume = std::move(volume),
                                   .basename = std::move(name),
                                   .cmd = cmd}));
  }
  Result<Lk::Reply> lk(Call call, const FdPtr& fd, std::uint32_t type, Range range,
                       LockCmd cmd = LockCmd::setlk) {
    return send(
        call,
        Lk{.fd = fd, .cmd = cmd, .flock = {.type = type, .start = range.start, .len = range.len}});
  }
  FdPtr open(std::int32_t flags = 2) { return FdPtr(new Fd(file, flags)); }

  /// A request on a fiber of its own, so that it may wait.
  struct Waiter {
    std::optional<Errno> outcome;
    Fiber* fiber = nullptr;
  };
  /// Starts `ask()`, and lets it come as far as it does.
  std::shared_ptr<Waiter> start(std::function<Errno()> ask) {
    auto waiter = std::make_shared<Waiter>();
    waiter->fiber = &waiters.spawn([ask = std::move(ask), waiter] { waiter->outcome = ask(); });
    settle();
    return waiter;
  }
  /// Lets every fiber run as far as it does.
  static void settle() { this_fiber::sleep_for(milliseconds(1)); }

  /// Value of `key` in the reply to a fop on `file`.
  std::optional<std::int64_t> count(KeyName key) {
    child->on<Stat>([](Call&, Stat&) -> Result<StatReply> { return StatReply{}; });
    Call call;
    Stat stat{.loc = Loc::of(file)};
    stat.xdata.set_int(key, 0);
    Result<StatReply> reply = send(call, std::move(stat));
    return reply ? reply->xdata.get_int(key) : std::nullopt;
  }

  ClientPtr alice, bob, carol;
  InodePtr file, dir;
  Nursery waiters;
};

}  // namespace ashlar
