"""Servers without CAP_SYS_ADMIN, whose bricks store their xattrs as user.t.* (docs/guide/containers.md)."""

import errno
import os
import shutil
import signal
import socket
import stat

from lib import copies, georep, snapshots, thin_arbiter, xattr_form
from lib.case import as_user, expect_errno, quick, timeout
from lib.disks import DiskVolume
from lib.pairs.run import run_row
from lib.pairs.table import Row
from lib.pool import connected, make_pool, probe
from lib.shell import run, wait_for, wait_for_daemon

CONTAINER = xattr_form.as_in_container()
USER_NAMESPACE = ["unshare", "--user", "--map-root-user"]
PRIVILEGED = []
USER_ID, TRUSTED_ID = "user.t.glusterfs.volume-id", "trusted.glusterfs.volume-id"
REPLICA = ("replica", "3")


def server(box, launcher):
    node = box.node(glusterd=False)
    node.start_glusterd(launcher=launcher)
    return node


def restart(node, launcher):
    node.kill_glusterd(signal.SIGTERM)
    for pid in (*node.pids("glusterfsd"), *node.pids("glusterfs")):
        os.kill(pid, signal.SIGKILL)
    wait_for_daemon("the end of the bricks", lambda: not node.pids("glusterfsd"))
    node.start_glusterd(launcher=launcher)


def new_brick(box):
    return box.new_store(kind="dir") / "brick"


def create(node, form=(), count=1, name="vol"):
    """Returns a started volume, and the warnings of `volume create`."""
    volume = DiskVolume(node, name, *(new_brick(node.sandbox) for _ in range(count)))
    said = node.gluster("volume", "create", name, *form, *map(volume.brick_name, range(count)), "force").stderr
    volume.start()
    return volume, said


def refusal(node, *words):
    done = node.gluster(*words, check=False)
    assert done.returncode != 0, done.stdout
    return done.stderr


def stored_xattrs(brick):
    return {str(path): {name: os.getxattr(path, name) for name in os.listxattr(path)}
            for path in (brick, *brick.iterdir())}


def brick_log(node):
    return "".join(path.read_text() for path in (node.logs / "bricks").iterdir())


def start_by_hand(node, volume, launcher):
    """Runs the first brick without glusterd's checks, and returns the log of its refusal."""
    volfile = next((node.state / "vols" / volume.name).glob(f"*{str(volume.brick).replace('/', '-')[1:]}.vol"))
    log = node.logs / "by-hand.log"
    log.unlink(missing_ok=True)
    argv = [*launcher, node.product.program("glusterfsd"), "-N", "-f", volfile, "-l", log]
    assert node.run(argv, check=False, timeout_s=20).returncode != 0
    return log.read_text()


@quick
def test_a_container_heals_a_file_and_refuses_what_it_cannot_store(box):
    node = server(box, CONTAINER)
    volume, said = create(node, REPLICA, 3)
    assert xattr_form.NOTE in said and "symbolic links" in said
    assert stat.S_IMODE(volume.brick.parent.stat().st_mode) == 0o700
    mount = node.mount(node, "vol")
    expect_errno(errno.EPERM, os.symlink, "target", mount / "link")
    assert "stores no symbolic links" in brick_log(node)
    volume.kill_brick()
    (mount / "file").write_text("data")
    wait_for("the blame", lambda: "user.t.afr.vol-client-0" in os.listxattr(volume.bricks[1] / "file"))
    volume.restart_brick()
    volume.wait_until_healed()
    assert (volume.brick / "file").read_text() == "data"
    assert [name for name in os.listxattr(volume.brick / "file") if name.startswith("trusted.")] == []


