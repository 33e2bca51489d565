// A brick enforces a grant for every fop and every IPC request. The brick stores real files.
#include <sys/xattr.h>

#include <filesystem>
#include <fstream>
#include <set>

#include "core/storage/files.h"
#include "protocol/brick/ipc_requests.h"
#include "protocol/compound_keys.h"
#include "protocol/heal.h"
#include "rpc/tls/authority.h"
#include "tests/lib/places.h"
#include "tests/unit/xlators/protocol/pair.h"

namespace ashlar {
namespace {

class GrantsTest : public PairTest {
 public:
  using Names = std::set<std::string_view>;

  void SetUp() override {
    std::string pattern = std::filesystem::temp_directory_path() / "grants-XXXXXX";
    directory = ::mkdtemp(pattern.data());
    root = directory + "/brick";
    std::filesystem::create_directory(root);
    if (::setxattr(directory.c_str(), "trusted.probe", "1", 1, 0) != 0)
      GTEST_SKIP() << "no trusted.* attributes here";
    const TlsIdentity authority = *make_authority("pool");
    const IssuedCredential issued = *issue_client_credential(authority, "web");
    client_key = issued.key;
    std::ofstream(directory + "/web.pem") << issued.text;
    std::ofstream(directory + "/node.pem")
        << issue_node_credential(authority, "node", make_tls_identity("node")->key, 0)->text;
    client_options = {
        {"credential", directory + "/web.pem"}, {"username", "user"}, {"password", "secret"}};
  }
  void TearDown() override { std::filesystem::remove_all(directory); }

  GraphSpec brick_spec(admission::Right right, bool squashes_root = false) const {
    const admission::Rules rules{admission::Mode::secured,
                                 {{client_key, {right, 0, squashes_root}}}};
    return {{"posix",
             "storage/posix",
             {{"directory", root}, {"health-check-interval", "0"}, {"reserve", "0"}},
             {}},
            {"locks", "features/locks", {}, {"posix"}},
            {brick_path,
             "features/index",
             {{"index-base", root + "/.glusterfs/indices"},
              {"xattrop-dirty-watchlist", "trusted.afr.dirty"}},
             {"locks"}},
            {"server",
             "protocol/server",
             {{"transport-type", "sim"},
              {"transport.sim.name", "brick"},
              {"auth.addr./b1.allow", "*"},
              {"auth.login./b1.allow", "user"},
              {"auth.login.user.password", "secret"},
              {"anonuid", "700"},
              {"anongid", "800"},
              {"credential", directory + server_credential},
              {"admission", rules.encode()}},
             {brick_path}}};
  }

  void with_real_brick(const std::function<void()>& body) {
    log_sink::set_level(LogLevel::critical);
    lane.spawn([&] {
      XlatorLoader loader(places::built_xlators());
      brick = *Graph::build(brick_spec(admission::Right::write), loader, lane, 0, 1024);
      ASSERT_TRUE(brick->start());
      start_client();
      body();
      fd = {};
      client->stop();
      client.reset();
      stop_brick();
    });
    lane.run();
  }

  /// Creates a file that stays open for writing, and one without a gfid.
  void fill() {
    Create create{.loc = Loc::of(client->inodes().root(), "file"), .flags = O_RDWR, .mode = 0644};
    create.xdata.set_gfid(keys::gfid_req, lane.new_gfid());
    fd = send(create).value().fd;
    ASSERT_TRUE(send(Ftruncate{.fd = fd, .offset = 100}));
    ASSERT_TRUE(send(Fsync{.fd = fd}));
    std::ofstream(root + "/stray") << "text";
    this_fiber::sleep_for(std::chrono::minutes(5));  // the brick completes its own work
  }

  /// Returns the attributes, data and xattrs of everything in the brick's directory.
  std::map<std::string, std::string> contents() const {
    std::map<std::string, std::string> all{{root, ""}};
    for (const auto& entry : std::filesystem::recursive_directory_iterator(root))
      all[entry.path()] = entry.is_regular_file() ? read_file(entry.path()).value() : "";
    for (auto& [path, text] : all) {
      struct stat status{};
      EXPECT_EQ(::lstat(path.c_str(), &status), 0);
      text += fmt::format("{:o} {} {} {}.{}", status.st_mode, status.st_uid, status.st_nlink,
                          status.st_ctim.tv_sec, status.st_ctim.tv_nsec);
      std::string names(4096, '\0'), value(4096, '\0');
      EXPECT_GE(::llistxattr(path.c_str(), names.data(), names.size()), 0);
      for (const char* name = names.c_str(); *name != '\0'; name += std::strlen(name) + 1) {
        const ssize_t size = ::lgetxattr(path.c_str(), name, value.data(), value.size());
        text.append(name).append(value, 0, static_cast<std::size_t>(size));
      }
    }
    return all;
  }

  static Dict counter(char value) {
    Dict dict;
    dict.set_bytes(DictKey("trusted.afr.dirty"), std::string(11, '\0') + value);
    return dict;
  }

