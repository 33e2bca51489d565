"""Problems are grouped, muted and silenced in `gluster health`, the metrics and the alert rules alike."""

import json
import re

from e2e.alerts_test import SHIPPED
from e2e.monitoring_test import metrics
from lib.case import quick, timeout
from lib.manual import ROOT
from lib.pool import PoolVolume, kill_host, make_pool
from lib.pool_faults import health
from lib.quota import quota
from lib.shell import run, wait_for
from lib.volume import Volume


def codes(node, member="problems"):
    return [one["code"] for one in health(node)[1][member]]


@quick
def test_a_mute_changes_the_verdict_until_it_ends(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "3"), bricks=3)
    volume.kill_brick()
    wait_for("the problem", lambda: "brick-down" in codes(node), poll_s=0.3)
    for wrong, reason in ((("brick-dwon", "1h"), "no problem has the code"), (("brick-down", "5"), "30min"),
                          (("brick-down", "2000d"), "at most"), (("brick-down", "1h", "volume", "x"), "not exist")):
        assert reason in node.gluster("health", "mute", *wrong, check=False).stderr
    node.gluster("health", "mute", "brick-down", "1h", "volume", "vol")
    node.kill_glusterd()
    node.start_glusterd()
    wait_for("the brick", volume.is_brick_up)
    volume.kill_brick()
    wait_for("the silenced problem", lambda: codes(node, "silenced") == ["brick-down"], poll_s=0.3)
    assert "brick-down" not in codes(node)
    assert re.search(r"^muted +\[brick-down\] on volume vol until .*: 1 problem$",
                     node.gluster("health", check=False).stdout, re.M)
    assert "is not muted" in node.gluster("health", "unmute", "brick-down", check=False).stderr
    node.gluster("health", "unmute", "brick-down", "volume", "vol")
    assert "brick-down" in codes(node)


@timeout(240)
def test_sixty_directories_over_quota_are_one_group(box):
    node = box.node()
    volume = Volume.create(node)
    mount = node.mount(node, "vol")
    quota(volume, "enable")
    for user in range(60):
        (mount / f"user{user}").mkdir()
        (mount / f"user{user}/file").write_bytes(b"x" * (600 << 10))
    node.gluster(stdin="".join(f"volume quota vol limit-usage /user{user} 1MB 50%\n" for user in range(60)))
    wait_for("the problems", lambda: codes(node).count("quota-soft-limit") == 60, timeout_s=60, poll_s=1)
    screen = node.gluster("health").stdout
    assert len(screen.splitlines()) < 25 and "soft limits: 60 [quota-soft-limit]" in screen, screen
    assert "0.6MB of 1.0MB" in screen and node.gluster("health", "detail").stdout.count(" directory /user") == 60
    labels = 'code="quota-soft-limit",topic="quota",volume="vol",'
    wait_for("the metric", lambda: metrics(node)["ashlar_problems"].get(labels + 'severity="warning"') == 60, poll_s=1)

    node.gluster("health", "mute", "quota-soft-limit", "1h")
    shown = metrics(node)
    assert shown["ashlar_silenced_problems"] == {labels + 'silenced_by="mute"': 60}
    assert not any("quota" in series for series in shown["ashlar_pool_problems"])
    assert shown["ashlar_muted"]['code="quota-soft-limit",volume="vol"'] == 1
    assert health(node)[1]["volumes"][0]["state"] == "healthy"
    node.gluster("health", "mute", "quota-soft-limit", "2s")
    wait_for("the end of the mute", lambda: codes(node).count("quota-soft-limit") == 60, poll_s=1)


