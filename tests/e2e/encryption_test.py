"""storage.require-encryption, and the procedures of the guide to encryption at rest."""

import os
from pathlib import Path

from lib import s3
from lib.case import needs, quick, timeout
from lib.disks import LoopDisk
from lib.encryption import CONTENT, GUIDE, NAME, QUICK_START, do, has_secret, write_secret
from lib.manual import SERVERS, Site, steps
from lib.pool import connected, make_pool
from lib.shell import run, wait_for
from lib.volume import Volume

OPTION = "storage.require-encryption"

# -- The option, with an imitation of sysfs ---------------------------------------------------------


class Disks:
    """File systems of one node, which its sysfs presents as dm-crypt devices or as plain disks."""

    def __init__(self, node):
        self.node = node
        node.run(["mount", "-t", "tmpfs", "tmpfs", "/sys/dev/block"])

    def new(self, is_encrypted):
        """Returns a path for a brick."""
        store = LoopDisk(self.node.sandbox, "xfs").path  # tmpfs has no user.* xattrs before Linux 6.6
        self.present(store, is_encrypted)
        return store / "brick"

    def present(self, path, is_encrypted):
        number = path.stat().st_dev
        device = self.node.file(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}/dm")
        device.mkdir(parents=True, exist_ok=True)
        (device / "uuid").write_text("CRYPT-LUKS2-0123-disk\n" if is_encrypted else "LVM-0123\n")


def refusal(node, *words):
    done = node.gluster("volume", *words, check=False)
    assert done.returncode != 0, done.stdout
    return done.stderr


def assert_refused(node, brick, *words):
    text = refusal(node, *words)
    assert f"{OPTION} does not allow {brick}, because the device" in text and "is not encrypted" in text, text


def test_the_s3_gateway_accepts_aes256_only_while_encryption_is_required(box):
    node = box.node()
    volume = Volume.create(node)
    _, client = s3.with_bucket(volume)
    header = {"x-amz-server-side-encryption": "AES256"}
    client.expect(501, "PUT", "/bucket/state", headers=header)
    client.expect(404, "GET", "/bucket", query={"encryption": ""})
    Disks(node).present(volume.bricks[0], True)
    volume.set(OPTION, "on")
    wait_for("the option", lambda: client.request("GET", "/bucket", query={"encryption": ""}).status == 200)
    assert client.put("/bucket/state", headers=header).headers["x-amz-server-side-encryption"] == "AES256"
    client.expect(501, "PUT", "/bucket/state", headers={"x-amz-server-side-encryption": "aws:kms"})


@quick
@needs("loop")
def test_commands_refuse_a_plain_disk_on_any_node(box):
    nodes = make_pool(box, 2)
    node, disks = nodes[0], [Disks(node) for node in nodes]
    paths = [disks[0].new(True), disks[1].new(False)]
    bricks = [f"{node.address}:{path}" for node, path in zip(nodes, paths)]
    node.gluster("volume", "create", "vol", "replica", "2", *bricks, "force")
    node.gluster("volume", "start", "vol")
    assert_refused(node, bricks[1], "set", "vol", OPTION, "on")
    disks[1].present(paths[1], True)
    node.gluster("volume", "set", "vol", OPTION, "on")
    assert not any("require-encryption" in path.read_text() for path in (node.state / "vols/vol").glob("*.vol"))

    for host, own in zip(nodes, disks):
        path = own.new(False)
        plain = f"{host.address}:{path}"
        assert_refused(node, plain, "add-brick", "vol", "replica", "3", plain, "force")
        assert_refused(node, plain, "replace-brick", "vol", bricks[1], plain, "commit", "force")
        assert not path.exists()
    node.gluster("volume", "add-brick", "vol", "replica", "3", f"{node.address}:{disks[0].new(True)}", "force")
    assert_refused(node, plain, "spare", "vol", "add", plain, "force")

    disks[1].present(paths[1], False)
    problem = f"volume vol requires encryption, but {bricks[1]} lacks it"
    wait_for("the report", lambda: problem in " ".join(node.gluster("health", check=False).stdout.split()), poll_s=0.5)
    node.gluster("volume", "reset-brick", "vol", bricks[1], "start")
    assert_refused(node, bricks[1], "reset-brick", "vol", bricks[1], bricks[1], "commit", "force")


