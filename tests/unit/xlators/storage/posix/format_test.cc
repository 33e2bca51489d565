#include "core/call.h"
#include "tests/unit/xlators/storage/posix/posix_test.h"
#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/data/data.h"
#include "xlators/storage/posix/metadata/acl_text.h"
#include "xlators/storage/posix/metadata/mdata.h"
#include "xlators/storage/posix/metadata/xattrop.h"
#include "xlators/storage/posix/metadata/xattrs.h"

namespace ashlar::posix {
namespace {

std::string hex(std::string_view bytes) {
  std::string text;
  char two[3];
  for (const unsigned char byte : bytes) {
    std::snprintf(two, sizeof two, "%02x", byte);
    text += two;
  }
  return text;
}

TEST(PosixFormat, Gfid2PathKeysAreTheVectors) {
  const Gfid dir = *Gfid::parse("0d9a8f6e-7b3c-4c1e-9f00-1234567890ab");
  const Gfid other = *Gfid::parse("6f1ed002-ab55-91d3-6047-4a0b5b7a3b16");
  EXPECT_EQ(gfid2path(Gfid::root(), "a").key, "trusted.gfid2path.5a60200abdac90d9");
  EXPECT_EQ(gfid2path(Gfid::root(), "file1.txt").key, "trusted.gfid2path.09f66c25f9227c6a");
  EXPECT_EQ(gfid2path(dir, "dir-with-dash").key, "trusted.gfid2path.e8778902655a4f2b");
  EXPECT_EQ(gfid2path(other, std::string(255, 'x')).key, "trusted.gfid2path.383d6ae0633a27d1");
  EXPECT_EQ(gfid2path(Gfid::root(), "a").value, "00000000-0000-0000-0000-000000000001/a");
}

TEST(PosixFormat, HandleNamesAndTextsAreTheVectors) {
  const Gfid gfid = *Gfid::parse("6f1ed002-ab55-91d3-6047-4a0b5b7a3b16");
  EXPECT_STREQ(HandleName(gfid).c_str(), "1e/6f1ed002-ab55-91d3-6047-4a0b5b7a3b16");
  EXPECT_EQ(directory_handle_text(Gfid::root(), "d"),
            "../../00/00/00000000-0000-0000-0000-000000000001/d");
}

TEST(PosixFormat, HandleTextsAreCheckedWhole) {
  const std::string good = directory_handle_text(Gfid::root(), "d");
  const auto place = parse_directory_handle(good);
  ASSERT_TRUE(place);
  EXPECT_EQ(place->parent, Gfid::root());
  EXPECT_EQ(place->name, "d");
  for (std::size_t cut = 0; cut < good.size(); ++cut)
    EXPECT_FALSE(parse_directory_handle(good.substr(0, cut))) << cut;
  for (std::size_t at = 0; at + 1 < good.size(); ++at) {
    std::string bad = good;
    bad[at] = '?';
    if (at == 6 || at == 7 || at == 9 || at == 10) continue;  // hh/hh repeat the gfid's bytes
    EXPECT_FALSE(parse_directory_handle(bad)) << at;
  }
  EXPECT_FALSE(parse_directory_handle(good + "/e"));
  EXPECT_FALSE(parse_directory_handle("../../.."));
  EXPECT_FALSE(parse_directory_handle(good + std::string(512, 'x')));
}

TEST(PosixFormat, MdataIsTheVector) {
  const Mdata mdata{
      .ctime = {1700000000, 123456789}, .mtime = {1700000001, 5}, .atime = {1699999999, 0}};
  EXPECT_EQ(hex(mdata.encode()),
            "01"
            "0000000000000000"
            "000000006553f100"
            "00000000075bcd15"
            "000000006553f101"
            "0000000000000005"
            "000000006553f0ff"
            "0000000000000000");
  EXPECT_EQ(Mdata::decode(mdata.encode()), mdata);
  EXPECT_FALSE(Mdata::decode(mdata.encode().substr(1)));
  EXPECT_FALSE(Mdata::decode(std::string(57, '\2'))) << "version 2 does not exist";
}

TEST(PosixFormat, MdataOnlyMovesForward) {
  Mdata mdata = Mdata::all({100, 0});
  mdata.advance(time_flags::mtime | time_flags::ctime, {99, 0});
  EXPECT_EQ(mdata, Mdata::all({100, 0}));
  mdata.advance(time_flags::mtime, {100, 1});
  EXPECT_EQ(mdata.mtime, (FileTime{100, 1}));
  EXPECT_EQ(mdata.ctime, (FileTime{100, 0}));
}

TEST(PosixFormat, ChecksumsAreTheVectors) {
  std::vector<unsigned char> block(4096);
  for (std::size_t i = 0; i < block.size(); ++i)
    block[i] = static_cast<unsigned char>((i * 7 + 3) & 0xff);
  EXPECT_EQ(weak_checksum(block.data(), block.size()), 0x8a15f869u);
  EXPECT_EQ(hex(strong_checksum(block.data(), block.size(), false)),
            "d105289f5617c241f52a191c6b2fc809" + std::string(32, '0'));
  EXPECT_EQ(hex(strong_checksum(block.data(), block.size(), true)),
            "7486da8f1e13943fae21a0b043f1e99640d7d8ebafb25266478b5cddae1272b5");
}

TEST(Checksums, OfPieces) {
  std::vector<unsigned char> data(3 * 4096 + 1, 0);
  data[4096] = 'x';
  data[2 * 4096] = 'x';
  const std::string key(32, 'k');
  const std::string sums = piece_checksums(data, key);
  ASSERT_EQ(sums.size(), 4 * 16u);
  EXPECT_EQ(sums.substr(0, 16), std::string(16, '\0')) << "only zeros";
  EXPECT_NE(sums.substr(16, 16), std::string(16, '\0'));
  EXPECT_EQ(sums.substr(16, 16), sums.substr(32, 16));
  EXPECT_EQ(sums.substr(48), std::string(16, '\0')) << "the rest, shorter than a piece";
  EXPECT_NE(piece_checksums(data, std::string(32, 'l')).substr(16, 16), sums.substr(16, 16));
  EXPECT_EQ(piece_checksums(data, "short"), "");
}

TEST(PosixFormat, AclsRoundTripAsText) {
  const std::string text = "user::rw-,user:1000:r--,group::r-x,group:7:---,mask::rwx,other::--x";
  const auto disk = acl_from_text(text);
  ASSERT_TRUE(disk);
  EXPECT_EQ(disk->size(), 4u + 6 * 8);
  EXPECT_EQ(hex(disk->substr(0, 12)),
            "02000000"
            "01000600ffffffff");
  EXPECT_EQ(*acl_to_text(*disk), text);
  EXPECT_EQ(*acl_to_text(*acl_from_text("o:r,g::5\nu::rwx,u:9:x,m:7")),
            "user::rwx,user:9:--x,group::r-x,mask::rwx,other::r--");
}

TEST(PosixFormat, WrongAclsAreRefused) {
  for (const char* text : {"", ",", "user", "user:a:rwx", "user::rwxr", "user::q", "other:5:r",
                           "mask:1:r", "x::r", "user:99999999999:r"})
    EXPECT_FALSE(acl_from_text(text)) << text;
  EXPECT_FALSE(acl_to_text("abc"));
  EXPECT_FALSE(acl_to_text(std::string("\3\0\0\0", 4)));
  EXPECT_FALSE(acl_to_text(std::string("\2\0\0\0\7\0\0\0\0\0\0\0", 12))) << "tag 7";
}

TEST(PosixFormat, XattropAddsEachElement) {
  using enum XattropFlags;
  const std::string one("\0\0\0\1\xff\xff\xff\xff", 8);
  EXPECT_EQ(hex(xattrop_result(add32, one, one)), "00000002fffffffe");
  EXPECT_EQ(hex(xattrop_result(add64, one, one)), "00000003fffffffe");
  const std::string with_default("\0\0\0\1\0\0\0\1\0\0\0\5\0\0\0\5", 16);
  EXPECT_EQ(
      hex(xattrop_result(add32_with_default, std::string("\0\0\0\0\0\0\0\3", 8), with_default)),
      "0000000600000004");
}

TEST(PosixFormat, XattropChecksItsOperand) {
  using enum XattropFlags;
  EXPECT_EQ(*xattrop_value_bytes(add32_with_default, std::string(16, 'x')), 8u);
  EXPECT_EQ(*xattrop_value_bytes(get_and_set, "abc"), 3u);
  for (const auto type : {or_, and_, static_cast<XattropFlags>(99)})
    EXPECT_EQ(xattrop_value_bytes(type, std::string(8, 'x')).error().code, Errno::inval);
  EXPECT_FALSE(xattrop_value_bytes(add32, "abc"));
  EXPECT_FALSE(xattrop_value_bytes(add64, std::string(12, 'x')));
  EXPECT_FALSE(xattrop_value_bytes(add64_with_default, std::string(8, 'x')));
  EXPECT_FALSE(xattrop_value_bytes(add32, ""));
}

TEST(PosixFormat, NamesAreToldApart) {
  EXPECT_TRUE(is_georep("trusted.glusterfs.6f1ed002.xtime"));
  EXPECT_TRUE(is_georep("trusted.glusterfs.a.b.stime"));
  EXPECT_FALSE(is_georep("trusted.glusterfs.dht"));
  EXPECT_TRUE(is_hidden_in_list("trusted.glusterfs.mdata", 0));
  EXPECT_FALSE(is_hidden_in_list("trusted.glusterfs.mdata", -6));
  EXPECT_TRUE(is_creation_key("gfid-req"));
  EXPECT_TRUE(is_creation_key("glusterfs.internal-ctx"));
  EXPECT_FALSE(is_creation_key("trusted.glusterfs.dht"));
}

}  // namespace
}  // namespace ashlar::posix
