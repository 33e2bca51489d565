"""A Kubernetes cluster of one node, inside the namespaces of a test's host. It uses no cgroups.

The programs come from PATH, or from the directories in $ASHLAR_KUBERNETES_PATH. See docs/internals/csi.md.
"""

import hashlib
import io
import json
import os
import shutil
import subprocess
import tarfile
from pathlib import Path

from lib.case import Skipped
from lib.shell import run, wait_for

PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kubectl", "helm",
            "containerd", "containerd-shim-runc-v2", "ctr", "crun", "busybox")
BUSYBOX = "localhost/busybox:1"
# The kubelet writes these values to the kernel unless it finds them there.
KUBELET_SYSCTLS = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1,
                   "kernel/keys/root_maxkeys": 1000000, "kernel/keys/root_maxbytes": 25000000}

_CONTAINERD = """version = 2
root = "{folder}/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs",
                    "io.containerd.snapshotter.v1.zfs", "io.containerd.snapshotter.v1.btrfs"]
[plugins."io.containerd.grpc.v1.cri"]
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
sandbox_image = "{busybox}"
cni.conf_dir = "{folder}/cni"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options.BinaryName = "{folder}/runtime"
"""


def search_path():
    return os.pathsep.join(filter(None, (os.environ.get("ASHLAR_KUBERNETES_PATH"), os.environ["PATH"])))


def program(name):
    if found := shutil.which(name, path=search_path()):
        return found
    raise Skipped(f"{name} is not installed; docs/internals/csi.md says where to get it")


def _kernel_settings():
    return {name: Path("/proc/sys", name).read_text() for name in KUBELET_SYSCTLS}


def _add(archive, name, data=b"", **fields):
    member = tarfile.TarInfo(name)
    member.size, member.mode = len(data), 0o755
    for field, value in fields.items():
        setattr(member, field, value)
    archive.addfile(member, io.BytesIO(data))


def _write_busybox_image(path):
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        _add(archive, "bin/busybox", Path(program("busybox")).read_bytes())
        for name in set(run([program("busybox"), "--list"]).stdout.split()) - {"busybox"}:
            _add(archive, f"bin/{name}", type=tarfile.SYMTYPE, linkname="busybox")
    with tarfile.open(path, "w") as archive:
        def blob(kind, data):
            digest = hashlib.sha256(data).hexdigest()
            _add(archive, f"blobs/sha256/{digest}", data)
            return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(data)}

        files = blob("layer.v1.tar", layer.getvalue())
        config = {"architecture": run(["dpkg", "--print-architecture"]).stdout.strip(), "os": "linux",
                  "config": {"Cmd": ["sleep", "86400"], "Env": ["PATH=/bin"]},
                  "rootfs": {"type": "layers", "diff_ids": [files["digest"]]}}
        manifest = {"schemaVersion": 2, "config": blob("config.v1+json", json.dumps(config).encode()),
                    "layers": [files]}
        entry = {**blob("manifest.v1+json", json.dumps(manifest).encode()),
                 "annotations": {"org.opencontainers.image.ref.name": BUSYBOX}}
        _add(archive, "index.json", json.dumps({"schemaVersion": 2, "manifests": [entry]}).encode())
        _add(archive, "oci-layout", b'{"imageLayoutVersion": "1.0.0"}')


