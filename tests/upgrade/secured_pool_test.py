"""A secured pool is upgraded under load, with unsynced writes, buckets and pending heals. GlusterFS then takes it."""

import os
import random
import signal
import threading

from interop.take_over_test import all_connected, hand_to_glusterfs
from lib import copies, credentials, fragments, s3
from lib.case import timeout
from lib.ok_to_stop import wait_until_ok
from lib.pool import PoolVolume, probe
from lib.rolling import SteadyClient, healed, serve
from lib.shell import wait_for
from upgrade.previous import previous_release

PAUSE_S = 0.2


class Repeated:
    """Calls `step` in a thread until `finish`, which fails if a step has."""

    def __init__(self):
        self.steps, self._error, self._is_over = 0, None, threading.Event()
        self._thread = threading.Thread(target=self._work, daemon=True)
        self._thread.start()

    def _work(self):
        try:
            while not self._is_over.wait(PAUSE_S):
                self.step()
                self.steps += 1
        except (OSError, AssertionError) as error:
            self._error = error

    def finish(self):
        self._is_over.set()
        self._thread.join()
        assert not self._error, self._error
        assert self.steps > 10


class UnsyncedWriter(Repeated):
    """Overwrites and extends one open file, and never syncs it."""

    def __init__(self, path):
        self.content, self._random = bytearray(), random.Random(1)
        self._fd = os.open(path, os.O_CREAT | os.O_WRONLY)
        super().__init__()

    def step(self):
        for offset in (self._random.randint(0, len(self.content)), len(self.content)):
            data = self.content[offset:offset + 3001] = self._random.randbytes(3001)
            assert os.pwrite(self._fd, data, offset) == len(data)

    def finish(self):
        super().finish()
        os.close(self._fd)


class Uploader(Repeated):
    """Stores and reads objects through the gateway that `use` has chosen."""

    def __init__(self, client):
        self.objects, self._client, self._lock = {}, client, threading.Lock()
        super().__init__()

    def use(self, client):
        with self._lock:
            self._client = client

    def step(self):
        path, data = f"/bucket/key{self.steps % 50}", os.urandom(5000)
        with self._lock:
            self._client.put(path, data)
            self.objects[path] = data
            assert self._client.get(path) == data


