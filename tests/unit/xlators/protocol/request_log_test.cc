// Appends and changes of names take effect exactly once when their request or reply is lost.
#include <fcntl.h>
#include <unistd.h>

#include <filesystem>
#include <map>

#include "protocol/keys.h"
#include "tests/unit/xlators/protocol/pair.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// A brick with one directory and one file to append to.
class RequestLogTest : public PairTest {
 public:
  RequestLogTest() {
    server_options["request-log"] = path;
    script = [this](FakeChild& child) { serve(child); };
  }
  void TearDown() override { std::filesystem::remove(path); }

  /// Ends a change with the hook that a test has set for this one request.
  template <class Reply>
  Result<Reply> changed(Reply reply) {
    ++changes;
    if (const auto hook = std::exchange(after_change, {}))
      if (const Errno code = hook(); code != Errno::ok) return fail(code);
    return reply;
  }
  void serve(FakeChild& child) {
    child.on<Lookup>([this](Call&, Lookup& op) -> Result<Lookup::Reply> {
      if (!names.contains(op.loc.name)) return fail(Errno::noent);
      return Lookup::Reply{.stat = file(names[op.loc.name])};
    });
    child.on<Mknod>([this](Call&, Mknod& op) -> Result<Mknod::Reply> {
      if (!names.emplace(op.loc.name, 40).second) return fail(Errno::exist);
      return changed(Mknod::Reply{.stat = file(40)});
    });
    child.on<Unlink>([this](Call&, Unlink& op) -> Result<Unlink::Reply> {
      if (names.erase(op.loc.name) == 0) return fail(Errno::noent);
      return changed(Unlink::Reply{});
    });
    child.on<Open>(
        [](Call&, Open& op) { return Open::Reply{.fd = FdPtr(new Fd(op.loc.inode, op.flags))}; });
    child.on<Fstat>([this](Call&, Fstat&) { return Fstat::Reply{.stat = stat()}; });
    child.on<Write>([this](Call&, Write& op) -> Result<Write::Reply> {
      if (is_full) return fail(Errno::nospc);
      const Iatt before = stat();
      data += op.data.to_string();
      return changed(Write::Reply{.written = static_cast<std::uint32_t>(op.data.size()),
                                  .prestat = before,
                                  .poststat = stat()});
    });
  }
  Iatt stat() const {
    Iatt iatt = file(30);
    iatt.size = data.size();
    return iatt;
  }

  Result<Write::Reply> append(std::string_view text) {
    return send(Write{.fd = fd, .data = Payload(IoBuf::copy_of(text))});
  }
  void with_file(const std::function<void()>& body) {
    with([&] {
      fd = send(Open{.loc = Loc::of(inode(30)), .flags = O_WRONLY | O_APPEND}).value().fd;
      body();
      fd = {};
    });
  }
  Errno create(const char* name) {
    Mknod op{.loc = Loc::of(inode(1, S_IFDIR), name), .mode = S_IFREG};
    op.xdata.set_gfid(keys::gfid_req, Gfid::reserved(40));
    const auto reply = send(op);
    return reply ? Errno::ok : reply.error().code;
  }
  Errno unlink(const char* name) {
    const auto reply = send(Unlink{.loc = Loc::of(inode(1, S_IFDIR), name)});
    return reply ? Errno::ok : reply.error().code;
  }
  /// Breaks the connection while the next request is on its way, and then runs `meanwhile`.
  void lose_request(Nursery& nursery, std::function<void()> meanwhile) {
    nursery.spawn([this, meanwhile = std::move(meanwhile)] {
      network.cut("brick");
      meanwhile();
    });
  }
  /// The brick crashes after the next change, and `meanwhile` runs when it is back.
  void crash_after_change(Nursery& nursery, Errno result, const std::function<void()>& meanwhile) {
    after_change = [this, &nursery, result, meanwhile] {
      network.cut("brick");
      nursery.spawn([this, meanwhile] {
        restart_brick();
        meanwhile();
      });
      return result;
    };
  }
  /// Removes the name through a second client.
  void unlink_as_other(const char* name) {
    std::unique_ptr<Graph> first = std::move(client);
    start_client();
    EXPECT_EQ(unlink(name), Errno::ok);
    client->stop();
    client = std::move(first);
  }

  const std::string path =
      std::filesystem::temp_directory_path() / ("ashlar-requests-" + std::to_string(::getpid()));
  std::map<std::string, std::uint8_t> names;
  std::string data;
  FdPtr fd;
  int changes = 0;
  bool is_full = false;
  std::function<Errno()> after_change;
};

INSTANTIATE_TEST_SUITE_P(Seeds, RequestLogTest, testing::Range(1, 4));

TEST_P(RequestLogTest, AnAppendWhoseReplyIsLostSucceedsOnceWithItsOffset) {
  with_file([&] {
    ASSERT_TRUE(append("first "));
    after_change = [&] {
      network.cut("brick");
      data += " other";
      return Errno::ok;
    };
    const auto reply = append("second");
    ASSERT_TRUE(reply) << describe(reply.error());
    EXPECT_EQ(reply->written, 6U);
    EXPECT_EQ(reply->prestat.size, 6U);
    EXPECT_EQ(data, "first second other");
  });
}

