"""The chart and the image of tools/image, which $ASHLAR_CSI_IMAGE names, with a real API server and kubelet.

The sidecars are not packaged for Debian, so the test makes the provisioner's calls itself.
"""

import os
import re
from pathlib import Path

from lib import csi, kubernetes
from lib.case import Skipped, timeout
from lib.shell import run, wait_for

CHART = csi.ROOT / "deploy/helm/ashlar-csi"
VERSION = re.search(r"^version: (.*)", (CHART / "Chart.yaml").read_text(), re.M)[1]
# What the sidecars need without leader election, capacity tracking and group snapshots.
SIDECAR_PERMISSIONS = {
    "persistentvolumes": "get list watch create patch delete", "persistentvolumeclaims": "get list watch update",
    "persistentvolumeclaims/status": "patch", "events": "list watch create update patch", "nodes": "get list watch",
    "pods": "get list watch", "storageclasses.storage.k8s.io": "get list watch",
    "csinodes.storage.k8s.io": "get list watch", "volumeattachments.storage.k8s.io": "get list watch",
    "volumeattributesclasses.storage.k8s.io": "get list watch", "volumesnapshots.snapshot.storage.k8s.io": "get list",
    "volumesnapshotclasses.snapshot.storage.k8s.io": "get list watch",
    "volumesnapshotcontents.snapshot.storage.k8s.io": "get list watch update patch",
    "volumesnapshotcontents.snapshot.storage.k8s.io/status": "update patch",
}


def new_cluster(box):
    if "ASHLAR_CSI_IMAGE" not in os.environ:
        raise Skipped("ASHLAR_CSI_IMAGE does not name an archive of tools/image")
    return kubernetes.Cluster(box, [Path(os.environ["ASHLAR_CSI_IMAGE"]).resolve()])


def pool_values(server, volume, directory, token_file):
    return ["--set", f"pools.main.servers={{{server}}}", "--set", f"pools.main.volumes.{volume}.directory={directory}",
            "--set-file", f"pools.main.volumes.{volume}.token={token_file}"]


def install(cluster, values):
    cluster.run("helm", "install", "ashlar", CHART, *values, "--wait", "--timeout=5m",
                "--set", "image.pullPolicy=Never,sidecars.provisioner=,sidecars.resizer=", timeout_s=330)


def driver_pids(role):
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            words = Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")
        except OSError:
            continue  # it has ended meanwhile
        if os.path.basename(words[0]) == b"ashlar-csi" and words[1] == role.encode():
            found.append(int(pid))
    return found


class Provisioner(csi.ControllerCalls):
    def __init__(self, box):
        self.caller, self.socket = csi.Caller.of(box), f"/proc/{driver_pids('controller')[0]}/root/csi/csi.sock"


def bind_claim(cluster, name, handle, **annotations):
    common = {"accessModes": ["ReadWriteMany"], "storageClassName": ""}
    cluster.apply(
        {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name, "annotations": annotations},
         "spec": {**common, "capacity": {"storage": "8Mi"}, "csi": {"driver": "ashlar.csi", "volumeHandle": handle}}},
        {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
         "spec": {**common, "volumeName": name, "resources": {"requests": {"storage": "8Mi"}}}})


def start_pod(cluster, name, container, volume, **security):
    container = {"name": "main", "imagePullPolicy": "Never", "volumeMounts": [{"name": "data", "mountPath": "/data"}],
                 **container}
    cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
                   "spec": {"hostNetwork": True, "restartPolicy": "Never", "terminationGracePeriodSeconds": 10,
                            "securityContext": security, "containers": [container],
                            "volumes": [{"name": "data", **volume}]}})
    has_started = "--for=jsonpath={.status.containerStatuses[0].containerID}"
    cluster.kubectl("wait", has_started, f"pod/{name}", "--timeout=300s")


def start_script(cluster, name, claim, script, **security):
    container = {"image": kubernetes.BUSYBOX, "command": ["sh", "-ec", script]}
    start_pod(cluster, name, container, {"persistentVolumeClaim": {"claimName": claim}}, runAsUser=1000, **security)


def output_of(cluster, name):
    """Waits for the end of the pod, which must succeed."""
    def final_phase():
        return {cluster.get("pod", name)["status"]["phase"]} & {"Succeeded", "Failed"}

    phase = wait_for(f"the end of pod {name}", final_phase, timeout_s=120, poll_s=2)
    output = cluster.kubectl("logs", name).stdout
    assert phase == {"Succeeded"}, output
    return output


