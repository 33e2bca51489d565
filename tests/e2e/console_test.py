"""The console's login and API, without a browser."""

import hashlib
import json
import os
import signal
import socket
import ssl
import subprocess

from e2e.failure_events_test import restart_with
from e2e.monitoring_test import exchange
from lib.case import quick, timeout
from lib.certificates import Authority
from lib.console import PORT, Console
from lib.pool import PoolVolume, kill_host, make_pool
from lib.pool_faults import health
from lib.quota import quota
from lib.shell import run, wait_for
from lib.snapshots import names, snapshot
from lib.volume import Volume

JSON = {"Content-Type": "application/json"}
_HOLD_PORT = f"import socket, sys; s = socket.create_server(('', {PORT})); print(flush=True); sys.stdin.read()"


def history_of(node):
    return (node.logs / "cmd_history.log").read_text()


def is_closed(node, port):
    with socket.socket() as connection:
        return connection.connect_ex((node.address, port)) != 0


@quick
def test_only_an_operator_on_the_same_origin_can_act(box):
    node = box.node()
    volume = Volume.create(node)
    console = Console.enabled([node])
    for path in ("/", "/main.js", "/api/health", "/api/volumes/vol", "/metrics"):
        for token in (None, "0" * 64):
            assert console.request("GET", path, token=token).status == 401, path
    volume.kill_brick()
    body = json.dumps({"volume": "vol"})
    assert console.request("POST", "/api/actions/start-bricks", body, headers=JSON).status == 401
    console.act("start-bricks", 403, "read-only", volume="vol")
    for headers, status in ((JSON | {"Origin": f"https://{node.address}:9000"}, 403), ({}, 415)):
        reply = console.request("POST", "/api/actions/start-bricks", body, console.tokens["operator"], headers)
        assert reply.status == status
    wait_for("the problem", lambda: "brick-down" in [one["code"] for one in console.get("health")["problems"]])
    assert console.act("start-bricks", volume="vol")["command"] == "gluster volume start vol force"
    assert volume.is_brick_up()
    lines = [line for line in history_of(node).splitlines() if ": console " in line and " at " in line]
    assert "console viewer at " in lines[0] and ": start-bricks : FAILED" in lines[0]
    assert "console operator at " in lines[-1] and lines[-1].endswith(": volume start vol force : SUCCESS")


@timeout(240)
def test_tokens_and_sessions_hold_for_the_whole_pool(box):
    first, second = nodes = make_pool(box, 2)
    assert is_closed(first, PORT)
    console = Console.enabled(nodes)
    for node, row in zip(nodes, console.status()["node"], strict=True):
        shown = ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate((node.address, PORT)))
        assert row["url"] == f"https://{node.address}:{PORT}/"
        assert row["fingerprint"] == hashlib.sha256(shown).hexdigest()
        assert console.get("session", node)["role"] == "read-only"
    assert "TOKEN" not in second.gluster("console", "enable").stdout, "the first tokens are made once"

    token = second.gluster("console", "token", "add", "ann", "operator").stdout.split()[-1]
    assert "exists" in first.gluster("console", "token", "add", "ann", "read-only", check=False).stderr
    assert "letters" in first.gluster("console", "token", "add", "a b", "operator", check=False).stderr
    for node in nodes:
        for path in (*node.state.rglob("*"), *node.logs.rglob("*")):
            assert not path.is_file() or token.encode() not in path.read_bytes(), path
    refused = console.request("POST", "/", "token=wrong")
    assert refused.status == 401 and "Set-Cookie" not in refused.headers and b"hidden>" not in refused.body
    assert console.request("POST", "/", f"token={token}", headers={"Sec-Fetch-Site": "cross-site"}).status == 403
    cookie = console.request("POST", "/", f"token={token}").headers["Set-Cookie"]
    assert token not in cookie and "Secure" in cookie and "HttpOnly" in cookie
    session = {"Cookie": cookie.split(";")[0]}
    connection = console.connect()
    for path, status in (("/api/session", 200), ("/api/health", 200), ("/../../../etc/passwd", 404)):
        connection.request("GET", path, headers=session)
        response = connection.getresponse()
        assert (response.status, response.will_close) == (status, status != 200) and response.read()
    second.gluster("console", "token", "remove", "ann")
    wait_for("the end of the session", lambda: console.request("GET", "/api/health", headers=session).status == 401)

    idle = console.connect(second)
    idle.request("GET", "/api/session", headers={"Authorization": f"Bearer {console.tokens['read-only']}"})
    assert not idle.getresponse().will_close
    second.kill_glusterd(signal.SIGTERM)
    wait_for("the loss of the majority", lambda: not console.get("health")["has_majority"], poll_s=0.5)
    console.act("enter-maintenance", 503, node=first.address)
    second.start_glusterd()
    wait_for("the majority", lambda: health(first)[0] == 0, poll_s=0.5)
    assert "reserved for bricks" in first.gluster("console", "enable", "port", "50000", check=False).stderr
    first.gluster("console", "enable", "port", "8443")
    console.port = 8443
    console.wait_until_online()
    assert console.get("health", second)["nodes"] and is_closed(second, PORT)
    first.gluster("console", "disable")
    wait_for("the closed ports", lambda: all(is_closed(node, 8443) for node in nodes))


