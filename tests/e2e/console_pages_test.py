"""The dashboard in Chromium: faults, live charts, odd names and a large pool."""

import os

from lib.browser import Browser
from lib.case import timeout
from lib.pool import PoolVolume, make_pool
from lib.pool_faults import SHOW_WITHIN_S, FaultyPool, health, open_monitoring_port
from lib.shell import wait_for

VOLUMES = int(os.environ.get("ASHLAR_DASHBOARD_VOLUMES", "20"))
_STATUS = "import http.client as h, sys; c = h.HTTPConnection(sys.argv[1], 9713); c.request('GET', sys.argv[2]); " \
    "print(c.getresponse().status)"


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
    open_monitoring_port(node, "127.0.0.1")
    wait_for("the majority", lambda: health(node)[0] == 0, poll_s=0.5)
    volumes = [PoolVolume.across(nodes, "replica", "3", name=f"volume-{number:02}") for number in range(VOLUMES)]
    client = box.node(glusterd=False)
    client.run(["sh", "-c", "printf '<i>host</i>' > /proc/sys/kernel/hostname"])
    mount = client.mount(node, volumes[0].name)
    wait_for("a sound pool", lambda: health(node)[0] == 0, timeout_s=60, poll_s=1)
    with Browser(node) as page:
        page.open("http://localhost:9713/")
        wait_for("all bricks", lambda: page.count(".brick.online") == 3 * VOLUMES)

        def shows_client():
            (mount / "file").write_bytes(bytes(1 << 20))
            return "<i>host</i>" in page.text("#clients")

        wait_for("the client", shows_client, poll_s=0.3)
        assert page.count("i") == 0
        page.screenshot("large")
        for width in (1440, 400):
            page.call("Emulation.setDeviceMetricsOverride", width=width, height=1000, deviceScaleFactor=1, mobile=False)
            names = "[...document.querySelectorAll('.brick b')]"
            assert page.evaluate(f"{names}.every((name) => name.scrollWidth <= name.clientWidth)")
            wait_for("a page that fits", lambda: page.evaluate("document.documentElement.scrollWidth <= innerWidth"))
