// One brick on a simulated lane, random changes of it, and a description of all that it holds.
#pragma once

#include <fcntl.h>
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/check.h"
#include "core/runtime/random_stream.h"
#include "protocol/snapshot.h"
#include "tests/lib/places.h"
#include "tests/sim/tree_image.h"
#include "tests/unit/sim/sim_graph.h"

namespace ashlar::sim {

/// storage/posix with checksums, and features/locks. Everything suspends.
class SimulatedBrick {
 public:
  using Description = std::map<std::string, std::string>;

  SimulatedBrick(SimLane& lane, const std::string& path) : path_(path) {
    static XlatorLoader loader(places::built_xlators());
    const OptionMap options = {{"directory", path},
                               {"health-check-interval", "0"},
                               {"ashlar.bitrot", "on"},
                               {"ashlar.scrub-paused", "on"}};
    graph_ = start_graph(
        lane, loader,
        {{"posix", "storage/posix", options, {}}, {"locks", "features/locks", {}, {"posix"}}});
    check(graph_ != nullptr, "the brick starts");
  }
  /// Suspends, which is safe because no exception is in flight.
  ~SimulatedBrick() {
    files_.clear();
    directories_.clear();
    graph_->stop();
  }
  SimulatedBrick(const SimulatedBrick&) = delete;
  SimulatedBrick& operator=(const SimulatedBrick&) = delete;

  template <class F>
  Result<typename F::Reply> send(F op, const ClientPtr& client = {}) {
    Call call{.lk_owner = LkOwner::from_number(1),
              .client = client,
              .time_flags = time_flags::ctime | time_flags::mtime | time_flags::parent_mtime,
              .time = graph_->lane().wall_time()};
    if constexpr (AnyOf<F, Read, Stat>) call.time_flags = 0;
    if constexpr (NewEntry<F>) op.xdata.set_gfid(keys::gfid_req, graph_->lane().new_gfid());
    return graph_->top().fop(call, op);
  }
  InodePtr root() { return graph_->inodes().root(); }
  InodePtr inode(const Gfid& gfid) { return graph_->inodes().intern(gfid); }
  Loc at(const std::string& name) { return Loc::of(root(), name); }
  FdPtr create(const Loc& name, std::size_t bytes) {
    const auto made = send(Create{.loc = name, .flags = O_CREAT | O_RDWR | O_TRUNC, .mode = 0644});
    if (made) write(made->fd, 0, bytes);
    return made ? made->fd : FdPtr();
  }
  void write(const FdPtr& fd, std::uint64_t offset, std::size_t bytes) {
    const std::string data(bytes, static_cast<char>('a' + ++writes_ % 26));
    (void)send(Write{.fd = fd, .offset = offset, .data = Payload(IoBuf::copy_of(data))});
  }

  /// Returns the state of the capture, or the text of the error.
  std::string ask(const char* request, const std::string& copy) {
    Ipc op{.op = capture::control_ipc};
    op.xdata.set_text(capture::fields::request, request);
    op.xdata.set_text(capture::fields::directory, copy);
    const auto reply = send(std::move(op));
    if (!reply) return ashlar::describe(reply.error());
    return std::string(*reply->xdata.get_text(capture::fields::state))
        .append(*reply->xdata.get_text(capture::fields::error));
  }
  std::string wait_for_copy(const std::string& copy) {
    while (ask("status", copy) == "copying") this_fiber::sleep_for(std::chrono::milliseconds(5));
    return ask("status", copy);
  }