@timeout(240)
def test_maintenance_silences_the_outage_of_its_node_only(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    first, second, third = nodes
    mount = first.mount(first, "vol")
    first.gluster("peer", "maintenance", third.address, "on")
    kill_host(third)
    (mount / "file").write_text("for heal")
    wait_for("the silence", lambda: sorted(codes(first, "silenced")) == ["heal-backlog", "node-down"], poll_s=0.5)
    wait_for("the verdict", lambda: health(first)[0] == 0, poll_s=0.5)
    assert "node-maintenance" in codes(second)
    shown = metrics(first)
    assert shown["ashlar_pool_problems"]['severity="degraded"'] == 0
    assert [series for series, value in shown["ashlar_pool_node_maintenance"].items() if value][0].endswith(
        f'peer="{third.address}"')
    Volume(second, "vol", volume.bricks[1]).kill_brick()
    wait_for("the lost quorum", lambda: {"volume-no-quorum", "brick-down"} <= set(codes(first)), poll_s=0.5)
    assert health(first)[0] == 2


def test_the_alert_rules_follow_mutes_and_maintenance(box):
    def series(name, value, /, values=None, **labels):
        selector = ",".join(f'{key}="{text}"' for key, text in ({"job": "ashlar"} | labels).items())
        return {"series": f"{name}{{{selector}}}", "values": values or f"{value}x70"}

    def case(inputs, *alerts):
        expected = [{"labels": series("ALERTS", 1, alertname=name, alertstate="firing", **labels)["series"], "value": 1}
                    for name, labels in alerts]
        return {"interval": "1m", "input_series": inputs,
                "promql_expr_test": [{"expr": "ALERTS", "eval_time": "65m", "exp_samples": expected}]}

    def outage(is_planned):
        return [series("up", 0, instance="b"), series("ashlar_info", 1, "1x2 stale", instance="b", node="B"),
                series("ashlar_peer_connected", 0, instance="a", peer="b"),
                series("ashlar_pool_node_maintenance", int(is_planned), instance="a", node="B", peer="b")]

    def quota_of(name, used):
        return [series(f"ashlar_quota_{what}_bytes", value, instance="a", volume="v", name=name)
                for what, value in (("used", used), ("soft_limit", 8), ("hard_limit", 10))]

    bricks = [series("ashlar_brick_up", 0, instance="a", volume=volume) for volume in "vw"]
    warning = series("ashlar_pool_problems", 2, severity="warning", topic="quota", volume="v")
    tests = [
        case(outage(False), ("AshlarNodeDown", {"instance": "b", "severity": "critical"}),
             ("AshlarPeerDisconnected", {"instance": "a", "peer": "b", "severity": "warning"})),
        case(outage(True)),
        case([*outage(False), series("ashlar_muted", 1, instance="a", code="node-down")]),
        case([*bricks, series("ashlar_node_maintenance", 1, instance="a")]),
        case([*bricks, series("ashlar_muted", 1, instance="a", code="brick-down", volume="v")],
             ("AshlarBrickDown", {"instance": "a", "volume": "w", "severity": "critical"})),
        case([*quota_of("/soft", 9), *quota_of("/hard", 10),
              series("ashlar_muted", 1, instance="a", code="quota-soft-limit", volume="v")],
             ("AshlarQuotaSoftLimit", {"instance": "a", "volume": "v", "name": "/hard", "severity": "warning"})),
        case([series("ashlar_volume_heal_files", 5, volume="v"),
              series("ashlar_silenced_problems", 1, code="heal-backlog", volume="v")]),
        {"interval": "1m",
         "input_series": [warning, series("ashlar_problems", 2, code="quota-soft-limit", severity="warning",
                                          topic="quota", volume="v")],
         "alert_rule_test": [{"eval_time": "65m", "alertname": "AshlarPoolWarning", "exp_alerts": [{
             "exp_labels": {"job": "ashlar", "severity": "warning", "topic": "quota", "volume": "v"},
             "exp_annotations": {"summary": "Volume v has had a warning about quota for an hour",
                                 "description": "'gluster health' lists it with its remedy.",
                                 "code": "quota-soft-limit"}}]}]},
    ]
    file = box.local("promtool") / "test.json"
    file.write_text(json.dumps({"rule_files": [str(SHIPPED / "alerts.yml")], "tests": tests}))
    run(["promtool", "test", "rules", file])
    known = set(re.findall(r'^ +\{"([\w-]+)"', (ROOT / "glusterd/report/problem_kinds.h").read_text(), re.M))
    used = re.findall(r'code=~?"([\w|-]+)"', (SHIPPED / "alerts.yml").read_text())
    assert used and {code for one in used for code in one.split("|")} <= known