def test_special_files_and_reserved_xattrs_are_refused_on_privileged_bricks_too(box):
    nodes = [server(box, launcher) for launcher in (PRIVILEGED, PRIVILEGED, CONTAINER)]
    for other in nodes[1:]:
        probe(nodes[0], other)
    wait_for_daemon("the pool", lambda: all(connected(node) == 2 for node in nodes))
    bricks = [new_brick(box) for _ in nodes]
    names = [f"{node.address}:{brick}" for node, brick in zip(nodes, bricks)]
    said = nodes[0].gluster("volume", "create", "vol", *REPLICA, *names, "force").stderr
    assert f"glusterd on {nodes[2].address} lacks CAP_SYS_ADMIN" in said
    told = nodes[0].gluster("volume", "set", "vol", "performance.delegations", "write")
    assert "switches off write delegations" in told.stdout + told.stderr
    nodes[0].gluster("volume", "start", "vol")
    mount = nodes[0].mount(nodes[0], "vol")
    top = mount / "directory"
    top.mkdir()
    for number in range(40):  # enough changes for a write delegation
        (top / "file").write_text(str(number))
        (top / "file").rename(top / "kept")
    expect_errno(errno.EPERM, os.symlink, "target", top / "link")
    expect_errno(errno.EPERM, os.mkfifo, top / "pipe")
    expect_errno(errno.EPERM, os.mknod, top / "device", stat.S_IFCHR | 0o600, os.makedev(1, 3))
    with socket.socket(socket.AF_UNIX) as listener:
        expect_errno(errno.EPERM, listener.bind, str(top / "socket"))
    for name in ("user.t.gfid", "user.t.afr.vol-client-0", "user.t.new", "security.NTACL"):
        expect_errno(errno.EPERM, os.setxattr, top / "kept", name, bytes(12))
        expect_errno((errno.EPERM, errno.ENODATA), os.removexattr, top / "kept", name)
        expect_errno(errno.ENODATA, os.getxattr, top / "kept", name)
    for name in ("user.note", "trusted.note"):
        os.setxattr(top / "kept", name, b"value")
    assert sorted(os.listxattr(top / "kept")) == ["trusted.note", "user.note"]
    for brick in bricks:
        assert os.listdir(brick / "directory") == ["kept"]
        assert {"user.note", "user.t.note", "user.t.gfid"} <= set(os.listxattr(brick / "directory/kept"))
        assert TRUSTED_ID not in os.listxattr(brick)

    # A new brick gets the volume's form, whatever its server could do.
    fresh = new_brick(box)
    nodes[0].gluster("volume", "replace-brick", "vol", names[2], f"{nodes[1].address}:{fresh}", "commit", "force")
    wait_for("heal", lambda: (fresh / "directory/kept").exists() and (fresh / "directory/kept").read_text() == "39")
    assert USER_ID in os.listxattr(fresh) and TRUSTED_ID not in os.listxattr(fresh)
    assert "GlusterFS cannot read" in refusal(nodes[0], "system::", "export-classic", box.scratch / "export")


def test_permissions_of_files_do_not_hide_their_blame(box):
    node = server(box, CONTAINER)
    volume, _ = create(node, REPLICA, 3)
    mount = node.mount(node, "vol")
    top = mount / "sticky"
    top.mkdir()
    os.chown(top, 1001, 1001)
    top.chmod(0o1777)
    volume.kill_brick()

    def work():
        os.chdir(descriptor)
        os.mkdir("closed", 0o1000)
        for mode in (0o000, 0o444, 0o200):
            fd = os.open(f"{mode:o}", os.O_CREAT | os.O_WRONLY, mode)
            os.write(fd, b"data")
            os.close(fd)
        expect_errno(errno.EACCES, os.setxattr, "444", "user.note", b"value")

    descriptor = os.open(top, os.O_RDONLY)
    as_user(1000, work)
    os.close(descriptor)
    volume.restart_brick()
    volume.wait_until_healed()
    for mode in (0o000, 0o444, 0o200):
        copy = volume.brick / f"sticky/{mode:o}"
        assert (copy.read_text(), stat.S_IMODE(copy.stat().st_mode), copy.stat().st_uid) == ("data", mode, 1000)
    assert (volume.brick / "sticky/closed").stat().st_mode == (volume.bricks[1] / "sticky/closed").stat().st_mode


def with_outdated_brick(node):
    """Returns a volume whose first brick has missed a change of the file "file"."""
    volume, _ = create(node, REPLICA, 3)
    mount = node.mount(node, "vol")
    (mount / "file").write_text("old")
    volume.set("cluster.self-heal-daemon", "off")
    volume.kill_brick(signal.SIGTERM)
    (mount / "file").write_text("new")
    mount.unmount()
    wait_for("the blame", lambda: any(name.endswith(".afr.vol-client-0") and any(value) for name, value
                                      in stored_xattrs(volume.bricks[1])[str(volume.bricks[1] / "file")].items()))
    return volume