  /// Returns the form of the fop that changes most.
  template <class F>
  F request_of() {
    const auto named = [&](const char* name) { return Loc::of(client->inodes().root(), name); };
    F op;
    op.xdata.set_gfid(keys::gfid_req, lane.new_gfid());
    if constexpr (FdFop<F>) op.fd = fd;
    if constexpr (LocFop<F>) op.loc = ChangesNames<F> ? named("new") : Loc::of(fd->inode());
    if constexpr (AnyOf<F, Lookup, Unlink>) op.loc = named("stray");
    if constexpr (AnyOf<F, Rename, Link>) {
      op.from = std::same_as<F, Link> ? Loc::of(fd->inode()) : named("file");
      op.to = named("new");
    }
    if constexpr (std::same_as<F, CopyFileRange>) op.from = op.to = fd;
    if constexpr (std::same_as<F, Open>) op.flags = O_RDONLY | O_TRUNC;
    if constexpr (std::same_as<F, Lease>) op.lease = {.cmd = 2, .lease_type = 2};
    if constexpr (requires { op.size; }) op.size = 10;
    if constexpr (requires { op.valid; }) op.valid = setattr_valid::mode;
    if constexpr (requires { op.dict; }) op.dict = counter(1);
    if constexpr (requires { op.volume; }) op.volume = "vol-replicate-0";
    if constexpr (AnyOf<F, Entrylk, Fentrylk>) {
      op.basename = "name";
      op.cmd = EntrylkCmd::lock_nb;
    }
    if constexpr (requires { op.flock; }) {
      op.cmd = LockCmd::setlk;
      op.flock = {.type = Flock::write, .start = INT64_MAX - 1};  // the lock for metadata
    }
    return op;
  }

  template <class F>
  bool is_refused(F op, std::int32_t pid = pids::self_heal) {
    const auto reply = send(std::move(op), {.pid = pid,
                                            .lk_owner = LkOwner::from_number(1),
                                            .time_flags = 0x3f,
                                            .time = lane.wall_time()});
    return !reply && (reply.error() == Errno::rofs || reply.error() == Errno::perm);
  }

  template <class... F>
  Names admitted_fops(FopList<F...>, std::int32_t pid) {
    return {(is_refused(request_of<F>(), pid) ? "" : F::name)...};
  }

  void check_attached_changes() {
    for (const KeyName key :
         {disperse_keys::roll_back, disperse_keys::mark_failed, disperse_keys::rebuilt,
          index_keys::entry_create, index_keys::purge}) {
      Fxattrop query{.fd = fd, .dict = counter(0)};
      EXPECT_FALSE(is_refused(query));
      query.xdata.set_int(key, 1);
      EXPECT_TRUE(is_refused(query)) << key.text;
      auto lock = request_of<Finodelk>();
      compound_keys::add(lock.xdata, compound_keys::count, query.dict);
      EXPECT_FALSE(is_refused(lock));
      compound_keys::add(lock.xdata, compound_keys::along, query.xdata);
      EXPECT_TRUE(is_refused(lock)) << key.text;
    }
    auto lock = request_of<Inodelk>();
    compound_keys::add(lock.xdata, compound_keys::count, counter(1));
    EXPECT_TRUE(is_refused(lock));
    EXPECT_TRUE(is_refused(Fsync{.fd = fd, .xdata = lock.xdata}));
    EXPECT_TRUE(
        is_refused(Fxattrop{.fd = fd, .flags = XattropFlags::get_and_set, .dict = counter(0)}));
    EXPECT_TRUE(is_refused(Fgetxattr{.fd = fd, .name_ = "glusterfs.clrlk.tinode.kall"}));
    Lease acquire{.loc = Loc::of(client->inodes().root())};
    acquire.xdata.set_int(delegation::write_key, 1);
    EXPECT_TRUE(is_refused(acquire));
  }

  Names admitted_ipc(std::int32_t pid) {
    const std::set<std::uint32_t> answered_by_client = {
        lag::leave_ipc, lag::return_ipc, mapped_writes::hold_ipc, mapped_writes::release_ipc};
    Names names;
    for (const ipc_requests::Row& row : ipc_requests::table)
      if (!answered_by_client.contains(row.number) && !is_refused(Ipc{.op = row.number}, pid))
        names.insert(row.name);
    return names;
  }

