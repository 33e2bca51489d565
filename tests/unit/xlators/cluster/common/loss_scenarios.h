#pragma once

#include <sys/stat.h>

#include <functional>

#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

// A brick is lost at every point of a change's way: what clients do meanwhile, and what must be true
// afterwards for every other client, whichever brick fails next.
namespace ashlar {

using namespace std::chrono_literals;

/// What the client does, what must then be true if it succeeded, and what may be true if not.
struct Scenario {
  const char* name;
  /// Made in peace.
  std::function<void(GroupClient&)> prepare;
  /// While a brick is lost. True: it was answered with success.
  std::function<bool(GroupClient&)> act;
  /// Looked at through a client that did not take part. `was_answered`: of act.
  std::function<void(GroupClient&, bool was_answered)> check;
};

inline std::string outcome_of(const Result<std::string>& content) {
  return content ? *content : "error: " + std::string(describe(content.error().code));
}

/// One of two states; the second, when it was answered.
inline void expect_content(GroupClient& client, const std::string& name,
                           const std::string& old_content, const std::string& new_content,
                           bool was_answered) {
  const std::string found = outcome_of(client.content(name));
  if (was_answered) {
    EXPECT_EQ(found, new_content) << name;
  } else {
    EXPECT_TRUE(found == new_content || found == old_content) << name << ": " << found;
  }
}

inline void expect_name(GroupClient& client, const std::string& name, bool is_due,
                        bool was_answered) {
  const auto found = client.lookup(name);
  if (found && was_answered) {
    EXPECT_TRUE(is_due) << name << " is there";
  } else if (!found && was_answered) {
    EXPECT_FALSE(is_due) << name << ": " << describe(found.error());
  }
  if (!found) {
    EXPECT_EQ(found.error().code, Errno::noent) << name;
  }
}

/// What outcome_of tells when there is no such name.
inline const std::string absent = "error: No such file or directory";

inline Loc named(GroupClient& client, const std::string& name) {
  Loc loc = Loc::of(client.root(), name);
  if (const auto found = client.lookup(name)) loc.inode = client.inode(found->stat);
  return loc;
}

inline std::vector<Scenario> scenarios() {
  return {
      {"Write", [](GroupClient& c) { make_file(c, "f", "old."); },
       [](GroupClient& c) {
         const FdPtr fd = open_file(c, "f");
         return fd && c.write(fd, 0, "new.");
       },
       [](GroupClient& c, bool done) { expect_content(c, "f", "old.", "new.", done); }},
      {"WriteTwice", [](GroupClient& c) { make_file(c, "f", "old.old."); },
       [](GroupClient& c) {
         const FdPtr fd = open_file(c, "f");
         return fd && c.write(fd, 0, "new.") && c.write(fd, 4, "new.");
       },
       [](GroupClient& c, bool done) {
         const std::string found = outcome_of(c.content("f"));
         if (done) {
           EXPECT_EQ(found, "new.new.");
         } else {
           EXPECT_TRUE(found.size() == 8 && !found.starts_with("error")) << found;
         }
       }},
      {"Create", [](GroupClient&) {}, [](GroupClient& c) { return c.create("made").has_value(); },
       [](GroupClient& c, bool done) { expect_content(c, "made", absent, "", done); }},
      {"CreateAndWrite", [](GroupClient&) {},
       [](GroupClient& c) {
         const auto made = c.create("made");
         return made && c.write(made->fd, 0, "text");
       },
       [](GroupClient& c, bool done) {
         const std::string found = outcome_of(c.content("made"));
         if (done) {
           EXPECT_EQ(found, "text");
         } else {
           EXPECT_TRUE(found == "text" || found.empty() || found == absent) << found;
         }
       }},
      {"Unlink", [](GroupClient& c) { make_file(c, "f", "old."); },
       [](GroupClient& c) { return c.send(Unlink{.loc = named(c, "f")}).has_value(); },
       [](GroupClient& c, bool done) { expect_name(c, "f", false, done); }},
      {"Mkdir", [](GroupClient&) {},
       [](GroupClient& c) { return c.mkdir(c.root(), "d").has_value(); },
       [](GroupClient& c, bool done) { expect_name(c, "d", true, done); }},
      {"Rmdir", [](GroupClient& c) { ASSERT_TRUE(c.mkdir(c.root(), "d")); },
       [](GroupClient& c) { return c.send(Rmdir{.loc = named(c, "d")}).has_value(); },
       [](GroupClient& c, bool done) { expect_name(c, "d", false, done); }},
      {"Rename", [](GroupClient& c) { make_file(c, "f", "text"); },
       [](GroupClient& c) {
         return c.send(Rename{.from = named(c, "f"), .to = Loc::of(c.root(), "g")}).has_value();
       },
       [](GroupClient& c, bool done) {
         expect_name(c, "f", false, done);
         expect_content(c, "g", absent, "text", done);
       }},
      {"RenameElsewhere",
       [](GroupClient& c) {
         make_file(c, "f", "text");
         ASSERT_TRUE(c.mkdir(c.root(), "d"));
       },
       [](GroupClient& c) {
         const Loc directory = named(c, "d");
         return directory.inode &&
                c.send(Rename{.from = named(c, "f"), .to = Loc::of(directory.inode, "g")});
       },
       [](GroupClient& c, bool done) {
         expect_name(c, "f", false, done);
         if (done) {
           EXPECT_EQ(outcome_of(c.content(named(c, "d").inode, "g")), "text");
         }
       }},
      {"Setattr", [](GroupClient& c) { make_file(c, "f", ""); },
       [](GroupClient& c) {
         Setattr op{.loc = named(c, "f"), .valid = setattr_valid::mode};
         op.stbuf.mode = 0600;
         return op.loc.inode && c.send(op);
       },
       [](GroupClient& c, bool done) {
         const auto found = c.lookup("f");
         ASSERT_TRUE(found);
         const std::uint32_t mode = found->stat.mode & 07777;
         EXPECT_TRUE(mode == 0600 || (!done && mode == 0644)) << std::oct << mode;
       }},
      {"Setxattr", [](GroupClient& c) { make_file(c, "f", ""); },
       [](GroupClient& c) {
         Setxattr op{.loc = named(c, "f")};
         op.dict.set_bytes(DictKey("user.x"), "value");
         return op.loc.inode && c.send(op);
       },
       [](GroupClient& c, bool done) {
         const auto found = c.send(Getxattr{.loc = named(c, "f"), .name_ = "user.x"});
         if (done) {
           EXPECT_TRUE(found);
         }
       }},
      {"Truncate", [](GroupClient& c) { make_file(c, "f", "old.text"); },
       [](GroupClient& c) {
         const Loc loc = named(c, "f");
         return loc.inode && c.send(Truncate{.loc = loc, .offset = 3});
       },
       [](GroupClient& c, bool done) { expect_content(c, "f", "old.text", "old", done); }},
  };
}

/// How the brick is lost around one of its fops.
enum class Loss { before, after };

class FaultTest : public GroupTest {
 public:
  /// Loses `brick` at its `nth` fop of the act. True when the act made so many.
  static bool run(SimGroup& group, const Scenario& scenario, std::size_t brick, std::size_t nth,
                  Loss loss) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    scenario.prepare(client);
    this_fiber::sleep_for(3s);
    Gate& gate = SimGroup::gate(*graph, brick);
    const std::size_t start = gate.count;
    bool is_lost = false;
    auto lose = [&](std::string_view) {
      if (is_lost || gate.count - start != nth) return Errno::ok;
      is_lost = true;
      group.stop(brick);
      return loss == Loss::after ? Errno::notconn : Errno::ok;
    };
    (loss == Loss::before ? gate.before : gate.after) = lose;
    const bool was_answered = scenario.act(client);
    gate.before = gate.after = {};
    SCOPED_TRACE(std::string(scenario.name) + " brick " + std::to_string(brick) + " fop " +
                 std::to_string(nth) + (loss == Loss::before ? " before" : " after") +
                 (was_answered ? " answered" : " failed"));
    if (is_lost) {
      EXPECT_TRUE(was_answered) << "the loss of one brick is permitted";
    }
    end_of(group, *graph);
    check_with_each_down(group, scenario, was_answered, is_lost ? brick : group.size());
    graph->stop();
    return is_lost;
  }

  /// The client dies: its locks go, and what it would do later never happens.
  static void end_of(SimGroup& group, Graph& client) {
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      SimGroup::gate(client, brick).before = [](std::string_view) { return Errno::notconn; };
      group.network.cut(SimGroup::host(brick));
    }
  }

  static void look(SimGroup& group, const Scenario& scenario, bool was_answered) {
    auto graph = group.start_client();
    GroupClient witness(*graph, 2);
    this_fiber::sleep_for(1s);
    scenario.check(witness, was_answered);
    graph->stop();
  }

  /// All up, and each of the other bricks down in turn.
  static void check_with_each_down(SimGroup& group, const Scenario& scenario, bool was_answered,
                                   std::size_t lost) {
    if (lost < group.size()) group.start(lost);
    if (group.is_dispersed()) {
      // Here another loss is permitted only when the first one is healed.
      look(group, scenario, was_answered);
      heal_all(group);
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << "brick " << brick;
    }
    for (std::size_t down = 0; down <= group.size(); ++down) {
      if (down < group.size()) group.stop(down);
      SCOPED_TRACE("looked at with brick " + std::to_string(down) + " down");
      look(group, scenario, was_answered);
      if (down < group.size()) group.start(down);
    }
  }
};

}  // namespace ashlar
