"""A grant with root-squash maps root of one client to the anonymous user, and leaves that client's own work intact."""

import errno
import os
import xml.etree.ElementTree as ElementTree

from lib.case import expect_errno, timeout
from lib.credentials import authorize, grants, mount_with, refusal
from lib.shell import run, wait_for
from lib.users import User
from lib.volume import Volume

ALICE = User(5001)
ANONYMOUS = (7001, 7002)
FRESH = ("attribute-timeout=0", "entry-timeout=0")


def secured_volume(box, *options, **form):
    """Returns the volume, a mount of its node, and a host for clients. Everybody may write to `shared`."""
    node = box.node()
    anonymous = (("server.anonuid", str(ANONYMOUS[0])), ("server.anongid", str(ANONYMOUS[1])))
    volume = Volume.create(node, options=(*anonymous, *options), **form)
    node.gluster("pool", "secure")
    own = node.mount(node, volume.name, ",".join(FRESH))
    volume.wait_for_bricks(own, len(volume.bricks))
    (own / "shared").mkdir()
    (own / "shared").chmod(0o777)
    return volume, own, box.node(glusterd=False)


def owner_of(path):
    return path.stat().st_uid, path.stat().st_gid


def test_only_root_of_that_credential_is_squashed(box):
    volume, own, client = secured_volume(box, ("performance.delegations", "write"))
    (own / "private").mkdir(0o700)
    (own / "private/file").write_text("secret")
    (own / "kept").write_text("secret")
    (own / "kept").chmod(0o600)
    run(["sync", "-f", own.path])
    credential = authorize(volume, "web", "root-squash")
    plain = mount_with(client, volume, authorize(volume, "admin"))
    reader = mount_with(client, volume, authorize(volume, "reader", "root-squash", "read-only", "expires", "1d"))

    def check(mount, name):
        for _ in range(3):  # a delegation would answer the later attempts
            assert "kept" in os.listdir(mount.path)
            expect_errno(errno.EACCES, (mount / "kept").read_text)
            expect_errno(errno.EACCES, os.listdir, mount / "private")
        expect_errno(errno.EACCES, (mount / "kept").unlink)
        expect_errno(errno.EACCES, (mount / "made").mkdir)
        (mount / "shared" / name).mkdir()
        (mount / "shared" / name / "file").write_text("text")
        for made in (mount / "shared" / name / "file", own / "shared" / name / "file"):
            assert owner_of(made) == ANONYMOUS
        with ALICE.acting():
            (mount / "shared" / f"{name}-alice").write_text("text")
        assert owner_of(own / "shared" / f"{name}-alice")[0] == ALICE.uid

    squashed = mount_with(client, volume, credential)
    check(squashed, "remote")
    check(mount_with(volume.node, volume, credential, "no-root-squash"), "on-the-node")
    assert (plain / "private/file").read_text() == "secret"
    (plain / "made").mkdir()
    assert owner_of(own / "made") == (0, 0)
    (plain / "made").rmdir()
    assert (reader / "shared/remote/file").read_text() == "text"
    expect_errno(errno.EACCES, (reader / "kept").read_text)
    expect_errno(errno.EROFS, (reader / "shared/new").mkdir)

    volume.kill_brick()
    volume.node.kill_glusterd()
    volume.node.start_glusterd()
    volume.restart_brick()
    wait_for("the reconnect", squashed.is_ready)
    check(squashed, "after-a-restart")


def test_the_grants_show_the_flag(box):
    volume = Volume.create(box.node())
    gluster = volume.node.gluster
    assert "client's name" in refusal(gluster, "volume", "authorize", "vol", "root-squash")
    authorize(volume, "admin")
    authorize(volume, "web", "read-only", "root-squash", "expires", "1d")
    assert [(one["readOnly"], one["rootSquash"]) for one in grants(volume)] == [(False, False), (True, True)]
    document = ElementTree.fromstring(gluster("volume", "grants", "vol", "--xml").stdout)
    assert [one.text for one in document.iter("rootSquash")] == ["0", "1"]
    _, admin, web = gluster("volume", "grants", "vol").stdout.splitlines()
    assert admin.endswith(" never") and web.endswith(" (root-squash)") and web.split()[2] == "read-only"
    advice = " ".join(gluster("health", check=False).stdout.split())
    assert "authorize vol web read-only root-squash expires 1d" in advice


def check_own_work(box, *options, **form):
    """The client creates linkto files, shards and layouts, and heals, in a directory that only Alice may enter."""
    volume, own, client = secured_volume(box, *options, **form)
    gluster, count = volume.node.gluster, len(volume.bricks)
    gluster("volume", "quota", "vol", "enable")
    gluster("volume", "quota", "vol", "limit-usage", "/shared", "60MB")
    mount = mount_with(client, volume, authorize(volume, "web", "root-squash"), *FRESH)
    volume.wait_for_bricks(mount, count)
    home, data = mount / "shared/alice", os.urandom(9 << 20)
    with ALICE.acting():
        home.mkdir(0o700)
    volume.kill_brick(index=0)
    volume.wait_for_bricks(mount, count - 1)
    with ALICE.acting():
        (home / "old").mkdir()
        for number in range(12):
            (home / f"old/{number}").write_text(str(number))
            (home / f"old/{number}").chmod(0o400)
            (home / f"old/{number}").rename(home / f"old/renamed-{number}")
        (home / "old").rename(home / "new")
        for name in ("large", "removed"):
            (home / name).write_bytes(data)
        (home / "removed").unlink()
    (mount / "shared/of-root").write_bytes(data)
    os.truncate(mount / "shared/of-root", 5 << 20)
    volume.restart_brick()
    volume.wait_for_bricks(mount, count)

    def is_healed():
        with ALICE.acting():
            assert [(home / f"new/renamed-{number}").read_text() for number in range(12)] == list(map(str, range(12)))
            assert (home / "large").read_bytes() == data
        gluster("volume", "heal", "vol", check=False)  # it fails until the daemon has reached the brick
        return gluster("volume", "heal", "vol", "info").stdout.count("Number of entries: 0") == count

    wait_for("heal", is_healed, timeout_s=120, poll_s=1)
    assert (own / "shared/of-root").read_bytes() == data[:5 << 20] and owner_of(own / "shared/of-root") == ANONYMOUS
    assert {owner_of(path)[0] for path in (own / "shared/alice").rglob("*")} == {ALICE.uid}
    copies = [brick / "shared/alice/new" for brick in volume.bricks]
    assert 0o1000 in {path.stat().st_mode & 0o7777 for copy in copies for path in copy.iterdir()}, "no linkto file"
    assert sorted(os.listdir(copies[0])) == sorted(os.listdir(copies[1]))

    def fill():
        for number in range(30):
            with open(mount / f"shared/filler-{number}", "wb", buffering=0) as file:
                file.write(data)
                os.fsync(file.fileno())

    expect_errno(errno.EDQUOT, fill)


@timeout(400)
def test_the_own_work_of_a_client_of_sharded_replicas(box):
    heals = [(f"cluster.{kind}-self-heal", "on") for kind in ("data", "metadata", "entry")]
    check_own_work(box, ("features.shard", "on"), ("features.shard-block-size", "4MB"), *heals,
                   form=("replica", "3"), bricks=6)


@timeout(400)
def test_the_own_work_of_a_client_of_dispersed_sets(box):
    check_own_work(box, form=("disperse", "3", "redundancy", "1"), bricks=6)
