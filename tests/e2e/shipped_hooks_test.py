"""The hook scripts that come with the product: shared storage, CTDB's lock volume and Samba shares."""

import contextlib
import os

from lib.case import timeout
from lib.pool import make_pool
from lib.reexport import Samba
from lib.shell import CommandFailed, wait_for
from lib.volume import Volume

STORAGE, POINT = "gluster_shared_storage", "/run/gluster/shared_storage"
FSTAB = "/dev/sda1 / ext4 defaults 0 1"


def give_own_etc(box, node):
    """The scripts edit files in /etc, so the node gets a copy of it."""
    copy = box.local(f"etc{node.index}")
    node.run(["cp", "-a", "/etc/.", copy])
    (copy / "fstab").write_text(FSTAB)
    node.run(["mount", "--bind", copy, "/etc"])
    return copy


def is_mounted(node, point):
    return node.run(["findmnt", point], check=False).returncode == 0


def shared_storage(node, value):
    return node.gluster("volume", "set", "all", "cluster.enable-shared-storage", value, check=False)


@timeout(240)
def test_shared_storage_is_created_mounted_and_deleted(box):
    nodes = make_pool(box, 4)
    copies = [give_own_etc(box, node) for node in nodes]
    stranger = box.node()
    assert "at least two connected nodes" in shared_storage(stranger, "enable").stderr
    for _ in range(2):
        done = shared_storage(nodes[1], "enable")
        assert done.returncode == 0, done
        for node, etc in zip(nodes, copies):
            wait_for("the entry", lambda: f"\nlocalhost:/{STORAGE} " in (etc / "fstab").read_text())
            assert is_mounted(node, POINT)
        assert Volume(nodes[0], STORAGE, "").info()["Number of Bricks"] == "1 x 3 = 3"
        assert nodes[0].run(["ls", POINT]).stdout == ""
        nodes[0].run(["touch", f"{POINT}/file"])
        assert nodes[3].run(["ls", POINT]).stdout == "file\n"
        with contextlib.suppress(CommandFailed):
            stranger.mount(nodes[0], STORAGE)
        assert not box.mounts, "a host outside of the pool has mounted the volume"
        asked = nodes[2].gluster("volume", "set", "all", "enable-shared-storage", "disable", stdin="n\n", options=(),
                                 check=False)
        assert "will delete" in asked.stdout and is_mounted(nodes[2], POINT), asked
        done = shared_storage(nodes[2], "disable")
        assert done.returncode == 0 and STORAGE not in nodes[2].gluster("volume", "list").stdout, done
        assert [(etc / "fstab").read_text() for etc in copies] == [FSTAB + "\n"] * 4
        assert not any(is_mounted(node, POINT) for node in nodes)


def test_the_ctdb_volume_is_mounted_while_it_is_started(box):
    node = box.node()
    etc = give_own_etc(box, node)
    with contextlib.ExitStack() as cleanup:
        if not os.path.exists("/gluster"):
            os.mkdir("/gluster")
            cleanup.callback(os.rmdir, "/gluster")
        node.run(["mount", "-t", "tmpfs", "tmpfs", "/gluster"])
        Volume.create(node, "other")
        volume = Volume.create(node, "ctdb", options=[("user.ctdb", "on")])
        wait_for("the entry", lambda: "localhost:/ctdb /gluster/lock glusterfs" in (etc / "fstab").read_text())
        node.run(["flock", "/gluster/lock/lockfile", "true"])
        assert (volume.brick / "lockfile").exists()
        volume.stop()
        assert not is_mounted(node, "/gluster/lock") and (etc / "fstab").read_text() == FSTAB + "\n"


def test_a_volume_is_shared_through_samba_on_request(box):
    node = box.node()
    config = give_own_etc(box, node) / "samba/smb.conf"
    own = "[gluster-own]\n  path = /srv\n  available = yes\n"
    config.write_text(own)
    server = Samba(box, node, box.local("share"), more=f"[global]\nguest account = root\ninclude = {config}")
    Volume.create(node, "private")
    Volume.create(node, "own", options=[("user.smb", "on")]).stop()
    volume = Volume.create(node, options=[("user.smb", "on")])

    def wait_until(available):
        wait_for("the share", lambda: f"available = {available}\n  path = /\n" in config.read_text())

    wait_until("yes")
    assert config.read_text().startswith(own + "\n[gluster-vol]\n") and "private" not in config.read_text()
    config.write_text(config.read_text() + "  guest ok = yes\n")
    node.run(["smbclient", f"//{node.address}/gluster-vol", "-N", "-s", server.config, "-c", "put /etc/fstab copy"])
    assert (volume.brick / "copy").read_text() == FSTAB
    server.stop()
    for change, available in (
        (volume.stop, "no"),
        (volume.start, "yes"),
        (lambda: volume.set("user.cifs", "off"), "no"),
        (lambda: volume.set("user.cifs", "enable"), "yes"),
    ):
        change()
        wait_until(available)
    assert config.read_text().count("available =") == 2 and config.read_text().endswith("guest ok = yes\n")