  std::string directory, root, client_key, server_credential = "/node.pem";
  FdPtr fd;
};

INSTANTIATE_TEST_SUITE_P(Seeds, GrantsTest, testing::Values(1));

TEST_P(GrantsTest, AReadOnlyGrantChangesNothingOnTheBrick) {
  const Names reading = {"",         "lookup",   "stat",      "fstat",     "readlink", "opendir",
                         "statfs",   "access",   "getxattr",  "fgetxattr", "inodelk",  "entrylk",
                         "fentrylk", "finodelk", "read",      "flush",     "fsync",    "fsyncdir",
                         "readdir",  "readdirp", "rchecksum", "seek"};
  const Names asking = {"begin name session",  "list name records",    "complete gfid",
                        "check brick",         "clone support",        "renew lease",
                        "probe receiver",      "query lost writes",    "query peer counts",
                        "report thin arbiter", "list pending changes", "hold lead",
                        "release lead",        "query lead",           "list open records",
                        "migration support",   "await checkpoint",     "query record coverage"};
  with_real_brick([&] {
    fill();
    ASSERT_TRUE(brick->reconfigure(brick_spec(admission::Right::read)));
    const auto before = contents();
    for (const std::int32_t pid : {100, pids::self_heal, pids::rebalance, pids::gsyncd, pids::trash,
                                   pids::no_root_squash, pids::translator}) {
      EXPECT_EQ(admitted_fops(AllFops{}, pid), reading) << pid;
      EXPECT_EQ(admitted_ipc(pid), asking) << pid;
    }
    check_attached_changes();
    // The client vanishes while it holds its locks.
    fd = {};
    client->stop();
    this_fiber::sleep_for(std::chrono::seconds(1));
    EXPECT_EQ(contents(), before);
    start_client();
  });
}

TEST_P(GrantsTest, TheSameRequestsChangeTheBrickUnderAGrantThatMayWrite) {
  with_real_brick([&] {
    fill();
    const auto before = contents();
    const Names admitted = admitted_fops(AllFops{}, 100);
    for (const char* name : {"write", "unlink", "xattrop", "lk", "open"})
      EXPECT_TRUE(admitted.contains(name)) << name;
    EXPECT_NE(contents(), before);
    EXPECT_FALSE(admitted_ipc(pids::self_heal).contains("read journal")) << "the password counts";
  });
}

TEST_P(GrantsTest, AnEntryLockIsReleasedAlthoughTheGrantHasChanged) {
  with_real_brick([&] {
    fill();
    const Entrylk lock{.loc = Loc::of(client->inodes().root()),
                       .volume = "vol-replicate-0",
                       .basename = "name",
                       .cmd = EntrylkCmd::lock_nb,
                       .type = EntrylkType::write};
    Entrylk unlock = lock;
    unlock.cmd = EntrylkCmd::unlock;
    std::uint64_t owner = 0;
    for (const admission::Right right : {admission::Right::read, admission::Right::write}) {
      const Call call{.pid = 100, .lk_owner = LkOwner::from_number(++owner)};
      EXPECT_TRUE(send(lock, call));
      ASSERT_TRUE(brick->reconfigure(brick_spec(right)));
      EXPECT_TRUE(send(unlock, call));
    }
  });
}

TEST_P(GrantsTest, AGrantSquashesOnlyRootAndTakesEffectOnAConnectedClient) {
  with_real_brick([&] {
    using Owner = std::pair<std::uint32_t, std::uint32_t>;
    int count = 0;
    const auto owner_for = [&](std::uint32_t id, std::int32_t pid) {
      Mkdir mkdir{.loc = Loc::of(client->inodes().root(), std::to_string(++count)), .mode = 0755};
      mkdir.xdata.set_gfid(keys::gfid_req, lane.new_gfid());
      const Iatt made = send(mkdir, {.uid = id, .gid = id, .pid = pid}).value().stat;
      return Owner(made.uid, made.gid);
    };
    EXPECT_EQ(owner_for(0, 100), Owner(0, 0));
    ASSERT_TRUE(brick->reconfigure(brick_spec(admission::Right::write, true)));
    for (const std::int32_t pid : {100, pids::no_root_squash, pids::self_heal})
      EXPECT_EQ(owner_for(0, pid), Owner(700, 800)) << pid;
    EXPECT_EQ(owner_for(5, 100), Owner(5, 5));
    ASSERT_TRUE(brick->reconfigure(brick_spec(admission::Right::write)));
    EXPECT_EQ(owner_for(0, 100), Owner(0, 0));
  });
}

TEST_P(GrantsTest, TheCredentialOfAClientCannotServe) {
  server_credential = "/web.pem";
  with_real_brick([&] {
    EXPECT_FALSE(send(Stat{.loc = Loc::of(client->inodes().root())}));
    EXPECT_EQ(count<AuthFailed>(), 1);
  });
}

// Earlier releases refuse a right above 2.
TEST(AdmissionRules, RootSquashIsEncodedInTheRight) {
  const admission::Rules rules = admission::Rules::decode("2,ab:1:0,cd:5:0,ef:6:0").value();
  EXPECT_FALSE(rules.keys.at("ab").squashes_root);
  EXPECT_TRUE(rules.keys.at("cd").squashes_root && rules.keys.at("ef").squashes_root);
  EXPECT_EQ(rules.keys.at("cd").right, admission::Right::write);
  EXPECT_EQ(rules.keys.at("ef").right, admission::Right::read);
  for (const char* text : {"2,ab:4:0", "2,ab:7:0", "2,ab:9:0"})
    EXPECT_FALSE(admission::Rules::decode(text)) << text;
}

TEST(AdmissionRules, MalformedTextsAreRefused) {
  EXPECT_TRUE(admission::Rules::decode("2,ab:1:0,cd:2:17"));
  for (const char* text : {"3", "x", "2,", "2,ab", "2,ab:3:0", "2,ab:1:x", "2,ab:2:0,ab:1:0"})
    EXPECT_FALSE(admission::Rules::decode(text)) << text;
}

}  // namespace
}  // namespace ashlar
