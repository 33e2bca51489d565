"""The procedures of the guide work as printed, and print what the pages show."""

import os
import signal
import subprocess

from lib.case import timeout
from lib.credentials import authorize, install
from lib.manual import SERVERS, USER, Site, steps
from lib.pool import kill_host
from lib.shell import is_alive, wait_for
from lib.volume import Volume

QUICK_START = "docs/guide/quick-start.md"
DISK = "docs/guide/replacing-a-disk.md"
HOST = "docs/guide/replacing-a-host.md"
HEAL = "docs/guide/heal-and-split-brain.md"
SNAPSHOTS = "docs/guide/snapshots.md"
BIN = "docs/guide/recycle-bin.md"
CLASSES = "docs/guide/storage-classes.md"
CHECK = "docs/guide/volume-check.md"


def do(site, host, command):
    status, output = site.shell(host, command)
    assert status == 0, f"{host}# {command}\n{output}"
    return output


def quick_start(box):
    site = Site(box)
    site.follow(QUICK_START)
    return site


def mount_further_volume(site, name):
    volume = Volume(site.nodes["server1"], name, f"/srv/disk1/{name}")
    install(site.nodes["client1"], authorize(volume, "client1"), name)
    do(site, "client1", f"mkdir /mnt/{name} && mount -t glusterfs server1:/{name} /mnt/{name}")


def kill_brick(site, host, volume):
    pid = int(do(site, host, f"cat /run/gluster/vols/{volume}/*.pid"))
    os.kill(pid, signal.SIGKILL)
    wait_for("the brick's end", lambda: not is_alive(pid))


def restart_bricks(site, volume, count):
    """Starts the bricks that are down, and waits until the client's mount reaches all of them."""
    do(site, "server1", f"gluster volume start {volume} force")
    query = f"getfattr -n trusted.glusterfs.pathinfo /mnt/{volume}"
    wait_for("the mount", lambda: site.shell("client1", query)[1].count("<POSIX") == count)


def wait_for_file(site, host, path, text):
    wait_for(f"{path} on {host}", lambda: site.shell(host, f"cat {path}") == (0, text))


def split_pair(site, on_server1, on_server2):
    """Runs each command on the mount of `pair` while only that server's brick is up."""
    do(site, "server1", "gluster volume set pair cluster.self-heal-daemon off")
    for down, command in (("server2", on_server1), ("server1", on_server2)):
        kill_brick(site, down, "pair")
        do(site, "client1", f"cd /mnt/pair && {command}")
        restart_bricks(site, "pair", 2)
    do(site, "server1", "gluster volume set pair cluster.self-heal-daemon on")


def write_thesis(site):
    """Gives the ordinary user a tree of 12 files of 256 KiB in 3 directories."""
    do(site, "client1", f"chown {USER} /mnt/data && mkdir -p /mnt/data/thesis/{{text,figures}}")
    files = "/mnt/data/thesis/{main.tex,text/{1..5}.tex,figures/{1..6}.svg}"
    do(site, "client1", f"yes | head -c 256K | tee {files} > /dev/null && sync {files}")
    do(site, "client1", f"chown -R {USER}:{USER} /mnt/data/thesis")


def test_the_quick_start_without_spare_disks(box):
    site = Site(box)
    for host in SERVERS:
        do(site, host, "mkdir -p /srv/disk1")
    site.follow(QUICK_START, "3. Form the pool")
    create, start, _ = steps(QUICK_START, "4. Create and start the volume")
    do(site, create.host, f"{create.command} force && {start.command}")
    site.follow(QUICK_START, "5. Mount the volume")
    assert do(site, "server3", "cat /srv/disk1/data/hello.txt") == "hello\n"
    assert not list(site.nodes["server1"].file("/root").glob("*.pem")), "the client's key is left on the server"


@timeout(240)
def test_quick_start_and_replacing_a_failed_disk(box):
    site = quick_start(box)
    kill_brick(site, "server2", "data")
    do(site, "client1", "echo changed > /mnt/data/hello.txt")
    site.insert_disk("server2")
    site.follow(DISK, "Replace a disk and keep the brick's path")
    assert do(site, "server2", "cat /srv/disk1/data/hello.txt") == "changed\n"

    do(site, "server2", "mkdir /srv/disk2 && mount -t tmpfs tmpfs /srv/disk2")
    site.follow(DISK, "Move a brick to another path")
    wait_for_file(site, "server2", "/srv/disk2/data/hello.txt", "changed\n")