class Cluster:
    """`host` is the test's host on which everything runs."""

    def __init__(self, box, images):
        self.programs = {name: program(name) for name in PROGRAMS}
        self.host = box.node(glusterd=False)
        self.folder = box.scratch / self.host.name
        self.kubeconfig = self.folder / "kubeconfig"
        self._settings = _kernel_settings()
        self._protect_kernel()
        self._make_private_directories()
        self._start_control_plane()
        self._start_containerd(images)
        self._start_kubelet()
        wait_for("a ready node", self._is_ready, timeout_s=300, poll_s=2)
        self.check_kernel_settings()

    def check_kernel_settings(self):
        assert _kernel_settings() == self._settings, "the kubelet has changed the machine's kernel settings"

    def run(self, name, *words, **options):
        return self.host.run(self._command(name, words), **options)

    def kubectl(self, *words, **options):
        return self.run("kubectl", *words, **{"timeout_s": 330, **options})

    def get(self, *words):
        return json.loads(self.kubectl("get", *words, "-o", "json").stdout)

    def apply(self, *objects):
        self.kubectl("apply", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))

    def _command(self, name, words):
        return ["env", "--chdir", self.folder, f"PATH={search_path()}", f"KUBECONFIG={self.kubeconfig}",
                f"HOME={self.folder}", self.programs[name], *words]

    def _start(self, name, *words):
        with open(self.host.logs / f"{name}.log", "ab") as log:
            self.host.start(self._command(name, words), stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def _kernel_mounts(self):
        """{mount point: whether it is read-only} at and below /sys and /proc/sys."""
        rows = [line.split() for line in self.host.run(["cat", "/proc/self/mountinfo"]).stdout.splitlines()]
        return {row[4]: "ro" in row[5].split(",") for row in rows if f"{row[4]}/".startswith(("/sys/", "/proc/sys/"))}

    def _protect_kernel(self):
        """Without this, the kubelet would change the kernel settings of the whole machine."""
        if "/sys/fs/cgroup/unified" in self._kernel_mounts():
            self.host.run(["umount", "/sys/fs/cgroup/unified"])
        self.host.run(["mount", "--bind", "/proc/sys", "/proc/sys"])
        # With "bind", a remount changes only this namespace's mount, and not the file system.
        for point in self._kernel_mounts():
            self.host.run(["mount", "-o", "remount,bind,ro", point])
        assert {"/sys", "/proc/sys"} <= self._kernel_mounts().keys() and all(self._kernel_mounts().values())
        for name, value in KUBELET_SYSCTLS.items():
            file = self.folder / name.replace("/", ".")
            file.write_text(f"{value}\n")
            self.host.run(["mount", "--bind", file, f"/proc/sys/{name}"])
            assert os.path.samefile(file, self.host.file(f"/proc/sys/{name}"))

    def _make_private_directories(self):
        # The first two keep the other mount points, too, off the machine's disk.
        for point in ("/var/lib", "/var/log", "/var/lib/kubelet", "/var/log/containers"):
            self.host.run(["mount", "--mkdir", "-t", "tmpfs", "tmpfs", point])
        for point in ("/var/lib/kubelet", "/run"):
            self.host.run(["mount", "--make-shared", point])

    def _start_control_plane(self):
        folder, address = self.folder, self.host.address
        (folder / "tokens").write_text("secret,admin,1,system:masters\n")
        run(["openssl", "genrsa", "-out", folder / "sa.key", "2048"])
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test",
                          "cluster": {"server": f"https://{address}:6443", "insecure-skip-tls-verify": True}}],
            "users": [{"name": "admin", "user": {"token": "secret"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]}))
        self._start("etcd", "--data-dir", "etcd", "--unsafe-no-fsync")
        self._start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=certs",
                    f"--advertise-address={address}", "--service-cluster-ip-range=10.96.0.0/24",
                    "--token-auth-file=tokens", "--authorization-mode=RBAC", "--allow-privileged",
                    "--service-account-issuer=test", "--service-account-key-file=sa.key",
                    "--service-account-signing-key-file=sa.key", "--kubelet-preferred-address-types=InternalIP")
        wait_for("the API server", lambda: self.kubectl("get", "--raw", "/readyz", check=False).returncode == 0,
                 timeout_s=300, poll_s=2)
        common = ("--kubeconfig", "kubeconfig", "--leader-elect=false", "--secure-port=0")
        self._start("kube-controller-manager", *common, f"--flex-volume-plugin-dir={folder}/flex",
                    "--service-account-private-key-file=sa.key", "--root-ca-file=certs/apiserver.crt")
        self._start("kube-scheduler", *common)

    def _start_containerd(self, images):
        folder = self.folder
        (folder / "runtime").write_text(f'#!/bin/sh\nexec {self.programs["crun"]} --cgroup-manager=disabled "$@"\n')
        (folder / "runtime").chmod(0o755)
        (folder / "cni").mkdir()
        network = {"cniVersion": "0.3.1", "name": "loopback", "plugins": [{"type": "loopback"}]}
        (folder / "cni/loopback.conflist").write_text(json.dumps(network))
        (folder / "containerd.toml").write_text(_CONTAINERD.format(folder=folder, busybox=BUSYBOX))
        self._start("containerd", "--config", "containerd.toml")
        wait_for("containerd", self.host.file("/run/containerd/containerd.sock").exists, timeout_s=120)
        _write_busybox_image(folder / "busybox.tar")
        for image in (folder / "busybox.tar", *images):
            self.run("ctr", "-n", "k8s.io", "images", "import", image, timeout_s=300)

    def _start_kubelet(self):
        (self.folder / "kubelet.json").write_text(json.dumps({
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "cgroupsPerQOS": False, "failCgroupV1": False, "failSwapOn": False, "makeIPTablesUtilChains": False,
            "localStorageCapacityIsolation": False, "enforceNodeAllocatable": [],
            "evictionHard": {"memory.available": "1Mi"}, "imageGCHighThresholdPercent": 100,
            "podLogsDir": str(self.host.logs / "pods"), "volumePluginDir": str(self.folder / "flex"),
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"}}))
        self._start("kubelet", "--config", "kubelet.json", "--kubeconfig", "kubeconfig", "--node-ip", self.host.address)

    def _is_ready(self):
        nodes = self.get("nodes")["items"]
        return nodes and not nodes[0]["spec"].get("taints") and self.get("serviceaccounts")["items"]
