// The wire formats against the sizes of docs/internals/wire-protocol.md, against libtirpc's XDR, and
// against themselves.
#include <fcntl.h>
#include <gtest/gtest.h>

#include <map>
#include <random>

#include "rpc/codec/glfs4.h"
#include "rpc/codec/messages.h"
#include "tirpc_oracle.h"

namespace ashlar {
namespace {

class OneInode : public glfs4::RequestResolver, public glfs4::FdNumbers {
 public:
  InodePtr inode(const Gfid& gfid) override { return table.intern(gfid); }
  Result<FdPtr> fd(std::int64_t number, const Gfid& gfid) override {
    if (number == 99) return fail(Errno::badf);
    return FdPtr(new Fd(table.intern(gfid), static_cast<std::int32_t>(number)));
  }
  std::int64_t number(Fd& fd) override { return fd.flags(); }
  InodeTable table{100};
};

template <class F>
std::size_t request_size(const F& op) {
  OneInode world;
  XdrWriter out;
  glfs4::encode_request(out, op, world);
  return out.size();
}

template <class F>
std::size_t reply_size(const Result<typename F::Reply>& reply = typename F::Reply{}) {
  XdrWriter out;
  glfs4::encode_reply<F>(out, reply, 0);
  return out.size();
}

TEST(Glfs4, RepliesHaveTheDocumentedSizes) {
  EXPECT_EQ(reply_size<Access>(), 20u);
  EXPECT_EQ(reply_size<Stat>(), 168u);
  EXPECT_EQ(reply_size<Unlink>(), 316u);
  EXPECT_EQ(reply_size<Mkdir>(), 464u);
  EXPECT_EQ(reply_size<Getxattr>(), 328u);
  EXPECT_EQ(reply_size<Open>(), 28u);
  EXPECT_EQ(reply_size<Read>(), 172u);
  EXPECT_EQ(reply_size<Create>(), 472u);
  EXPECT_EQ(reply_size<Rename>(), 760u);
  EXPECT_EQ(reply_size<Statfs>(), 20u + 88u);
  EXPECT_EQ(reply_size<Lookup>(), 316u);
}

TEST(Glfs4, FailedReadsKeepTheirFixedPart) { EXPECT_EQ(reply_size<Read>(fail(Errno::io)), 172u); }

TEST(Glfs4, RequestsHaveTheDocumentedSizes) {
  EXPECT_EQ(request_size(Write{}), 52u);
  EXPECT_EQ(request_size(Stat{}), 28u);
  EXPECT_EQ(request_size(Lookup{}), 16u + 16 + 4 + 4 + 12);
  EXPECT_EQ(request_size(Rename{}), 52u);
  EXPECT_EQ(request_size(Lk{}), 16u + 8 + 8 + 32 + 12);
  EXPECT_EQ(request_size(CopyFileRange{}), 32u + 16 + 16 + 8 + 12);
}

/// The number of pairs at `offset`, after the dict's size; -1 is a NULL dict.
std::int32_t pairs_at(const XdrWriter& out, std::size_t offset) {
  XdrReader in(out.view().subspan(offset + 4));
  return in.i32();
}

TEST(Glfs4, ListsOfXattrsAreEmptyAndNotNull) {
  XdrWriter out;
  glfs4::encode_reply<Getxattr>(out, Getxattr::Reply{}, 0);
  constexpr std::size_t xdata = 8, dict = xdata + 12;
  EXPECT_EQ(pairs_at(out, xdata), -1);
  EXPECT_EQ(pairs_at(out, dict), 0) << "GlusterFS's client crashes on NULL";
}

Dict sample_dict() {
  Dict dict;
  dict.set_int(DictKey("int"), -5);
  dict.set_uint(DictKey("uint"), ~0ull);
  dict.set_text(DictKey("text"), "hello");
  dict.set_bytes(DictKey("trusted.afr.dirty"), std::string(12, '\1'));
  dict.set_gfid(keys::gfid_req, Gfid::root());
  dict.set_iatt(keys::prestat, Iatt{.gfid = Gfid::root(), .size = 7, .mode = S_IFREG | 0600});
  dict.set(DictKey("time"), MdataIatt{.mtime = {.sec = 5, .nsec = 6}});
  dict.set(DictKey("double"), 2.5);
  return dict;
}

TEST(Dict4, ComesBackAsItWas) {
  const Dict dict = sample_dict();
  XdrWriter out;
  xdr::write_dict(out, dict);
  XdrReader in(out.view());
  const std::uint32_t size = XdrReader(out.view()).u32();
  EXPECT_EQ(size, out.size() - 12);
  Dict back;
  xdr::read_dict(in, back);
  EXPECT_TRUE(in.ok());
  EXPECT_EQ(in.left(), 0u);
  EXPECT_EQ(back, dict);
}

TEST(Dict4, EveryTruncationIsRefused) {
  XdrWriter out;
  xdr::write_dict(out, sample_dict());
  for (std::size_t size = 0; size < out.size(); ++size) {
    XdrReader in(out.view().first(size));
    Dict dict;
    xdr::read_dict(in, dict);
    EXPECT_FALSE(in.ok()) << size;
  }
}

TEST(Dict4, HugeCountsAllocateNothing) {
  XdrWriter out;
  out.u32(0);
  out.i32(0x7fffffff);
  out.u32(0x7fffffff);
  XdrReader in(out.view());
  Dict dict;
  xdr::read_dict(in, dict);
  EXPECT_FALSE(in.ok());
}

TEST(DictBlob, CarriesNumbersAsText) {
  Dict dict;
  dict.set_int(DictKey("opversion"), 100000);
  dict.set_text(DictKey("key"), "value");
  XdrWriter out;
  xdr::write_dict_blob(out, dict);
  // length, count, then 8 + key + NUL + value each, padded
  EXPECT_EQ(out.size(), 4 + (4 + 8 + 9 + 1 + 7 + 8 + 3 + 1 + 6 + 3) / 4 * 4u);
  XdrReader in(out.view());
  Dict back;
  xdr::read_dict_blob(in, back);
  ASSERT_TRUE(in.ok());
  EXPECT_EQ(back.get_int("opversion"), 100000);
  EXPECT_EQ(back.get_text("key"), "value");
}

TEST(DictBlob, LengthsBeyondTheEndAreRefused) {
  XdrWriter out;
  out.u32(16);
  out.u32(1);
  out.u32(0xffffffff);
  out.u32(0xffffffff);
  out.u32(0);
  XdrReader in(out.view());
  Dict dict;
  xdr::read_dict_blob(in, dict);
  EXPECT_FALSE(in.ok());
}

TEST(Xdr, AgreesWithLibtirpc) {
  XdrWriter ours;
  ours.u32(0xdeadbeef);
  ours.i64(-2);
  ours.bytes("abcde");
  ours.f64(1.5);
  const std::string theirs = tirpc_encode(0xdeadbeef, -2, "abcde", 1.5);
  EXPECT_EQ(std::string(reinterpret_cast<const char*>(ours.view().data()), ours.size()), theirs);
}

TEST(Glfs4, RequestsComeBackAsTheyWere) {
  OneInode world;
  Create op{.loc = Loc::of(world.table.root(), "name"),
            .flags = O_RDWR | O_SYNC | O_EXCL,
            .mode = 0644,
            .umask = 022,
            .xdata = sample_dict()};
  XdrWriter out;
  glfs4::encode_request(out, op, world);
  XdrReader in(out.view());
  Error fd_error;
  auto back = glfs4::decode_request<Create>(in, world, {}, fd_error);
  ASSERT_TRUE(back) << describe(back.error());
  EXPECT_EQ(in.left(), 0u);
  EXPECT_EQ(back->loc.name, "name");
  EXPECT_EQ(back->loc.pargfid(), Gfid::root());
  EXPECT_EQ(back->flags, O_RDWR | O_SYNC | O_EXCL);
  EXPECT_EQ(back->umask, 022u);
  EXPECT_EQ(back->xdata, op.xdata);
}

/// Checks that `op` has `wire` in the word at `offset` of its encoding, and returns it decoded.
template <class F>
F sent_with_word(OneInode& world, const F& op, std::size_t offset, std::uint32_t wire) {
  XdrWriter out;
  glfs4::encode_request(out, op, world);
  EXPECT_EQ(XdrReader(out.view().subspan(offset)).u32(), wire);
  XdrReader in(out.view());
  Error fd_error;
  return glfs4::decode_request<F>(in, world, {}, fd_error).value();
}

// This test can fail only where the host's values differ; tests/platforms/arm64 runs it there.
TEST(Glfs4, FlagsOfOpenTravelWithTheValuesOfX86) {
  OneInode world;
  const FdPtr fd(new Fd(world.table.root(), 3));
  const std::map<std::int32_t, std::uint32_t> wire_values = {
      {O_RDWR | O_APPEND, 02002},
      {O_DIRECT, 040000},
      {O_DIRECTORY, 0200000},
      {O_NOFOLLOW, 0400000},
      {O_WRONLY | O_DIRECT | O_NOFOLLOW, 0440001}};
  for (const auto& [flags, wire] : wire_values) {
    const auto bits = static_cast<std::uint32_t>(flags);
    EXPECT_EQ(
        sent_with_word(world, Open{.loc = Loc::of(world.table.root()), .flags = flags}, 16, wire)
            .flags,
        flags);
    EXPECT_EQ(
        sent_with_word(world, Create{.loc = Loc::of(world.table.root(), "name"), .flags = flags},
                       16, wire)
            .flags,
        flags);
    EXPECT_EQ(sent_with_word(world, Read{.fd = fd, .flag = bits}, 36, wire).flag, bits);
    EXPECT_EQ(sent_with_word(world, Write{.fd = fd, .flag = bits}, 36, wire).flag, bits);
  }
}

TEST(Glfs4, WritesMustCarryTheBytesTheyAnnounce) {
  OneInode world;
  Write op{.fd = FdPtr(new Fd(world.table.root(), 3)),
           .offset = 4096,
           .data = Payload(IoBuf::copy_of("12345"))};
  XdrWriter out;
  glfs4::encode_request(out, op, world);
  Error fd_error;
  XdrReader whole(out.view());
  auto back = glfs4::decode_request<Write>(whole, world, op.data, fd_error);
  ASSERT_TRUE(back);
  EXPECT_EQ(back->data.to_string(), "12345");
  EXPECT_EQ(back->fd->flags(), 3);
  XdrReader again(out.view());
  EXPECT_FALSE(glfs4::decode_request<Write>(again, world, {}, fd_error));
}

TEST(Glfs4, UnknownFdsAreReportedApart) {
  OneInode world;
  XdrWriter out;
  glfs4::encode_request(out, Fstat{.fd = FdPtr(new Fd(world.table.root(), 99))}, world);
  XdrReader in(out.view());
  Error fd_error(Errno::ok);
  auto back = glfs4::decode_request<Fstat>(in, world, {}, fd_error);
  ASSERT_TRUE(back);
  EXPECT_FALSE(back->fd);
  EXPECT_EQ(fd_error.code, Errno::badf);
}

TEST(Glfs4, RepliesComeBackAsTheyWere) {
  Readdirp::Reply reply{.entries = {{.d_ino = 5,
                                     .d_off = 6,
                                     .d_type = 8,
                                     .name = "file",
                                     .stat = {.gfid = Gfid::root(), .mode = S_IFREG | 0600},
                                     .dict = sample_dict()}},
                        .at_end = true};
  XdrWriter out;
  glfs4::encode_reply<Readdirp>(out, reply, 0);
  XdrReader in(out.view());
  std::int64_t fd_number = 0;
  auto back = glfs4::decode_reply<Readdirp>(in, {}, fd_number);
  ASSERT_TRUE(back);
  ASSERT_EQ(back->entries.size(), 1u);
  EXPECT_TRUE(back->at_end);
  EXPECT_EQ(back->entries[0].name, "file");
  EXPECT_EQ(back->entries[0].stat, reply.entries[0].stat);
  EXPECT_EQ(back->entries[0].dict, reply.entries[0].dict);
}

TEST(Glfs4, ErrorsTravelWithTheirXdata) {
  Error error(Errno::io);
  error.xdata.set_text(keys::preop_check_failed, "1");
  XdrWriter out;
  glfs4::encode_reply<Mkdir>(out, std::unexpected(error), 0);
  XdrReader in(out.view());
  std::int64_t fd_number = 0;
  auto back = glfs4::decode_reply<Mkdir>(in, {}, fd_number);
  ASSERT_FALSE(back);
  EXPECT_EQ(back.error().code, Errno::io);
  EXPECT_EQ(back.error().xdata.get_text(keys::preop_check_failed), "1");
}

template <class F>
void decode_noise(std::span<const std::byte> bytes) {
  OneInode world;
  Error fd_error;
  XdrReader request(bytes), reply(bytes);
  std::int64_t fd_number = 0;
  std::ignore = glfs4::decode_request<F>(request, world, {}, fd_error);
  std::ignore = glfs4::decode_reply<F>(reply, {}, fd_number);
}

template <class... F>
void decode_noise_as_all(FopList<F...>, std::span<const std::byte> bytes) {
  (decode_noise<F>(bytes), ...);
}

TEST(Glfs4, NoiseEndsInAValueOrAnError) {
  std::mt19937 random(4);
  for (int round = 0; round < 200; ++round) {
    std::vector<std::byte> bytes(random() % 400);
    for (std::byte& byte : bytes) byte = static_cast<std::byte>(random() % 3);
    decode_noise_as_all(AllFops{}, bytes);
  }
}

TEST(Messages, ListsOfProgramsComeBack) {
  msg::DumpReply reply{.programs = {{"GF-DUMP", 123451501, 1}, {"GlusterFS 4.x v1", 1298437, 400}}};
  XdrWriter out;
  xdr::write(out, reply);
  XdrReader in(out.view());
  auto back = xdr::read<msg::DumpReply>(in);
  ASSERT_TRUE(back);
  ASSERT_EQ(back->programs.size(), 2u);
  EXPECT_EQ(back->programs[1].prognum, 1298437u);
}

TEST(Messages, InvalidationsCarryTheOldAttributes) {
  msg::CacheInvalidationBody body{.gfid = Gfid::root().text(), .flags = 0x18};
  body.stat.size = 77;
  XdrWriter out;
  xdr::write(out, body);
  EXPECT_EQ(out.size(), 4u + 36 + 12 + 3 * 100 + 4);
  XdrReader in(out.view());
  auto back = xdr::read<msg::CacheInvalidationBody>(in);
  ASSERT_TRUE(back);
  EXPECT_EQ(back->stat.size, 77u);
}

}  // namespace
}  // namespace ashlar