@timeout(240)
def test_starting_an_empty_brick_with_force(box):
    site = quick_start(box)
    kill_brick(site, "server2", "data")
    do(site, "server2", "rm -r /srv/disk1/data")
    assert "is still offline" in do(site, "server1", "gluster volume start data force")
    do(site, "server2", "mkdir /srv/disk1/data")  # fails if the command has created it
    restart_bricks(site, "data", 3)
    site.follow(HEAL, "Start a heal")
    wait_for_file(site, "server2", "/srv/disk1/data/hello.txt", "hello\n")


@timeout(240)
def test_replacing_a_host(box):
    site = quick_start(box)
    kill_host(site.nodes["server3"])
    site.add_host("server4")
    for step in steps(QUICK_START, "2. Prepare a disk on each server"):
        do(site, "server4", step.command)
    site.follow(HOST, "Replace a host with a new one")
    assert do(site, "server4", "cat /srv/disk1/data/hello.txt") == "hello\n"

    reinstalled = site.nodes["server2"]
    kill_host(reinstalled)
    wait_for("the end of glusterd", lambda: not reinstalled.pids("glusterd"))
    do(site, "server2", "rm -r /var/lib/glusterd/* /run/gluster/* /srv/disk1/data")
    reinstalled.start_glusterd()
    site.follow(HOST, "Keep the host name")
    wait_for_file(site, "server2", "/srv/disk1/data/hello.txt", "hello\n")


@timeout(240)
def test_spares_and_failure_domains(box):
    site = quick_start(box)
    site.add_host("server4")
    for step in steps(QUICK_START, "2. Prepare a disk on each server"):
        do(site, "server4", step.command)
    do(site, "server4", "gluster peer accept")
    do(site, "server1", "gluster peer probe server4 token aaaaaa-aaaaaa-aaaaaa-aaaaaa")
    site.follow("docs/guide/spares.md", "Set up spares")
    site.follow("docs/guide/spares.md", "Planned work on a node")
    site.follow("docs/guide/failure-domains.md")


@timeout(240)
def test_quality_of_service(box):
    quick_start(box).follow("docs/guide/quality-of-service.md")


def mount_further_disks(site):
    for host in SERVERS:
        do(site, host, "for disk in /srv/{nvme,hdd}; do mkdir $disk && mount -t tmpfs tmpfs $disk; done")


@timeout(300)
def test_storage_classes(box):
    site = quick_start(box)
    mount_further_disks(site)
    for heading in ("Adding a class", "Directories", "Rules"):
        site.follow(CLASSES, heading)
    log = "/mnt/data/logs/january.gz"
    do(site, "client1", f"yes | head -c 2M > {log} && touch -d '1 year ago' {log} && echo row > /mnt/data/db/table")
    site.follow(CLASSES, "Runs")
    site.follow(CLASSES, "Where files are")
    assert do(site, "server2", "cat /srv/nvme/data/db/table") == "row\n"
    do(site, "client1", f"yes | head -c 2M | cmp - {log}")


@timeout(300)
def test_changing_the_redundancy_of_a_volume(box):
    site = quick_start(box)
    mount_further_disks(site)
    site.follow(CLASSES, "Changing the redundancy of a volume")
    assert "Type: Disperse" in do(site, "server1", "gluster volume info data")
    wait_for_file(site, "client1", "/mnt/data/hello.txt", "hello\n")


@timeout(240)
def test_file_clones(box):
    site = quick_start(box)
    do(site, "client1", "cd /mnt/data && yes | head -c 32M | tee dataset.tar > debian.raw && sync *.tar *.raw")

    def used_mib():
        return int(do(site, "server1", "sync -f /srv/disk1 && df -m --output=used /srv/disk1").split()[-1])
    before = used_mib()
    site.follow("docs/guide/clones.md")
    do(site, "client1", "cd /mnt/data && cmp dataset.tar copy.tar && cmp debian.raw vm7.raw")
    assert used_mib() < before + 16, "the clones share no space"


@timeout(240)
def test_checking_a_volume(box):
    site = quick_start(box)
    site.follow(CHECK, "Checking a volume")
    for host in SERVERS:
        do(site, host, "rm /srv/disk1/data/hello.txt")
    assert "nameless-file" in do(site, "server1", "gluster volume check data repair min-age 0")
    site.follow(CHECK, "`/lost+found`")
    assert do(site, "client1", "cat /mnt/data/lost+found/*") == "hello\n"


