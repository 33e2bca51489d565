"""The shipped alert rules and Grafana queries work in Prometheus, on a pool with real faults."""

import json
import subprocess
import urllib.parse

from e2e.monitoring_test import get
from lib.case import timeout
from lib.manual import ROOT
from lib.pool_faults import SHOW_WITHIN_S, FaultyPool
from lib.shell import run, wait_for

SHIPPED = ROOT / "examples" / "monitoring"
_FETCH = "import sys, urllib.request as u; print(u.urlopen(sys.argv[1], timeout=5).read().decode())"


def start_prometheus(box, pool):
    folder = box.local("prometheus")
    targets = [f"{node.address}:9713" for node in pool.nodes]
    configuration = {
        "global": {"scrape_interval": "3s", "scrape_timeout": "3s", "evaluation_interval": "1s"},
        "rule_files": [str(SHIPPED / "alerts.yml")],
        "scrape_configs": [{"job_name": "ashlar", "static_configs": [{"targets": targets}]}],
    }
    (folder / "prometheus.yml").write_text(json.dumps(configuration))
    options = [f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/data"]
    return pool.first.start(["prometheus", *options, "--web.listen-address=127.0.0.1:9090"], stderr=subprocess.DEVNULL)


def query(node, expression):
    """The labels of the series that match; none while Prometheus starts, or if it rejects the query."""
    url = "http://127.0.0.1:9090/api/v1/query?" + urllib.parse.urlencode({"query": expression})
    ran = node.run(["python3", "-c", _FETCH, url], check=False)
    return [one["metric"] for one in json.loads(ran.stdout)["data"]["result"]] if ran.returncode == 0 else []


@timeout(500)
def test_each_fault_raises_its_alert_and_every_panel_has_data(box):
    run(["promtool", "check", "rules", SHIPPED / "alerts.yml"])
    pool = FaultyPool(box)
    pool.open_monitoring_ports()
    node = pool.first
    (node.mount(node, "data") / "file").write_bytes(bytes(1 << 20))
    run(["promtool", "check", "metrics"], stdin=get(node, "/metrics")[1])

    def alerts():
        return {labels["alertname"] for labels in query(node, "ALERTS")}

    with start_prometheus(box, pool) as prometheus:
        try:
            for panel in json.loads((SHIPPED / "grafana.json").read_text())["panels"]:
                expression = panel["targets"][0]["expr"].replace("$volume", ".*").replace("$__rate_interval", "1m")
                wait_for(f"data for {panel['title']}", lambda: query(node, expression), timeout_s=60, poll_s=1)
            for cause in pool.faults:
                assert query(node, "up == 1")
                with cause() as fault:
                    # Prometheus adds up to one scrape and one evaluation.
                    wait_for(fault.alert, lambda: fault.alert in alerts(), timeout_s=SHOW_WITHIN_S + 4, poll_s=0.5)
                pool.wait_until_well()
                wait_for(f"the end of {fault.alert}", lambda: fault.alert not in alerts(), poll_s=0.5)
        finally:
            prometheus.kill()
