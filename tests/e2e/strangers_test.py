"""Every port and every request of a pool with default options, as a host sees them that nobody has named."""

import errno
import json
import re
import struct
from pathlib import Path

from lib import snapshots
from lib.case import only_ashlar, quick
from lib.pool import PoolVolume, make_pool
from lib.shell import run, wait_for

ROOT = Path(__file__).resolve().parents[2]
DUMP, PORTMAP, HANDSHAKE, LOCAL_LINKS, RELAY = 123451501, 34123456, 14398633, 1634953324, 1634953330

# The requests that a server answers, with what the answer may hold. It must refuse every other one, so a new request
# fails this test until it is closed to strangers or listed here.
EVERY_SERVER = {
    f"{DUMP}/1": "the numbers of the programs",
    f"{DUMP}/2": "nothing",
    f"{HANDSHAKE}/2": "an error",  # GETSPEC
    f"{HANDSHAKE}/3": "nothing",  # PING
}
ANSWERED = {
    "glusterd": EVERY_SERVER | {
        f"{PORTMAP}/1": "the port of a brick whose path the caller knows",
        f"{PORTMAP}/4": "an error",  # SIGNIN
        f"{PORTMAP}/5": "an error",  # SIGNOUT
        "cli/volume-list": "no volume",
        "cli/volume-info": "no volume",
        "refusals": "the reason",
    },
    "glusterfsd": EVERY_SERVER | {
        f"{HANDSHAKE}/0": "nothing",
        f"{HANDSHAKE}/1": "an error",  # SETVOLUME
        f"{HANDSHAKE}/4": "the caller's own number",  # SET_LK_VER
        f"{LOCAL_LINKS}/1": "no link",
        f"{LOCAL_LINKS}/2": "nothing",
        **{f"{RELAY}/{procedure}": "an error" for procedure in (1, 4, 5, 6)},
        f"{RELAY}/2": "an errno",
    },
}


def constants(pattern, *paths):
    return sorted({found for path in paths for found in re.findall(pattern, (ROOT / path).read_text())})


def listeners(node):
    """Returns the program and the port of each socket that another host can reach."""
    found = set()
    for line in node.run(["ss", "-Hlnptu"]).stdout.splitlines():
        kind, *_, local, _, owner = line.split()
        assert kind == "tcp", line
        found.add((owner.split('"')[1], int(local.rpartition(":")[2])))
    return found


def check_answer(name, kind, replies):
    for reply in replies:
        if kind == "an error":
            assert struct.unpack(">i", reply[:4].encode("latin-1")) == (-1,), (name, reply)
        elif kind == "an errno":
            code, = struct.unpack(">i", reply[:4].encode("latin-1"))
            assert code in errno.errorcode and not reply[4:].strip("\0"), (name, reply)
        elif kind == "no link":
            assert reply.rstrip("\0") == "\0\0\0\0\xff\xff\xff\xff", (name, reply)
        elif kind == "no volume":
            assert json.loads(reply)["data"] == {"volumes": []}, (name, reply)
        elif kind == "nothing":
            assert not reply.strip("\0"), (name, reply)


@quick
def test_an_unnamed_host_gets_no_data_no_name_and_no_configuration(box):
    box.keeps_default_access = True
    nodes, stranger = make_pool(box, 2), box.node(glusterd=False)
    node = nodes[0]
    only_ashlar(node, "admits every host")
    volume = PoolVolume.across([*nodes, node], "replica", "3")
    PoolVolume.across([nodes[1]], name="unguessed")
    volume.set("user.note", "a-setting")
    (node.mount(node, volume.name) / "a-private-name").write_text("some-private-data")
    snapshots.take(volume, "monday", activate=True)
    wait_for("the bricks of the volume and of its snapshot", lambda: len(listeners(node)) == 5)
    info = dict(line.split("=", 1) for line in (node.state / "vols/vol/info").read_text().splitlines())
    secrets = ["a-private-name", "some-private-data", "a-setting", "unguessed", str(volume.bricks[1]), nodes[1].address,
               info["volume-id"], info["username"], info["password"]]

    key, certificate = box.scratch / "key.pem", box.scratch / "certificate.pem"
    run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=x",
         "-keyout", key, "-out", certificate])
    programs = constants(r"\w+\{(\d{7,}), (\d+)\}", "rpc/codec/messages.h", "rpc/codec/reports.h",
                         "rpc/witness/messages.h")
    operations = constants(r'string_view \w+ =\s+"([a-z0-9-]+)"', "protocol/cli_protocol.h", "glusterd/pool/links.h")
    assert len(programs) > 5 and {"volume-top", "pool-state"} < set(operations)
    plan = {"programs": [list(map(int, one)) for one in programs], "operations": operations, "key": str(key),
            "certificate": str(certificate), "volume": "vol", "brick": str(volume.brick),
            "volfile_ids": ["vol", "/vol.tcp", "shd/vol", "/snaps/monday/vol", "quotad"]}

    for program, port in listeners(node):
        plan["protocols"] = ["ashlar-pool", "ashlar-provisioner"] if program == "glusterd" else []
        asker = Path(__file__).with_name("programs") / "ask_everything.py"
        asked = stranger.run(["/usr/bin/python3", asker, node.address, port], stdin=json.dumps(plan), timeout_s=120)
        answers = json.loads(asked.stdout)
        for name, replies in answers.items():
            assert not [secret for secret in secrets if secret in "".join(replies)], (program, name, replies)
            check_answer(name, ANSWERED[program].get(name), replies)
        assert set(answers) == set(ANSWERED[program]), (program, set(answers) ^ set(ANSWERED[program]))
        handshake = answers[f"{HANDSHAKE}/{2 if program == 'glusterd' else 1}"]
        if program == "glusterd" or f"{port}" in node.gluster("system::", "portmap", "brick2port", volume.brick).stdout:
            refusals = [reply for reply in handshake if ord(reply[7]) == errno.EACCES]
            remedy = f"gluster volume allow vol {stranger.address}"
            assert refusals and all(remedy in reply for reply in refusals), handshake