@timeout(300)
def test_snapshots(box):
    site = quick_start(box)
    site.follow(SNAPSHOTS, "Taking a snapshot")
    do(site, "client1", "echo changed > /mnt/data/hello.txt")
    site.follow(SNAPSHOTS, "Reading a snapshot")
    site.follow(SNAPSHOTS, "Restoring a volume")
    assert do(site, "client1", "cat /mnt/data/hello.txt") == "hello\n"

    site.follow(SNAPSHOTS, "Cloning a snapshot")
    do(site, "server1", "gluster snapshot create wednesday data")
    site.follow(SNAPSHOTS, "Deleting snapshots")
    assert do(site, "server1", "gluster snapshot list") == "No snapshots present\n"
    mount_further_volume(site, "test")
    assert do(site, "client1", "cat /mnt/test/hello.txt") == "hello\n"

    site.follow(SNAPSHOTS, "Settings")
    site.follow(SNAPSHOTS, "Schedules")  # last, because its first snapshot runs in the background


@timeout(240)
def test_previous_versions(box):
    site = quick_start(box)
    write_thesis(site)
    do(site, "server1", "gluster snapshot config activate-on-create enable")
    do(site, "client1", "cd /mnt/data && mkdir doc src && touch src/{main,old}.c && sync . src src/*")
    do(site, "server1", "gluster snapshot create monday data no-timestamp")
    changes = "mv doc manual && echo new | tee src/{main,new}.c && rm src/old.c && sync . src src/*"
    do(site, "client1", f"cd /mnt/data && {changes}")
    do(site, "server1", "gluster snapshot create tuesday data no-timestamp")
    do(site, "client1", "echo spoiled > /mnt/data/thesis/main.tex")
    do(site, "server1", "gluster volume set data features.uss on")
    wait_for(".snaps", lambda: site.shell("client1", "ls /mnt/data/.snaps/{mon,tues}day")[0] == 0)
    site.follow(SNAPSHOTS, "Previous versions")
    site.follow(SNAPSHOTS, "Comparing snapshots")
    do(site, "client1", "cmp /mnt/data/thesis/{main.tex,text/1.tex}")


@timeout(240)
def test_the_recycle_bin(box):
    site = quick_start(box)
    write_thesis(site)
    site.follow(BIN, "The recycle bin")
    query = "grep features/recycle /mnt/data/.meta/graphs/active/*/type"
    wait_for("the mount's new graph", lambda: site.shell("client1", query)[0] == 0)
    site.follow(BIN, "Restoring files")
    do(site, "client1", "yes | head -c 256K | cmp - /mnt/data/old/main.tex")


@timeout(300)
def test_heal_and_split_brain(box):
    site = quick_start(box)
    kill_brick(site, "server2", "data")
    do(site, "client1", "echo more > /mnt/data/more.txt")
    site.follow(HEAL, "See what needs heal")
    site.follow(HEAL, "Follow the progress")
    site.follow(HEAL, "Start a heal")
    wait_for_file(site, "server2", "/srv/disk1/data/more.txt", "more\n")

    do(site, "server1", "gluster volume create pair replica 2 server{1,2}:/srv/disk1/pair")
    do(site, "server1", "gluster volume set pair cluster.quorum-type none")
    do(site, "server1", "gluster volume start pair")
    mount_further_volume(site, "pair")
    do(site, "client1", "echo outline > /mnt/pair/report.txt")
    split_pair(site, "echo first draft > report.txt", "echo final text > report.txt")
    assert "Input/output error" in site.shell("client1", "cat /mnt/pair/report.txt")[1]
    status, report = site.shell("server1", "gluster doctor")
    assert status == 1 and "problem  heals: volume pair has files in split brain: 1" in report, report
    site.follow(HEAL, "Resolve a split brain")
    assert do(site, "server1", "cat /srv/disk1/pair/report.txt") == "final text\n"

    split_pair(site, "echo text > notes", "mkdir notes")
    site.follow(HEAL, "A file on one brick and a directory on the other")
    do(site, "server1", "test -d /srv/disk1/pair/notes")


@timeout(300)
def test_images_on_a_mount(box):
    site = quick_start(box)
    site.follow("docs/guide/qemu.md", "Images on a mount")
    do(site, "server2", "mkdir /mnt/data && mount -t glusterfs server1:/data /mnt/data")
    qemu = "qemu-io -f qcow2 -t none /mnt/data/vm1.qcow2"
    with site.nodes["client1"].start(qemu.split(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as first:
        print("write -P 7 1G 1M", file=first.stdin, flush=True)
        assert first.stdout.read(len("qemu-io>")) == "qemu-io>"
        assert "Is another process using the image" in site.shell("server2", f"{qemu} -c 'write 0 4k'")[1]
        assert "wrote 1048576/1048576" in first.communicate()[0]
    do(site, "server2", f"{qemu} -c 'read -P 7 1G 1M'")