class Site:
    def __init__(self, box):
        self.box = box
        self.nodes = nodes = [box.node(previous_release()) for _ in range(3)]
        for other in nodes[1:]:
            probe(nodes[0], other)
        self.volumes = [PoolVolume.across(nodes[:2], "replica", "2", name="pair"),
                        PoolVolume.across(nodes, "disperse", "3", name="coded"),
                        PoolVolume.across(nodes, "replica", "3", name="objects")]
        serve(nodes, self.volumes)
        self.hosts = [box.node(release, glusterd=False) for release in (previous_release(), box.ours)]
        for host in self.hosts:
            for volume in self.volumes:
                credentials.install(host, credentials.authorize(volume, host.name), volume.name)
        nodes[0].gluster("pool", "secure")
        self.gateway = s3.Gateway.enabled(self.volumes[2], words=())  # release 0.5.0 does not know "http"
        self.key = self.gateway.add_key("anna", 1000, "create-buckets")
        self.s3(nodes[0]).put("/bucket")
        self.files = {volume.name: {} for volume in self.volumes}

    def s3(self, node):
        return self.gateway.client(self.key, node)

    def assert_secured(self):
        stranger = self.box.node(glusterd=False)
        assert "credential is missing" in credentials.refusal(stranger.mount, self.nodes[0], "coded")

    def mount(self, host, volume):
        return host.mount(self.nodes[0], volume.name, "backup-volfile-servers=" + self.nodes[1].address)

    def store(self, mount, volume, name):
        data = self.files[volume.name][name] = os.urandom(70_001)
        (mount / name).write_bytes(data)

    def upgrade(self, node, mounts):
        """Follows docs/guide/installing.md. The node misses changes that the old client makes meanwhile."""
        node.install(self.box.ours)
        node.kill_glusterd(signal.SIGTERM)
        node.start_glusterd()
        wait_until_ok(node, node)
        self.switch_heal("disable")
        node.kill_glusterd(signal.SIGTERM)
        node.run([self.box.ours.prefix / "libexec/ashlar/stop-bricks"], timeout_s=120)
        for volume, mount in zip(self.volumes, mounts):
            for name in ("rewritten", f"missed-by-{node.name}"):
                self.store(mount, volume, name)
            if node in volume.nodes:
                wait_for(f"a pending heal of {volume.name}", lambda v=volume: any(map(copies.waiting, v.bricks)))
        node.start_glusterd()
        wait_for("the pool", lambda: all_connected(self.nodes), poll_s=0.5)
        serve(self.nodes, self.volumes)
        self.switch_heal("enable")
        self.gateway.wait_until_online()

    def switch_heal(self, word):
        for volume in self.volumes:
            self.nodes[0].gluster("volume", "heal", volume.name, word)

    def check_files(self, host):
        for volume in self.volumes:
            mount = self.mount(host, volume)
            for name, data in self.files[volume.name].items():
                assert (mount / name).read_bytes() == data, f"{volume.name}: {name}"
            mount.unmount()

    def check_bricks(self):
        for volume in self.volumes:
            wait_for(f"the heal of {volume.name}", lambda v=volume: healed(v), timeout_s=180, poll_s=1)
        pair, coded, objects = self.volumes
        copies.assert_equal(pair.bricks)
        copies.assert_equal(objects.bricks)
        mount = self.mount(self.hosts[1], coded)
        fragments.assert_right(mount.path, coded.bricks, 1)
        mount.unmount()

    def hand_to_glusterfs(self):
        """GlusterFS has no credentials, so the pool is opened first."""
        self.nodes[0].gluster("pool", "secure", "off")
        for host in self.hosts:
            for volume in self.volumes:
                self.nodes[0].gluster("volume", "revoke", volume.name, host.name)
        hand_to_glusterfs(self.box, self.nodes, self.volumes)


@timeout(900)
def test_nothing_is_lost_and_glusterfs_takes_the_volumes_back(box):
    site = Site(box)
    site.assert_secured()
    mounts = [site.mount(site.hosts[0], volume) for volume in site.volumes]
    coded = [mounts[1], site.mount(site.hosts[1], site.volumes[1])]
    writers = {name: UnsyncedWriter(mount / name) for name, mount in zip(("old.log", "new.log"), coded)}
    clients = [SteadyClient(host, site.nodes, volume, PAUSE_S) for host in site.hosts for volume in site.volumes[:2]]
    uploader = Uploader(site.s3(site.nodes[2]))
    upload = site.s3(site.nodes[0]).create_upload("/bucket/parts")
    parts, etags = [], []

    for node, other in zip(site.nodes, site.nodes[2:] + site.nodes[:2]):
        uploader.use(site.s3(other))
        parts.append(os.urandom(5 * s3.MIB))
        etags.append(site.s3(other).put_part("/bucket/parts", upload, len(parts), parts[-1]))
        site.upgrade(node, mounts)

    uploader.finish()
    for name, writer in writers.items():
        writer.finish()
        site.files["coded"][name] = bytes(writer.content)
    assert all(client.finish() > 10 for client in clients)
    for mount in (*mounts, coded[1]):
        mount.unmount()
    site.s3(site.nodes[0]).complete_upload("/bucket/parts", upload, etags)
    for path, data in (uploader.objects | {"/bucket/parts": b"".join(parts)}).items():
        assert site.s3(site.nodes[1]).get(path) == data, path
    site.files["objects"] |= {path[1:]: data for path, data in uploader.objects.items()}
    site.assert_secured()
    for host in site.hosts:
        site.check_files(host)
    site.check_bricks()

    site.hand_to_glusterfs()
    site.check_files(site.nodes[0])
