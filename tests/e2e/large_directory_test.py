"""The requests for each entry of a directory that is delegated only while a program lists it.

ASHLAR_ENTRIES sets its size.
"""

import os
import time
from typing import Any

from lib.case import timeout
from lib.request_counts import RequestCounts, fresh_statedump, sum_in
from lib.s3_wire import gateway_and_mount
from lib.shell import run

COUNT = int(os.environ.get("ASHLAR_ENTRIES", 17_000))


@timeout(300 + COUNT // 20)
def test_du_and_an_s3_listing_send_no_request_for_each_entry(box: Any) -> None:
    gateway, client, bucket = gateway_and_mount(box)
    volume = gateway.volume
    for number in range(COUNT):
        os.mknod(bucket / str(number), 0o644)
    time.sleep(2)  # the writer releases its locks

    mount = volume.node.mount(volume.node, volume.name, name="second")
    with RequestCounts(volume, mount) as counts:
        run(["du", "-s", mount / bucket.name])
    assert counts.rpcs <= COUNT / 20, counts.rpcs

    before = sum_in(fresh_statedump(volume, gateway.pid()), "requests-sent")
    assert len(client.listing("/bucket")) == COUNT
    listing = sum_in(fresh_statedump(volume, gateway.pid()), "requests-sent") - before
    print(f"du has sent {counts.rpcs} requests, and the listing {listing}")
    assert listing <= COUNT / 5, listing
