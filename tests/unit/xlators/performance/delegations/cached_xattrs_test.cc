// The xattrs that the cache returns with lookups and listings, and its lists of xattrs.
#include <map>
#include <string>

#include "protocol/delegation.h"
#include "protocol/names/internal_xattrs.h"
#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

using Values = std::map<std::string, std::string>;

class CachedXattrsTest : public TappedVolumeTest, public testing::WithParamInterface<const char*> {
 public:
  /// The directory d has the files f0 to f5, and f0 has the xattr user.a. `other` does not cache.
  void share(const std::string& layout, const std::function<void(App& holder, App& other)>& body) {
    run(layout, [&] {
      App other = mount("other", "off"), holder = mount("holder", GetParam());
      fill(other, "d", 6);
      set_xattr(other, other.at("d/f0"), "user.a", "one");
      body(holder, other);
    });
  }
  /// Waits until the client asks for delegations again after a recall.
  static void hold(App& holder) {
    this_fiber::sleep_for(61s);
    holder.list(holder.root());
    holder.list(holder.at("d").inode);
  }
  static std::string looked_up(App& app, const Loc& loc, const std::string& name) {
    Lookup op{.loc = loc};
    op.xdata.set_int(DictKey(name), 0);
    return std::string(app.send(op).xdata.get_bytes(name).value_or("none"));
  }
  /// The entries of d that have the xattr. Those without attributes are looked up.
  static Values listed(App& app, const std::string& name) {
    const InodePtr directory = app.at("d").inode;
    Readdirp op{.fd = app.send(Opendir{.loc = Loc::of(directory)}).fd, .size = 65536};
    op.xdata.set_int(DictKey(name), 0);
    Values values;
    for (bool at_end = false; !at_end;) {
      const Readdirp::Reply page = app.send(op);
      at_end = page.at_end || page.entries.empty();
      for (const DirEntry& entry : page.entries) {
        op.offset = entry.d_off;
        if (entry.name.starts_with('.')) continue;
        const std::string value = entry.stat.is_valid()
                                      ? std::string(entry.dict.get_bytes(name).value_or("none"))
                                      : looked_up(app, Loc::of(directory, entry.name), name);
        if (value != "none") values[entry.name] = value;
      }
    }
    return values;
  }
  /// The xattrs that an application sees.
  static Values all_xattrs(App& app, const std::string& path, std::uint32_t flags = 0) {
    Call call{.uid = app.uid, .gid = app.uid, .pid = 1, .time_flags = flags};
    Getxattr op{.loc = app.at(path)};
    const Result<Getxattr::Reply> reply = app.graph().top().fop(call, op);
    if (!reply) return {{"error", describe(reply.error())}};
    Values values;
    for (const auto& [name, value] : reply->dict)
      if (!xattr_listing::is_hidden(name.text())) values.emplace(name.text(), on_disk(value));
    return values;
  }
};
INSTANTIATE_TEST_SUITE_P(Modes, CachedXattrsTest, testing::Values("read", "write"));

TEST_P(CachedXattrsTest, LookupsAndListingsReturnUserXattrsWithoutARequest) {
  share("2x3", [&](App& holder, App& other) {
    set_xattr(other, other.at("d/f1"), "user.b", "two");
    hold(holder);
    const Requests requests = requests_of(holder, [&] {
      EXPECT_EQ(looked_up(holder, holder.name("d/f0"), "user.a"), "one");
      EXPECT_EQ(looked_up(holder, holder.at("d/f0"), "user.a"), "one");
      EXPECT_EQ(looked_up(holder, holder.name("d/f1"), "user.a"), "none");
      EXPECT_EQ(listed(holder, "user.a"), (Values{{"f0", "one"}}));
    });
    EXPECT_EQ(requests.total(), 0u) << requests.text();
  });
}

TEST_P(CachedXattrsTest, LookupsAndListingsShowChangesOfEitherClient) {
  share("replica3", [&](App& holder, App& other) {
    hold(holder);
    set_xattr(other, other.at("d/f0"), "user.a", "new");
    EXPECT_EQ(looked_up(holder, holder.name("d/f0"), "user.a"), "new");
    hold(holder);
    other.send(Removexattr{.loc = other.at("d/f0"), .name_ = "user.a"});
    EXPECT_EQ(listed(holder, "user.a"), Values{});
    hold(holder);
    set_xattr(holder, holder.at("d/f1"), "user.a", "own");
    Mknod make{.loc = holder.name("d/g"), .mode = S_IFREG | 0644};
    make.xdata.set_bytes(DictKey("user.a"), "made");
    holder.send(make);
    EXPECT_EQ(looked_up(holder, holder.name("d/g"), "user.a"), "made");
    EXPECT_EQ(listed(holder, "user.a"), (Values{{"f1", "own"}, {"g", "made"}}));
  });
}