def run_hook(node, name, step, volume, *words):
    """Runs the script directly, so that the test knows when it has ended."""
    script = node.run(["find", node.product.prefix / "libexec/ashlar", "-path", f"*/hooks/{name}"]).stdout.strip()
    return node.run([script, *step.split("/"), f"--volname={volume}", *words], check=False)


def test_samba_shares_are_recognized_as_samba_does(box):
    node = box.node()
    samba = give_own_etc(box, node) / "samba"
    config, included = samba / "smb.conf", samba / "host.conf"
    config.unlink()
    Volume.create(node)

    def hook(step):
        done = run_hook(node, "samba", step, "vol", "user.smb=on")
        assert done.returncode == 0, done

    own = b"[gluster-vol]\npath = /public\n"
    included.write_bytes(own + b"include = /etc/samba/smb.conf\n")
    for text in (own.replace(b"\n", b"\r\n"), own.upper(), b"[gluster-vol];mine\npath = /public\n",
                 b"[global]\n Include = /etc/samba/host.conf\r\n", b"[global]\ninclude=/etc/samba/%m.conf\n"):
        config.write_bytes(text)
        hook("start/post")
        assert config.read_bytes() == text

    config.write_text("[global]\n")
    hook("start/post")
    edited = config.read_text().replace("[gluster", "[Gluster") + "Available = Yes\n"
    included.write_bytes(edited.replace("\n", "\r\n").encode())
    config.write_text("[global]\ninclude = /etc/samba/host.conf\n")
    ask = ["testparm", "-s", "--section-name", "gluster-vol", "--parameter-name", "available"]
    hook("stop/pre")
    assert "available = no" in included.read_text() and "Available" not in included.read_text()
    hook("start/post")
    assert run_hook(node, "samba", "stop/pre", "VOL").returncode == 0
    assert node.run(ask).stdout.strip() == "Yes" and "gluster-vol" not in config.read_text()


def test_entries_of_fstab_are_recognized_as_mount_does(box):
    node = box.node()
    fstab = give_own_etc(box, node) / "fstab"
    for line in (f"  node:/{STORAGE} {POINT}", f"node:{STORAGE}\t{POINT}//"):
        fstab.write_text(f"{FSTAB}\n{line} glusterfs defaults 0 0\r\n")
        assert run_hook(node, "mounts", "stop/pre", STORAGE).returncode == 0
        assert fstab.read_text() == FSTAB + "\n"
    fstab.write_text(f"/dev/sdb1 {POINT} xfs defaults 0 0\n")
    assert "another file system" in run_hook(node, "mounts", "start/post", STORAGE).stderr


def test_exports_are_recognized_as_ganesha_does(box):
    node = box.node()
    etc = give_own_etc(box, node)
    node.run(["sh", "-c", f"mkdir -p {POINT} && mount -t tmpfs tmpfs {POINT} && mkdir {POINT}/nfs-ganesha"])
    config = f"{POINT}/nfs-ganesha/ganesha.conf"
    (etc / "site").write_text('EXPORT { export_id =\r\n 0x20; Pseudo = "/own"; } '
                              'EXPORT { Export_Id = 3; } # Export_Id = 90;')
    kept = '%include "/etc/site"\n%include "/etc/exports/export.vol.conf"\n'
    node.run(["tee", config], stdin=kept + "%include exports/export.vol.conf\r\n")
    done = run_hook(node, "ganesha", "start/post", "vol", "ganesha.enable=on")
    assert done.returncode == 0, done
    assert "Export_Id = 33;" in node.run(["cat", f"{POINT}/nfs-ganesha/exports/export.vol.conf"]).stdout
    assert "already has an export" in run_hook(node, "ganesha", "start/post", "own", "ganesha.enable=on").stderr
    text = node.run(["cat", config]).stdout
    assert text.startswith(kept) and text.count("%include") == 3, text
