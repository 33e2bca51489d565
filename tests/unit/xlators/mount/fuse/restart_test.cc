// The files and the kernel's messages with which a process takes over a mount.
#include <gtest/gtest.h>
#include <linux/fuse.h>

#include <filesystem>

#include "protocol/mount/mount_table.h"
#include "protocol/mount/successor.h"
#include "tests/unit/xlators/mount/fuse/kernel_side.h"
#include "xlators/mount/fuse/restart/device.h"
#include "xlators/mount/fuse/restart/stop_state.h"
#include "xlators/mount/fuse/restart/table_file.h"

namespace ashlar::fuse {
namespace {

class RestartFiles : public testing::Test {
 public:
  RestartFiles() {
    check(::mkdtemp(path.data()) != nullptr, "a temporary directory can be made");
    directory = Descriptor(::open(path.c_str(), O_DIRECTORY | O_CLOEXEC));
  }
  ~RestartFiles() override { std::filesystem::remove_all(path); }

  std::unique_ptr<TableFile> published_table() const {
    std::unique_ptr<TableFile> table = TableFile::create(directory.get()).value();
    EXPECT_TRUE(table->publish(directory.get()));
    return table;
  }
  void overwrite(const char* name, std::string_view bytes) const {
    EXPECT_EQ(replace_file(name, bytes, SyncPolicy::none, directory.get()), Errno::ok);
  }