TEST_P(CachedXattrsTest, XattrsThatTheCacheLacksComeFromTheBricks) {
  share("replica3", [&](App& holder, App& other) {
    set_xattr(other, other.at("d/f0"), "user.large", std::string(20000, 'x'));
    set_xattr(other, other.at("d/f1"), "user.glusterfs.x", "uncached");
    set_xattr(other, other.at("d/f2"), "trusted.x", "trusted");
    hold(holder);
    for (int round = 0; round < 2; ++round) {
      EXPECT_EQ(looked_up(holder, holder.name("d/f0"), "user.a"), "one");
      EXPECT_EQ(listed(holder, "user.a"), (Values{{"f0", "one"}}));
    }
    EXPECT_EQ(listed(holder, "user.glusterfs.x"), (Values{{"f1", "uncached"}}));
    EXPECT_EQ(listed(holder, "trusted.x"), (Values{{"f2", "trusted"}}));
  });
}

TEST_P(CachedXattrsTest, TheFirstListOfXattrsNeedsNoRequest) {
  share("2x3", [&](App& holder, App& other) {
    other.mkdir(other.name("d/sub"));
    other.send(Symlink{.loc = other.name("d/link"), .linkname = "f0"});
    hold(holder);
    holder.create(holder.name("d/new"), "x");
    holder.stat("d/new");
    const Requests requests = requests_of(holder, [&] {
      EXPECT_EQ(all_xattrs(holder, "d/f0"), (Values{{"user.a", "one"}}));
      for (const char* path : {"d", "d/f1", "d/sub", "d/link", "d/new"})
        EXPECT_EQ(all_xattrs(holder, path), Values{}) << path;
    });
    EXPECT_EQ(requests.total(), 0u) << requests.text();
  });
}

TEST_P(CachedXattrsTest, TheListOfXattrsShowsChangesOfEitherClient) {
  share("replica3", [&](App& holder, App& other) {
    for (App* writer : {&other, &holder}) {
      for (const char* name : {"user.b", "trusted.b", "user.glusterfs.b"}) {
        hold(holder);
        EXPECT_EQ(all_xattrs(holder, "d/f1"), Values{});
        set_xattr(*writer, writer->at("d/f1"), name, "two");
        EXPECT_EQ(all_xattrs(holder, "d/f1"), (Values{{name, "two"}}));
        writer->send(Removexattr{.loc = writer->at("d/f1"), .name_ = name});
        EXPECT_EQ(all_xattrs(holder, "d/f1"), Values{});
      }
    }
    hold(holder);
    other.send(Rename{.from = other.name("d/f0"), .to = other.name("d/f1")});
    EXPECT_EQ(all_xattrs(holder, "d/f1"), (Values{{"user.a", "one"}}));
    hold(holder);
    Mknod make{.loc = holder.name("d/g"), .mode = S_IFREG | 0644};
    make.xdata.set_bytes(DictKey("trusted.b"), "made");
    holder.send(make);
    EXPECT_EQ(all_xattrs(holder, "d/g"), (Values{{"trusted.b", "made"}}));
  });
}

TEST_P(CachedXattrsTest, OnlyAPrivilegedCallerSeesTrustedXattrs) {
  share("replica3", [&](App& holder, App& other) {
    set_xattr(other, other.at("d/f0"), "trusted.x", "secret");
    set_xattr(other, other.at("d/f1"), "user.glusterfs.x", "uncached");
    hold(holder);
    const Values unprivileged{{"user.a", "one"}}, all{{"trusted.x", "secret"}, {"user.a", "one"}};
    holder.uid = 1000;
    EXPECT_EQ(
        requests_of(holder, [&] { EXPECT_EQ(all_xattrs(holder, "d/f0"), unprivileged); }).total(),
        0u);
    EXPECT_EQ(all_xattrs(holder, "d/f1"), (Values{{"user.glusterfs.x", "uncached"}}));
    EXPECT_EQ(all_xattrs(holder, "d/f0", caller_flags::sees_trusted | caller_flags::modes_checked),
              all);
    EXPECT_EQ(all_xattrs(holder, "d/f0"), unprivileged);
    holder.uid = 0;
    EXPECT_EQ(all_xattrs(holder, "d/f0"), all);
  });
}

TEST_P(CachedXattrsTest, AListHasNoValuesThatTheCallerMayNotRead) {
  share("replica3", [&](App& holder, App& other) {
    other.chmod(other.at("d/f0").inode, 0600);
    hold(holder);
    holder.uid = 1000;
    EXPECT_EQ(all_xattrs(holder, "d/f0"), (Values{{"user.a", ""}}));
  });
}

TEST_P(CachedXattrsTest, AnEarlierBrickIsAskedForTheList) {
  share("replica3", [&](App& holder, App& other) {
    for (std::size_t brick = 0; brick < 3; ++brick)
      tap(holder, brick).on_reply = [](std::string_view, Dict& xdata) {
        if (xdata.contains(delegation::xattrs_key)) xdata.set_int(delegation::xattrs_key, 1);
      };
    set_xattr(other, other.at("d/f1"), "trusted.x", "secret");
    hold(holder);
    const Requests requests = requests_of(holder, [&] {
      EXPECT_EQ(all_xattrs(holder, "d/f1"), (Values{{"trusted.x", "secret"}}));
      EXPECT_EQ(all_xattrs(holder, "d/f2"), Values{});
    });
    EXPECT_EQ(requests.of("getxattr"), 2u);
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