  /// Many of these fail, for example because the name exists.
  void change_randomly(RandomStream& random, std::uint64_t offset_max) {
    const Loc name = random_name(random), other = random_name(random);
    const std::uint64_t kind = random.below(files_.empty() ? 9 : 18);
    if (kind >= 9)
      return change_file(random, kind - 9, files_[random.below(files_.size())], name, offset_max);
    if (kind < 2) {
      if (FdPtr fd = create(name, random.below(50'000))) files_.push_back(std::move(fd));
    } else if (kind == 2) {
      if (const auto made = send(Mkdir{.loc = name, .mode = 0750}))
        directories_.push_back(inode(made->stat.gfid));
    } else if (kind == 3) {
      if (!send(Unlink{.loc = name})) (void)send(Rmdir{.loc = name});
    } else if (kind == 4) {
      (void)(random.one_in(2) ? send(Symlink{.loc = name, .linkname = "/etc"})
                              : send(Mknod{.loc = name, .mode = S_IFIFO | 0600}));
    } else if (kind == 5) {
      Setxattr set{.loc = Loc::of(name.parent)};
      set.dict.set_bytes(DictKey("user.number"), std::to_string(random.next()));
      (void)send(std::move(set));
    } else {
      (void)send(Rename{.from = name, .to = other});
    }
  }

  /// Every name and handle, with the attributes on disk, and the times and data that fops return.
  Description describe() {
    const TreeImage image = TreeImage::of(path_);
    Description all;
    for (const auto& [name, ino] : image.names) {
      const bool is_private = name.starts_with("/.glusterfs");
      if (is_private && (name.size() != 18 + Gfid::text_length || name[14] != '/')) continue;
      const TreeImage::Node& node = image.nodes.at(ino);
      std::string& text = all[name] =
          fmt::format("{:o} {} {} {}", node.st.st_mode, node.st.st_uid, node.st.st_gid, node.data);
      if (!S_ISDIR(node.st.st_mode)) text += fmt::format(" links {}", node.st.st_nlink);
      for (const auto& [key, value] : node.xattrs)
        if (key != "trusted.glusterfs.mdata")
          text += fmt::format(" {}={:x}", key, std::hash<std::string>()(value));
      if (is_private || !node.xattrs.contains("trusted.gfid")) continue;
      Gfid gfid;
      std::ranges::copy(node.xattrs.at("trusted.gfid"), gfid.bytes.begin());
      text += " is " + gfid.text() + describe_through_fops(inode(gfid));
    }
    return all;
  }

 private:
  Loc random_name(RandomStream& random) {
    const std::size_t pick = random.below(directories_.size() + 1);
    return Loc::of(pick < directories_.size() ? directories_[pick] : root(),
                   std::string(1, static_cast<char>('a' + random.below(4))));
  }
  // NOLINTNEXTLINE(performance-unnecessary-value-param): files_ changes while this suspends.
  void change_file(RandomStream& random, std::uint64_t kind, FdPtr fd, const Loc& name,
                   std::uint64_t offset_max) {
    const std::uint64_t offset = random.below(offset_max), size = 1 + random.below(offset_max);
    const Loc self = Loc::of(fd->inode());
    if (kind < 3) write(fd, offset, 1 + random.below(20'000));
    if (kind == 3) (void)send(Ftruncate{.fd = fd, .offset = offset});
    if (kind == 4) (void)send(Discard{.fd = fd, .offset = offset, .size = size});
    if (kind == 5) (void)send(Link{.from = self, .to = name});
    if (kind == 6) {
      const Iatt wanted{.uid = static_cast<std::uint32_t>(size), .mode = 04711};
      (void)send(
          Fsetattr{.fd = fd, .stbuf = wanted, .valid = setattr_valid::uid | setattr_valid::mode});
    }
    if (kind == 7)
      if (const auto opened =
              send(Open{.loc = self, .flags = O_RDWR | (random.one_in(4) ? O_TRUNC : O_APPEND)}))
        write(opened->fd, 0, 100);
    if (kind == 8) {
      const FdPtr from = files_[random.below(files_.size())];
      (void)send(CopyFileRange{.from = from, .to = fd, .off_out = offset, .size = 9000});
    }
  }
  std::string describe_through_fops(const InodePtr& object) {
    const auto found = send(Stat{.loc = Loc::of(object)});
    if (!found) return ashlar::describe(found.error());
    const Iatt& st = found->stat;
    // A root that no fop has changed shows the times of the file system.
    std::string text = object->is_root() ? "" : fmt::format(" {}.{}", st.mtime.sec, st.mtime.nsec);
    if (!S_ISREG(st.mode)) return text;
    const auto read = send(Read{.fd = Fd::anonymous(object, O_RDONLY),
                                .size = static_cast<std::uint32_t>(st.size + 1)});
    EXPECT_TRUE(read) << ashlar::describe(read.error());
    return text + fmt::format(" {} bytes {:x}", st.size,
                              read ? std::hash<std::string>()(read->data.to_string()) : 0);
  }

  const std::string path_;
  std::unique_ptr<Graph> graph_;
  std::vector<InodePtr> directories_;
  std::vector<FdPtr> files_;
  std::uint64_t writes_ = 0;
};

}  // namespace ashlar::sim