  std::string path = testing::TempDir() + "restart-XXXXXX";
  Descriptor directory;
};

TEST_F(RestartFiles, ATableShowsEveryUpdateWhileItGrows) {
  const std::unique_ptr<TableFile> table = published_table();
  std::vector<TableFile::Place> places(5001);
  for (std::uint64_t id = 1; id < places.size(); ++id)
    table->store(places[id], NodeRow{.id = id, .nlookup = 1, .gfid = Gfid::reserved(2)});
  table->store(places[1], NodeRow{.id = 1, .nlookup = 7, .gfid = Gfid::root()});
  const TableFile::Place freed = places[2];
  table->erase(places[2]);
  table->store(places[2], HandleRow{.id = 3, .node = 1, .open_flags = O_RDWR});
  table->set_generation(9);
  EXPECT_EQ(places[2], freed);
  const TableContents read = read_table(directory.get()).value();
  EXPECT_EQ(read.header.generation, 9u);
  ASSERT_EQ(read.nodes.size(), 4999u);
  EXPECT_EQ(read.nodes.front().nlookup, 7u);
  EXPECT_EQ(read.nodes.back().id, 5000u);
  ASSERT_EQ(read.handles.size(), 1u);
  EXPECT_EQ(read.handles.front().open_flags, O_RDWR);
}

TEST_F(RestartFiles, ATableThatCannotBeTrustedIsRefused) {
  const auto error = [&] { return read_table(directory.get()).error().code; };
  EXPECT_EQ(error(), mount_control::not_resumable);
  published_table()->set_flag(TableHeader::is_incomplete, true);
  EXPECT_EQ(error(), mount_control::not_resumable);
  const std::string header = KernelSide::bytes_of(TableHeader{});
  const std::string node = KernelSide::bytes_of(NodeRow{.id = 2, .gfid = Gfid::reserved(2)});
  for (const std::string& records :
       {node.substr(1), node + node, KernelSide::bytes_of(NodeRow{.id = 2}),
        KernelSide::bytes_of(HandleRow{.id = std::uint64_t{1} << 40}), std::string(64, 'x')}) {
    overwrite("table", header + records);
    EXPECT_EQ(error(), mount_control::not_resumable);
  }
  overwrite("table", KernelSide::bytes_of(TableHeader{.format = table_format + 1}));
  EXPECT_EQ(error(), Errno::proto);
}

TEST_F(RestartFiles, OnlyACompleteStopStateIsRead) {
  StopState state{.lockinfo = {{3, std::string("a\0b", 3)}}, .requests = {"request"}};
  state.nodes.push_back({.id = 2, .name = {1, "name"}, .stat = {.size = 5}, .was_locked = true});
  ASSERT_TRUE(write_stop_state(directory.get(), state));
  const StopState read = read_stop_state(directory.get()).value();
  EXPECT_EQ(read.lockinfo, state.lockinfo);
  EXPECT_EQ(read.requests, state.requests);
  ASSERT_EQ(read.nodes.size(), 1u);
  EXPECT_EQ(read.nodes[0].name, state.nodes[0].name);
  EXPECT_TRUE(read.nodes[0].stat.size == 5 && read.nodes[0].was_locked);
  const std::string bytes = read_state_file(directory.get(), "stop").value();
  for (std::size_t size = 0; size < bytes.size(); size += 7) {
    overwrite("stop", bytes.substr(0, size));
    EXPECT_FALSE(read_stop_state(directory.get())) << size;
  }
  overwrite("stop", std::string(100, '\xff'));
  EXPECT_FALSE(read_stop_state(directory.get()));
}

/// Returns the errno with which the request is refused, or 0.
template <class Body>
int refusal_of(fuse_opcode opcode, Body body, bool is_resent = true) {
  int ends[2];
  check(::pipe2(ends, O_CLOEXEC | O_NONBLOCK) == 0, "the system gives a pipe");
  const Descriptor kernel(ends[0]), client(ends[1]);
  const fuse_in_header header{
      .opcode = opcode, .unique = (is_resent ? std::uint64_t{1} << 63 : 0) + 2, .nodeid = 5};
  const std::string request = KernelSide::bytes_of(header) + KernelSide::bytes_of(body);
  const bool is_refused = refuse_if_repeated(client.get(), std::as_bytes(std::span(request)));
  fuse_out_header reply{};
  EXPECT_EQ(::read(kernel.get(), &reply, sizeof reply) > 0, is_refused);
  EXPECT_EQ(reply.unique, is_refused ? header.unique : 0);
  return -reply.error;
}

TEST(MountTable, HasOnlyVolumesAndDecodesTheirMountPoints) {
  const auto mounts = mount_control::volume_mounts(
      "20 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
      "31 20 0:52 / /mnt/a\\040b\\134040 rw shared:7 - fuse.glusterfs server:/vol rw\n");
  ASSERT_EQ(mounts.size(), 1U);
  EXPECT_EQ(mounts[0].number, "31");
  EXPECT_EQ(mounts[0].device, "0:52");
  EXPECT_EQ(mounts[0].point, "/mnt/a b\\040");
}

TEST(ResentRequests, FailIfTheyMayHaveTakenEffect) {
  EXPECT_EQ(refusal_of(FUSE_RENAME, fuse_rename_in{}), ENOTCONN);
  EXPECT_EQ(refusal_of(FUSE_RENAME, fuse_rename_in{}, false), 0);
  EXPECT_EQ(refusal_of(FUSE_WRITE, fuse_write_in{.flags = O_WRONLY}), 0);
  EXPECT_EQ(refusal_of(FUSE_WRITE, fuse_write_in{.flags = O_APPEND}), ENOTCONN);
  EXPECT_EQ(
      refusal_of(FUSE_WRITE, fuse_write_in{.write_flags = FUSE_WRITE_CACHE, .flags = O_APPEND}), 0);
  EXPECT_EQ(refusal_of(FUSE_SETXATTR, fuse_setxattr_in{.size = 1}), 0);
  EXPECT_EQ(refusal_of(FUSE_SETXATTR, fuse_setxattr_in{.flags = 1}), ENOTCONN);
  EXPECT_EQ(refusal_of(FUSE_COPY_FILE_RANGE, fuse_copy_file_range_in{.nodeid_out = 6}), 0);
  EXPECT_EQ(refusal_of(FUSE_COPY_FILE_RANGE, fuse_copy_file_range_in{.nodeid_out = 5}), ENOTCONN);
}

TEST(ReplayedInit, OffersWhatTheFirstReplyHasChosen) {
  const auto handshake = [](std::uint32_t offered, std::uint32_t chosen) {
    return FuseHandshake{KernelSide::bytes_of(fuse_in_header{.opcode = FUSE_INIT}) +
                             KernelSide::bytes_of(fuse_init_in{.flags = offered}),
                         KernelSide::bytes_of(fuse_init_out{.flags = chosen})};
  };
  constexpr std::uint32_t kept = FUSE_POSIX_LOCKS | FUSE_NO_OPEN_SUPPORT;
  const FuseHandshake first = handshake(kept | FUSE_WRITEBACK_CACHE, FUSE_POSIX_LOCKS);
  EXPECT_EQ(init_request_to_replay(first).value(), handshake(kept, 0).request);
  EXPECT_TRUE(check_same_features(first, handshake(kept, FUSE_POSIX_LOCKS)));
  EXPECT_FALSE(check_same_features(first, handshake(kept, 0)));
  EXPECT_FALSE(init_request_to_replay({}));
}

}  // namespace
}  // namespace ashlar::fuse
