"""The console in Chromium: login, pages, actions, faults, live charts, odd names and a large pool."""

import os
import subprocess

from lib.browser import Browser
from lib.case import timeout
from lib.certificates import Authority
from lib.console import PORT, Console
from lib.georep import Session
from lib.pool import PoolVolume, make_pool
from lib.pool_faults import SHOW_WITHIN_S, FaultyPool, health
from lib.quota import quota, rows
from lib.s3 import Gateway
from lib.shell import wait_for
from lib.snapshots import names
from lib.volume import Volume

VOLUMES = int(os.environ.get("ASHLAR_DASHBOARD_VOLUMES", "20"))
_STATUS = "import http.client as h, sys; c = h.HTTPConnection(sys.argv[1], 9713); c.request('GET', sys.argv[2]); " \
    "print(c.getresponse().status)"
_OTHER_ORIGIN = """
import http.server, ssl, sys
class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(b"HTTP/1.0 200 OK\\r\\nContent-Type: text/html\\r\\n\\r\\nother")
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("/var/lib/glusterd/console.pem")
server = http.server.ThreadingHTTPServer((sys.argv[1], 8443), Page)
server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
print(flush=True)
server.serve_forever()
"""


def shows(page, selector, *texts):
    wait_for(f"{texts} in {selector}", lambda: all(text in page.text(selector) for text in texts), timeout_s=60,
             poll_s=0.3)


def look_at(page, name):
    """Checks that the page fits the window, and that no text of a user has become an element."""
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth"), name
    assert page.count("i, img") == 0
    page.screenshot(name, is_whole=not page.count("dialog[open]"))


def perform(page, action, within="", screenshot=None, **fields):
    page.click(f"{within} [data-action={action}]")
    for name, text in fields.items():
        page.fill(f"dialog [name={name}]", text)
    if screenshot:
        look_at(page, screenshot)
    page.click("dialog .primary")
    wait_for(action, lambda: not page.count("dialog[open]") or page.text("dialog .error"), timeout_s=100, poll_s=0.3)
    assert not page.count("dialog[open]"), page.text("dialog .error")
    page.click("#notice")


def volume_with_features(box, nodes):
    authority, remote = Authority(box), box.node()
    for node in (*nodes, remote):
        authority.equip(node)
    volume = PoolVolume.across(nodes, "replica", "3", name="data")
    nodes[0].gluster("volume", "class", "data", "rule", "add", "logs", "default", "name", "<i>*.log")
    quota(volume, "enable")
    volume.set("user.note", "<i>option</i>")
    Gateway.enabled(volume).add_key("backup", 1000)
    Session(volume, Volume.create(remote, "copy")).set_up()
    return volume


def use_every_page(page, size, volume, mount):
    first, second = volume.nodes[:2]
    brick = Volume(second, "data", volume.bricks[1])
    brick.kill_brick()
    (mount / size).write_text("for heal")
    shows(page, "#problems", "does not run")
    look_at(page, f"{size}-overview")
    perform(page, "mute", "[data-code=brick-down]", f"{size}-mute")
    shows(page, "#silenced", "brick-down is muted on data")
    assert [mute["code"] for mute in health(first)[1]["mutes"]] == ["brick-down"]
    perform(page, "unmute")
    assert health(first)[1]["mutes"] == []

    page.click("#volumes a")
    shows(page, "#bricks", "offline")
    shows(page, "#problems", "need heal")
    assert page.count("[data-action=heal]") == 0, "heal is refused while a brick is offline"
    page.click("#bricks [data-action=start-bricks]")
    page.click("dialog [type=button]")
    assert not brick.is_brick_up(), "the action was not confirmed"
    perform(page, "start-bricks", "#bricks")
    assert brick.is_brick_up()
    perform(page, "heal", ".title")
    wait_for("the heal", lambda: (brick.brick / size).read_text() == "for heal", timeout_s=60)
    perform(page, "snapshot", name=size, description="<img src=x> before the upgrade")
    wait_for("the snapshot", lambda: size in names(first))
    directory = f"/<i>{size} users"
    (mount / directory[1:]).mkdir()
    perform(page, "set-quota", "#quotas h2", f"{size}-quota", name=directory, limit="2MB")
    assert directory in str(rows(volume, "list"))
    (mount / directory[1:] / "file").write_bytes(b"x" * 1800_000)
    shows(page, "#snapshots", size, "<img src=x>")
    shows(page, "#quotas", directory, "of 2 MiB")
    shows(page, "#geo_replication", "::copy", "Active")
    shows(page, "#classes", "default", "Rule logs: files named <i>*.log")
    shows(page, "#s3", f"http://{second.address}:9000", "backup")
    shows(page, "#options", "<i>option</i>")
    shows(page, "#events", f"ran “gluster volume quota data limit-usage {directory} 2MB”")
    shows(page, "#problems", directory)
    look_at(page, f"{size}-volume")

    page.click(f"#bricks a[href$='{second.address}']")
    perform(page, "enter-maintenance")
    shows(page, "#problems", f"node {second.address} is in maintenance")
    shows(page, "#bricks", str(brick.brick))
    shows(page, "#s3", "data", f"http://{second.address}:9000")
    assert first.address not in page.text("#s3")
    look_at(page, f"{size}-node")
    perform(page, "leave-maintenance")
    assert not any(node["is_in_maintenance"] for node in health(first)[1]["nodes"])

    def sessions_shown_on(node):
        page.evaluate(f"location.hash = '#/nodes/{node.address}'")
        shows(page, "#s3", node.address)
        return page.text("#geo_replication").count("::copy")
    assert sorted(map(sessions_shown_on, volume.nodes)) == [0, 0, 1]
    page.click("#home")


