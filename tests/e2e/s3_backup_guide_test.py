"""The guide to immutable backups works as printed."""

import os
import re

from e2e.manual_test import do, quick_start
from lib.case import timeout
from lib.manual import ROOT

GUIDE = "docs/guide/immutable-backups.md"


def block(language):
    """The content of the guide's first block in this language."""
    return re.search(f"```{language}\n(.*?)```", (ROOT / GUIDE).read_text(), re.DOTALL)[1]


def add_keys(site):
    """The reader copies the keys by hand, so the test makes them again to see their secrets."""
    credentials = block("ini")
    for name, words in re.findall(r"key add (\w+) (.*)", (ROOT / GUIDE).read_text()):
        do(site, "server1", f"gluster volume s3 data key remove {name}")
        lines = do(site, "server1", f"gluster volume s3 data key add {name} {words}").splitlines()
        for part, line in zip(("ACCESS", "SECRET"), lines, strict=True):
            credentials = credentials.replace(f"{name.upper()}-{part}-KEY", line.split(": ")[1])
    folder = site.nodes["client1"].file("/root/.aws")
    folder.mkdir()
    (folder / "credentials").write_text(credentials)


@timeout(600)
def test_a_backup_survives_the_theft_of_its_key(box):
    for name in [name for name in os.environ if name.startswith("AWS_") or name.lower().endswith("_proxy")]:
        del os.environ[name]
    os.environ.update(AWS_EC2_METADATA_DISABLED="true", HOME="/root")
    site = quick_start(box)
    site.follow(GUIDE, "Add two keys")
    add_keys(site)
    site.nodes["client1"].file("/root/policy.json").write_text(block("json"))
    for heading in ("Create the bucket", "Back up", "Try to destroy the backup", "Recover",
                    "Free the space of old versions"):
        site.follow(GUIDE, heading)