TEST_P(RequestLogTest, AnAppendThatDidNotArriveIsResent) {
  with_file([&] {
    Nursery nursery;
    lose_request(nursery, [&] { EXPECT_EQ(data, ""); });
    ASSERT_TRUE(append("once"));
    EXPECT_EQ(data, "once");
  });
}

TEST_P(RequestLogTest, TheLogSurvivesARestart) {
  with_file([&] {
    Nursery nursery;
    crash_after_change(nursery, Errno::ok, [] {});
    ASSERT_TRUE(append("once"));
    EXPECT_EQ(data, "once");
  });
}

TEST_P(RequestLogTest, AnAppendIsInDoubtAfterAReboot) {
  with_file([&] {
    Nursery nursery;
    lane.set_boot_id("next");
    crash_after_change(nursery, Errno::ok, [] {});
    const auto reply = append("once");
    ASSERT_FALSE(reply);
    EXPECT_FALSE(reply.error().xdata.contains(append_keys::not_applied));
    EXPECT_EQ(data, "once");
  });
}

TEST_P(RequestLogTest, OnlyAnAppendWithoutEffectSaysSo) {
  with_file([&] {
    is_full = true;
    EXPECT_TRUE(append("refused").error().xdata.contains(append_keys::not_applied));
    is_full = false;
    Nursery nursery;
    crash_after_change(nursery, Errno::notconn, [] {});
    EXPECT_FALSE(append("interrupted").error().xdata.contains(append_keys::not_applied));
    EXPECT_EQ(data, "interrupted");
  });
}

TEST_P(RequestLogTest, AnUnlinkThatDidNotArriveDoesNotClaimAnotherClientsRemoval) {
  names = {{"a", 41}, {"b", 42}};
  with([&] {
    ASSERT_EQ(unlink("b"), Errno::ok);
    Nursery nursery;
    lose_request(nursery, [&] { unlink_as_other("a"); });
    Unlink op{.loc = Loc::of(inode(1, S_IFDIR), "a")};
    const auto reply = send(op);
    ASSERT_FALSE(reply);
    EXPECT_EQ(reply.error().code, Errno::noent);
  });
}

TEST_P(RequestLogTest, AFileThatAnotherClientHasRemovedIsNotCreatedAgain) {
  with([&] {
    after_change = [&] {
      network.cut("brick");
      names.clear();
      return Errno::ok;
    };
    EXPECT_EQ(create("a"), Errno::notconn);
    EXPECT_TRUE(names.empty());
  });
}

TEST_P(RequestLogTest, TheNamesDecideAnInterruptedRequest) {
  names = {{"a", 41}, {"b", 42}};
  with([&] {
    Nursery nursery;
    crash_after_change(nursery, Errno::notconn, [&] { unlink_as_other("b"); });
    EXPECT_EQ(unlink("a"), Errno::ok);
    EXPECT_EQ(changes, 2);
  });
}

TEST_P(RequestLogTest, AnInterruptedUnlinkDoesNotClaimAnEarlierRemoval) {
  with([&] {
    Nursery nursery;
    crash_after_change(nursery, Errno::notconn, [] {});
    fake->on<Unlink>([this](Call&, Unlink&) { return changed(Unlink::Reply{}); });
    EXPECT_EQ(unlink("a"), Errno::noent);
    EXPECT_EQ(changes, 1);
  });
}

TEST_P(RequestLogTest, AnInterruptedRequestIsInDoubtOnceAnotherHasChangedItsName) {
  with([&] {
    Nursery nursery;
    crash_after_change(nursery, Errno::notconn, [&] { unlink_as_other("a"); });
    EXPECT_EQ(create("a"), Errno::notconn);
    EXPECT_TRUE(names.empty());
  });
}

TEST_P(RequestLogTest, TheCallsOfALostConnectionPassTheirDeadline) {
  bool is_overdue = false;
  with([&] {
    fake->on<Rmdir>([&](Call& call, Rmdir&) -> Result<Rmdir::Reply> {
      EXPECT_EQ(call.deadline, never);
      network.cut("brick");
      this_fiber::sleep_for(50ms);
      is_overdue = call.deadline <= lane.now();
      return Rmdir::Reply{};
    });
    EXPECT_TRUE(send(Rmdir{.loc = Loc::of(inode(1, S_IFDIR), "d")}));
    EXPECT_TRUE(is_overdue);
  });
}

TEST(RequestLogRowsTest, ANewClientTakesTheRowThatWasUnusedForLongest) {
  server::RequestLog log;
  ASSERT_TRUE(log.open("", "boot"));
  for (std::size_t row = 0; row < server::RequestLog::rows_max; ++row)
    ASSERT_EQ(log.attach(std::to_string(row), 1).value(), row);
  EXPECT_FALSE(log.attach("new", 2));
  server::RequestLog::Request(log, 3, 128, {}).finish(Errno::ok);
  server::RequestLog::Request(log, 5, 128, {}).finish(Errno::ok);
  log.detach(5);
  log.detach(3);
  EXPECT_EQ(log.attach("new", 2).value(), 3U);
  EXPECT_EQ(log.token(3), 2);
  EXPECT_EQ(log.find(3, 128).outcome, request_log::Outcome::not_applied);
  EXPECT_EQ(log.attach("5", 3).value(), 5U);
  EXPECT_EQ(log.token(5), 1);
  EXPECT_EQ(log.find(5, 128).outcome, request_log::Outcome::applied);
}

}  // namespace
}  // namespace ashlar