def assert_blame_is_obeyed(volume):
    volume.start("force")
    assert (volume.node.mount(volume.node, "vol") / "file").read_text() == "new"
    volume.set("cluster.self-heal-daemon", "on")
    volume.wait_until_healed()
    assert (volume.brick / "file").read_text() == "new"


def test_the_user_form_is_served_with_full_privileges(box):
    node = server(box, CONTAINER)
    volume = with_outdated_brick(node)
    restart(node, PRIVILEGED)
    assert_blame_is_obeyed(volume)
    assert not any(name.startswith("trusted.") for names in stored_xattrs(volume.brick).values() for name in names)


def test_a_user_namespace_serves_the_user_form(box):
    node = server(box, USER_NAMESPACE)
    volume = with_outdated_brick(node)
    assert USER_ID in os.listxattr(volume.brick)
    assert_blame_is_obeyed(volume)


def test_a_server_without_capabilities_refuses_what_would_hide_blame(box):
    node, brick = box.node(glusterd=False), new_brick(box)
    for directory in brick.parents:
        if directory.is_relative_to(box.scratch):
            directory.chmod(0o755)
    node.run(["mkdir", "-p", "/run/gluster"])
    node.run(["chown", "-R", "5001:5001", "/var/lib/glusterd", "/var/log/glusterfs", "/run", brick.parent])
    node.start_glusterd(launcher=["setpriv", "--reuid=5001", "--regid=5001", "--clear-groups",
                                  "env", "ASHLAR_SINGLE_USER=1"])
    node.gluster("volume", "create", "vol", f"{node.address}:{brick}", "force")
    node.gluster("volume", "start", "vol")
    mount = node.mount(node, "vol", "acl")
    (mount / "file").write_text("data")
    assert ((mount / "file").stat().st_uid, (brick / "file").stat().st_uid) == (0, 5001)
    expect_errno(errno.EPERM, os.chmod, mount / "file", 0o444)
    expect_errno(errno.EPERM, os.chown, mount / "file", 1000, 1000)
    expect_errno(errno.EPERM, os.open, mount / "closed", os.O_CREAT | os.O_WRONLY, 0o200)
    expect_errno(errno.EPERM, os.mkdir, mount / "closed", 0o600)
    assert "not permitted" in run(["setfacl", "-m", "u::-,u:1000:r", mount / "file"], check=False).stderr
    assert sorted(os.listdir(brick)) == [".glusterfs", "file"] and (brick / "file").stat().st_mode & 0o600 == 0o600


def check_trusted_form_is_left_alone(box, launcher):
    node = server(box, PRIVILEGED)
    volume = with_outdated_brick(node)
    create(node, name="former")[0].stop()
    former = node.gluster("volume", "info", "former").stdout.split("Brick1: ")[1].split()[0]
    node.gluster("volume", "delete", "former")
    restart(node, launcher)
    before = [stored_xattrs(brick) for brick in volume.bricks]
    first, fresh = volume.brick_name(), f"{node.address}:{new_brick(box)}"
    assert node.gluster("volume", "start", "vol", "force").stderr.count("is still offline") == 3
    assert "CAP_SYS_ADMIN" in node.gluster("health", check=False).stdout
    assert "CAP_SYS_ADMIN" in refusal(node, "volume", "create", "other", former, "force")
    assert "CAP_SYS_ADMIN" in node.gluster("doctor", check=False).stdout
    more = [f"{node.address}:{new_brick(box)}" for _ in range(3)]
    assert "CAP_SYS_ADMIN" in refusal(node, "volume", "add-brick", "vol", *more, "force")
    refusal(node, "volume", "replace-brick", "vol", first, fresh, "commit", "force")
    refusal(node, "volume", "reset-brick", "vol", first, first, "commit", "force")
    assert "CAP_SYS_ADMIN" in start_by_hand(node, volume, launcher)
    assert node.pids("glusterfsd") == []
    assert [stored_xattrs(brick) for brick in volume.bricks] == before
    assert USER_ID not in os.listxattr(former.partition(":")[2])
    restart(node, PRIVILEGED)
    assert_blame_is_obeyed(volume)


