"""The controller of the CSI driver: claims, repeated calls, and the status codes of what it refuses."""

import hashlib
import os
import signal
import stat
from concurrent.futures import ThreadPoolExecutor

from lib import csi, provisioner, quota
from lib.csi import MIB, Site, capability, refusal, repeated
from lib.shell import run, wait_for
from lib.volume import Volume

BLOCK = {"block": {}, "access_mode": {"mode": csi.WRITER}}


def new_site(box, **options):
    return Site(Volume.create(box.node()), **options)


def test_a_claim_is_a_limited_directory_until_it_is_deleted(box):
    site = new_site(box)
    controller = site.controller
    parameters = {"pool": "main", "volume": "vol", "uid": "7", "gid": "8", "mode": "2770", "csi.storage.k8s.io/x": "y"}
    claim = controller.create("pvc-1", parameters=parameters)
    assert claim == "main/vol/k8s/volumes/pvc-1/data"
    status = site.path(claim).stat()
    assert (status.st_uid, status.st_gid, stat.S_IMODE(status.st_mode)) == (7, 8, 0o2770)
    plain = controller.call("CreateVolume", name="plain", volume_capabilities=[capability()])["volume"]
    assert plain["capacity_bytes"] == 1 << 30 and stat.S_IMODE(site.path(plain["volume_id"]).stat().st_mode) == 0o777
    controller.create("capped", capacity_range={"limit_bytes": 2 * MIB})
    assert [controller.expand(claim, mib) for mib in (16, 16, 4)] == [16, 16, 16]
    assert site.limits() == {"pvc-1": 16, "plain": 1024, "capped": 2}

    (site.mount / "outside").mkdir()
    (site.mount / "outside/kept").touch()
    (site.path(claim) / "a/b").mkdir(parents=True)
    (site.path(claim) / "a/b/link").symlink_to("/outside")
    for _ in range(2):
        controller.delete(claim)
    assert site.entries() == ["capped", "plain"] and "pvc-1" not in site.limits()
    site.wait_until_emptied()
    assert os.listdir(site.mount / "outside") == ["kept"]
    refusal("NOT_FOUND", controller.expand, claim, 32)


def test_a_known_name_must_have_the_same_arguments(box):
    site = new_site(box)
    controller = site.controller
    name = "Ünï/../" + "x" * 119
    claim = controller.create(name)
    assert site.entries() == ["x_" + hashlib.sha256(name.encode()).hexdigest()[:32]] and len(claim.encode()) <= 128
    (site.path(claim) / "file").write_text("kept")
    controller.restart()
    assert controller.create(name) == controller.create(name, mib=4, parameters={"pool": "main"}) == claim
    assert "size" in refusal("ALREADY_EXISTS", controller.create, name, mib=9)
    assert "size" in refusal("ALREADY_EXISTS", controller.create, name, capacity_range={"limit_bytes": MIB})
    assert "parameters" in refusal("ALREADY_EXISTS", controller.create, name, parameters={"uid": "1"})
    assert "source" in refusal("ALREADY_EXISTS", controller.create, name, clone=claim)
    assert (site.path(claim) / "file").read_text() == "kept"

    (site.path(claim).parent / "record").unlink()
    assert "record is missing" in refusal("UNAVAILABLE", controller.create, name)
    refusal("UNAVAILABLE", controller.delete, claim)
    assert (site.path(claim) / "file").read_text() == "kept"


