#include <fcntl.h>

#include "protocol/keys.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/xlator_test.h"
#include "xlators/performance/quick-read/contents.h"
#include "xlators/performance/quick-read/name_hints.h"

namespace ashlar {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using FopNames = std::vector<std::string>;

/// A brick with one file, "f", whose inode is number 9.
class QuickReadTest : public XlatorTest {
 public:
  void with_file(const OptionMap& options, BodyRef<> body) {
    with(built_module("performance/quick-read"), options, [&] {
      this_fiber::sleep_for(seconds(1000));  // the file is old
      modified = lane.wall_time();
      this_fiber::sleep_for(seconds(10));
      script();
      body();
      fd = {};
    });
  }
  void script() {
    child->on<Lookup>([this](Call&, Lookup& op) -> Result<Lookup::Reply> {
      Lookup::Reply reply{.stat = stat()};
      if (op.loc.inode && op.loc.gfid() != reply.stat.gfid) return fail(Errno::stale);
      named_inode = op.loc.inode != nullptr;
      asked_for = op.xdata.get_int(keys::content).value_or(-1);
      if (asked_for >= static_cast<std::int64_t>(data.size()) && gives)
        reply.xdata.set_bytes(keys::content, data);
      if (hold) answer.wait();
      return reply;
    });
    child->on<Read>([this](Call&, Read& op) -> Result<Read::Reply> {
      Read::Reply reply{.stat = stat(), .at_end = true};
      if (op.offset < data.size())
        reply.data.append(IoBuf::copy_of(std::string_view(data).substr(op.offset, op.size)));
      return reply;
    });
    child->on<Stat>(
        [this](Call&, Stat&) -> Result<StatReply> { return StatReply{.stat = stat()}; });
    child->on<Write>([this](Call&, Write& op) -> Result<Write::Reply> {
      if (hold_write) written.wait();
      change(op.data.to_string());
      return Write::Reply{.written = static_cast<std::uint32_t>(op.data.size())};
    });
    child->on<Truncate>([this](Call&, Truncate& op) -> Result<PrePostReply> {
      change(data.substr(0, op.offset));
      return PrePostReply{};
    });
    child->on<Open>([this](Call&, Open& op) -> Result<Open::Reply> {
      if (op.flags & O_TRUNC) change("");
      return Open::Reply{.fd = FdPtr(new Fd(op.loc.inode, op.flags))};
    });
    child->on<Readdirp>([this](Call&, Readdirp&) -> Result<Readdir::Reply> {
      Readdir::Reply reply;
      reply.entries.push_back({.name = "f", .stat = stat()});
      return reply;
    });
    child->on<Setattr>([this](Call&, Setattr&) -> Result<PrePostReply> {
      ++changed_ctime;
      return PrePostReply{.poststat = stat()};
    });
  }

  Iatt stat() const {
    Iatt out;
    out.gfid = Gfid::reserved(number);
    out.mode = S_IFREG | 0644;
    out.size = data.size();
    out.mtime = out.ctime = modified;
    out.ctime.nsec += changed_ctime;
    return out;
  }
  /// Somebody changes the file.
  void change(std::string text) {
    data = std::move(text);
    modified = lane.wall_time();
  }
  Result<Lookup::Reply> lookup() {
    return send(call, Lookup{.loc = Loc::of(inode(1, S_IFDIR), "f")});
  }
  std::string read(int flags = O_RDONLY, std::uint64_t offset = 0, std::uint32_t size = 4096) {
    fd = FdPtr(new Fd(inode(number), flags));
    auto reply = send(call, Read{.fd = fd, .offset = offset, .size = size});
    EXPECT_TRUE(reply);
    if (!reply) return "failed";
    at_end = reply->at_end;
    EXPECT_EQ(reply->stat, stat());
    return reply->data.to_string();
  }
  Result<Write::Reply> write(std::string_view text) {
    fd = FdPtr(new Fd(inode(number), O_RDWR));
    return send(call, Write{.fd = fd, .data = Payload(IoBuf::copy_of(text))});
  }
  FopNames seen() { return std::exchange(child->seen, {}); }

