"""The programs of the CSI driver, and the calls that Kubernetes would make to them."""

import itertools
import json
import os
import signal
import subprocess
import threading
from concurrent.futures import Future
from pathlib import Path

from lib import provisioner, quota
from lib.shell import is_alive, run, wait_for

ROOT = Path(__file__).resolve().parents[2]
MIB = 1 << 20
STATE = "/run/ashlar-csi"
# CSI's access modes.
SINGLE_NODE_WRITER, SINGLE_NODE_READER, READER, WRITER, SINGLE_POD_WRITER, SINGLE_NODE_MULTI_WRITER = 1, 2, 3, 5, 6, 7


class Refused(AssertionError):
    def __init__(self, code, message):
        super().__init__(f"{code}: {message}")
        self.code, self.message = code, message


def refusal(code, call, *arguments, **options):
    """Fails unless the call has that status code. Returns its message."""
    try:
        call(*arguments, **options)
    except Refused as refused:
        assert refused.code == code, f"{refused} instead of {code}, for {arguments} {options}"
        assert refused.message, "the status has no message"
        return refused.message
    raise AssertionError(f"OK instead of {code}, for {arguments} {options}")


def repeated(call, *arguments, **options):
    """Repeats a call as Kubernetes does, until it has a final outcome."""
    last = []

    def attempt():
        try:
            return [call(*arguments, **options)]
        except Refused as refused:
            last[:] = [refused]
            if refused.code not in ("ABORTED", "UNAVAILABLE", "DEADLINE_EXCEEDED"):
                raise
            return None

    try:
        return wait_for("a final outcome", attempt, timeout_s=150, poll_s=0.3)[0]
    except AssertionError as error:
        raise error from (last[0] if last and error is not last[0] else None)


def capability(mode=WRITER, flags=(), group=""):
    return {"mount": {"mount_flags": list(flags), "volume_mount_group": str(group)}, "access_mode": {"mode": mode}}


def descriptors(box):
    path = box.scratch / "csi.descriptors"
    if not path.exists():
        run(["protoc", "-I", ROOT / "csi", "-o", path, "csi.proto", "registration.proto"])
    return path


