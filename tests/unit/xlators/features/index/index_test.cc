// What xattrops leave in the index.
#include "tests/unit/xlators/features/index/index_test.h"

#include "xlators/features/index/index_store.h"
#include "xlators/features/index/watchlist.h"

namespace ashlar {
namespace {

TEST_F(IndexTest, MakesItsDirectoriesForRootOnly) {
  with_index([] {});
  for (const char* directory : {"", "/xattrop", "/dirty", "/entry-changes"}) {
    struct stat st{};
    ASSERT_EQ(::stat((index_base + directory).c_str(), &st), 0) << directory;
    EXPECT_EQ(st.st_mode, S_IFDIR | 0600u) << directory;
  }
}

TEST_F(IndexTest, MakesNoDirtyDirectoryWithoutSuchAList) {
  options.erase("xattrop-dirty-watchlist");
  with_index([] {});
  EXPECT_TRUE(std::filesystem::exists(index_base + "/xattrop"));
  EXPECT_FALSE(std::filesystem::exists(index_base + "/dirty"));
}

TEST_F(IndexTest, RefusesToStartWithoutItsDirectory) {
  XlatorLoader loader("");
  loader.add(ashlar_xlator);
  lane.spawn([&] {
    for (const std::string& wrong : {std::string(), base + "/no/such/parent"}) {
      auto built = Graph::build({{"top", "features/index", {{"index-base", wrong}}, {}}}, loader,
                                lane, 0, 10);
      ASSERT_TRUE(built);
      auto started = (*built)->start();
      ASSERT_FALSE(started);
      EXPECT_NE(started.error().detail.find(wrong.empty() ? "index-base" : wrong),
                std::string::npos);
    }
  });
  lane.run();
}

TEST_F(IndexTest, KeepsTheEntryForAReplicaThatTheClientDoesNotKnow) {
  options["ashlar.replicas"] = "v-client-1,v-client-2";
  const std::string new_key = "trusted.afr.v-client-2";
  with_index([&] {
    int reads = 0;
    child->on<Getxattr>([&](Call&, Getxattr& op) -> Result<Getxattr::Reply> {
      ++reads;
      Getxattr::Reply reply;
      reply.dict.set_bytes(DictKey(op.name_), counters[{op.loc.gfid(), op.name_}]);
      return reply;
    });
    ASSERT_TRUE(xattrop(20, {{new_key, 1}}));
    ASSERT_TRUE(xattrop(20, {{pending_key, 0}}));
    EXPECT_EQ(entries("xattrop"), Names{text(20)});
    ASSERT_TRUE(xattrop(20, {{pending_key, 0}, {new_key, -1}}));
    EXPECT_TRUE(entries("xattrop").empty());
    EXPECT_EQ(reads, 1);
  });
}

TEST_F(IndexTest, HasTheEntryBeforeTheCounterIsRaised) {
  with_index([&] {
    before_xattrop = [&] {
      EXPECT_EQ(entries("xattrop"), Names{text(20)});
      EXPECT_TRUE(entries("dirty").empty());
    };
    ASSERT_TRUE(xattrop(20, {{pending_key, 1}, {dirty_key, 0}}));
    EXPECT_EQ(entries("xattrop"), Names{text(20)});
  });
}

TEST_F(IndexTest, EntriesAreLinksToAnEmptyFileWithoutRights) {
  with_index([&] { ASSERT_TRUE(xattrop(20, {{pending_key, 1}})); });
  const Names bases = base_files("xattrop");
  ASSERT_EQ(bases.size(), 1u);
  struct stat base_st{}, entry_st{};
  ASSERT_EQ(::stat((index_base + "/xattrop/" + *bases.begin()).c_str(), &base_st), 0);
  ASSERT_EQ(::stat((index_base + "/xattrop/" + text(20)).c_str(), &entry_st), 0);
  EXPECT_EQ(base_st.st_ino, entry_st.st_ino);
  EXPECT_EQ(base_st.st_mode, S_IFREG | 0u);
  EXPECT_EQ(base_st.st_size, 0);
  EXPECT_TRUE(Gfid::parse(bases.begin()->substr(std::string("xattrop-").size())));
}

TEST_F(IndexTest, DropsTheEntryOnceAllCountersAreZero) {
  with_index([&] {
    ASSERT_TRUE(xattrop(20, {{"trusted.afr.v-client-0", 1}, {pending_key, 1}}));
    ASSERT_TRUE(xattrop(20, {{"trusted.afr.v-client-0", -1}, {pending_key, 0}}));
    EXPECT_EQ(entries("xattrop"), Names{text(20)});
    ASSERT_TRUE(xattrop(20, {{"trusted.afr.v-client-0", 0}, {pending_key, -1}}));
    EXPECT_TRUE(entries("xattrop").empty());
  });
}

TEST_F(IndexTest, KeepsDirtyAndPendingApart) {
  with_index([&] {
    ASSERT_TRUE(xattrop(20, {{dirty_key, 1}}));
    EXPECT_EQ(entries("dirty"), Names{text(20)});
    EXPECT_TRUE(entries("xattrop").empty());
    ASSERT_TRUE(xattrop(20, {{pending_key, 1}}));
    ASSERT_TRUE(xattrop(20, {{dirty_key, -1}}));
    EXPECT_TRUE(entries("dirty").empty());
    EXPECT_EQ(entries("xattrop"), Names{text(20)});
  });
}

TEST_F(IndexTest, KeepsTheEntryWhenTheFopFails) {
  with_index([&] {
    fails = true;
    EXPECT_EQ(xattrop(20, {{pending_key, 1}}).error().code, Errno::io);
    EXPECT_EQ(entries("xattrop"), Names{text(20)});
    fails = false;
    ASSERT_TRUE(xattrop(20, {{pending_key, 0}}));
    EXPECT_TRUE(entries("xattrop").empty());
  });
}

/// A file that is made with a mark, and whose creation fails.
TEST_F(IndexTest, NotesAFileThatIsThereAlthoughItsCreationFailed) {
  for (const Errno found : {Errno::ok, Errno::noent, Errno::notconn})
    with_index([&] {
      child->on<Create>([](Call&, Create&) -> Result<Create::Reply> { return fail(Errno::io); });
      child->on<Lookup>([&](Call&, Lookup& op) -> Result<Lookup::Reply> {
        if (found != Errno::ok) return fail(found);
        return Lookup::Reply{.stat = {.gfid = op.loc.gfid(), .mode = S_IFREG | 0600}};
      });
      Create create{.loc = Loc::of(inode(1), "file"), .flags = O_RDWR};
      create.xdata.set_gfid(keys::gfid_req, Gfid::reserved(20));
      create.xdata.set_bytes(DictKey(std::string_view(dirty_key)), change_of(1));
      Call call;
      EXPECT_EQ(send(call, create).error(), Errno::io);
      EXPECT_EQ(entries("dirty"), found == Errno::noent ? Names() : Names{text(20)});
      std::filesystem::remove(index_base + "/dirty/" + text(20));
    });
}

/// A client has rolled a creation back, and has created the file again with the same gfid.
TEST_F(IndexTest, HealDropsAnEntryThatIsOlderThanTheFile) {
  with_index([&] {
    const InodePtr file = inode(20);
    child->on<Create>([&](Call&, Create&) -> Result<Create::Reply> {
      return Create::Reply{.fd = Fd::anonymous(file, O_RDWR),
                           .stat = {.gfid = file->gfid(), .mode = S_IFREG | 0600}};
    });
    ASSERT_TRUE(xattrop(20, {{dirty_key, 1}}));
    counters.clear();
    Create create{.loc = Loc::of(inode(1), "file"), .flags = O_RDWR};
    create.xdata.set_gfid(keys::gfid_req, file->gfid());
    Call call;
    ASSERT_TRUE(send(call, create));
    Xattrop look{.loc = Loc::of(file)};
    look.dict.set_bytes(DictKey(std::string_view(dirty_key)), change_of(0));
    Call heal{.pid = pids::self_heal};
    ASSERT_TRUE(send(heal, look));
    EXPECT_TRUE(entries("dirty").empty());
  });
}

TEST_F(IndexTest, AddsTheEntryForACounterThatWasThereBefore) {
  counters[{Gfid::reserved(20), pending_key}] = change_of(3);
  with_index([&] {
    ASSERT_TRUE(xattrop(20, {{pending_key, 0}}));
    EXPECT_EQ(entries("xattrop"), Names{text(20)});
  });
}

TEST_F(IndexTest, FailsTheFopThatItCannotRemember) {
  with_index([&] {
    std::filesystem::remove_all(index_base);
    std::filesystem::create_symlink("/nowhere/at/all", index_base);
    bool has_reached_the_child = false;
    before_xattrop = [&] { has_reached_the_child = true; };
    EXPECT_FALSE(xattrop(20, {{pending_key, 1}}));
    EXPECT_FALSE(has_reached_the_child);
  });
}

TEST_F(IndexTest, MakesItsDirectoriesAnewWhenSomebodyRemovedThem) {
  with_index([&] {
    std::filesystem::remove_all(index_base);
    ASSERT_TRUE(xattrop(20, {{pending_key, 1}}));
    EXPECT_EQ(entries("xattrop"), Names{text(20)});
  });
}

TEST_F(IndexTest, IgnoresOtherKeysAndOtherKindsOfXattrop) {
  with_index([&] {
    ASSERT_TRUE(xattrop(20, {{"trusted.glusterfs.shard.file-size", 1}}));
    Xattrop op = xattrop_of(20, {{pending_key, 1}});
    op.flags = XattropFlags::get_and_set;
    Call call;
    ASSERT_TRUE(send(call, op));
    op = xattrop_of(20, {{dirty_key, 1}});
    op.flags = XattropFlags::add64;
    ASSERT_TRUE(send(call, op));
    EXPECT_TRUE(entries("xattrop").empty());
    EXPECT_TRUE(entries("dirty").empty());
  });
}

TEST_F(IndexTest, TracksDispersesCounters) {
  options = {{"index-base", index_base}, {"xattrop64-watchlist", "trusted.ec.dirty"}};
  with_index([&] {
    Xattrop op{.loc = Loc::of(inode(20)), .flags = XattropFlags::add64};
    op.dict.set_bytes(DictKey("trusted.ec.dirty"), std::string(15, '\0') + '\1');
    op.dict.set_bytes(DictKey("trusted.ec.version"), std::string(16, '\1'));
    Call call;
    ASSERT_TRUE(send(call, op));
    EXPECT_EQ(entries("xattrop"), Names{text(20)});
    Dict back;
    back.set_bytes(DictKey("trusted.ec.dirty"), std::string(15, '\0') + '\xff');
    op.dict = back;
    ASSERT_TRUE(send(call, op));
    EXPECT_TRUE(entries("xattrop").empty());
  });
}

/// Counters go up and down from several callers: nobody takes the entry away that another one has
/// just made sure of.
TEST_F(IndexTest, PutsTheXattropsOfAnObjectInTurn) {
  with_index([&] {
    before_xattrop = [&] {
      this_fiber::yield();
      EXPECT_EQ(entries("xattrop"), Names{text(20)});
    };
    for (int round = 0; round < 100; ++round) {
      Nursery nursery;
      for (const int change : {1, 1, -1, 1, -1, -1})
        nursery.spawn([&, change] { EXPECT_TRUE(xattrop(20, {{pending_key, change}})); });
      nursery.join();
      ASSERT_TRUE(entries("xattrop").empty()) << "in round " << round;
    }
  });
}

// --- Names --------------------------------------------------------------------------------------

Dict names_of(const char* create, const char* remove, bool purges = false) {
  Dict xdata;
  if (create) xdata.set_text(DictKey("glusterfs.xattrop-entry-create"), create);
  if (remove) xdata.set_text(DictKey("glusterfs.xattrop-entry-delete"), remove);
  if (purges) xdata.set_int(DictKey("glusterfs.xattrop-purge-index"), 1);
  return xdata;
}

TEST_F(IndexTest, NotesWhichNamesOfADirectoryChanged) {
  with_index([&] {
    before_xattrop = [&] { EXPECT_EQ(entries("entry-changes/" + text(20)).count("new"), 1u); };
    ASSERT_TRUE(xattrop(20, {{dirty_key, 1}}, names_of("new", nullptr)));
    ASSERT_TRUE(xattrop(20, {{dirty_key, 1}}, names_of("other", nullptr)));
    EXPECT_EQ(entries("entry-changes/" + text(20)), (Names{"new", "other"}));
    ASSERT_TRUE(xattrop(20, {{dirty_key, -1}}, names_of(nullptr, "new")));
    EXPECT_EQ(entries("entry-changes/" + text(20)), Names{"other"});
    struct stat st{};
    ASSERT_EQ(::stat((index_base + "/entry-changes/" + text(20)).c_str(), &st), 0);
    EXPECT_EQ(st.st_mode, S_IFDIR | 0600u);
  });
}

TEST_F(IndexTest, RefusesNamesThatAreNone) {
  with_index([&] {
    for (const char* name : {"..", ".", "a/b"})
      EXPECT_EQ(xattrop(20, {{dirty_key, 1}}, names_of(name, nullptr)).error().code, Errno::inval);
  });
}

TEST_F(IndexTest, DropsTheNamesWhenTheDirectoryIsHealed) {
  with_index([&] {
    ASSERT_TRUE(xattrop(20, {{pending_key, 1}}, names_of("new", nullptr)));
    ASSERT_TRUE(xattrop(20, {{pending_key, -1}}, names_of(nullptr, "new", true)));
    EXPECT_TRUE(entries("entry-changes").empty());
  });
}

TEST_F(IndexTest, PutsNamesAsideThatStandInTheWay) {
  with_index([&] {
    ASSERT_TRUE(xattrop(20, {{pending_key, 1}}, names_of("new", nullptr)));
    ASSERT_TRUE(xattrop(20, {{pending_key, -1}}, names_of(nullptr, nullptr, true)));
    const Names left = entries("entry-changes");
    ASSERT_EQ(left.size(), 1u);
    EXPECT_NE(*left.begin(), text(20));
    EXPECT_TRUE(Gfid::parse(*left.begin()));
    EXPECT_EQ(entries("entry-changes/" + *left.begin()), Names{"new"});
  });
}

TEST_F(IndexTest, KeepsTheNamesWhileHealIsPending) {
  with_index([&] {
    ASSERT_TRUE(xattrop(20, {{pending_key, 2}}, names_of("new", nullptr)));
    ASSERT_TRUE(xattrop(20, {{pending_key, -1}}, names_of(nullptr, nullptr, true)));
    EXPECT_EQ(entries("entry-changes/" + text(20)), Names{"new"});
  });
}

TEST_F(IndexTest, KeepsTheNamesWhileAChangeIsInDoubt) {
  with_index([&] {
    ASSERT_TRUE(xattrop(20, {{pending_key, 1}, {dirty_key, 1}}, names_of("new", nullptr)));
    ASSERT_TRUE(xattrop(20, {{pending_key, -1}, {dirty_key, 0}}, names_of(nullptr, nullptr, true)));
    EXPECT_EQ(entries("entry-changes/" + text(20)), Names{"new"});
    ASSERT_TRUE(xattrop(20, {{pending_key, 0}, {dirty_key, -1}}, names_of("new", "new", true)));
    EXPECT_TRUE(entries("entry-changes").empty());
  });
}

// --- Counts and restarts ------------------------------------------------------------------------

std::int64_t link_count(const Dict& xdata) { return xdata.get_int(keys::link_count).value_or(-1); }

TEST_F(IndexTest, TellsWhetherAnythingIsPending) {
  with_index([&] {
    child->on<Lookup>([](Call&, Lookup& op) -> Result<Lookup::Reply> {
      EXPECT_TRUE(op.xdata.empty());
      return Lookup::Reply{};
    });
    Lookup lookup{.loc = Loc::of(inode(1, S_IFDIR), "a")};
    lookup.xdata.set_text(keys::link_count, "glusterfs.xattrop_index_count");
    Call call;
    EXPECT_EQ(link_count(send(call, lookup)->xdata), 0);
    ASSERT_TRUE(xattrop(20, {{pending_key, 1}}));
    EXPECT_EQ(link_count(send(call, lookup)->xdata), 1);
    child->on<Lookup>([](Call&, Lookup&) -> Result<Lookup::Reply> { return fail(Errno::noent); });
    EXPECT_EQ(link_count(send(call, lookup).error().xdata), 1);
    ASSERT_TRUE(xattrop(20, {{pending_key, -1}}));
    EXPECT_EQ(link_count(send(call, lookup).error().xdata), 0);
    child->on<Fstat>([](Call&, Fstat&) { return Fstat::Reply{}; });
    Fstat fstat{.fd = Fd::anonymous(inode(20), O_RDONLY), .xdata = lookup.xdata};
    EXPECT_EQ(link_count(send(call, fstat)->xdata), 0);
    fstat.xdata.clear();
    EXPECT_TRUE(send(call, fstat)->xdata.empty());
  });
}

TEST_F(IndexTest, CountsAcrossRestarts) {
  with_index([&] {
    ASSERT_TRUE(xattrop(20, {{pending_key, 1}, {dirty_key, 1}}));
    ASSERT_TRUE(xattrop(21, {{pending_key, 1}}));
  });
  with_index([&] {
    Call call;
    Getxattr ask{.loc = Loc::of(inode(1, S_IFDIR)), .name_ = "glusterfs.xattrop_index_count"};
    EXPECT_EQ(send(call, ask)->dict.get_int("glusterfs.xattrop_index_count"), 2);
    ask.name_ = "glusterfs.xattrop_dirty_count";
    EXPECT_EQ(send(call, ask)->dict.get_int("glusterfs.xattrop_dirty_count"), 1);
    StateDump dump;
    graph->dump(dump);
    EXPECT_NE(dump.text().find("xattrop-pending-count=2\n"), std::string::npos);
    // The counters go on from where they were; the new base file is another one.
    ASSERT_TRUE(xattrop(22, {{pending_key, 1}}));
    EXPECT_EQ(base_files("xattrop").size(), 2u);
    ASSERT_TRUE(xattrop(20, {{pending_key, -1}}));
    EXPECT_EQ(entries("xattrop"), (Names{text(21), text(22)}));
    EXPECT_EQ(graph->top().name(), "top");
  });
}

TEST_F(IndexTest, TakesNewListsWhileItRuns) {
  options.erase("xattrop-dirty-watchlist");
  with_index([&] {
    ASSERT_TRUE(xattrop(20, {{dirty_key, 1}}));
    EXPECT_TRUE(entries("dirty").empty());
    options["xattrop-dirty-watchlist"] = "trusted.afr.dirty";
    ASSERT_TRUE(graph->top().reconfigure(options));
    ASSERT_TRUE(xattrop(20, {{dirty_key, 1}}));
    EXPECT_EQ(entries("dirty"), Names{text(20)});
    options["index-base"] = base + "/elsewhere";
    EXPECT_FALSE(graph->top().reconfigure(options));
  });
}

TEST_F(IndexTest, PassesEverythingElse) {
  with_index([&] {
    child->on<Unlink>([](Call&, Unlink&) { return Unlink::Reply{}; });
    child->on<Getxattr>([](Call&, Getxattr&) { return Getxattr::Reply{}; });
    Call call;
    ASSERT_TRUE(send(call, Unlink{.loc = Loc::of(inode(1, S_IFDIR), "a")}));
    ASSERT_TRUE(send(call, Getxattr{.loc = Loc::of(inode(20)), .name_ = "glusterfs.xattrop_x"}));
    EXPECT_EQ(child->seen, (std::vector<std::string>{"unlink", "getxattr"}));
  });
}

TEST(WatchlistTest, TakesPrefixesApart) {
  const Watchlist list("a.b, c ,,d");
  for (const char* key : {"a.b", "a.bc", "c", "d.e"}) EXPECT_TRUE(list.includes(key)) << key;
  for (const char* key : {"a.", "b", " c", ""}) EXPECT_FALSE(list.includes(key)) << key;
  EXPECT_TRUE(Watchlist(" , ").empty());
}

TEST_F(IndexTest, StoreSaysThatABaseFileIsFull) {
  // A file system whose files have few links; elsewhere there is nothing to see.
  const long links_max = ::pathconf(base.c_str(), _PC_LINK_MAX);
  // 127 is the C library's answer for file systems that it does not know.
  if (links_max <= 127 || links_max > 70000) GTEST_SKIP() << "files may have " << links_max;
  const IndexStore store(index_base);
  const Gfid token = Gfid::reserved(99);
  Result<bool> added = true;
  for (std::uint64_t i = 1; added && i <= static_cast<std::uint64_t>(links_max) + 1; ++i)
    added = store.add(IndexPlace::of(IndexKind::pending, Gfid::from_random(i, i)), token);
  ASSERT_FALSE(added);
  EXPECT_EQ(added.error().code, Errno::mlink);
  EXPECT_TRUE(store.add(IndexPlace::of(IndexKind::pending, Gfid::reserved(5)), Gfid::reserved(98)));
}

}  // namespace
}  // namespace ashlar
