"""The tests that may skip, because a supported machine can lack what they need. Every other skip is a failure."""

import os
from fnmatch import fnmatchcase

# (pattern for the name of the test, part of the reason that it prints)
EXPECTED = [
    # Kernels without CONFIG_SCHED_INFO.
    ("Pace.*", "this kernel does not tell how long threads wait"),
    # Containers often have IPv6 turned off.
    ("*Socket*", "this host has no IPv6"),
    # The test fills a file's link count, which is too large on XFS and tmpfs.
    ("*Index*", "files may have "),
    # tmpfs supports these only in some kernels.
    ("*", "no O_DIRECT here"),
    ("*", "no ACLs here"),
    # btrfs and tmpfs never reuse an inode number.
    ("Seeds/ReuseTest.*", "that uses inode numbers again"),
    # Some distributions and containers turn user namespaces off.
    ("e2e/permissions_test:*", "this kernel has no user namespaces"),
    # The test is about machines without RDMA.
    ("e2e/no_rdma_test:*", "this machine has RDMA devices"),
    # Small kernels for virtual machines leave it out.
    ("e2e/luks_test:*", "this kernel has no device-mapper"),
    # Debian 12 has no AWS CLI that sends checksums.
    ("e2e/s3_clients_test:*", "ASHLAR_CURRENT_AWS does not name"),
]


def is_expected(name, reason):
    return any(fnmatchcase(name, pattern) and text in reason for pattern, text in EXPECTED)


def advice():
    """What to do about an unexpected skip."""
    if os.geteuid() != 0:
        return "these tests set trusted.* xattrs, which only root may do: run them as root"
    return ("provide what the test needs (for xattrs, set TMPDIR to a file system with trusted.* and user.* xattrs); "
            "if a supported machine can lack it, list the skip in tests/lib/skips.py")
