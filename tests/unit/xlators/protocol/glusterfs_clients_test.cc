// Which requests with the pid of a no-root-squash mount a brick treats as internal.
#include "xlators/protocol/server/glusterfs_clients.h"

#include <gtest/gtest.h>

namespace ashlar::server {
namespace {

class GlusterfsClients : public testing::Test {
 protected:
  template <class F>
  bool is_internal(const F& op, bool is_housekeeping) const {
    Call call{.pid = pids::no_root_squash};
    if (is_housekeeping) call = caller_flags::for_housekeeping(call);
    translate_pid(session, call, op);
    return call.is_internal();
  }

  Session session;
};

TEST_F(GlusterfsClients, RepairsAreInternal) {
  EXPECT_TRUE(is_internal(Mkdir{}, true));
  EXPECT_TRUE(is_internal(Mknod{}, true));
  Mknod linkto;
  linkto.xdata.set_int(keys::internal_fop, 1);
  linkto.xdata.set_text(keys::dht_linkto, "elsewhere");
  EXPECT_TRUE(is_internal(linkto, false));
  session.kind = PeerKind::previous;
  EXPECT_FALSE(is_internal(linkto, true));
}

TEST_F(GlusterfsClients, RequestsOfApplicationsAndTheirShardsAreNot) {
  EXPECT_FALSE(is_internal(Mkdir{}, false));
  EXPECT_FALSE(is_internal(Mknod{}, false));
  EXPECT_FALSE(is_internal(Write{}, true));
  Mknod shard;
  shard.xdata.set_int(keys::internal_fop, 1);
  EXPECT_FALSE(is_internal(shard, true));
  EXPECT_FALSE(is_internal(Unlink{.xdata = shard.xdata}, true));
}

TEST_F(GlusterfsClients, TheRecycleDaemonIsInternal) {
  session.process_name = recycle::daemon_name;
  EXPECT_TRUE(is_internal(Unlink{}, true));
}

}  // namespace
}  // namespace ashlar::server