def test_a_container_leaves_bricks_of_the_trusted_form_alone(box):
    check_trusted_form_is_left_alone(box, CONTAINER)


def test_a_user_namespace_leaves_bricks_of_the_trusted_form_alone(box):
    check_trusted_form_is_left_alone(box, USER_NAMESPACE)


def test_a_server_that_has_lost_the_capability_gets_no_brick_of_a_trusted_volume(box):
    nodes = make_pool(box, 3)
    bricks = [new_brick(box) for _ in nodes]
    names = [f"{node.address}:{brick}" for node, brick in zip(nodes, bricks)]
    assert xattr_form.NOTE not in nodes[0].gluster("volume", "create", "vol", *REPLICA, *names, "force").stderr
    nodes[0].gluster("volume", "start", "vol")
    restart(nodes[2], CONTAINER)
    wait_for_daemon("the node's return", lambda: all(connected(node) == 2 for node in nodes))
    before, fresh = stored_xattrs(bricks[2]), new_brick(box)
    for target in (f"{nodes[2].address}:{fresh}", names[2]):
        verb = "reset-brick" if target == names[2] else "replace-brick"
        assert "CAP_SYS_ADMIN" in refusal(nodes[0], "volume", verb, "vol", names[2], target, "commit", "force")
    assert not fresh.exists() and stored_xattrs(bricks[2]) == before and nodes[2].pids("glusterfsd") == []
    nodes[0].gluster("volume", "replace-brick", "vol", names[2], f"{nodes[1].address}:{fresh}", "commit", "force")
    assert TRUSTED_ID in os.listxattr(fresh)


def check_only_copy_is_not_given_up(box, launcher, reduced):
    nodes = [server(box, launcher) for _ in range(2)]
    probe(*nodes)
    wait_for_daemon("the pool", lambda: all(connected(node) == 1 for node in nodes))
    names = [f"{node.address}:{new_brick(box)}" for node in nodes]
    nodes[0].gluster("volume", "create", "vol", "replica", "2", *names, "force")
    nodes[0].gluster("volume", "set", "vol", "cluster.self-heal-daemon", "off")
    nodes[0].gluster("volume", "start", "vol")
    mount = nodes[0].mount(nodes[0], "vol")
    (mount / "file").write_text("old")
    os.kill(*nodes[1].pids("glusterfsd"), signal.SIGTERM)
    wait_for_daemon("the end of the second brick", lambda: not nodes[1].pids("glusterfsd"))
    (mount / "file").write_text("new")
    mount.unmount()
    restart(nodes[0], reduced)
    wait_for_daemon("the node's return", lambda: all(connected(node) == 1 for node in nodes))
    assert f"{names[0]} is still offline" in nodes[1].gluster("volume", "start", "vol", "force").stderr
    assert len(nodes[1].pids("glusterfsd")) == 1
    fresh = f"{nodes[1].address}:{new_brick(box)}"
    for node in nodes:
        for words in (("replace-brick", "vol", names[0], fresh, "commit"),
                      ("remove-brick", "vol", "replica", "1", names[0])):
            assert "CAP_" in refusal(node, "volume", *words, "force")
    restart(nodes[0], launcher)
    wait_for_daemon("the node's return", lambda: all(connected(node) == 1 for node in nodes))
    nodes[1].gluster("volume", "start", "vol", "force")
    assert (nodes[1].mount(nodes[1], "vol") / "file").read_text() == "new"


def test_an_unreadable_brick_of_the_trusted_form_is_not_given_up(box):
    check_only_copy_is_not_given_up(box, PRIVILEGED, CONTAINER)


def test_an_unreadable_brick_of_the_user_form_is_not_given_up(box):
    check_only_copy_is_not_given_up(box, CONTAINER, xattr_form.as_in_container(without=["dac_override"]))


