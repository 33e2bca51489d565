"""This build opens the pool that each release has stored, with its pending heals, interrupted renames and power losses.

tests/upgrade/write_archive.py writes the archives.
"""

from e2e.atomic_renames_test import is_healed
from lib import archives, bitrot, copies, fragments, quota
from lib.case import needs, timeout
from lib.shell import wait_for
from lib.volume_check import assert_clean, check, listed


class Upgraded(archives.Site):
    def __init__(self, box, archive):
        super().__init__(box, box.ours)
        self.version = tuple(map(int, archive.name.split("-")[0].split(".")))
        self.unpack(archive)
        self.power_on()
        self.wait_for_pool()
        self.volumes = [self.volume(name) for name in self.notes["bricks"]]
        for volume in self.volumes:
            wait_for(f"the bricks of {volume.name}", lambda v=volume: v.online() == self.living(v), timeout_s=60)
        assert self.nodes[0].gluster("volume", "info").stdout == self.notes["definitions"]
        self.redundant = [one for one in self.volumes if one.info()["Type"].endswith(("Replicate", "Disperse"))]

    @staticmethod
    def living(volume):
        return sum(brick.exists() for brick in volume.seen)

    def mount(self, volume):
        mount = self.nodes[2].mount(self.nodes[2], volume.name, "acl")
        volume.wait_for_bricks(mount, self.living(volume))
        return mount

    def check_files(self):
        """Each folder must have one of its states, and must keep that one from now on."""
        wrong = []
        for volume in self.volumes:
            mount, cases = self.mount(volume), self.notes["states"][volume.name]
            assert {path.name for path in mount.path.iterdir()} == set(cases), volume.name
            for folder, states in cases.items():
                found = archives.state_of(mount / folder)
                if matching := [state for state in states if archives.matches(found, state)]:
                    # 0.1.0 leaves no trace of a power loss, so nothing says that unsynced copies may differ.
                    if self.version >= (0, 2) or not folder.startswith("recent-"):
                        states[:] = matching
                else:
                    wrong.append(f"{volume.name}/{folder} is {found} instead of one of {states}")
            mount.unmount()
        assert not wrong, "\n".join(wrong)

    def heal(self):
        command = ("volume", "set", self.volumes[0].name, "user.upgraded", "yes")
        wait_for("a command", lambda: self.nodes[0].gluster(*command, check=False).returncode == 0)
        for volume in self.redundant:
            volume.node.gluster("volume", "heal", volume.name, "enable")
            if not volume.seen[-1].exists():
                old = f"{volume.nodes[-1].address}:{volume.bricks[-1]}"
                volume.node.gluster("volume", "replace-brick", volume.name, old, f"{old}-new", "commit", "force")
                for paths in (volume.bricks, volume.seen):
                    paths[-1] = paths[-1].with_name(f"{paths[-1].name}-new")
        for volume in self.redundant:
            wait_for(f"the heal of {volume.name}", lambda v=volume: is_healed(v), timeout_s=120, poll_s=1)

    def check_bricks(self):
        for volume in self.volumes:
            # A brick that has no record of a clean stop is verified by self-heal first.
            wait_for(f"the check of {volume.name}", lambda v=volume: check(v)["complete"], timeout_s=90, poll_s=1)
            if self.version < (0, 3) and volume.name == "spread":  # its interrupted renames have no record
                assert {kind for kind, _ in listed(check(volume, "repair", status=0))} == {"stale-linkto"}
            assert_clean(volume)
        for volume in self.redundant:
            info, mount = volume.info(), self.mount(volume)
            if info["Type"] == "Disperse":
                fragments.assert_right(mount.path, volume.seen, 1)
            else:
                arbiter = 2 if volume.name == "arbitrated" else None
                for first in range(0, len(volume.seen), 3):
                    copies.assert_equal(volume.seen[first:first + 3], arbiter)
            if info.get("features.bitrot") == "on":
                bitrot.scrub(volume)
                assert bitrot.total(volume, "scrubbedFiles") > 0 and bitrot.total(volume, "errorCount") == 0
            if info.get("features.quota") == "on":
                quota.wait_until_counted(volume)
                assert quota.used(volume, "/tree") > 0
            mount.unmount()


def add_test(archive, reads_first):
    @needs("loop")
    @timeout(600)
    def test(box):
        pool = Upgraded(box, archive)
        if reads_first:
            pool.check_files()
        pool.heal()
        pool.check_files()
        pool.check_bricks()

    release = archive.name.removesuffix(".tar.xz").replace(".", "_").replace("-", "_")
    test.__name__ = f"test_a_{'client' if reads_first else 'self_heal_daemon'}_is_first_to_use_the_pool_of_{release}"
    globals()[test.__name__] = test


for one_archive in sorted(archives.DIRECTORY.glob("*.tar.xz")):
    add_test(one_archive, reads_first=True)
    add_test(one_archive, reads_first=False)