def test_the_token_of_the_node_only_reads(box):
    node = box.node()
    restart_with(node, monitoring_port=9713)
    console = Console.enabled([node])
    own = (node.state / "dashboard.token").read_text().strip()

    def status(path, *options):
        argv = ["curl", "-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", *options]
        return int(node.run([*argv, f"http://localhost:9713{path}"]).stdout)
    assert [status(path) for path in ("/", "/api/health", "/metrics", "/healthz")] == [401, 401, 200, 200]
    assert status("/api/health", "-u", f"any:{own}") == status("/", "-H", f"Authorization: bearer {own}") == 200
    assert status("/api/health", "-u", f"any:{console.tokens['operator']}") == 401
    assert status("/api/actions/heal", "-u", f"any:{own}", "--json", "{}") == 403
    assert console.request("GET", "/api/session", token=own).json()["role"] == "read-only"
    assert exchange(node, b"POST /api/actions/heal HTTP/1.1\r\n\r\n").startswith("HTTP/1.1 403 ")


@timeout(180)
def test_a_busy_port_is_reported_and_a_certificate_can_be_replaced(box):
    node = box.node()
    with node.start(["python3", "-c", _HOLD_PORT], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
        other.stdout.readline()
        assert "offline: " in node.gluster("console", "enable").stdout
        wait_for("the warning", lambda: "console-down" in [one["code"] for one in health(node)[1]["problems"]])
    console = Console([node], {})
    console.wait_until_online()
    before = ssl.get_server_certificate((node.address, PORT))
    certificate, key = Authority(box).issue(node.name)
    (node.state / "console.pem").write_text(certificate + key)
    assert ssl.get_server_certificate((node.address, PORT)) == certificate
    (node.state / "console.pem").unlink()
    wait_for("a new certificate", lambda: ssl.get_server_certificate((node.address, PORT)) not in (before, certificate),
             poll_s=0.5)


def test_the_own_certificate_suits_apple_and_is_renewed(box):
    node = box.node()
    node.gluster("console", "enable")
    Console([node], {}).wait_until_online()
    path = node.state / "console.pem"

    def valid_days():
        dates = run(["openssl", "x509", "-noout", "-dates", "-in", path]).stdout.splitlines()
        start, end = (ssl.cert_time_to_seconds(line.split("=")[1]) for line in dates)
        return (end - start) // 86400

    assert 365 < valid_days() <= 825
    shortened = run(["openssl", "x509", "-in", path, "-signkey", path, "-days", "10"]).stdout
    path.write_text(shortened + run(["openssl", "pkey", "-in", path]).stdout)
    wait_for("the renewal", lambda: valid_days() > 365, poll_s=0.5)


@timeout(300)
def test_actions_have_their_effect_and_destroy_nothing(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes[:2], "replica", "2")
    console = Console.enabled(nodes)
    mount = nodes[0].mount(nodes[0], "vol")
    odd = os.fsdecode(b"M\xfcller <b>")
    (mount / odd).mkdir()

    limit = {"volume": "vol", "kind": "directory", "name": f"/{odd}", "limit": "10MiB"}
    assert "enable" in console.act("set-quota", 409, **limit)["error"]
    quota(volume, "enable")
    for wrong in ({"limit": "0"}, {"limit": 5}, {"kind": "all"}, {"soft_limit": "200%"}, {"force": "yes"},
                  {"name": ""}, {"name": "/a\0b"}):
        console.act("set-quota", 400, **limit | wrong)
    console.act("set-quota", via=nodes[2], soft_limit="50%", **limit)
    (shown,) = console.get("volumes/vol", nodes[2])["quotas"]["limits"]
    assert (shown["name"], shown["hard"], shown["soft"]) == (f"/{odd}", 10 << 20, 5 << 20)

    console.act("snapshot", 409, volume="vol", name="../x")
    console.act("snapshot", volume="vol", name="first", description="<i>text</i>")
    wait_for("the snapshot", lambda: names(nodes[0]) == ["first"])
    assert console.get("volumes/vol")["snapshots"]["list"][0]["description"] == "<i>text</i>"
    snapshot(nodes[0], "config", "snap-max-hard-limit", "2", "snap-max-soft-limit", "50")
    snapshot(nodes[0], "config", "auto-delete", "enable")
    assert "auto-delete" in console.act("snapshot", 409, volume="vol", name="second")["error"]

    # An empty directory in place of the brick is what a disk that is not mounted looks like.
    brick = Volume(nodes[1], "vol", volume.bricks[1])
    brick.kill_brick()
    (mount / "file").write_text("written meanwhile")
    assert f"offline: {brick.brick_name()}" in console.act("heal", 409, volume="vol")["error"]
    brick.brick.rename(brick.brick.with_name("away"))
    brick.brick.mkdir()
    assert "mounted" in console.act("start-bricks", 409, volume="vol")["error"]
    remedies = {problem["code"]: problem["remedy"] for problem in health(nodes[0])[1]["problems"]}
    assert "brick-directory" in remedies["brick-down"] and "force" not in remedies["brick-down"]
    assert "start vol force" not in nodes[1].gluster("doctor", check=False).stdout
    assert not os.listdir(brick.brick) and not os.listxattr(brick.brick)
    brick.brick.with_name("away").rename(brick.brick)
    console.act("start-bricks", via=nodes[2], volume="vol")
    console.act("heal", via=nodes[2], volume="vol")
    wait_for("the heal", lambda: (brick.brick / "file").read_text() == "written meanwhile", timeout_s=60)

    def has_writes(resource):
        (mount / "load").write_bytes(bytes(1 << 20))
        return any(point["load"]["write"]["bytes"] > 0 for point in console.get(resource, nodes[2])["points"])
    uuids = [node["uuid"] for node in console.get("health")["nodes"]]
    for resource in ("history", "volumes/vol/history", f"nodes/{uuids[1]}/history"):
        wait_for(f"writes in {resource}", lambda resource=resource: has_writes(resource), timeout_s=40, poll_s=1)
    assert console.get(f"nodes/{uuids[2]}/history")["points"] == [], "that node has no brick"
    details = console.get(f"nodes/{uuids[2]}")
    assert (details["s3"], details["geo_replication"]) == ({"gateways": []}, {"sessions": []})
    assert console.request("GET", "/api/nodes/other", token=console.tokens["operator"]).status == 404

    for code in ("node-down", "port-unreachable"):
        assert "without one" in console.act("mute", 409, code=code, duration="1h", volume="vol")["error"]
    assert "token is wrong" in console.request("GET", "/api/health", token="mistyped").json()["error"]
    kill_host(nodes[1])
    wait_for("a leader", lambda: nodes[0].gluster("volume", "set", "vol", "user.a", "b", check=False).returncode == 0)
    assert "still offline" in console.act("start-bricks", 409, volume="vol")["error"]
    assert b"start-bricks : FAILED : these bricks are still" in (nodes[0].logs / "cmd_history.log").read_bytes()
    nodes[1].start_glusterd()
    wait_for("the node's return", lambda: volume.online() == 2)

    console.act("enter-maintenance", 409, node="unknown")
    console.act("delete-volume", 404, volume="vol")
    volume.stop()
    assert "is stopped" in console.act("start-bricks", 409, volume="vol")["error"]
    assert "error" in console.get("volumes/vol")["quotas"] and names(nodes[0]) == ["first"]
    assert console.request("GET", "/api/volumes/other", token=console.tokens["operator"]).status == 404
