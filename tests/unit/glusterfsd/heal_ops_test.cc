// What a self-heal daemon tells of its bricks' indices.
#include "glusterfsd/admin/heal_ops.h"

#include <nlohmann/json.hpp>

#include "glusterfsd/admin/lost_brick.h"
#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

using Json = nlohmann::json;

const Gfid index_gfid = Gfid::reserved(40);
const Gfid file_gfid = *Gfid::parse("610065f6-ebde-4d5c-b9e4-a53e03de0f5f");
const Gfid split_gfid = *Gfid::parse("91d3bc57-ef25-48b9-915d-d9246c7c6707");
const Gfid gone_gfid = *Gfid::parse("5cde2dfa-660a-43f9-baec-42463270caad");

/// A daemon's graph of one group with two bricks, all of them scripted.
class HealOps : public testing::Test {
 protected:
  void with_graph(const char* group_type, const std::function<void()>& body) {
    static const std::vector<XlatorModule> modules = [] {
      std::vector<XlatorModule> made;
      for (const char* type : {"test/top", "test/leaf", "cluster/replicate", "cluster/distribute"})
        made.push_back({xlator_abi_hash(), type, &XlatorFactory<FakeChild>::make,
                        &XlatorFactory<FakeChild>::options});
      return made;
    }();
    XlatorLoader loader("");
    for (const XlatorModule& module : modules) loader.add(module);
    lane_.spawn([&] {
      auto built = Graph::build({{"v-client-0", "test/leaf", {}, {}},
                                 {"v-client-1", "test/leaf", {}, {}},
                                 {"v-replicate-0", group_type, {}, {"v-client-0", "v-client-1"}},
                                 {"v", "test/top", {}, {"v-replicate-0"}}},
                                loader, lane_, 0, 1024);
      ASSERT_TRUE(built) << describe(built.error());
      graph_ = std::move(*built);
      ASSERT_TRUE(graph_->start());
      body();
      graph_->stop();
      graph_.reset();
    });
    lane_.run();
  }
  FakeChild& fake(const char* name) { return static_cast<FakeChild&>(*graph_->find(name)); }

  /// A brick whose pending index names these objects, beside the index's own base file.
  void script_brick(const char* name, const std::vector<Gfid>& named) {
    FakeChild& leaf = fake(name);
    leaf.on<Lookup>([](Call&, Lookup&) { return Lookup::Reply{}; });
    leaf.on<Getxattr>([count = named.size()](Call& call, Getxattr& op) -> Result<DictReply> {
      EXPECT_EQ(call.pid, pids::heal_info);
      DictReply reply;
      if (op.name_ == "glusterfs.xattrop_index_gfid") {
        reply.dict.set_bytes(DictKey(op.name_),
                             std::string(index_gfid.bytes.begin(), index_gfid.bytes.end()));
      } else if (op.name_ == "glusterfs.xattrop_index_count") {
        reply.dict.set_uint(DictKey(op.name_), count);
      } else if (op.name_ == "glusterfs.gfidtopath" && op.loc.gfid() == file_gfid) {
        reply.dict.set_text(DictKey(op.name_), "/d/f");
      } else {
        return fail(Errno::nodata, "brick");
      }
      return reply;
    });
    leaf.on<Opendir>([](Call&, Opendir& op) {
      EXPECT_EQ(op.loc.gfid(), index_gfid);
      return Opendir::Reply{.fd = FdPtr(new Fd(op.loc.inode, 0))};
    });
    leaf.on<Readdir>([named](Call&, Readdir& op) {
      Readdir::Reply reply;
      const auto at = static_cast<std::size_t>(op.offset);
      if (at == 0) reply.entries.push_back({.d_off = 1, .name = "xattrop-1f2e"});
      if (at > 0 && at <= named.size())  // one a time: the reader has to come again
        reply.entries.push_back({.d_off = at + 1, .name = named[at - 1].text()});
      return reply;
    });
  }
  void script_group() {
    fake("v-replicate-0").on<Getxattr>([](Call&, Getxattr& op) -> Result<DictReply> {
      EXPECT_EQ(op.name_, "glusterfs.heal-info");
      DictReply reply;
      if (op.loc.gfid() == gone_gfid) return fail(Errno::noent, "group");
      const char* state = op.loc.gfid() == split_gfid  ? "split-brain-pending"
                          : op.loc.gfid() == file_gfid ? "heal"
                                                       : "no-heal";
      reply.dict.set_text(DictKey("heal-info"), state);
      return reply;
    });
  }

  SimLane lane_{1};
  std::unique_ptr<Graph> graph_;
};

TEST_F(HealOps, ABrickIsLostOnlyIfItIsUnreachable) {
  with_graph("cluster/replicate", [&] {
    script_brick("v-client-0", {});
    fake("v-client-1").on<Lookup>([](Call&, Lookup&) -> Result<Lookup::Reply> {
      return fail(Errno::notconn, "leaf");
    });
    const auto is_lost = [&](const char* leaf) {
      return check_lost_brick(*graph_, {{"leaf", leaf}}).value().at("is_replaceable");
    };
    EXPECT_EQ(is_lost("v-client-0"), false);
    EXPECT_EQ(is_lost("v-client-1"), true);
  });
}