def test_the_option_covers_spares_absent_nodes_resets_and_the_export(box):
    nodes = make_pool(box, 3)
    node, disks = nodes[0], [Disks(node) for node in nodes]
    bricks = [f"{host.address}:{own.new(True)}" for host, own in zip(nodes, disks)]
    node.gluster("volume", "create", "vol", "replica", "3", *bricks, "force")
    spare = disks[1].new(False)
    node.gluster("volume", "spare", "vol", "add", f"{nodes[1].address}:{spare}", "force")
    assert_refused(node, f"{nodes[1].address}:{spare}", "set", "vol", OPTION, "on")
    disks[1].present(spare, True)
    nodes[2].kill_glusterd()
    wait_for("the loss of the peer", lambda: connected(node) == 1)
    wait_for("a leader", lambda: f"{nodes[2].address} is not connected" in refusal(node, "set", "vol", OPTION, "on"))
    nodes[2].start_glusterd()
    wait_for("the option", lambda: node.gluster("volume", "set", "vol", OPTION, "on", check=False).returncode == 0)

    disks[1].present(spare, False)
    assert f"{spare} lacks it" in nodes[1].gluster("doctor", check=False).stdout
    node.gluster("volume", "reset", "vol", check=False)
    assert f"{OPTION}: on" in node.gluster("volume", "info", "vol").stdout
    target = box.local("export")
    assert OPTION in node.gluster("system::", "export-classic", target).stdout
    assert OPTION not in (target / "vols/vol/info").read_text()


def test_start_force_does_not_fill_the_directory_below_a_locked_disk(box):
    node = box.node()
    disks = Disks(node)
    volume = Volume(node, "vol", *(disks.new(True) for _ in range(3)))
    node.gluster("volume", "create", "vol", "replica", "3", *map(volume.brick_name, range(3)), "force")
    volume.set(OPTION, "on")
    volume.start()
    volume.kill_brick()
    run(["mount", "-t", "tmpfs", "tmpfs", volume.brick.parent])
    volume.brick.mkdir()
    node.gluster("volume", "start", "vol", "force")
    assert not volume.is_brick_up() and os.listdir(volume.brick) == os.listxattr(volume.brick) == []
    run(["umount", volume.brick.parent])
    volume.start("force")


def test_real_file_systems_name_their_plain_devices(box):
    node = box.node()
    for kind in ("xfs", "btrfs"):
        disk = LoopDisk(box, kind)
        Volume.create(node, kind, store=disk.path, start=False)
        device = Path(run(["findmnt", "-no", "SOURCE", disk.path]).stdout.strip()).name
        assert f"the device {device} is not encrypted" in refusal(node, "set", kind, OPTION, "on")


# -- The guide ------------------------------------------------------------------------------------


def assert_bricks_are_unreadable(site):
    for server in SERVERS:
        brick = site.nodes[server].file("/srv/disk1/data")
        assert not has_secret(brick)
        assert "confidential-" not in do(site, server, "find /srv/disk1; getfattr -R -d -m - /srv/disk1 2>&1")


def test_changing_the_key_of_a_disk(box):
    """Formatting a disk and changing its keys need no device-mapper."""
    site = Site(box, hosts=SERVERS[:2])
    for step in steps(GUIDE, "Prepare an encrypted disk")[:3]:
        do(site, "server2", step.command)
    do(site, "server2", "cp /etc/cryptsetup-keys.d/disk1.key /root/first.key")
    trying = "cryptsetup open --test-passphrase /dev/sdX --key-file "
    do(site, "server2", trying + "/root/first.key")
    site.follow(GUIDE, "Change a key")
    do(site, "server2", trying + "/etc/cryptsetup-keys.d/disk1.key")
    assert "No key available" in site.shell("server2", trying + "/root/first.key")[1]


@timeout(600)
def test_gocryptfs_and_qemu_keep_their_data_from_the_servers(box):
    site = Site(box)
    site.follow(QUICK_START)
    do(site, "server1", "gluster volume set data features.shard on features.shard-block-size 4MB")
    do(site, "client1", "umount /mnt/data && mount -t glusterfs server1:/data /mnt/data")
    site.follow(GUIDE, "Encrypt a directory with gocryptfs")
    write_secret(site, "/mnt/private", "9M")  # three shards
    site.follow(GUIDE, "Change the password of a directory")
    # A second client, which has the new password.
    do(site, "client1", "mkdir /mnt/second /mnt/shown && mount -t glusterfs server1:/data /mnt/second")
    mounting = steps(GUIDE, "Encrypt a directory with gocryptfs")[-1].command
    do(site, "client1", mounting.replace("/mnt/data", "/mnt/second").replace("/mnt/private", "/mnt/shown"))
    do(site, "client1", f"yes {CONTENT} | head -c 9M | cmp - /mnt/shown/{NAME} && echo reply > /mnt/shown/reply")
    assert do(site, "client1", "cat /mnt/private/reply") == "reply\n"

    do(site, "client1", f"yes {CONTENT} | head -c 9M > disk.raw")
    site.follow(GUIDE, "Encrypt a disk image with QEMU")
    image = "driver=qcow2,file.driver=gluster,file.filename=gluster://server1/data/vm1.qcow2"
    reading = f"qemu-img convert --object secret,id=key,file=%s --image-opts {image},encrypt.key-secret=key back.raw"
    do(site, "client1", reading % "vm1.key" + " && cmp -n 9M disk.raw back.raw")
    assert "Invalid password" in site.shell("client1", reading % "/etc/hosts")[1]
    assert_bricks_are_unreadable(site)