  Call call;
  FdPtr fd;
  std::uint8_t number = 9;
  std::string data = "content";
  FileTime modified;
  std::uint32_t changed_ctime = 0;
  bool gives = true, hold = false, hold_write = false, named_inode = false, at_end = false;
  std::int64_t asked_for = -1;
  Condition answer, written;
};

TEST_F(QuickReadTest, ASmallFileComesWithItsLookup) {
  with_file({}, [&] {
    auto found = lookup();
    ASSERT_TRUE(found);
    EXPECT_EQ(asked_for, 65536);
    EXPECT_TRUE(found->xdata.empty());
    EXPECT_EQ(read(), "content");
    EXPECT_TRUE(at_end);
    EXPECT_EQ(read(O_RDONLY, 3, 2), "te");
    EXPECT_FALSE(at_end);
    EXPECT_EQ(read(O_RDONLY, 7), "");
    EXPECT_TRUE(at_end);
    EXPECT_EQ(read(O_RDONLY, 100), "");
    EXPECT_EQ(read(O_RDWR), "content");
    EXPECT_EQ(seen(), FopNames{"lookup"});
  });
}

TEST_F(QuickReadTest, ALookupAfterARenameDoesNotGuessTheReplacedFile) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    ASSERT_TRUE(write("old"));
    number = 10;
    child->on<Rename>(
        [&](Call&, Rename&) -> Result<Rename::Reply> { return Rename::Reply{.stat = stat()}; });
    const InodePtr directory = inode(1, S_IFDIR);
    ASSERT_TRUE(send(call, Rename{.from = Loc::of(directory, "g"), .to = Loc::of(directory, "f")}));
    seen();
    ASSERT_TRUE(lookup());
    EXPECT_EQ(seen(), FopNames{"lookup"});
  });
}

TEST_F(QuickReadTest, WhoTakesALockReadsAnew) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    child->on<Lk>([](Call&, Lk&) -> Result<Lk::Reply> { return Lk::Reply{}; });
    change("written by who had the lock before");
    fd = FdPtr(new Fd(inode(number), O_RDWR));
    ASSERT_TRUE(send(call, Lk{.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::unlock}}));
    EXPECT_EQ(send(call, Read{.fd = fd, .size = 100})->data.to_string(), "content");
    ASSERT_TRUE(send(call, Lk{.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::read}}));
    EXPECT_EQ(send(call, Read{.fd = fd, .size = 100})->data.to_string(), data);
  });
}

TEST_F(QuickReadTest, ALeaseExpiresTheCache) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    child->on<Lease>([](Call&, Lease&) { return Lease::Reply{}; });
    change("written before the grant");
    fd = FdPtr(new Fd(inode(number), O_RDWR));
    ASSERT_TRUE(send(call, Lease{.loc = Loc::of(fd->inode())}));
    EXPECT_EQ(send(call, Read{.fd = fd, .size = 100})->data.to_string(), data);
  });
}

TEST_F(QuickReadTest, ReadsShareTheBytes) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    fd = FdPtr(new Fd(inode(9), O_RDONLY));
    auto one = send(call, Read{.fd = fd, .size = 100});
    auto two = send(call, Read{.fd = fd, .size = 100});
    ASSERT_TRUE(one && two);
    EXPECT_EQ(one->data.buffers()[0].data(), two->data.buffers()[0].data());
  });
}

TEST_F(QuickReadTest, EmptyFilesAreKeptToo) {
  with_file({}, [&] {
    data = "";
    ASSERT_TRUE(lookup());
    EXPECT_EQ(read(), "");
    EXPECT_TRUE(at_end);
    EXPECT_EQ(seen(), FopNames{"lookup"});
  });
}

TEST_F(QuickReadTest, TheSameAttributesMakeAnOldContentFresh) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    this_fiber::sleep_for(milliseconds(1100));
    ASSERT_TRUE(lookup());
    EXPECT_EQ(asked_for, -1) << "the content is here";
    EXPECT_EQ(read(), "content");
    this_fiber::sleep_for(milliseconds(1100));
    EXPECT_TRUE(send(call, Stat{.loc = Loc::of(inode(9))}));
    EXPECT_EQ(read(), "content");
    this_fiber::sleep_for(milliseconds(1100));
    EXPECT_TRUE(send(call, Readdirp{.fd = FdPtr(new Fd(inode(1, S_IFDIR), 0))}));
    EXPECT_EQ(read(), "content");
    EXPECT_EQ(seen(), (FopNames{"lookup", "lookup", "stat", "readdirp"}));
  });
}