def test_invalid_requests_are_refused_without_the_pool(box):
    site = new_site(box)
    controller = site.controller
    site.volume.node.kill_glusterd()
    for change, cause in (({"volume_capabilities": []}, "capabilities"), ({"volume_capabilities": [BLOCK]}, "block"),
                          ({"volume_capabilities": [{"mount": {}}]}, "access mode"),
                          ({"volume_capabilities": [capability(flags=["ro,log-file=/x"])]}, "log-file"),
                          ({"parameters": {"colour": "red"}}, "colour"), ({"parameters": {"uid": "-1"}}, "uid"),
                          ({"parameters": {"mode": "999"}}, "mode"), ({"parameters": {"pool": "far"}}, "far"),
                          ({"parameters": {"volume": "none"}}, "none"), ({"mutable_parameters": {"a": "b"}}, "mutable"),
                          ({"mib": -1}, "negative"), ({"volume_content_source": {}}, "source")):
        assert cause in refusal("INVALID_ARGUMENT", controller.create, "claim", **change)
    for name in ("", "x" * 129):
        refusal("INVALID_ARGUMENT", controller.create, name)
        refusal("INVALID_ARGUMENT", controller.snapshot, name, "main/vol")
    refusal("OUT_OF_RANGE", controller.create, "claim", capacity_range={"required_bytes": 2, "limit_bytes": 1})
    for method in ("DeleteVolume", "ControllerExpandVolume", "ValidateVolumeCapabilities", "DeleteSnapshot"):
        refusal("INVALID_ARGUMENT", controller.call, method)
    for method in ("ControllerExpandVolume", "ValidateVolumeCapabilities"):
        refusal("INVALID_ARGUMENT", controller.call, method, volume_id="main/vol")
    refusal("INVALID_ARGUMENT", controller.snapshot, "snapshot", "")
    refusal("INVALID_ARGUMENT", controller.snapshot, "snapshot", "main/vol", parameters={"a": "b"})
    assert set(os.listdir(site.root)) <= {"controller.lock"}  # the background work may have taken the lock


def test_unknown_and_static_identifiers(box):
    site = new_site(box)
    controller = site.controller
    claim = controller.create("claim")
    (site.mount / "old/volumes/a/data").mkdir(parents=True)

    def validate(identifier, *capabilities):
        return controller.call("ValidateVolumeCapabilities", volume_id=identifier, volume_capabilities=capabilities)

    for unknown in ("fake", "far/vol", "main/none", "main/vol/missing", "main/vol/k8s/volumes/none/data",
                    "main/vol/k8s/volumes/../volumes/claim/data"):
        controller.delete(unknown)
        controller.delete_snapshot(unknown)
        refusal("NOT_FOUND", controller.expand, unknown, 16)
        refusal("NOT_FOUND", validate, unknown, capability())
        refusal("NOT_FOUND", controller.snapshot, "snapshot", unknown)
        refusal("NOT_FOUND", controller.create, "copy", clone=unknown)
        refusal("NOT_FOUND", controller.create, "copy", restore=unknown)
    for static in ("main/vol", "main/vol/old/volumes/a/data", "main/vol/k8s/volumes/claim"):
        assert "static" in refusal("FAILED_PRECONDITION", controller.delete, static)
        assert "static" in refusal("INVALID_ARGUMENT", controller.expand, static, 16)
        assert "static" in refusal("INVALID_ARGUMENT", controller.snapshot, "snapshot", static)
        assert "static" in refusal("INVALID_ARGUMENT", controller.create, "copy", clone=static)
    controller.delete_snapshot(claim)
    assert site.entries() == ["claim"] and site.entries("snapshots") == [] and site.limits() == {"claim": 8}
    assert (site.mount / "old/volumes/a/data").is_dir()

    for identifier in (claim, "main/vol/old"):
        confirmed = validate(identifier, *(capability(mode) for mode in range(1, 8)))["confirmed"]
        assert [one["access_mode"]["mode"] for one in confirmed["volume_capabilities"]] == list(range(1, 8))
        unsupported = validate(identifier, capability(), BLOCK)
        assert unsupported["confirmed"] is None and "block" in unsupported["message"]


