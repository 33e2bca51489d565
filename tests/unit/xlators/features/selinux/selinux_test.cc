#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

constexpr KeyName label{"security.selinux"};
constexpr KeyName stored{"trusted.glusterfs.selinux"};

class SelinuxTest : public XlatorTest {
 public:
  Result<DictReply> get() {
    Call call;
    return send(call, Getxattr{.name_ = std::string(label.text)});
  }
};

TEST_F(SelinuxTest, StoresTheLabelUnderTheTrustedName) {
  with(built_module("features/selinux"), {}, [&] {
    child->on<Setxattr>([](Call&, Setxattr& op) -> Result<XdataReply> {
      EXPECT_FALSE(op.dict.contains(label));
      EXPECT_EQ(op.dict.get_bytes(stored), "ctx");
      EXPECT_EQ(op.dict.get_bytes("user.a"), "1");
      return XdataReply{};
    });
    Dict dict;
    dict.set_bytes(label, "ctx");
    dict.set_bytes(DictKey("user.a"), "1");
    Call call;
    EXPECT_TRUE(send(call, Setxattr{.dict = dict}));
  });
}

TEST_F(SelinuxTest, GivesTheLabelBackUnderItsOwnName) {
  with(built_module("features/selinux"), {}, [&] {
    child->on<Getxattr>([](Call&, Getxattr& op) -> Result<DictReply> {
      EXPECT_EQ(op.name_, stored.text);
      DictReply reply;
      reply.dict.set_bytes(stored, "ctx");
      return reply;
    });
    auto reply = get();
    ASSERT_TRUE(reply);
    EXPECT_EQ(reply->dict.get_bytes(label), "ctx");
    EXPECT_FALSE(reply->dict.contains(stored));
  });
}

TEST_F(SelinuxTest, RemovesTheStoredLabelAndNotTheBricksOwn) {
  with(built_module("features/selinux"), {}, [&] {
    std::vector<std::string> removed;
    const auto record = [&](Call&, auto& op) -> Result<XdataReply> {
      if (!op.name_.empty()) removed.push_back(op.name_);
      for (const auto& [key, value] : op.xdata) removed.emplace_back(key.text());
      return XdataReply{};
    };
    child->on<Removexattr>(record);
    child->on<Fremovexattr>(record);
    Call call;
    Removexattr bulk;
    bulk.xdata.set_bytes(label, "");
    EXPECT_TRUE(send(call, bulk));
    EXPECT_TRUE(send(call, Removexattr{.name_ = std::string(label.text)}));
    EXPECT_TRUE(send(call, Fremovexattr{.name_ = std::string(label.text)}));
    EXPECT_TRUE(send(call, Removexattr{.name_ = "user.a"}));
    const std::string name(stored.text);
    EXPECT_EQ(removed, (std::vector<std::string>{name, name, name, "user.a"}));
  });
}

TEST_F(SelinuxTest, PassesTheChildsErrorUp) {
  with(built_module("features/selinux"), {}, [&] {
    child->on<Getxattr>([](Call&, Getxattr&) -> Result<DictReply> { return fail(Errno::nodata); });
    EXPECT_EQ(get().error(), Errno::nodata);
  });
}

TEST_F(SelinuxTest, RenamesNothingWhileOff) {
  with(built_module("features/selinux"), {{"selinux", "off"}}, [&] {
    child->on<Getxattr>([](Call&, Getxattr& op) -> Result<DictReply> {
      EXPECT_EQ(op.name_, label.text);
      return DictReply{};
    });
    EXPECT_TRUE(get());
  });
}

}  // namespace
}  // namespace ashlar