@timeout(900)
def test_an_operator_uses_every_page_and_action(box):
    nodes = make_pool(box, 3)
    node = nodes[0]
    console = Console.enabled(nodes)
    volume = volume_with_features(box, nodes)
    mount = node.mount(node, "data")
    url = f"https://{node.address}:{PORT}/"
    with Browser(node) as page:
        page.call("Security.setIgnoreCertificateErrors", ignore=True)
        page.open(url)
        page.fill("[name=token]", "wrong")
        page.click("form button")
        wait_for("the refusal", lambda: page.count("#refusal:not([hidden])"))
        look_at(page, "login")
        console.log_in(page)
        for size, width, height in (("desktop", 1400, 900), ("phone", 390, 800)):
            page.resize(width, height)
            use_every_page(page, size, volume, mount)

        page.call("Page.reload")
        oldest = "window.Chart?.getChart('iops')?.data.datasets[0].data[0]?.x < -0.5"
        wait_for("the history from before the reload", lambda: page.evaluate(oldest), timeout_s=20, poll_s=0.3)

        # Another port of the same host is another origin, to which the browser does send the cookie.
        server = ["python3", "-c", _OTHER_ORIGIN, node.address]
        with node.start(server, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as other:
            try:
                other.stdout.readline()
                page.open(f"https://{node.address}:8443/")
                shows(page, "body", "other")
                page.evaluate(f"document.body.innerHTML = '<form method=post action={url}api/actions/heal><button>x'")
                page.click("button")
                shows(page, "body", "another origin")
            finally:
                other.kill()

        page.open(url)
        page.click("#logout")
        wait_for("the login page", lambda: page.count("[name=token]"))
        console.log_in(page, "read-only", "?again#/volumes/data")
        shows(page, "#snapshots", "desktop")
        assert page.count("[data-action]") == 0
        page.evaluate("fetch('api/actions/heal', {method: 'POST'}).then((reply) => window.answer = reply.status); 0")
        assert wait_for("the refusal", lambda: page.evaluate("window.answer")) == 403
        node.gluster("console", "token", "remove", "viewer")
        wait_for("the end of the session", lambda: page.count("[name=token]"))


@timeout(500)
def test_each_fault_shows_on_the_page_and_clears(box):
    pool = FaultyPool(box)
    pool.open_monitoring_ports()
    node = pool.first
    for path, status in (("/", 401), ("/api/health", 401), ("/metrics", 200), ("/healthz", 200)):
        assert int(pool.nodes[1].run(["python3", "-c", _STATUS, node.address, path]).stdout) == status, path
    token = (node.state / "dashboard.token").read_text().strip()
    mount = node.mount(node, "data")
    with Browser(node) as page:
        page.open(f"http://admin:{token}@{node.address}:9713/")
        wait_for("the volumes", lambda: page.count(".volume") == 2 and page.count(".brick.online") == 5)

        def shows_writes():
            (mount / "file").write_bytes(bytes(4 << 20))
            return "MiB/s" in page.text("#throughput-now") and f"{node.name}:" in page.text("#clients")

        wait_for("the writes", shows_writes, poll_s=0.3)
        assert page.evaluate("Chart.getChart('throughput').data.datasets[1].data.some((point) => point.y > 0)")
        page.screenshot("busy")
        for cause in pool.faults:
            with cause() as fault:
                wait_for(fault.text, lambda: fault.text in page.text("#problems"), timeout_s=SHOW_WITHIN_S, poll_s=0.3)
                assert fault.advice in page.text("#problems") and page.text("#verdict") == fault.verdict
                page.screenshot(cause.__name__)
            wait_for("the repair", lambda: page.text("#verdict") in ("healthy", "warning"), timeout_s=60, poll_s=0.5)
        node.kill_glusterd()
        wait_for("the notice", lambda: page.count("#failure:not([hidden])") == 1)


@timeout(600)
def test_a_large_pool_loads_and_names_stay_text(box):
    nodes = make_pool(box, 3)
    node = nodes[0]
    console = Console.enabled(nodes)
    wait_for("the majority", lambda: health(node)[0] == 0, poll_s=0.5)
    volumes = [PoolVolume.across(nodes, "replica", "3", name=f"volume-{number:02}") for number in range(VOLUMES)]
    client = box.node(glusterd=False)
    client.run(["sh", "-c", "printf '<i>host</i>' > /proc/sys/kernel/hostname"])
    mount = client.mount(node, volumes[0].name)
    wait_for("a sound pool", lambda: health(node)[0] == 0, timeout_s=60, poll_s=1)
    with Browser(node) as page:
        console.log_in(page, "read-only", host="localhost")
        wait_for("all bricks", lambda: page.count(".brick.online") == 3 * VOLUMES)

        def shows_client():
            (mount / "file").write_bytes(bytes(1 << 20))
            return "<i>host</i>" in page.text("#clients")

        wait_for("the client", shows_client, poll_s=0.3)
        assert page.count("i") == 0
        page.screenshot("large")
        for width in (1440, 400):
            page.resize(width, 1000)
            labels = "[...document.querySelectorAll('.brick b')]"
            assert page.evaluate(f"{labels}.every((name) => name.scrollWidth <= name.clientWidth)")
            wait_for("a page that fits", lambda: page.evaluate("document.documentElement.scrollWidth <= innerWidth"))
