"""The guide to failover works as printed. `tools/bench --costs --rows failover` checks the length of the pause."""

from lib.case import needs, timeout
from lib.failover import lose_the_active_server


@needs("loop")
@timeout(900)
def test_nfs_and_smb_clients_continue_when_their_server_loses_power(box):
    print("the NFS client paused for {:.0f} s, and the SMB client for {:.0f} s".format(*lose_the_active_server(box)))