/// Timestamps never go back, so a write while the clocks are behind leaves them as they were.
TEST_F(QuickReadTest, TheSameAttributesProveNothingAfterTheClockWasSetBack) {
  for (const bool is_corrected : {false, true})
    with_file({}, [&] {
      ASSERT_TRUE(lookup());
      lane.shift_clock(std::chrono::hours(-1));
      data = "CONTENT";
      this_fiber::sleep_for(milliseconds(1100));
      if (is_corrected) lane.shift_clock(std::chrono::hours(2));
      ASSERT_TRUE(lookup());
      EXPECT_EQ(read(), "CONTENT");
    });
}

TEST_F(QuickReadTest, AReadConfirmsAnOldContentItself) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    this_fiber::sleep_for(milliseconds(1100));
    EXPECT_EQ(read(O_RDONLY, 3), "tent");
    EXPECT_EQ(asked_for, -1);
    EXPECT_TRUE(named_inode);
    EXPECT_EQ(seen(), (FopNames{"lookup", "lookup"}));
    this_fiber::sleep_for(milliseconds(1100));
    EXPECT_EQ(read(O_RDWR), "content") << "with the file open, a read costs no more";
    EXPECT_EQ(seen(), FopNames{"read"});
  });
}

TEST_F(QuickReadTest, OtherAttributesDropTheContent) {
  for (int what = 0; what < 3; ++what) {
    with_file({}, [&] {
      ASSERT_TRUE(lookup());
      if (what == 0) change("CONTENT");  // another mtime
      if (what == 1) data = "longer content";
      if (what == 2) ++changed_ctime, data = "CONTENT";  // the mtime was put back
      this_fiber::sleep_for(milliseconds(1100));
      ASSERT_TRUE(lookup());
      EXPECT_EQ(read(), data);
      EXPECT_EQ(seen().size(), 3u);
    });
    data = "content";
    changed_ctime = 0;
  }
}

TEST_F(QuickReadTest, AContentThatIsTooYoungIsReadAgain) {
  with_file({}, [&] {
    change("younger");
    ASSERT_TRUE(lookup());
    data = "YOUNGER";  // within one tick of somebody's clock
    EXPECT_EQ(read(), "younger") << "believed for cache-timeout";
    this_fiber::sleep_for(milliseconds(1100));
    ASSERT_TRUE(lookup());
    EXPECT_EQ(asked_for, 65536);
    EXPECT_EQ(read(), "YOUNGER");
    EXPECT_EQ(seen(), (FopNames{"lookup", "lookup"}));
  });
}

TEST_F(QuickReadTest, ALookupReplacesAYoungContentUnlessItMayBeOld) {
  with_file({}, [&] {
    change("younger");
    ASSERT_TRUE(lookup());
    data = "YOUNGER";  // with the same size and times
    Lookup relaxed{.loc = Loc::of(inode(1, S_IFDIR), "f")};
    relaxed.xdata.set_int(lookup_keys::may_be_old, 1);
    ASSERT_TRUE(send(call, relaxed));
    EXPECT_EQ(read(), "younger");
    ASSERT_TRUE(lookup());
    EXPECT_EQ(read(), "YOUNGER");
    data = "Younger";
    gives = false;
    ASSERT_TRUE(lookup());
    EXPECT_EQ(read(), "Younger");
  });
}

TEST_F(QuickReadTest, LargeFilesAreNeitherAskedForNorKept) {
  with_file({{"max-file-size", "4KB"}}, [&] {
    data.assign(5000, 'x');
    ASSERT_TRUE(lookup());
    EXPECT_EQ(asked_for, 4096);
    ASSERT_TRUE(lookup());
    EXPECT_EQ(asked_for, -1);
    EXPECT_EQ(read().size(), 4096u);
    EXPECT_EQ(seen(), (FopNames{"lookup", "lookup", "read"}));
  });
}

