// Programs that lock and read one file of a volume with the graphs that glusterd generates.
#pragma once

#include <fcntl.h>

#include <cstdint>
#include <functional>
#include <string>

#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/performance/delegations/tapped_volume.h"

namespace ashlar::delegation_test {

/// A process that has opened the file "f".
class Locker {
 public:
  Locker(App app, std::uint32_t pid, std::int32_t flags = O_RDWR)
      : fd(app.send(Open{.loc = app.at("f"), .flags = flags}).fd), graph_(app.graph()), pid_(pid) {}

  template <class F>
  Result<typename F::Reply> attempt(F op) {
    Call call{.pid = static_cast<std::int32_t>(pid_), .lk_owner = LkOwner::from_number(pid_)};
    op.fd = fd;
    return graph_.top().fop(call, op);
  }
  Result<Lk::Reply> request(LockCmd cmd, std::uint32_t type, std::int64_t start, std::int64_t len) {
    return attempt(Lk{.cmd = cmd,
                      .flock = {.type = type,
                                .start = start,
                                .len = len,
                                .pid = pid_,
                                .lk_owner = LkOwner::from_number(pid_)},
                      .xdata = xdata});
  }
  Errno set(std::uint32_t type, std::int64_t start = 0, std::int64_t len = 0) {
    return code_of(request(LockCmd::setlk, type, start, len));
  }
  Errno wait_for(std::uint32_t type, std::int64_t start = 0, std::int64_t len = 0) {
    return code_of(request(LockCmd::setlkw, type, start, len));
  }
  /// Returns a lock that excludes a write lock on the range.
  Flock test(std::int64_t start = 0, std::int64_t len = 0) {
    return request(LockCmd::getlk, Flock::write, start, len).value().flock;
  }
  Errno write(const std::string& text) {
    const Errno code = code_of(attempt(Write{.data = Payload(IoBuf::copy_of(text))}));
    return code != Errno::ok ? code : code_of(attempt(Fsync{}));
  }
  std::string read(std::uint32_t size) {
    return attempt(Read{.size = size}).value().data.to_string();
  }
  void close() {
    EXPECT_TRUE(attempt(Flush{}));
    fd = {};
  }

  FdPtr fd;
  Dict xdata;  ///< Of each lock request.

 private:
  template <class R>
  static Errno code_of(const R& reply) {
    return reply ? Errno::ok : reply.error().code;
  }

  Graph& graph_;
  std::uint32_t pid_;
};

class LockedVolumeTest : public TappedVolumeTest {
 public:
  /// Runs `body` with the clients "a" and "b", after "a" has created the file.
  void run_with_file(const std::string& layout, BodyRef<App&, App&> body) {
    volume.options["performance.quick-read"] = "off";
    volume.options["performance.read-ahead-size"] = "0";
    run(layout, [&] {
      App a = mount("a", "off"), b = mount("b", "off");
      a.create(a.name("f"), std::string(100'000, 'x'));
      this_fiber::sleep_for(10s);
      body(a, b);
    });
  }
  std::int64_t trips_of(BodyRef<> work) { return time_of(work) / round_trip; }
  static void together(const std::function<void()>& one, const std::function<void()>& other) {
    Nursery nursery;
    nursery.spawn([&] { one(); });
    other();
    nursery.join();
  }
};

}  // namespace ashlar::delegation_test