def test_existing_files_are_taken_in_only_if_the_form_can_store_them(box):
    node, brick = server(box, CONTAINER), new_brick(box)
    (brick / "directory").mkdir(parents=True)
    (brick / "directory/file").write_text("data")
    words = ("volume", "create", "vol", f"{node.address}:{brick}", "force")
    for make in (os.mkfifo, lambda path: os.symlink("file", path)):
        make(brick / "directory/special")
        assert "directory/special is a symbolic link or a special file" in refusal(node, *words)
        (brick / "directory/special").unlink()
    os.setxattr(brick / "directory/file", "security.NTACL", b"value")
    assert "security.NTACL" in refusal(node, *words)
    os.removexattr(brick / "directory/file", "security.NTACL")
    node.gluster(*words)
    node.gluster("volume", "start", "vol")
    taken_in = node.mount(node, "vol") / "directory/file"
    wait_for("the file's gfid, which a brick gives only after a second", taken_in.exists)
    assert taken_in.read_text() == "data"


@timeout(200)
def test_no_write_is_acknowledged_without_blame_on_full_disks(box):
    xattr_form.switch_to_user()
    node = box.node()
    volume = DiskVolume.on_disks(node, "replica3", options=[("storage.reserve", "0")])
    mount = node.mount(node, "vol")
    names = [str(number) for number in range(8)]
    for number, name in enumerate(names):
        (mount / name).write_text("old")
        os.setxattr(mount / name, "user.padding", bytes(100 * number))  # for some files, blame needs a new block
    volume.wait_until_healed()
    volume.kill_brick(signal.SIGTERM)
    fillers = [brick.parent / "filler" for brick in volume.bricks[1:]]
    for filler in fillers:
        for size in ("1M", "4k"):
            filled = run(["dd", "if=/dev/zero", f"of={filler}", f"bs={size}", "oflag=append", "conv=notrunc"],
                         check=False)
        assert "No space left" in filled.stderr
    acknowledged = []
    for name in names:
        written = run(["dd", f"of={mount / name}", "conv=notrunc,fsync"], stdin="new", check=False)
        if written.returncode == 0:
            acknowledged.append(name)
        assert written.returncode == 0 or "No space left" in written.stderr, written.stderr
    mount.unmount()
    for filler in fillers:
        filler.unlink()
    volume.restart_brick()
    volume.wait_until_healed()
    for name in names:
        contents = {(brick / name).read_text() for brick in volume.bricks}
        assert contents == {"new"} or (name not in acknowledged and contents == {"old"}), (name, contents)


def test_a_root_with_both_ids_or_the_wrong_form_is_refused(box):
    node = server(box, PRIVILEGED)
    volume, _ = create(node)
    mount = node.mount(node, "vol")
    os.setxattr(mount.path, "user.t.note", b"an ordinary xattr on this volume")
    expect_errno(errno.EPERM, os.setxattr, mount.path, USER_ID, bytes(16))
    mount.unmount()
    volume.stop()
    os.setxattr(volume.brick, USER_ID, os.getxattr(volume.brick, TRUSTED_ID))
    assert "has both" in refusal(node, "volume", "start", "vol", "force")
    assert "has both" in start_by_hand(node, volume, PRIVILEGED)
    os.removexattr(volume.brick, TRUSTED_ID)
    assert "has been a brick with user.* xattrs" in refusal(node, "volume", "start", "vol", "force")


def test_the_user_form_needs_the_capabilities_that_override_permissions(box):
    node = server(box, CONTAINER)
    volume, _ = create(node)
    volume.stop()
    for name in ("dac_override", "fowner"):
        launcher = xattr_form.as_in_container(without=[name])
        restart(node, launcher)
        for text in (refusal(node, "volume", "start", "vol"), start_by_hand(node, volume, launcher),
                     refusal(node, "volume", "create", "other", f"{node.address}:{new_brick(box)}", "force")):
            assert f"CAP_{name.upper()}" in text


