"""A current client creates files on bricks of the previous release, which lack the compound messages for them."""

import os

from e2e.new_files_test import assert_created, create, sync
from lib import copies
from lib.disks import FORMS
from lib.shell import wait_for
from upgrade.previous import previous_pool_version, previous_release


def test_previous_bricks_get_new_files_in_steps(box):
    # The first release has no delegations.
    options = (("performance.delegations", "write"),) if previous_pool_version() > 1 else ()
    for form in ("distribute", "replica3", "disperse"):
        words, bricks = FORMS[form]
        volume, mount = box.mounted_volume(
            volume_options=options, server=previous_release(), client=box.ours, form=words, bricks=bricks
        )
        (mount / "d").mkdir()
        create(mount / "d", range(30))
        (mount / "d/dated").write_text("text")
        os.utime(mount / "d/dated", (1000, 1000))
        sync(mount / "d")
        other = volume.node.mount(volume.node, volume.name)
        assert_created(other / "d", range(30))
        assert (other / "d/dated").stat().st_mtime == 1000
        wait_for("clean bricks", lambda: not any(map(copies.waiting, volume.bricks)))
