"""A collector gets the tree of one write, from the mount to three bricks, in both formats."""

import os
import re

from lib.case import timeout
from lib.receiver import Receiver
from lib.shell import wait_for
from lib.volume import Volume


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


def paths_to_bricks(spans):
    """For a write that has reached three bricks: the names of the spans from each storage/posix up to the root."""
    by_id = {}
    for trace, own, parent, name, service in spans:
        assert re.fullmatch("[0-9a-f]{32}", trace) and re.fullmatch("[0-9a-f]{16}", own)
        assert by_id.setdefault((trace, own), (parent, name, service)) == (parent, name, service)
    by_trace = {}
    for (trace, _), (parent, name, service) in by_id.items():
        if name != "write storage/posix":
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
    with Receiver() as collector, open(mount / "file", "wb", buffering=0) as file:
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


def test_the_url_must_be_http_and_have_no_password(box):
    volume = Volume.create(box.node(), start=False)
    for url in ("collector", "file:///run/spans", "http://me:secret@collector.invalid/"):
        refused = volume.node.gluster("volume", "set", "vol", "diagnostics.trace-url", url, check=False)
        assert "an http or https URL" in refused.stderr, url
