"""Whatever `volume set` accepts, the volume starts and mounts; and each option behaves as its class says."""

import csv
import os
from pathlib import Path

from lib.case import timeout
from lib.volume import Volume

TABLE = Path(__file__).resolve().parents[2] / "volfiles/volume_options.tsv"

# Other values of these keys are meant to keep this client out, or need certificates, RDMA or IPv6.
RESTRICTED = {
    "auth.allow": ["*"], "auth.reject": ["192.0.2.1"], "client.ssl": ["off"], "server.ssl": ["off"],
    "server.allow-insecure": ["on"], "config.transport": ["tcp"], "transport.address-family": ["inet", "inet-sdp"],
    "features.barrier": ["off"], "features.worm": ["off"], "debug.error-failure": ["0"],
    "delay-gen.delay-duration": ["1"], "cluster.op-version": [], "cluster.enable-shared-storage": ["disable"],
    "ganesha.enable": ["off"], "nfs-ganesha": ["disable"], "cluster.brick-multiplex": ["on"],
    "diagnostics.trace-url": [],
}
# Values that the type alone does not suggest.
EXTRA = {
    "cluster.stripe-block-size": "1MB", "ssl.cipher-list": "HIGH", "ssl.ec-curve": "prime256v1",
    "debug.exclude-ops": "read", "debug.include-ops": "write", "debug.error-fops": "link", "delay-gen.enable": "link",
    "storage.create-mask": "0x1f", "s3.public-buckets": "photos",
}
BY_TYPE = {
    "boolean": ["on", "off"], "percent": ["0", "100%"], "percent-or-size": ["0", "100%", "1M"],
    "path": ["/no/such/directory", "/run"], "addresses": ["192.0.2.*"], "priorities": ["*.jpg:1"],
    "xlator-key": ["client", "posix"], "dot-name": [".x"], "transport": ["tcp"], "command": [], "read-only": [],
}
FREE_TEXT = {"string", "any", "xlator", "xlator-key"}


def table():
    lines = [line for line in TABLE.read_text().splitlines() if line[0] != "#"]
    return list(csv.DictReader(lines, delimiter="\t", quoting=csv.QUOTE_NONE))


def target(option):
    return "all" if option["scope"] == "all" else "vol"


def candidates(option):
    """Values of the option's type, at its limits. Some of them do not suit the volume."""
    key, kind, limits = option["key"], option["type"], option["limits"]
    if key in RESTRICTED:
        return RESTRICTED[key]
    if kind in ("enum", "throttle"):
        values = limits.split(",")[:7]
    elif kind in ("integer", "size", "time"):
        least, _, greatest = limits.partition("..") if limits != "-" else ("0", "", "")
        values = [least, greatest or "2147483647", str(int(least) + 1)]
    else:
        values = BY_TYPE.get(kind, ["x", "(/../unlikely"])
    return values + ([EXTRA[key]] if key in EXTRA else [])


def set_all_that_pass(node, name, settings):
    """Returns the settings that were accepted, and the notes. It halves a list that is refused."""
    if not settings:
        return [], ""
    done = node.gluster("volume", "set", name, *(word for pair in settings for word in pair), check=False)
    if done.returncode == 0:
        return settings, done.stderr
    assert done.stderr.startswith("volume set: failed: "), (settings, done.stderr)
    if len(settings) == 1:
        return [], ""
    middle = len(settings) // 2
    (first, notes), (second, more) = (set_all_that_pass(node, name, h) for h in (settings[:middle], settings[middle:]))
    return first + second, notes + more


def check_every_value(box, form, options):
    volume = Volume.create(box.node(), form=form, bricks=3, start=False)
    node, never_accepted = volume.node, {option["key"] for option in options if candidates(option)}
    for turn in range(max(len(candidates(option)) for option in options)):
        chosen = [option for option in options if turn < len(candidates(option))]
        for name in ("all", "vol"):
            settings = [(option["key"], candidates(option)[turn]) for option in chosen if target(option) == name]
            accepted, notes = set_all_that_pass(node, name, settings)
            never_accepted -= dict(accepted).keys()
            for option in chosen:
                if option["effect"] == "none" and option["key"] in dict(accepted):
                    assert f"Note: {option['key']} has no effect. " in notes, option["key"]
        volume.start()
        mount = node.mount(node, volume.name)
        assert os.statvfs(mount.path).f_blocks > 0
        os.listdir(mount.path)
        assert all(volume.processes().values()), volume.processes()
        mount.unmount()
        volume.stop()
    return never_accepted


@timeout(600)
def test_a_replicated_volume_mounts_with_every_accepted_value(box):
    options = [option for option in table() if option["effect"] != "refused" and option["only"] in ("-", "replicate")]
    assert check_every_value(box, ("replica", "3"), options) == set()


@timeout(300)
def test_a_dispersed_volume_mounts_with_every_accepted_value(box):
    options = [option for option in table() if "cluster/disperse" in option["xlators"]]
    assert check_every_value(box, ("disperse", "3"), options) == set()


@timeout(300)
def test_invalid_values_and_unbuilt_features_are_refused_and_change_nothing(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3, start=False)
    node, before = volume.node, volume.info()
    for option in table():
        key = option["key"]
        invalid = "a\x01b" if option["type"] in FREE_TEXT or key == "auth.ssl-allow" else "%"
        assert node.gluster("volume", "set", target(option), key, invalid, check=False).returncode != 0, key
        if option["effect"] != "refused" or option["type"] == "command":
            continue
        on = {"integer": "2", "enum": option["limits"].split(",")[0]}.get(option["type"], "on")
        done = node.gluster("volume", "set", target(option), key, "off" if key == "nfs.disable" else on, check=False)
        assert done.returncode != 0 and "is not supported by this version of glusterd. " in done.stderr, (key, done)
    assert volume.info() == before
    for key, value in (("nfs.disable", "on"), ("cluster.halo-enabled", "no"), ("diagnostics.fop-sample-interval", "0")):
        volume.set(key, value)
    for key, value in ("cluster.brick-multiplex", "on"), ("cluster.max-bricks-per-process", "10"):
        done = node.gluster("volume", "set", "all", key, value)
        assert f"{key} has no effect" in done.stdout + done.stderr
    assert "multiplex" not in node.gluster("doctor", check=False).stdout