TEST_F(QuickReadTest, DirectoriesAreNotAskedForContent) {
  with_file({}, [&] {
    child->on<Lookup>([this](Call&, Lookup& op) -> Result<Lookup::Reply> {
      asked_for = op.xdata.get_int(keys::content).value_or(-1);
      Iatt dir = stat();
      dir.mode = S_IFDIR | 0755;
      graph->inodes().intern(dir);
      return Lookup::Reply{.stat = dir};
    });
    Lookup of_dir{.loc = Loc::of(inode(1, S_IFDIR), "d")};
    ASSERT_TRUE(send(call, of_dir));
    EXPECT_EQ(asked_for, 65536) << "nobody knows yet what it is";
    ASSERT_TRUE(send(call, of_dir));
    EXPECT_EQ(asked_for, -1);
  });
}

TEST_F(QuickReadTest, OwnChangesDropTheContent) {
  with_file({}, [&] {
    for (int how = 0; how < 3; ++how) {
      this_fiber::sleep_for(seconds(5));
      ASSERT_TRUE(lookup());
      EXPECT_EQ(read(), data);
      bool is_changed = false;
      if (how == 0)
        is_changed = write("written").has_value();
      else if (how == 1)
        is_changed = send(call, Truncate{.loc = Loc::of(inode(9)), .offset = 3}).has_value();
      else
        is_changed = send(call, Open{.loc = Loc::of(inode(9)), .flags = O_TRUNC}).has_value();
      EXPECT_TRUE(is_changed);
      EXPECT_EQ(read(), data) << how;
    }
  });
}

TEST_F(QuickReadTest, AReadAfterAnOwnWriteFetchesTheContentInOneTrip) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    EXPECT_TRUE(write("written"));
    this_fiber::sleep_for(seconds(5));
    seen();
    EXPECT_EQ(read(), "written");
    EXPECT_EQ(read(), "written");
    EXPECT_TRUE(named_inode) << "so that it is ordered after the write";
    EXPECT_EQ(seen(), FopNames{"lookup"});
  });
}

TEST_F(QuickReadTest, ALookupAfterAnOwnWriteNamesTheInode) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    EXPECT_FALSE(named_inode);
    EXPECT_TRUE(write("written"));
    this_fiber::sleep_for(seconds(5));
    ASSERT_TRUE(lookup());
    EXPECT_TRUE(named_inode);
    EXPECT_EQ(read(), "written");
    EXPECT_EQ(seen(), (FopNames{"lookup", "write", "lookup"}));
    EXPECT_TRUE(write("more"));
    number = 10;  // another file got the name
    ASSERT_TRUE(lookup());
    EXPECT_EQ(seen(), (FopNames{"write", "lookup", "lookup"}));
    EXPECT_FALSE(named_inode);
  });
}

TEST_F(QuickReadTest, ALookupThatAWriteOvertookBringsNothing) {
  with_file({}, [&] {
    hold = true;
    Nursery others;
    others.spawn([&] { EXPECT_TRUE(lookup()); });  // takes the old content with it
    this_fiber::sleep_for(milliseconds(1));
    EXPECT_TRUE(write("written"));
    hold = false;
    answer.notify_all();
    others.join();
    EXPECT_EQ(read(), "written");
  });
}

TEST_F(QuickReadTest, ALookupDuringAWriteBringsNothing) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    hold_write = true;
    Nursery others;
    others.spawn([&] { EXPECT_TRUE(write("written")); });
    this_fiber::sleep_for(milliseconds(1));
    Lookup by_inode{.loc = Loc::of(inode(9))};
    ASSERT_TRUE(send(call, by_inode));
    written.notify_all();
    others.join();
    EXPECT_EQ(read(), "written");
  });
}

