#include "protocol/fops/effects.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

namespace ashlar {
namespace {

/// Each request is about object 20 or the name "name". A second object is 21 or "other".
class EffectsTest : public testing::Test {
 public:
  template <class F>
  F request() {
    F op;
    if constexpr (FdFop<F>) op.fd = Fd::anonymous(first, O_RDWR);
    if constexpr (LocFop<F>) op.loc = Loc::of(inodes.root(), "name", first);
    if constexpr (AnyOf<F, Rename, Link>) {
      op.from = Loc::of(inodes.root(), "name", first);
      op.to = Loc::of(inodes.root(), "other");
    }
    if constexpr (std::same_as<F, CopyFileRange>) {
      op.from = Fd::anonymous(first, O_RDONLY);
      op.to = Fd::anonymous(second, O_RDWR);
      op.off_out = 300;
    }
    if constexpr (requires { op.offset; }) op.offset = 100;
    if constexpr (requires { op.size; }) op.size = 5;
    if constexpr (requires { op.data; }) op.data = Payload(IoBuf::copy_of("bytes"));
    if constexpr (requires { op.dict; }) op.dict.set_bytes(DictKey("user.x"), std::string(8, '\1'));
    return op;
  }

  static std::string text_of(const Effects& effects) {
    std::string text;
    if (effects.object) text += " " + std::to_string(effects.object->gfid().bytes[15]);
    if (effects.fd) text += " fd";
    if (const auto& data = effects.data) {
      const bool is_open = data->end == Effects::Range::to_end;
      text += " " + std::to_string(data->begin) + "-" + (is_open ? "" : std::to_string(data->end));
    }
    if (effects.attributes) text += " attributes";
    if (effects.xattrs) text += " xattrs";
    if (effects.rolls_back) text += " rollback";
    if (effects.removed) text += " -" + effects.removed->name;
    if (effects.added) text += " +" + effects.added->name;
    if (effects.is_deletion) text += " deletion";
    return text.empty() ? text : text.substr(1);
  }

