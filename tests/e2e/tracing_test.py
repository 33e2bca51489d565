"""A collector gets the tree of one write, from the mount to three bricks, in both formats."""

import os
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lib import recycle
from lib.case import timeout
from lib.gfapi_client import GfapiClient
from lib.random_ops import Comparison, Draw, Side
from lib.receiver import Receiver
from lib.rolling import healed
from lib.shell import wait_for
from lib.snapshots import take
from lib.volume import Volume

STEPS = int(os.environ.get("ASHLAR_STEPS", "150"))


def otlp_spans(document):
    (resource,) = document["resourceSpans"]
    service = resource["resource"]["attributes"][0]["value"]["stringValue"]
    for span in resource["scopeSpans"][0]["spans"]:
        assert isinstance(span["startTimeUnixNano"], str)
        assert int(span["endTimeUnixNano"]) >= int(span["startTimeUnixNano"]) > 10 ** 18
        yield span["traceId"], span["spanId"], span.get("parentSpanId"), span["name"], service


def zipkin_spans(document):
    for span in document:
        assert 10 ** 15 < span["timestamp"] < 10 ** 16 and span["duration"] >= 1
        yield span["traceId"], span["id"], span.get("parentId"), span["name"], span["localEndpoint"]["serviceName"]


def paths_to_bricks(spans, fop="write"):
    """For a fop that has reached three bricks: the names of the spans from each storage/posix up to the root."""
    by_id = {}
    for trace, own, parent, name, service in spans:
        assert re.fullmatch("[0-9a-f]{32}", trace) and re.fullmatch("[0-9a-f]{16}", own)
        assert by_id.setdefault((trace, own), (parent, name, service)) == (parent, name, service)
    by_trace = {}
    for (trace, _), (parent, name, service) in by_id.items():
        if name != f"{fop} storage/posix":
            continue
        path = [name]
        while (trace, parent) in by_id:
            parent, name, _ = by_id[trace, parent]
            path.append(name)
        if parent is None:
            by_trace.setdefault(trace, {})[service] = path
    return next((list(paths.values()) for paths in by_trace.values() if len(paths) == 3), None)


@timeout(180)
def test_a_write_is_traced_from_the_mount_to_three_bricks(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    node = volume.node
    mount = node.mount(node, "vol")
    with Receiver(node) as collector, open(mount / "file", "wb", buffering=0) as file:
        for form, read in (("otlp", otlp_spans), ("zipkin", zipkin_spans)):
            node.gluster("volume", "set", "vol", "diagnostics.trace-sample", "1", "diagnostics.trace-format", form,
                         "diagnostics.trace-url", collector.url(f"/{form}"))

            def write_and_collect(form=form, read=read):
                file.write(b"x")
                os.fsync(file.fileno())
                return paths_to_bricks(span for post in collector.at(f"/{form}") for span in read(post.body))
            for path in wait_for(f"a complete trace as {form}", write_and_collect, poll_s=0.5):
                types = [name.split()[1] for name in path]
                wanted = ["features/locks", "protocol/client", "cluster/replicate", "performance/write-behind"]
                assert [one for one in types if one in wanted] == wanted, path
                assert types[-1] == "debug/io-stats", path
        volume.reset("diagnostics.trace-sample")
        file.write(b"end")
    assert {(brick / "file").read_bytes() for brick in volume.bricks} == {(mount / "file").read_bytes()}


def test_tracing_does_not_change_the_names_in_the_changelog(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    volume.set("diagnostics.trace-sample", "1")
    mount = volume.node.mount(volume.node, "vol")
    volume.kill_brick(index=2)
    (mount / "file").write_text("x")
    assert any(os.getxattr(volume.bricks[0] / "file", "trusted.afr.vol-client-2"))


def test_the_links_in_meta_lead_to_the_children_while_tracing_is_on(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    volume.set("diagnostics.trace-sample", "1000")
    node = volume.node
    links = node.mount(node, "vol") / ".meta/graphs/active/vol-replicate-0/subvolumes"
    assert any("debug/span.so" in Path(f"/proc/{pid}/maps").read_text() for pid in node.pids("glusterfs"))
    names = [(links / str(index) / "name").read_text().strip() for index in range(3)]
    assert names == ["vol-client-0", "vol-client-1", "vol-client-2"]


def test_the_url_must_be_http_and_have_no_password(box):
    volume = Volume.create(box.node(), start=False)
    with Receiver(volume.node) as collector:
        url = collector.url("/spans")
        for wrong in (url.removeprefix("http://"), f"file://{box.local('spans')}", url.replace("//", "//me:secret@")):
            refused = volume.node.gluster("volume", "set", "vol", "diagnostics.trace-url", wrong, check=False)
            assert "an http or https URL" in refused.stderr, wrong


def test_no_process_runs_code_for_spans_while_tracing_is_off(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    node = volume.node
    with Receiver(node) as collector:
        volume.set("diagnostics.trace-url", collector.url("/spans"))
        (node.mount(node, "vol") / "file").write_text("x")

        def with_module():
            pids = node.pids("glusterfs") + node.pids("glusterfsd")
            return sum("debug/span.so" in Path(f"/proc/{pid}/maps").read_text() for pid in pids)
        assert with_module() == 0 and not collector.posts
        volume.set("diagnostics.trace-sample", "1")
        wait_for("the module in the mount and the bricks, but not in the self-heal daemon", lambda: with_module() == 4)


def test_libgfapi_is_traced_on_a_dispersed_volume(box):
    volume = Volume.create(box.node(), form=("disperse", "3"), bricks=3)
    node = volume.node
    with Receiver(node) as collector:
        volume.set("diagnostics.trace-url", collector.url("/spans"))
        volume.set("diagnostics.trace-sample", "1")
        with GfapiClient(node, node, "vol") as client:
            assert client.ask("mkdir", "/directory") == "ok"
            paths = wait_for("a complete trace", lambda: paths_to_bricks(
                (span for post in collector.posts for span in otlp_spans(post.body)), "mkdir"))
        assert all("mkdir cluster/disperse" in path for path in paths), paths


@timeout(300)
def test_tracing_changes_no_result_while_it_is_switched_on_and_off(box):
    options = (*recycle.ON, ("changelog.changelog", "on"), ("performance.delegations", "read"), ("features.uss", "on"))
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=6, options=options)
    node = volume.node
    node.gluster("volume", "bitrot", "vol", "enable")
    node.gluster("volume", "quota", "vol", "enable")
    mount = node.mount(node, "vol", "entry-timeout=0,attribute-timeout=0")
    (mount / "random").mkdir()
    (mount / "deleted").write_text("kept")
    comparison, draw = Comparison(Side([box.local("model")]), Side([mount / "random"]), 1), Draw(1)
    with ThreadPoolExecutor(1) as thread:
        for sample in ("1", "0", "1"):
            switched = thread.submit(volume.set, "diagnostics.trace-sample", sample)
            comparison.run(draw, STEPS)
            switched.result()
    take(volume, "traced", activate=True)
    (mount / "deleted").unlink()
    assert wait_for("the snapshot", lambda: os.listdir(mount / ".snaps")) == ["traced"]
    assert (mount / ".snaps/traced/deleted").read_text() == "kept"
    wait_for("the audit", lambda: "deleted" in node.gluster("volume", "audit", "vol").stdout, poll_s=1)
    wait_for("no pending heal", lambda: healed(volume), poll_s=1)
