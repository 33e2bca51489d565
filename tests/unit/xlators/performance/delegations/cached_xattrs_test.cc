// The xattrs that the cache returns with lookups and listings.
#include <map>
#include <string>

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

}  // namespace
}  // namespace ashlar::delegation_test