TEST_F(QuickReadTest, UpcallsDropTheContentAndWhatIsUnderWay) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    data = "CONTENT";
    child->say(CacheInvalidation{.gfid = Gfid::reserved(9), .flags = 0x400});  // xattrs only
    EXPECT_EQ(read(), "content");
    child->say(CacheInvalidation{.gfid = Gfid::reserved(9), .flags = 0x8});
    EXPECT_EQ(read(), "CONTENT");
    ASSERT_EQ(events.size(), 2u);
    child->say(CacheInvalidation{.gfid = Gfid::reserved(9), .flags = 0x8});
    hold = true;
    Nursery others;
    others.spawn([&] { EXPECT_TRUE(lookup()); });
    this_fiber::sleep_for(milliseconds(1));
    data = "newest";
    child->say(CacheInvalidation{.gfid = Gfid::reserved(9), .flags = 0x10});
    hold = false;
    answer.notify_all();
    others.join();
    EXPECT_EQ(read(), "newest");
  });
}

TEST_F(QuickReadTest, NothingIsBelievedOnceTheBricksWereGone) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    this_fiber::sleep_for(milliseconds(1));
    child->say(ChildDown{});
    this_fiber::sleep_for(milliseconds(1));
    child->on<Lookup>([](Call&, Lookup&) -> Result<Lookup::Reply> { return fail(Errno::notconn); });
    child->on<Read>([](Call&, Read&) -> Result<Read::Reply> { return fail(Errno::notconn); });
    fd = FdPtr(new Fd(inode(9), O_RDONLY));
    EXPECT_FALSE(send(call, Read{.fd = fd, .size = 10}));
    script();
    seen();
    EXPECT_EQ(read(), "content");
    EXPECT_EQ(seen(), FopNames{"lookup"});
    EXPECT_EQ(asked_for, -1) << "it is the same file";
  });
}

TEST_F(QuickReadTest, ReadsGoDownWhenTheContentIsWithheld) {
  with_file({}, [&] {
    gives = false;
    ASSERT_TRUE(lookup());
    EXPECT_EQ(read(), "content");
    EXPECT_EQ(read(), "content");
    EXPECT_EQ(seen(), (FopNames{"lookup", "read", "read"}));
  });
}

TEST_F(QuickReadTest, AReadOfAChangedFileBringsTheNewContent) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    change("changed");
    this_fiber::sleep_for(milliseconds(1100));
    EXPECT_EQ(read(), "changed");
    EXPECT_EQ(seen(), (FopNames{"lookup", "lookup", "lookup"}));
  });
}

TEST_F(QuickReadTest, AFileWithoutANameIsReadByItsFd) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    this_fiber::sleep_for(milliseconds(1100));
    child->on<Lookup>([](Call&, Lookup&) -> Result<Lookup::Reply> { return fail(Errno::stale); });
    EXPECT_EQ(read(), "content");
    EXPECT_EQ(read(), "content");
    EXPECT_EQ(seen(), (FopNames{"lookup", "lookup", "read"})) << "the read confirmed the content";
    this_fiber::sleep_for(milliseconds(1100));
    EXPECT_EQ(read(), "content");
    EXPECT_EQ(seen(), FopNames{"read"}) << "it need not ask again";
  });
}

TEST_F(QuickReadTest, WhatALongListingShowedIsFetchedByItsRead) {
  with_file({}, [&] {
    EXPECT_TRUE(send(call, Readdirp{.fd = FdPtr(new Fd(inode(1, S_IFDIR), 0))}));
    EXPECT_EQ(read(), "content");
    EXPECT_EQ(seen(), (FopNames{"readdirp", "lookup"}));
  });
}

TEST_F(QuickReadTest, DirectReadsAndPassThroughGoDown) {
  with_file({}, [&] {
    ASSERT_TRUE(lookup());
    EXPECT_EQ(read(O_RDONLY | O_DIRECT), "content");
    EXPECT_EQ(seen(), (FopNames{"lookup", "read"}));
    ASSERT_TRUE(graph->top().reconfigure({{"pass-through", "on"}}));
    EXPECT_EQ(read(), "content");
    ASSERT_TRUE(lookup());
    EXPECT_EQ(asked_for, -1);
    EXPECT_EQ(seen(), (FopNames{"read", "lookup"}));
  });
}

