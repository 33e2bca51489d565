"""The gateway's memory does not grow with the number of versions that it lists and deletes.

ASHLAR_S3_VERSIONS sets that number. A million take about half an hour of CPU time.
"""

import os
import re
from pathlib import Path

from lib.case import timeout
from lib.s3_versions import delete_version, delete_versions, pages, set_versioning
from lib.s3_wire import gateway_and_mount

COUNT = int(os.environ.get("ASHLAR_S3_VERSIONS", 6000))
VERSIONS_PER_KEY = 200


def add_markers(client, bucket, first, end):
    """Writes the histories through the mount, which is much faster than a request for each version."""
    for number in range(first // VERSIONS_PER_KEY, end // VERSIONS_PER_KEY):
        delete_version(client, f"/bucket/{number:07}")
        for order in range(1, VERSIONS_PER_KEY):
            os.mknod(bucket / f".ashlar-s3/old/.ashlar-s3/{number:07}/{order}-marker")


def peak_mib_after_emptying(gateway, client, count):
    deleted = 0
    for page in pages(client, "/bucket"):
        assert delete_versions(client, "/bucket", page) == []
        deleted += len(page)
    assert deleted == count and list(pages(client, "/bucket")) == [[]]
    return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{gateway.pid()}/status").read_text())[1]) >> 10


@timeout(300 + COUNT // 20)
def test_emptying_a_large_bucket_needs_little_more_memory_than_one_page(box):
    gateway, client, bucket = gateway_and_mount(box)
    set_versioning(client, "/bucket")
    add_markers(client, bucket, 0, 1000)
    one_page_mib = peak_mib_after_emptying(gateway, client, 1000)
    add_markers(client, bucket, 1000, COUNT)
    all_mib = peak_mib_after_emptying(gateway, client, COUNT - 1000)
    print(f"the gateway's peak was {one_page_mib} MiB after one page, and {all_mib} MiB after {COUNT} versions")
    assert all_mib < one_page_mib + 64
