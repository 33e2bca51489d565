#pragma once

#include <sys/stat.h>

#include <algorithm>

#include "tests/unit/xlators/cluster/distribute/gated_volume.h"
#include "xlators/cluster/distribute/distribute.h"
#include "xlators/cluster/distribute/migration/migrator.h"

namespace ashlar::distribute {

/// Files that lie elsewhere than where their names hash to, and clients that move them there.
class MoveTest : public GatedVolumeTest {
 public:
  struct File {
    std::string name;
    std::size_t source = 0, target = 1;
    std::string content;
    Gfid gfid;
  };

  /// A file with data in three places of 9 MiB, that holes are between.
  static std::string sparse_content() {
    std::string content(9 << 20, '\0');
    for (const std::size_t at : {std::size_t{0}, std::size_t{5} << 20, content.size() - 5000})
      std::fill_n(content.begin() + static_cast<std::ptrdiff_t>(at), 5000, 'a' + at % 7);
    return content;
  }
  File make(PathClient& user, const std::string& content, std::size_t source = 0,
            std::size_t target = 1) {
    const std::string stem = "f" + std::to_string(made_++) + "-";
    const std::string first = name_on(source, "", stem + "old");
    File file{name_on(target, "", stem + "new"), source, target, content, {}};
    const auto created = user.create(first);
    EXPECT_TRUE(created);
    EXPECT_TRUE(user.send(Ftruncate{.fd = created->fd, .offset = content.size()}));
    for (std::size_t at = 0; at < content.size(); at += 4096) {
      const std::string part = content.substr(at, 4096);
      if (part.find_first_not_of('\0') == std::string::npos) continue;
      EXPECT_TRUE(user.write(created->fd, at, part));
    }
    EXPECT_TRUE(user.rename(first, file.name));
    file.gfid = created->stat.gfid;
    EXPECT_TRUE(is_data_on(source, file.name));
    EXPECT_TRUE(is_linkto_on(target, file.name));
    return file;
  }

  /// Makes what the brick has of the file an end of a move, of mode 0640.
  void mark(std::size_t brick, const File& file, std::string_view end, std::string_view peer) {
    const std::string path = on_brick(brick, file.name);
    for (const auto& [name, value] : {std::pair("trusted.glusterfs.dht.move", end),
                                      std::pair("trusted.glusterfs.dht.linkto", peer)})
      EXPECT_EQ(::setxattr(path.c_str(), name, value.data(), value.size(), 0), 0);
    EXPECT_EQ(::chmod(path.c_str(), 03640), 0);
  }

  /// Moves it, through the graph of a client of its own.
  static Result<Migrator::Outcome> move(PathClient& user, Graph& graph, const std::string& name,
                                        bool with_hard_links = false) {
    Call call{.pid = pids::rebalance};
    Migrator mover(static_cast<Distribute&>(*graph.find(dht)).migrator_parts(), call,
                   {.even_to_fuller = true, .with_hard_links = with_hard_links});
    return mover.migrate(Loc::of(user.root(), name));
  }

  static FdPtr open(PathClient& user, const std::string& name) {
    const auto found = user.stat(name);
    EXPECT_TRUE(found) << describe(found.error());
    const auto opened = user.send(Open{.loc = Loc::of(user.inode(*found)), .flags = O_RDWR});
    EXPECT_TRUE(opened) << describe(opened.error());
    return opened->fd;
  }
  static Result<Fsetattr::Reply> chmod(PathClient& user, const FdPtr& fd, std::uint32_t mode) {
    return user.send(
        Fsetattr{.fd = fd, .stbuf = {.mode = S_IFREG | mode}, .valid = setattr_valid::mode});
  }

  static Result<std::string> read_all(PathClient& user, const std::string& name) {
    TRY(const Iatt file, user.stat(name));
    TRY(const Open::Reply opened,
        user.send(Open{.loc = Loc::of(user.inode(file)), .flags = O_RDONLY}));
    std::string bytes;
    for (;;) {
      TRY(const std::string part, user.read(opened.fd, bytes.size(), 1 << 20));
      if (part.empty()) return bytes;
      bytes += part;
    }
  }

  /// The file is there once, whole, and nothing tells of a move any more.
  void check(const File& file, const std::string& name, PathClient reader) {
    std::vector<std::size_t> data;
    for (std::size_t brick = 0; brick < bricks.size(); ++brick)
      if (is_data_on(brick, name)) data.push_back(brick);
    ASSERT_EQ(data.size(), 1u) << name;
    for (const char* mark : {"trusted.glusterfs.dht.linkto", "trusted.glusterfs.dht.move",
                             "trusted.glusterfs.protect.writes"})
      EXPECT_EQ(xattr_on(data[0], name, mark), "") << mark;
    struct stat st;
    ASSERT_EQ(::lstat(on_brick(data[0], name).c_str(), &st), 0);
    EXPECT_NE(st.st_mode & (S_ISVTX | S_ISGID), S_ISVTX | S_ISGID) << std::oct << st.st_mode;
    const auto content = read_all(reader, name);
    ASSERT_TRUE(content) << name << ": " << describe(content.error());
    EXPECT_EQ(content->size(), file.content.size());
    EXPECT_TRUE(*content == file.content)
        << name << " differs at byte "
        << std::ranges::mismatch(*content, file.content).in1 - content->begin();
    const auto listed = reader.list("");
    ASSERT_TRUE(listed);
    EXPECT_EQ(std::ranges::count(*listed, name), 1);
  }

 private:
  int made_ = 0;
};

}  // namespace ashlar::distribute