def test_a_wrong_token_changes_nothing_and_a_new_one_needs_no_restart(box):
    site = new_site(box)
    controller = site.controller
    claim = controller.create("claim")
    token = provisioner.add(site.volume, "k8s", "/k8s")
    for call, arguments in ((controller.create, ["other"]), (controller.delete, [claim]),
                            (controller.expand, [claim, 16]), (controller.snapshot, ["snapshot", claim])):
        assert "token" in refusal("UNAUTHENTICATED", call, *arguments)
    csi.write_config(controller.config, site.servers, {"vol": ("/", token)})
    assert "/k8s" in refusal("PERMISSION_DENIED", controller.create, "other")
    csi.write_config(controller.config, site.servers, {"vol": ("/k8s/missing", token)})
    assert "/k8s/missing" in refusal("NOT_FOUND", controller.create, "other")
    csi.write_config(controller.config, site.servers, {"vol": ("/k8s", token), "second": ("/k8s", token)})
    assert "several volumes" in refusal("INVALID_ARGUMENT", controller.create, "other")
    assert sorted(os.listdir(site.root)) == ["controller.lock", "deleted", "volumes"]
    assert site.entries() == ["claim"] and site.limits() == {"claim": 8}

    csi.write_config(controller.config, site.servers, {"vol": ("/k8s", f"Token: {token}\n")})
    assert controller.expand(claim, 16) == 16
    controller.config.write_text("{")
    assert controller.expand(claim, 32) == 32
    log = controller.log.read_text()
    assert "previous configuration" in log and token not in log and site.token not in log


def test_nothing_counts_as_deleted_while_its_pool_is_missing_from_the_configuration(box):
    site = new_site(box)
    controller = site.controller
    claim = controller.create("claim")
    snapshot = controller.snapshot("snapshot", claim)["snapshot_id"]
    whole = controller.config.read_text()
    for text in whole.replace('"main"', '"other"'), whole.replace('"vol"', '"other"'):
        controller.config.write_text(text)
        assert "configuration" in refusal("FAILED_PRECONDITION", controller.delete, claim)
        assert "configuration" in refusal("FAILED_PRECONDITION", controller.delete_snapshot, snapshot)
    controller.config.write_text(whole)
    controller.delete(claim)
    assert site.entries() == []


def test_the_probe_succeeds_while_the_server_answers(box):
    controller = new_site(box).controller
    probe = [controller.host.product.program("ashlar-csi"), "probe", f"--endpoint=unix://{controller.socket}"]
    controller.host.run(probe)
    controller.stop()
    assert "does not answer" in controller.host.run(probe, check=False).stderr


def test_a_volume_without_quota_names_the_command(box):
    site = new_site(box, has_quota=False)
    assert "gluster volume quota vol enable" in refusal("FAILED_PRECONDITION", site.controller.create, "claim")
    assert os.listdir(site.root) == ["controller.lock"]
    quota.quota(site.volume, "enable")
    claim = site.controller.create("claim")
    quota.quota(site.volume, "disable")
    refusal("FAILED_PRECONDITION", site.controller.expand, claim, 16)
    site.controller.delete(claim)
    assert site.entries() == []


def test_an_unreachable_pool_is_unavailable_and_the_driver_stays_ready(box):
    site = new_site(box)
    controller = site.controller
    claim = controller.create("claim")

    def check_calls():
        for call, arguments in ((controller.create, ["other"]), (controller.delete, [claim]),
                                (controller.delete, ["main/vol/missing"]), (controller.expand, [claim, 16]),
                                (controller.snapshot, ["snapshot", claim])):
            refusal("UNAVAILABLE", call, *arguments)
        assert controller.caller.call(controller.socket, "csi.v1.Identity/Probe", {})["ready"]["value"]

    site.volume.node.kill_glusterd()
    check_calls()
    assert site.volume.node.address in refusal("UNAVAILABLE", controller.create, "other")
    site.volume.node.start_glusterd()
    site.volume.stop()
    check_calls()
    site.volume.start()
    assert repeated(controller.expand, claim, 16) == 16
    site.volume.wait_for_bricks(site.mount, 1)
    assert site.entries() == ["claim"]


