#pragma once

#include <fstream>

#include "tests/unit/xlators/cluster/common/loss_scenarios.h"

namespace ashlar {

/// A client dies in the middle of an unlink, which only `reached` has heard of, while another client has the file
/// open. It stays, and every brick gets all that is written to it, before heal and after it.
inline void lose_a_name_of_an_open_file(SimGroup& group, std::size_t reached) {
  SCOPED_TRACE("unlinked on brick " + std::to_string(reached));
  auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(1s);
  make_file(client, "f", "old.");
  const FdPtr fd = open_file(client, "f");
  ASSERT_TRUE(fd);
  GroupTest::settle();

  auto dying = group.start_client();
  GroupClient remover(*dying, 2);
  this_fiber::sleep_for(1s);
  const Loc victim = named(remover, "f");
  bool is_dead = false;
  for (std::size_t brick = 0; brick < group.size(); ++brick) {
    SimGroup::gate(*dying, brick).before = [&, brick](std::string_view fop) {
      is_dead = is_dead || fop == "unlink";
      return is_dead && (brick != reached || fop != "unlink") ? Errno::notconn : Errno::ok;
    };
  }
  std::ignore = remover.send(Unlink{.loc = victim});  // a client that has died gets no reply
  for (std::size_t brick = 0; brick < group.size(); ++brick)
    EXPECT_EQ(std::filesystem::exists(group.path(brick) + "/f"), brick != reached);
  dying->stop();

  ASSERT_TRUE(client.write(fd, 4, "mid."));
  heal_all(group);
  EXPECT_TRUE(std::filesystem::exists(group.path(reached) + "/f"));
  ASSERT_TRUE(client.write(fd, 8, "new."));
  GroupTest::settle();
  for (std::size_t brick = 0; brick < group.size(); ++brick)
    EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << "brick " << brick;
  if (!group.is_dispersed()) {
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      std::ifstream in(group.path(brick) + "/f");
      EXPECT_EQ(std::string(std::istreambuf_iterator<char>(in), {}), "old.mid.new.") << brick;
    }
  }
  for (std::size_t down = 0; down < group.size(); ++down) {
    group.stop(down);
    auto other = group.start_client();
    GroupClient witness(*other, 3);
    this_fiber::sleep_for(1s);
    EXPECT_EQ(outcome_of(witness.content("f")), "old.mid.new.") << "without brick " << down;
    other->stop();
    group.start(down);
    GroupTest::settle();
  }
  graph->stop();
}

/// Distribute looks elsewhere for a file that is gone, and not for one that may be there. `away`: a brick that is
/// down, if there is one of that number.
inline void change_a_file_that_is_gone(SimGroup& group, std::size_t away) {
  SCOPED_TRACE("without brick " + std::to_string(away));
  auto graph = group.start_client(), other = group.start_client();
  GroupClient client(*graph, 1), remover(*other, 2);
  this_fiber::sleep_for(1s);
  make_file(client, "f", "text");
  const InodePtr inode = client.inode(client.lookup("f")->stat);
  GroupTest::settle();
  if (away < group.size()) group.stop(away);
  this_fiber::sleep_for(1s);
  ASSERT_TRUE(remover.send(Unlink{.loc = named(remover, "f")}));
  Setattr chmod{.loc = Loc::of(inode), .valid = setattr_valid::mode};
  for (int i = 0; i < 3; ++i) {
    if (i == 2 && away < group.size()) {
      group.start(away);  // it still has the file
      GroupTest::settle();
    }
    const auto read = client.read(Fd::anonymous(inode, O_RDWR));
    EXPECT_TRUE(!read && (read.error() == Errno::noent || read.error() == Errno::stale))
        << (read ? *read : describe(read.error()));
    const auto written = client.write(Fd::anonymous(inode, O_RDWR), 0, "more");
    const auto truncated = client.send(Truncate{.loc = Loc::of(inode), .offset = 1});
    const auto changed = client.send(chmod);
    ASSERT_FALSE(written || truncated || changed);
    for (const Error& error : {written.error(), truncated.error(), changed.error()}) {
      EXPECT_TRUE(error == Errno::noent || error == Errno::stale) << describe(error);
    }
  }
  graph->stop();
  other->stop();
}

/// While one of three bricks is away, a rename that replaces a file reaches only one of the others.
/// That brick then fails, and a client writes to the file, which the other two still have.
inline void write_to_the_target_of_an_interrupted_rename(SimGroup& group, std::size_t away,
                                                         std::size_t reached) {
  SCOPED_TRACE(fmt::format("brick {} away, {} reached", away, reached));
  auto dying = group.start_client();
  GroupClient renamer(*dying, 1);
  this_fiber::sleep_for(1s);
  make_file(renamer, "f", "renamed.");
  make_file(renamer, "g", "old.");
  this_fiber::sleep_for(3s);
  group.stop(away);
  SimGroup::gate(*dying, 3 - away - reached).before = [](std::string_view fop) {
    return fop == "rename" ? Errno::notconn : Errno::ok;
  };
  EXPECT_FALSE(renamer.send(Rename{.from = named(renamer, "f"), .to = named(renamer, "g")}));
  EXPECT_FALSE(std::filesystem::exists(group.path(reached) + "/f"));
  dying->stop();
  group.stop(reached);
  group.start(away);

  auto graph = group.start_client();
  GroupClient client(*graph, 2);
  this_fiber::sleep_for(15s);
  const FdPtr fd = open_file(client, "g");
  EXPECT_TRUE(fd && client.write(fd, 4, "new.") && client.send(Fsync{.fd = fd}));
  this_fiber::sleep_for(3s);
  group.start(reached);
  GroupTest::settle();
  heal_all(group);
  EXPECT_EQ(outcome_of(client.content("g")), "old.new.");
  EXPECT_EQ(outcome_of(client.content("f")), "renamed.");
  graph->stop();
}

}  // namespace ashlar
