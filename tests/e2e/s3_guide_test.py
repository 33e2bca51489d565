"""The guide to the S3 gateway works as printed."""

import os

from e2e.manual_test import do, quick_start
from lib.case import timeout

GUIDE = "docs/guide/s3.md"


@timeout(400)
def test_the_guide_leads_to_a_restic_backup(box):
    for name in [name for name in os.environ if name.startswith("AWS_") or name.lower().endswith("_proxy")]:
        del os.environ[name]
    os.environ.update(AWS_EC2_METADATA_DISABLED="true", HOME="/root")
    site = quick_start(box)
    site.follow(GUIDE, "Enable the gateway")
    site.follow(GUIDE, "Add a key")
    # The reader copies the key by hand, so the test needs one whose secret it has seen.
    lines = do(site, "server1", "gluster volume s3 data key add copy uid 1000 gid 1000 create-buckets").splitlines()
    access, secret = (line.split(": ")[1] for line in lines)
    folder = site.nodes["client1"].file("/root/.aws")
    folder.mkdir()
    (folder / "credentials").write_text(
        f"[default]\naws_access_key_id = {access}\naws_secret_access_key = {secret}\nregion = us-east-1\n")
    for heading in ("Store an object", "Back up with restic", "Share a bucket", "Keep old versions"):
        site.follow(GUIDE, heading)