def test_a_repeated_call_waits_for_the_first_and_then_aborts(box):
    site = new_site(box)
    controller = site.controller
    controller.create("first")
    brick = site.volume.brick_pid()
    os.kill(brick, signal.SIGSTOP)
    for _ in range(2):
        assert "still running" in refusal("ABORTED", controller.create, "claim", timeout_s=4)
    with ThreadPoolExecutor(8) as threads:
        calls = [threads.submit(controller.create, "claim") for _ in range(8)]
        os.kill(brick, signal.SIGCONT)
        assert len({call.result() for call in calls}) == 1
    assert site.limits() == {"first": 8, "claim": 8}
    assert (site.volume.node.logs / "cmd_history.log").read_text().count("/claim/data") == 1


def test_the_driver_describes_itself(box):
    site = new_site(box)
    controller, worker = site.controller, site.worker()
    for socket in (controller.socket, worker.socket):
        info = controller.caller.call(socket, "csi.v1.Identity/GetPluginInfo", {})
        assert info["name"] == "ashlar.csi" and info["vendor_version"]
        assert controller.caller.call(socket, "csi.v1.Identity/GetPluginCapabilities", {})["capabilities"] == [
            {"service": {"type": 1}, "volume_expansion": None}, {"service": None, "volume_expansion": {"type": 1}}]
    for program, method, types in ((controller, "ControllerGetCapabilities", [1, 5, 7, 9, 13]),
                                   (worker, "NodeGetCapabilities", [2, 4, 5, 6])):
        assert [one["rpc"]["type"] for one in program.call(method)["capabilities"]] == types
    assert worker.call("NodeGetInfo")["node_id"] == worker.host.name
    try:
        controller.call("ListVolumes")
        raise AssertionError("ListVolumes is implemented")
    except csi.Refused as refused:
        assert refused.code == "UNIMPLEMENTED"

    registration, service = worker.folder / "ashlar.csi-reg.sock", "pluginregistration.Registration"
    assert worker.caller.call(registration, f"{service}/GetInfo", {}) == {
        "type": "CSIPlugin", "name": "ashlar.csi", "endpoint": str(worker.socket), "supported_versions": ["1.0.0"]}
    worker.caller.call(registration, f"{service}/NotifyRegistrationStatus", {"plugin_registered": True})
    refusal("UNAVAILABLE", worker.caller.call, registration, f"{service}/NotifyRegistrationStatus", {"error": "why"})
    assert worker.plugin.process.wait(30) == 1 and "why" in worker.plugin.log.read_text()


def test_a_bad_command_line_or_configuration_is_named(box):
    host = box.node(glusterd=False)
    config = box.scratch / "pools.json"
    start = ["controller", "--endpoint", "unix:///run/csi.sock", "--config", config]
    for words, text, status, cause in (
            ([], "", 2, "controller, node, mounter or probe"), (["mounter"], "", 2, "--state-dir is missing"),
            ([*start, "--colour=red"], "{}", 2, "--colour"), ([*start, "--endpoint=tcp://x"], "{}", 2, "unix://"),
            (start, "[", 1, "JSON"), (start, '{"main": {"servers": []}}', 1, "'servers'"),
            (start, '{"main": {"server": ["a"]}}', 1, "'server'"),
            (start, '{"main": {"servers": ["a"], "volumes": {"v": {"directory": "k8s", "token": "t"}}}}', 1, "path")):
        config.write_text(text)
        ended = host.run([host.product.program("ashlar-csi"), *words], check=False)
        assert ended.returncode == status and cause in ended.stderr, (words, text, ended.stderr)


def test_a_claim_can_be_deleted_on_a_full_volume(box):
    site = Site(Volume.create(box.node()))
    claim = site.controller.create("claim")
    probes = (site.cached_path(claim) / str(number) for number in range(10000))
    site.volume.set("storage.reserve", "99.9999")
    wait_for("a full volume", lambda: "No space" in run(["mkdir", next(probes)], check=False).stderr)
    site.controller.delete(claim)
    assert site.entries() == []