def test_a_brick_must_be_out_of_reach_of_local_users(box):
    node = server(box, CONTAINER)
    node.run(["mkdir", "-m", "755", "/run/open"])
    node.run(["mount", "--bind", box.new_store(kind="dir"), "/run/open"])
    node.run(["mkdir", "/run/open/other"])
    words = ("volume", "create", "vol", f"{node.address}:/run/open/brick", "force")
    assert "mode 700" in refusal(node, *words)
    assert os.listdir(node.file("/run/open")) == ["other"]
    node.file("/run/open").chmod(0o700)
    node.gluster(*words)
    node.gluster("volume", "start", "vol")
    assert "local users can reach" not in node.gluster("doctor", check=False).stdout
    node.file("/run/open").chmod(0o755)
    assert "local users can reach" in node.gluster("doctor", check=False).stdout


def test_a_new_disk_and_a_restored_snapshot_keep_the_form(box):
    xattr_form.switch_to_user()
    node = box.node()
    volume, _ = create(node, REPLICA, 3)
    mount = node.mount(node, "vol")
    (mount / "file").write_text("old")
    volume.kill_brick(signal.SIGTERM)
    shutil.rmtree(volume.brick)
    volume.brick.mkdir()
    volume.restart_brick()
    wait_for("heal", (volume.brick / "file").exists)
    volume.wait_until_healed()
    snapshots.take(volume, "snap", activate=True)
    (mount / "file").write_text("new")
    mount.unmount()
    snapshots.snapshot(node, "clone", "clone", "snap")
    node.gluster("volume", "start", "clone")
    clone = node.mount(node, "clone")
    assert (clone / "file").read_text() == "old"
    expect_errno(errno.EPERM, os.symlink, "target", clone / "link")
    clone.unmount()
    volume.stop()
    snapshots.snapshot(node, "restore", "snap")
    volume.start()
    assert (node.mount(node, "vol") / "file").read_text() == "old"
    assert all(USER_ID in os.listxattr(brick) and copies.blames(brick) == [] for brick in volume.bricks)


def test_a_secondary_reports_the_symbolic_links_of_its_primary(box):
    authority = georep.Authority(box)
    nodes = [server(box, launcher) for launcher in (PRIVILEGED, CONTAINER)]
    for node in nodes:
        authority.equip(node)
    session = georep.Session(create(nodes[0], name="data")[0], create(nodes[1], name="copy")[0])
    session.set_up()
    (session.source / "link").symlink_to("file")
    (session.source / "file").write_text("data")
    wait_for("the report", lambda: "symbolic link" in session.command("status", "detail").stdout,
             timeout_s=60, poll_s=1)
    wait_for("the file", (session.secondary.brick / "file").exists)
    (session.source / "link").unlink()
    session.assert_equal()


def test_a_thin_arbiter_needs_the_capability_but_its_volume_does_not(box):
    xattr_form.switch_to_user()
    nodes = make_pool(box, 2)
    arbiter = thin_arbiter.ThinArbiter(box.node(glusterd=False))
    log = box.scratch / "thin.log"
    argv = [*CONTAINER, arbiter.node.product.program("glusterfsd"), "-N", "-f", arbiter.volfile, "-l", log]
    assert arbiter.node.run(argv, check=False, timeout_s=20).returncode != 0 and "CAP_SYS_ADMIN" in log.read_text()
    arbiter.start()
    volume = thin_arbiter.create_volume(nodes, arbiter)
    mount = nodes[0].mount(nodes[0], "vol")
    (mount / "file").write_text("old")
    thin_arbiter.kill_brick(volume, 1)
    run(["sh", "-c", "echo new > file && sync file"], cwd=mount.path)
    assert arbiter.stale() == {"vol-client-1"}
    nodes[0].gluster("volume", "start", "vol", "force")
    wait_for("heal", lambda: (volume.bricks[1] / "file").read_text() == "new\n", timeout_s=60)


def add_row(text):
    """The form cannot be a feature of the table of pairs, because it changes the workload."""
    @timeout(400)
    def test(box):
        xattr_form.switch_to_user()
        run_row(box, Row.parse(text))

    test.__name__ = "test_pairs_" + text.replace(",", "_")
    globals()[test.__name__] = test


add_row("2x3,sharded,remove-brick,snaps,quota,bitrot,bin")
add_row("disperse,unsharded,brick-down,secondary,trash,s3,quota")
add_row("replica3,unsharded,class-run,restored-snapshot,check,clones")