def test_the_fields_agree_with_those_of_the_kubelet(box):
    script = csi.ROOT / "tests/csi/programs/compare_descriptors.py"
    printed = run(["/usr/bin/python3", script, csi.descriptors(box), kubernetes.program("kubelet")]).stdout
    assert printed.strip().isdigit() and int(printed) > 100, printed


def test_the_chart_names_what_is_missing_and_keeps_tokens_from_the_nodes(box):
    def template(*words):
        return run([kubernetes.program("helm"), "template", "ashlar", CHART, *words], check=False)

    servers = "pools.main.servers={a,b}"
    for values, cause in (("image.tag=1", "name a pool"), ("pools.main.servers=a", "must be a list"),
                          (f"{servers},pools.main.volumes.v.directory=/k8s", "token is missing"),
                          (f"{servers},tls.management=true", "tls.secretName")):
        assert cause in template("--set", values).stderr
    rendered = template("--set", f"{servers},image.architectures={{arm64}}").stdout
    assert rendered.count('values: ["arm64"]') == 3 and rendered.count("livenessProbe:") == 2
    assert rendered.count('tolerations: [{"operator":"Exists"}]') == 2
    secured = template("--set", f"{servers},credentials.secretName=keys").stdout
    assert secured.count("mountPath: /etc/glusterfs/credentials") == secured.count('secretName: "keys"') == 2
    assert "StorageClass" not in template("--set", servers).stdout
    whole = template("--set", f"{servers},pools.main.volumes.v.directory=/k8s,pools.main.volumes.v.token=secret").stdout
    secrets = [run(["base64", "-d"], stdin=text).stdout for text in re.findall(r"pools\.json: (\S+)", whole)]
    assert sorted("secret" in text for text in secrets) == [False, True] and "kind: StorageClass" in whole


def check_objects_with_sidecars(cluster, values):
    """The API server rejects a misspelled field. It does not know the snapshot class without its definition."""
    every = "snapshots.enabled=true,tls.secretName=tls,tls.management=true,storageClass.parameters.uid=1000000"
    text = cluster.run("helm", "template", "whole", CHART, *values, "--set", every).stdout
    objects = [one for one in text.split("\n---\n") if not re.search("kind: (VolumeSnapshotClass|CSIDriver)", one)]
    assert text.count("--csi-address") == 3 and 'uid: "1000000"' in text
    cluster.kubectl("create", "--dry-run=server", "--validate=strict", "-f", "-", stdin="\n---\n".join(objects))
    cluster.kubectl("create", "-f", "-", stdin="\n---\n".join(one for one in objects if "rbac.authorization" in one))
    listed = cluster.kubectl("auth", "can-i", "--list", "--as=system:serviceaccount:default:whole-controller").stdout
    granted = {row[1]: set(row[2].split()) for row in re.finditer(r"^(\S+) .*\[(.*)\]$", listed, re.M)}
    for resource, verbs in SIDECAR_PERMISSIONS.items():
        assert set(verbs.split()) <= granted[resource], resource
    assert "secrets" not in granted


@timeout(1500)
def test_the_image_serves_a_volume_for_a_trial(box):
    cluster = new_cluster(box)
    store = box.new_store(kind="dir")

    def serve():
        server = {"image": f"localhost/ashlar-csi:{VERSION}", "command": ["ashlar-serve", "/data"],
                  "securityContext": {"privileged": True}}
        start_pod(cluster, "server", server, {"hostPath": {"path": str(store)}})
        wait_for("the volume", lambda: "Volume data is ready" in cluster.kubectl("logs", "server").stdout,
                 timeout_s=120, poll_s=2)

    serve()
    values = pool_values(cluster.host.address, "data", "/", store / "token")
    check_objects_with_sidecars(cluster, values)
    install(cluster, values)
    bind_claim(cluster, "claim", Provisioner(box).create("claim"))
    start_script(cluster, "first", "claim", "echo kept >/data/file; sync /data/file; df -k /data")
    assert " 8192 " in output_of(cluster, "first")

    # A volume from the removed driver is open to a group, which the annotation gives to its pods.
    cluster.kubectl("delete", "pod", "server")
    serve()
    client = box.node(glusterd=False)
    old = client.mount(cluster.host, "data") / "old"
    old.mkdir()
    os.chown(old, 0, 2001)
    old.chmod(0o2770)
    bind_claim(cluster, "static", "main/data/old", **{"pv.beta.kubernetes.io/gid": "2001"})
    start_script(cluster, "second", "static", "echo moved >/data/file")
    assert output_of(cluster, "second") == "" and (old / "file").read_text() == "moved\n"
    assert (old.parent / "volumes/claim/data/file").read_text() == "kept\n"
    cluster.check_kernel_settings()