TEST_F(QuickReadTest, WhoAsksForTheContentAboveGetsIt) {
  with_file({}, [&] {
    Lookup asking{.loc = Loc::of(inode(1, S_IFDIR), "f")};
    asking.xdata.set_uint(keys::content, 100);
    auto reply = send(call, asking);
    ASSERT_TRUE(reply);
    EXPECT_EQ(reply->xdata.get_bytes(keys::content), "content");
    EXPECT_EQ(asked_for, 100);
  });
}

TEST_F(QuickReadTest, ATimeoutOfZeroKeepsNothing) {
  with_file({{"cache-timeout", "0"}}, [&] {
    ASSERT_TRUE(lookup());
    EXPECT_EQ(asked_for, -1);
    EXPECT_EQ(read(), "content");
    EXPECT_EQ(seen(), (FopNames{"lookup", "read"}));
  });
}

class ContentsTest : public XlatorTest {
 public:
  static Iatt stat(std::size_t size) {
    Iatt out;
    out.gfid = Gfid::reserved(9);
    out.mode = S_IFREG;
    out.size = size;
    return out;
  }
  static constexpr Query query{.asked = seconds(1), .wall = {.sec = 100}};
};

TEST_F(ContentsTest, TheLeastRecentlyReadGoesFirst) {
  Contents contents({.bytes = 2 * (4096 + 512), .file_bytes = 4096, .timeout = seconds(1)});
  KnownFile one(contents), two(contents), three(contents);
  contents.keep(one, stat(3), "one", query);
  contents.keep(two, stat(3), "two", query);
  contents.record_read(*one.content());
  contents.keep(three, stat(5), "three", query);
  EXPECT_TRUE(one.content());
  EXPECT_FALSE(two.content());
  EXPECT_TRUE(three.content());
  EXPECT_EQ(contents.files(), 2u);
  contents.set_limits({.bytes = 1 << 20, .file_bytes = 4, .timeout = seconds(1)});
  EXPECT_TRUE(one.content());
  EXPECT_FALSE(three.content());
  contents.set_limits({});
  EXPECT_EQ(contents.bytes(), 0u);
}

TEST_F(ContentsTest, KeepsOnlyWhatIsWhole) {
  Contents contents({.bytes = 1 << 20, .file_bytes = 4096, .timeout = seconds(1)});
  KnownFile file(contents);
  contents.keep(file, stat(4), "one", query);
  EXPECT_FALSE(file.content());
}

TEST_F(ContentsTest, IgnoresContentOlderThanWhatWasSeen) {
  Contents contents({.bytes = 1 << 20, .file_bytes = 4096, .timeout = seconds(1)});
  KnownFile file(contents);
  Iatt newer = stat(3);
  newer.ctime.sec = 5;
  contents.observe(file, newer, query);
  contents.keep(file, stat(3), "one", query);
  EXPECT_FALSE(file.content());
  contents.keep(file, newer, "two", query);
  EXPECT_TRUE(file.content());
}

TEST_F(ContentsTest, RemembersChangesOfFilesThatItForgot) {
  Contents contents({.bytes = 1 << 20, .file_bytes = 4096, .timeout = seconds(1)});
  {
    KnownFile file(contents);
    contents.change_began(file);
    contents.change_ended(file);
  }
  KnownFile again(contents);
  contents.keep(again, stat(3), "old", query);
  EXPECT_FALSE(again.content());
  Query later = query;
  later.change = contents.last_change();
  contents.keep(again, stat(3), "new", later);
  EXPECT_TRUE(again.content());
}

TEST_F(ContentsTest, HintsAreAboutNamesInDirectories) {
  with(built_module("performance/quick-read"), {}, [&] {
    NameHints hints;
    const Loc name = Loc::of(inode(1, S_IFDIR), "a");
    EXPECT_TRUE(hints.find(name).is_null());
    hints.record(name, Gfid::reserved(9));
    EXPECT_EQ(hints.find(name), Gfid::reserved(9));
    EXPECT_TRUE(hints.find(Loc::of(inode(2, S_IFDIR), "a")).is_null());
    EXPECT_TRUE(hints.find(Loc::of(inode(9))).is_null());
  });
}

}  // namespace
}  // namespace ashlar