  InodeTable inodes{100};
  InodePtr first = inodes.intern(Gfid::reserved(20), S_IFREG);
  InodePtr second = inodes.intern(Gfid::reserved(21), S_IFREG);
};

TEST_F(EffectsTest, EveryFopHasItsRow) {
  const std::map<std::string_view, std::string_view> rows = {
      {"access", ""},
      {"copy_file_range", "21 fd 300-305"},
      {"create", "+name"},
      {"discard", "20 fd 100-105"},
      {"entrylk", ""},
      {"fallocate", "20 fd 100-105"},
      {"fentrylk", ""},
      {"fgetxattr", ""},
      {"finodelk", ""},
      {"flush", ""},
      {"fremovexattr", "20 fd xattrs"},
      {"fsetattr", "20 fd attributes"},
      {"fsetxattr", "20 fd xattrs"},
      {"fstat", ""},
      {"fsync", ""},
      {"fsyncdir", ""},
      {"ftruncate", "20 fd 100-"},
      {"fxattrop", "20 fd xattrs"},
      {"getactivelk", ""},
      {"getxattr", ""},
      {"icreate", ""},
      {"inodelk", ""},
      {"ipc", ""},
      {"lease", ""},
      {"link", "+other"},
      {"lk", ""},
      {"lookup", ""},
      {"mkdir", "+name"},
      {"mknod", "+name"},
      {"namelink", "+name"},
      {"open", "20"},
      {"opendir", ""},
      {"put", "+name"},
      {"rchecksum", ""},
      {"read", ""},
      {"readdir", ""},
      {"readdirp", ""},
      {"readlink", ""},
      {"removexattr", "20 xattrs"},
      {"rename", "-name +other"},
      {"rmdir", "-name deletion"},
      {"seek", ""},
      {"setactivelk", ""},
      {"setattr", "20 attributes"},
      {"setxattr", "20 xattrs"},
      {"stat", ""},
      {"statfs", ""},
      {"symlink", "+name"},
      {"truncate", "20 100-"},
      {"unlink", "-name deletion"},
      {"write", "20 fd 100-105"},
      {"xattrop", "20 xattrs"},
      {"zerofill", "20 fd 100-105"},
  };
  const auto expect = [&](std::string_view name, const Effects& effects, bool changes) {
    ASSERT_TRUE(rows.contains(name)) << "add a row for " << name;
    EXPECT_EQ(text_of(effects), rows.at(name)) << name;
    EXPECT_EQ(changes, !rows.at(name).empty() && name != "open") << name;
  };
  [&]<class... F>(FopList<F...>) {
    (expect(F::name, effects_of(request<F>()), is_change(request<F>())), ...);
  }(AllFops{});
  EXPECT_EQ(rows.size(), AllFops::size);
}

TEST_F(EffectsTest, SomeRangesReachTheEndOfTheFile) {
  auto open = request<Open>();
  open.flags = O_TRUNC;
  EXPECT_EQ(text_of(effects_of(open)), "20 0-");
  auto append = request<Write>();
  append.flag = O_APPEND;
  EXPECT_EQ(text_of(effects_of(append)), "20 fd 100-");
  auto several = request<Write>();
  several.xdata.set_bytes(write_ranges::list, "");
  EXPECT_EQ(text_of(effects_of(several)), "20 fd 100-");
  auto collapse = request<Fallocate>();
  collapse.flags = FALLOC_FL_COLLAPSE_RANGE;
  EXPECT_EQ(text_of(effects_of(collapse)), "20 fd 100-");
  auto overflowing = request<Discard>();
  overflowing.size = Effects::Range::to_end - 1;
  EXPECT_EQ(text_of(effects_of(overflowing)), "20 fd 100-");
}

TEST_F(EffectsTest, AnXattropWithZerosOnlyReadsUnlessItOverwrites) {
  using enum XattropFlags;
  auto op = request<Xattrop>();
  op.dict.set_bytes(DictKey("user.x"), std::string(16, '\0'));
  for (const XattropFlags type : {add32, add64, or_, add32_with_default, add64_with_default}) {
    op.flags = type;
    EXPECT_FALSE(is_change(op)) << static_cast<int>(type);
  }
  for (const XattropFlags type : {get_and_set, and_}) {
    op.flags = type;
    EXPECT_TRUE(is_change(op)) << static_cast<int>(type);
  }
}

TEST_F(EffectsTest, ARollbackIsNoChangeByItself) {
  Xattrop op{.loc = Loc::of(first)};
  op.xdata.set_int(disperse_keys::roll_back, 1);
  EXPECT_EQ(text_of(effects_of(op)), "20 rollback");
  EXPECT_FALSE(is_change(op));
  auto undo = request<Setxattr>();
  undo.dict.set_int(disperse_keys::undo_last_write, 1);
  EXPECT_EQ(text_of(effects_of(undo)), "20 xattrs rollback");
}

TEST_F(EffectsTest, ARenameIntoTheRecycleBinIsADeletion) {
  auto op = request<Rename>();
  op.xdata.set_int(recycle::keep_key, 1);
  EXPECT_EQ(text_of(effects_of(op)), "-name +other");
  Gfid bin;
  std::ranges::copy(recycle::gfid_prefix, bin.bytes.begin());
  op.to.parent = inodes.intern(bin, S_IFDIR);
  EXPECT_EQ(text_of(effects_of(op)), "-name +other deletion");
  op.xdata = {};
  EXPECT_EQ(text_of(effects_of(op)), "-name +other");
}

TEST_F(EffectsTest, ARequestByNameDoesNotChangeTheParent) {
  EXPECT_EQ(text_of(effects_of(Truncate{.loc = Loc::of(inodes.root(), "name")})), "0-");
}

}  // namespace
}  // namespace ashlar
