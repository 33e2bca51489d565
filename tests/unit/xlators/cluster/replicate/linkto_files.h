#pragma once

#include <sys/stat.h>

#include "tests/unit/xlators/cluster/common/sim_group.h"

namespace ashlar {

/// Makes distribute's linkto file of the name "link", and, while brick `away` is not there, puts in its place what it stood for:
/// a symbolic link or a pipe with the same gfid. The brick stays away. cost  some seconds of the lane's time
inline Iatt replace_linkto(SimGroup& group, GroupClient& client, std::size_t away,
                           std::uint32_t type) {
  Mknod linkto{.loc = Loc::of(client.root(), "link"), .mode = S_IFREG | S_ISVTX};
  linkto.xdata.set_gfid(keys::gfid_req, Gfid{.bytes = {7, 7, 7}});
  EXPECT_TRUE(client.send(linkto));
  this_fiber::sleep_for(std::chrono::seconds(3));
  group.stop(away);
  EXPECT_TRUE(client.send(Unlink{.loc = linkto.loc}));
  const auto made =
      type == S_IFLNK
          ? client.send(Symlink{.loc = linkto.loc, .linkname = "somewhere", .xdata = linkto.xdata})
          : client.send(Mknod{.loc = linkto.loc, .mode = type | 0644, .xdata = linkto.xdata});
  EXPECT_TRUE(made);
  this_fiber::sleep_for(std::chrono::seconds(3));
  return made ? made->stat : Iatt{};
}

}  // namespace ashlar