class Caller:
    """Any thread may make calls."""

    def __init__(self, box):
        program = ["/usr/bin/python3", ROOT / "tests/csi/programs/grpc_calls.py", descriptors(box)]
        self._process = subprocess.Popen(program, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._ids, self._pending, self._writing = itertools.count(), {}, threading.Lock()
        threading.Thread(target=self._receive, daemon=True).start()

    @classmethod
    def of(cls, box):
        if not hasattr(box, "grpc_caller"):
            box.grpc_caller = cls(box)
        return box.grpc_caller

    def call(self, socket, method, request, timeout_s=130):
        """Returns the reply as a dict, or raises Refused."""
        with self._writing:
            call = {"id": next(self._ids), "socket": str(socket), "method": method, "request": request}
            future = self._pending[call["id"]] = Future()
            print(json.dumps({**call, "timeout_s": timeout_s}), file=self._process.stdin, flush=True)
        outcome = future.result(timeout_s + 30)
        if outcome["code"] != "OK":
            raise Refused(outcome["code"], outcome["message"])
        return outcome["reply"]

    def _receive(self):
        for outcome in map(json.loads, self._process.stdout):
            self._pending.pop(outcome["id"]).set_result(outcome)


class ControllerCalls:
    """Needs `caller` and `socket`."""

    def call(self, method, timeout_s=130, **request):
        return self.caller.call(self.socket, f"csi.v1.Controller/{method}", request, timeout_s)

    def create(self, name, mib=8, clone=None, restore=None, **more):
        """Returns the identifier."""
        request = {"name": name, "volume_capabilities": [capability()], "capacity_range": {"required_bytes": mib * MIB}}
        if clone is not None:
            request["volume_content_source"] = {"volume": {"volume_id": clone}}
        if restore is not None:
            request["volume_content_source"] = {"snapshot": {"snapshot_id": restore}}
        return self.call("CreateVolume", **{**request, **more})["volume"]["volume_id"]

    def expand(self, claim, mib):
        """Returns the size in MiB."""
        reply = self.call("ControllerExpandVolume", volume_id=claim, capacity_range={"required_bytes": mib * MIB})
        assert not reply["node_expansion_required"]
        return reply["capacity_bytes"] / MIB

    def delete(self, claim, **more):
        self.call("DeleteVolume", volume_id=claim, **more)

    def begin_snapshot(self, name, claim, **more):
        return self.call("CreateSnapshot", name=name, source_volume_id=claim, **more)["snapshot"]

    def snapshot(self, name, claim, **more):
        """Repeats the call as the sidecar does, until the snapshot is ready."""
        def if_ready():
            snapshot = self.begin_snapshot(name, claim, **more)
            return snapshot["ready_to_use"] and snapshot

        return wait_for(f"the copy of {claim}", if_ready, timeout_s=130, poll_s=0.05)

    def delete_snapshot(self, snapshot):
        self.call("DeleteSnapshot", snapshot_id=snapshot)


class Program:
    """One process of the driver on a host."""

    def __init__(self, host, name, words):
        self.host, self.name, self.words = host, name, words
        self.log = host.logs / f"csi-{name}.log"
        self.process = None

    def start(self):
        """Returns when the process is ready."""
        with open(self.log, "ab") as log:
            known = log.tell()
            argv = [self.host.product.program("ashlar-csi"), *self.words]
            self.process = self.host.start(argv, stdout=log, stderr=log)

        def is_ready():
            assert self.process.poll() is None, self.log.read_text()
            return b"csi: ready" in self.log.read_bytes()[known:]

        wait_for(f"the start of the {self.name}", is_ready, timeout_s=90)
        return self

    def stop(self, signum=signal.SIGKILL):
        self.process.send_signal(signum)
        return self.process.wait(60)

    def restart(self):
        self.stop()
        self.start()


def write_config(path, servers, volumes=None):
    """volumes  {name: (directory, token)}"""
    pool = {"servers": [server.address for server in servers]}
    if volumes:
        pool["volumes"] = {name: {"directory": place, "token": token} for name, (place, token) in volumes.items()}
    path.write_text(json.dumps({"main": pool}))


class Controller(Program, ControllerCalls):
    def __init__(self, host, servers, volumes):
        folder = host.sandbox.scratch / host.name
        self.caller, self.socket, self.config = Caller.of(host.sandbox), folder / "controller", folder / "pools.json"
        write_config(self.config, servers, volumes)
        words = ["controller", f"--endpoint=unix://{self.socket}", "--config", self.config]
        super().__init__(host, "controller", words)
        self.start()


class Worker:
    """A Kubernetes node: a host outside the pool, with a node plugin and a mounter."""

    def __init__(self, box, servers):
        self.host = box.node(glusterd=False)
        self.folder = box.scratch / self.host.name
        self.caller, self.socket, self.config = Caller.of(box), self.folder / "plugin", self.folder / "node.json"
        write_config(self.config, servers)
        self._mounters = itertools.count(1)
        self.mounter = self.new_mounter()
        words = ["node", "--endpoint", f"unix://{self.socket}", "--config", self.config, "--node-id", self.host.name,
                 "--state-dir", STATE, "--registration-dir", self.folder]
        self.plugin = Program(self.host, "node", words).start()

    def new_mounter(self):
        return Program(self.host, f"mounter{next(self._mounters)}", ["mounter", "--state-dir", STATE]).start()

    def call(self, method, timeout_s=130, **request):
        return self.caller.call(self.socket, f"csi.v1.Node/{method}", request, timeout_s)

    def target(self, pod):
        return self.folder / "pods" / pod

    def publish(self, claim, pod="pod", readonly=False, **access):
        """Returns the target."""
        self.call("NodePublishVolume", volume_id=claim, target_path=str(self.target(pod)), readonly=readonly,
                  volume_capability=capability(**access))
        return self.target(pod)

    def unpublish(self, claim, pod="pod"):
        self.call("NodeUnpublishVolume", volume_id=claim, target_path=str(self.target(pod)))

    def statistics(self, claim, pod="pod"):
        return self.call("NodeGetVolumeStats", volume_id=claim, volume_path=str(self.target(pod)))

    def clients(self):
        return self.host.pids("glusterfs")

    def kill_clients(self):
        """Does what the end of the mounter's container does."""
        for pid in self.clients():
            os.kill(pid, signal.SIGKILL)
            wait_for("the end of a client", lambda pid=pid: not is_alive(pid))


class Site:
    """A volume with the provisioner's directory /k8s, and a controller on a host outside the pool.

    root  that directory in an administrator's mount, which caches nothing
    """

    def __init__(self, volume, has_quota=True):
        self.volume, self.box = volume, volume.node.sandbox
        self.servers = getattr(volume, "nodes", [volume.node])
        host = self.box.node(glusterd=False)
        self.mount = host.mount(volume.node, volume.name, "acl,entry-timeout=0,attribute-timeout=0")
        self.root = self.mount / "k8s"
        self.root.mkdir()
        if has_quota:
            quota.quota(volume, "enable")
        self.token = provisioner.add(volume, "k8s", "/k8s")
        self.controller = Controller(host, self.servers, {volume.name: ("/k8s", self.token)})

    def worker(self):
        return Worker(self.box, self.servers)

    def path(self, identifier):
        return self.mount / identifier.split("/", 2)[2]

    def cached_path(self, identifier):
        """The same in a new mount with the usual caches, which is faster for many files."""
        return self.mount.node.mount(self.volume.node, self.volume.name, "acl") / identifier.split("/", 2)[2]

    def entries(self, kind="volumes"):
        return sorted(os.listdir(self.root / kind)) if (self.root / kind).exists() else []

    def limits(self):
        """{name of a claim: MiB} in the pool's configuration, which also keeps those of removed directories."""
        stored = json.loads((self.volume.node.state / "vols" / self.volume.name / "quota.json").read_text())
        return {limit["name"].split("/")[-2]: limit["hard"] / MIB for limit in stored["fields"]["limits"]}

    def wait_until_emptied(self):
        wait_for("an empty directory 'deleted'", lambda: not self.entries("deleted"), timeout_s=90, poll_s=0.2)
