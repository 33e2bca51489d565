// The open of a delegated file with several links is deferred, although its attributes are not
// cached.
#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class LinkedFilesTest : public TappedVolumeTest {
 public:
  static constexpr std::size_t file_count = 10;

  /// Each file has a name in "d", which the holder has cached, and one in "links".
  void with_links(const std::string& layout, BodyRef<App&, App&> body) {
    run(layout, [&] {
      App other = mount("other", "off");
      const InodePtr links = fill(other, "links", 0);
      other.walk(fill(other, "d", file_count), [&](const Loc& loc, const Iatt&) {
        other.send(Link{.from = loc, .to = Loc::of(links, loc.name)});
      });
      this_fiber::sleep_for(5s);
      App holder = mount("holder");
      holder.names("d");
      body(holder, other);
    });
  }
};

// The kernel has the data of a file that is read again, and so only looks it up and opens it.
TEST_F(LinkedFilesTest, ReadingATreeAgainTakesOneLookupOnEachReplica) {
  with_links("2x3", [&](App& holder, App&) {
    const InodePtr directory = holder.at("d").inode;
    const auto open_all = [&] {
      for (std::size_t i = 0; i < file_count; ++i) {
        const Iatt file =
            holder.send(Lookup{.loc = Loc::of(directory, fmt::format("f{}", i))}).stat;
        EXPECT_EQ(file.nlink, 2U);
        holder.send(Flush{.fd = holder.send(Open{.loc = Loc::of(holder.inode(file))}).fd});
      }
    };
    open_all();
    const Requests sent = requests_of(holder, open_all);
    EXPECT_EQ(sent.of("open"), 0U);
    EXPECT_LE(sent.total(), 4 * file_count) << sent.text();
  });
}

TEST_F(LinkedFilesTest, AChangeThroughTheOtherNameDecidesTheNextOpen) {
  with_links("replica3", [&](App& holder, App& other) {
    for (App* changer : {&other, &holder}) {
      const std::string name = changer == &other ? "/f0" : "/f1";
      this_fiber::sleep_for(1min);
      holder.names("d");
      const Open open{.loc = holder.at("d" + name)};
      holder.uid = 1000;
      EXPECT_EQ(requests_of(holder, [&] { holder.send(open); }).of("open"), 0U);
      holder.uid = 0;
      changer->chmod(changer->at("links" + name).inode, 0600);
      holder.uid = 1000;
      const Result<Open::Reply> refused = holder.attempt(open);
      EXPECT_TRUE(!refused && refused.error() == Errno::acces);
      holder.uid = 0;
    }
  });
}

TEST_F(LinkedFilesTest, AnOpenFileOutlivesAllItsNames) {
  with_links("2x3", [&](App& holder, App& other) {
    use_fast_network();  // a deferred open is sent after a second in any case
    for (App* remover : {&other, &holder}) {
      const std::string name = remover == &other ? "/f0" : "/f1";
      this_fiber::sleep_for(1min);
      holder.names("d");
      const FdPtr fd = holder.send(Open{.loc = holder.at("d" + name)}).fd;
      remover->send(Unlink{.loc = remover->name("links" + name)});
      EXPECT_EQ(holder.send(Fstat{.fd = fd}).stat.nlink, 1U);
      remover->send(Unlink{.loc = remover->name("d" + name)});
      EXPECT_EQ(holder.read(fd), "x");
    }
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
