#pragma once

#include <dirent.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/graph.h"
#include "core/runtime/real_lane.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/temporary_brick.h"
#include "xlators/storage/posix/backend/backend.h"

extern "C" const ashlar::XlatorModule ashlar_xlator;

namespace ashlar::posix {

/// A brick in a temporary directory, served by storage/posix alone. The directory is in $TMPDIR,
/// /dev/shm or /tmp, the first that has trusted.* and user.* xattrs. Skips where none has: without
/// root, or on file systems without them.
class PosixTest : public testing::Test {
 public:
  void SetUp() override {
    ::umask(0);
    const char* wanted = ::getenv("TMPDIR");
    std::vector<std::string> bases = {"/dev/shm", "/tmp"};
    if (wanted) bases = {wanted};
    if (!std::ranges::any_of(bases, [this](const std::string& base) { return make_brick(base); }))
      GTEST_SKIP() << "needs root and a file system with trusted.* and user.* xattrs";
    options = {{"directory", brick}, {"health-check-interval", "0"}};
  }
  bool make_brick(const std::string& base) {
    brick = base + "/ashlar-posix-XXXXXX";
    if (!::mkdtemp(brick.data())) return false;
    for (const char* name : {"trusted.ashlar.probe", "user.ashlar.probe"}) {
      if (::setxattr(brick.c_str(), name, "1", 1, 0) == 0 &&
          ::removexattr(brick.c_str(), name) == 0)
        continue;
      ::rmdir(brick.c_str());
      return false;
    }
    return true;
  }
  void TearDown() override { TemporaryBrick::remove(brick); }

  /// Runs `body` on a fiber with the brick started; stops the brick after it.
  void serve(BodyRef<> body) {
    RealLane lane;
    lane.spawn([&] {
      if (Result<Void> up = start(lane); up) {
        body();
        stop();
      } else {
        ADD_FAILURE() << describe(up.error());
      }
      lane.stop();
    });
    lane.run();
  }
  /// Starts and stops the brick; gives the error that it did not start with.
  Error refused() {
    Error error(Errno::ok);
    RealLane lane;
    lane.spawn([&] {
      Result<Void> up = start(lane);
      if (up)
        stop();
      else
        error = up.error();
      lane.stop();
    });
    lane.run();
    return error;
  }
  Result<Void> start(Lane& lane) {
    XlatorLoader loader("");
    loader.add(ashlar_xlator);
    TRY(graph,
        Graph::build({{"brick-posix", "storage/posix", options, {}}}, loader, lane, 0, 1024));
    graph->on_event([this](const Event& event) { events.push_back(event); });
    Result<Void> up = graph->start();
    if (!up) graph.reset();
    return up;
  }
  void stop() {
    graph->stop();
    graph.reset();
  }

  template <class F>
  Result<typename F::Reply> send(F op) {
    return graph->top().fop(call, op);
  }
  /// As send; an error fails the test and gives an empty reply.
  template <class F>
  typename F::Reply must(F op) {
    Result<typename F::Reply> reply = graph->top().fop(call, op);
    if (!reply) {
      ADD_FAILURE() << F::name << ": " << describe(reply.error());
      return {};
    }
    return *std::move(reply);
  }
  template <class F>
  Errno error_of(F op) {
    Result<typename F::Reply> reply = graph->top().fop(call, op);
    return reply ? Errno::ok : reply.error().code;
  }

  Gfid fresh() { return graph->lane().new_gfid(); }
  InodePtr root() { return graph->inodes().root(); }
  Dict with_gfid(const Gfid& gfid) {
    Dict xdata;
    xdata.set_gfid(keys::gfid_req, gfid);
    return xdata;
  }
  InodePtr inode_of(const Iatt& iatt) { return graph->inodes().intern(iatt); }
  FdPtr create(const InodePtr& parent, const std::string& name, std::uint32_t mode = 0644) {
    return must(Create{.loc = Loc::of(parent, name),
                       .flags = O_CREAT | O_RDWR,
                       .mode = mode,
                       .xdata = with_gfid(fresh())})
        .fd;
  }
  InodePtr mkdir(const InodePtr& parent, const std::string& name, std::uint32_t mode = 0755) {
    return inode_of(
        must(Mkdir{.loc = Loc::of(parent, name), .mode = mode, .xdata = with_gfid(fresh())}).stat);
  }
  Lookup::Reply lookup(const InodePtr& parent, const std::string& name, Dict xdata = {}) {
    return must(Lookup{.loc = Loc::of(parent, name), .xdata = std::move(xdata)});
  }
  Write::Reply write(const FdPtr& fd, std::string_view text, std::uint64_t offset = 0,
                     Dict xdata = {}) {
    return must(Write{.fd = fd,
                      .offset = offset,
                      .data = Payload(IoBuf::copy_of(text)),
                      .xdata = std::move(xdata)});
  }
  std::string read(const FdPtr& fd, std::uint64_t offset = 0, std::uint32_t size = 4096) {
    return must(Read{.fd = fd, .offset = offset, .size = size}).data.to_string();
  }

  // The backend.
  std::string path(const std::string& name) const { return brick + "/" + name; }
  std::string handle(const Gfid& gfid) const {
    const std::string text = gfid.text();
    return brick + "/.glusterfs/" + text.substr(0, 2) + "/" + text.substr(2, 2) + "/" + text;
  }
  static bool exists(const std::string& file) {
    struct stat st;
    return ::lstat(file.c_str(), &st) == 0;
  }
  static struct stat stat_of(const std::string& file) {
    struct stat st{};
    EXPECT_EQ(::lstat(file.c_str(), &st), 0) << file << ": " << strerror(errno);
    return st;
  }
  /// The xattr's bytes, or "-" when there is none.
  static std::string xattr(const std::string& file, const std::string& name) {
    char value[4096];
    const ssize_t got = ::lgetxattr(file.c_str(), name.c_str(), value, sizeof value);
    return got < 0 ? "-" : std::string(value, static_cast<std::size_t>(got));
  }
  static std::string bytes_of(const Gfid& gfid) {
    return std::string(reinterpret_cast<const char*>(gfid.bytes.data()), 16);
  }
  static std::string link_text(const std::string& file) {
    std::error_code error;
    return std::filesystem::read_symlink(file, error).string();
  }

  std::string brick;
  OptionMap options;
  std::unique_ptr<Graph> graph;
  std::vector<Event> events;
  Call call;
};

}  // namespace ashlar::posix