TEST_F(HealOps, InfoNamesWhatHasToBeHealed) {
  with_graph("cluster/replicate", [&] {
    script_brick("v-client-0", {file_gfid, split_gfid, gone_gfid, Gfid::reserved(50), file_gfid});
    fake("v-client-1").on<Lookup>([](Call&, Lookup&) -> Result<Lookup::Reply> {
      return fail(Errno::notconn, "leaf");
    });
    script_group();
    const Result<Json> answer = answer_heal_question(*graph_, {{"action", "heal"}, {"op", 3}});
    ASSERT_TRUE(answer) << describe(answer.error());
    const Json& bricks = (*answer)["groups"][0];
    ASSERT_EQ(bricks.size(), 2u);
    EXPECT_EQ(bricks[0]["entries"],
              Json({{{"gfid", file_gfid.text()}, {"path", "/d/f"}, {"state", "heal"}},
                    {{"gfid", split_gfid.text()},
                     {"path", "<gfid:" + split_gfid.text() + ">"},
                     {"state", "split-brain"}}}));
    EXPECT_EQ(bricks[1], Json({{"status", "Brick is not connected"}}));
  });
}

TEST_F(HealOps, ASummaryCountsALargeBacklogAndInspectsEachEntryOnce) {
  with_graph("cluster/replicate", [&] {
    constexpr int backlog = 51'000;
    std::vector<Gfid> named(backlog);
    for (Gfid& gfid : named) gfid = lane_.new_gfid();
    script_brick("v-client-0", named);
    script_brick("v-client-1", {named[0], named[1]});
    int inspections = 0;
    fake("v-replicate-0").on<Getxattr>([&](Call&, Getxattr& op) {
      ++inspections;
      DictReply reply;
      reply.dict.set_text(DictKey("heal-info"), op.loc.gfid() == named[0] ? "split-brain" : "heal");
      return reply;
    });
    const Result<Json> answer = answer_heal_question(*graph_, {{"op", 3}, {"list", "none"}});
    ASSERT_TRUE(answer);
    const Json& bricks = (*answer)["groups"][0];
    EXPECT_EQ(bricks[0]["counts"], Json({{"heal", backlog - 1}, {"split-brain", 1}}));
    EXPECT_EQ(bricks[1]["counts"], Json({{"heal", 1}, {"split-brain", 1}}));
    EXPECT_EQ(bricks[0]["entries"], Json::array());
    EXPECT_EQ(inspections, backlog);
  });
}

TEST_F(HealOps, CountsAreThoseOfTheIndex) {
  with_graph("cluster/replicate", [&] {
    script_brick("v-client-0", {file_gfid, split_gfid});
    fake("v-client-1").on<Getxattr>([](Call&, Getxattr&) -> Result<DictReply> {
      return fail(Errno::notconn, "leaf");
    });
    const Result<Json> answer = answer_heal_question(*graph_, {{"action", "heal"}, {"op", 8}});
    ASSERT_TRUE(answer);
    EXPECT_EQ((*answer)["groups"][0],
              Json({{{"count", 2}}, {{"status", "Brick is not connected"}}}));
  });
}

TEST_F(HealOps, AHealIsLaunchedInEachGroup) {
  with_graph("cluster/replicate", [&] {
    std::vector<std::string> launched;
    fake("v-replicate-0").on<Getxattr>([&](Call&, Getxattr& op) -> Result<DictReply> {
      EXPECT_TRUE(op.loc.gfid().is_root());
      launched.push_back(op.name_);
      return DictReply{};
    });
    script_brick("v-client-0", {});
    script_brick("v-client-1", {});
    EXPECT_TRUE(answer_heal_question(*graph_, {{"action", "heal"}, {"op", 1}}));
    EXPECT_TRUE(answer_heal_question(*graph_, {{"action", "heal"}, {"op", 2}}));
    // What can be healed without a brick is healed; but who asks hears that it is down.
    fake("v-client-1").on<Getxattr>([](Call&, Getxattr&) -> Result<DictReply> {
      return fail(Errno::notconn, "leaf");
    });
    const Result<Json> answer = answer_heal_question(*graph_, {{"action", "heal"}, {"op", 1}});
    ASSERT_FALSE(answer);
    EXPECT_EQ(answer.error().code, Errno::notconn);
    EXPECT_EQ(launched,
              (std::vector<std::string>{"ashlar.heal.launch-index", "ashlar.heal.launch-full",
                                        "ashlar.heal.launch-index"}));
  });
}

TEST_F(HealOps, WhatItDoesNotKnowIsRefused) {
  with_graph("cluster/replicate", [&] {
    const Result<Json> answer = answer_heal_question(*graph_, {{"action", "heal"}, {"op", 4}});
    ASSERT_FALSE(answer);
    EXPECT_EQ(answer.error().code, Errno::opnotsupp);
  });
  with_graph("cluster/distribute", [&] {
    const Result<Json> answer = answer_heal_question(*graph_, {{"action", "heal"}, {"op", 3}});
    ASSERT_FALSE(answer);
    EXPECT_NE(answer.error().detail.find("cluster/distribute"), std::string::npos);
  });
}

}  // namespace
}  // namespace ashlar
