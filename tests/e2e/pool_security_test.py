"""What a machine that is no member of the pool can do to it over the network: read, as mounts must."""

import json
import socket
import ssl
import threading
from pathlib import Path

from lib.case import only_ashlar, timeout
from lib.certificates import Authority
from lib.pool import PoolVolume, connected, make_pool
from lib.pool_faults import MALFORMED_REQUESTS
from lib.shell import run, wait_for

PORT = 24007


def dial(node, tls=None):
    connection = socket.create_connection((node.address, PORT), timeout=20)
    return tls.wrap_socket(connection) if tls else connection


def stranger(box):
    """A TLS client with a certificate of its own making."""
    files = own_certificate(box)
    return client_with(*files)


def own_certificate(box):
    files = box.scratch / "stranger.pem", box.scratch / "stranger.key"
    words = ["-subj", "/CN=stranger", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    run(["openssl", "req", "-x509", *words, "-out", files[0], "-keyout", files[1]])
    return files


def client_with(certificate, key):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_alpn_protocols(["ashlar-pool"])
    context.load_cert_chain(certificate, key)
    return context


def ask(connection, op, args):
    """The reply; None when the node has ended the connection instead."""
    send(connection, {"version": 1, "op": op, "args": args, "command": ""})
    return receive(connection)


def send(connection, message):
    text = json.dumps(message).encode()
    connection.sendall(len(text).to_bytes(4, "big") + text)


def receive(connection):
    head = connection.recv(4)
    if len(head) < 4:
        return None
    size, message = int.from_bytes(head, "big"), b""
    while len(message) < size:
        message += connection.recv(size - len(message))
    return json.loads(message)


@timeout(180)
def test_strangers_change_nothing(box):
    nodes = make_pool(box, 2)
    only_ashlar(nodes[0], "lets clients do it (CVE-2018-10841)")
    PoolVolume.across(nodes, "replica", "2")
    stop = {"volname": "vol", "force": True}
    plain = dial(nodes[0])
    for op, args in (("volume-stop", stop), ("peer-probe", {"hostname": "10.98.0.9"}), ("peer-accept", {})):
        assert ask(plain, op, args)["op_ret"] != 0, op
    tls = dial(nodes[0], stranger(box))
    for op, args in (
        ("pool-run", {"op": "volume-stop", "args": stop, "command": ""}),
        ("pool-here", {"op": "volume-stop", "args": stop}),
        ("pool-bricks", {"action": "stop", "volume": "{}", "bricks": []}),
        ("pool-propose", {"proposal": "{}"}),
        ("pool-leave", {}),
        ("pool-join", {"id": "", "members": []}),
        ("pool-invite", {"proof": "00", "host": "x", "uuid": "", "volumes": {}}),
    ):
        assert ask(tls, op, args)["op_ret"] != 0, op
    reply = ask(dial(nodes[0], stranger(box)), "pool-link", {"from": "", "to": "", "proof": ""})
    assert reply["op_ret"] != 0
    client = box.node(glusterd=False)
    remote = f"--remote-host={nodes[0].address}"
    failed = client.gluster("volume", "stop", "vol", check=False, options=("--mode=script", remote))
    assert failed.returncode != 0
    assert "Started" in nodes[1].gluster("volume", "info", "vol").stdout
    assert connected(nodes[0]) == connected(nodes[1]) == 1


@timeout(120)
def test_nobody_takes_a_node_without_its_consent(box):
    node = box.node()
    only_ashlar(node, "joins whoever asks first")
    tls = stranger(box)
    for proof in ("", "00", 7, None, ["x"], "f" * 64):
        asked = {"proof": proof, "host": "x", "uuid": "x", "volumes": {}}
        assert ask(dial(node, tls), "pool-invite", asked)["op_ret"] != 0, proof
    node.gluster("peer", "accept")
    assert ask(dial(node, tls), "pool-invite", {"proof": "f" * 64, "host": "x"})["op_ret"] != 0
    assert ask(dial(node, tls), "pool-join", {"id": "x", "members": ["x", 7]})["op_ret"] != 0
    assert "Number of Peers: 0" in node.gluster("peer", "status").stdout


@timeout(120)
def test_only_valid_certificates_of_the_authority_stand_for_consent(box):
    node = box.node(glusterd=False)
    only_ashlar(node, "joins whoever asks first")
    authority, other = Authority(box), Authority(box, "other")
    (node.state / "pool").mkdir(mode=0o700)
    (node.state / "pool" / "authorities.pem").write_text(authority.certificate.read_text())
    node.start_glusterd()

    def invite(issuer, **dates):
        files = box.scratch / "caller.pem", box.scratch / "caller.key"
        for file, text in zip(files, issuer.issue("caller", **dates)):
            file.write_text(text)
        asked = {"proof": "", "host": "x", "uuid": "x", "volumes": {}}
        return ask(dial(node, client_with(*files)), "pool-invite", asked)

    for what, answer in (
        ("expired", invite(authority, begins_s=-7200, ends_s=-3600)),
        ("not valid yet", invite(authority, begins_s=3600, ends_s=7200)),
        ("of another authority", invite(other)),
    ):
        assert answer["op_ret"] != 0 and "has not agreed" in answer["op_errstr"], f"{what}: {answer}"
    assert invite(authority)["op_ret"] == 0, "a good one is enough"
    assert "Number of Peers: 0" in node.gluster("peer", "status").stdout


class Eavesdropper:
    """Stands where an operator takes a node to be, and keeps the first request that a prober sends there."""

    def __init__(self, box):
        self.address = "10.98.0.254"  # the bridge's own
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._context.load_cert_chain(*own_certificate(box))
        self._listener = socket.create_server((self.address, PORT))
        self.request = None
        self._worker = threading.Thread(target=self._serve, daemon=True)
        self._worker.start()

    def _serve(self):
        connection, _ = self._listener.accept()
        with self._context.wrap_socket(connection, server_side=True) as tls:
            self.request = receive(tls)
            send(tls, {"version": 1, "op_ret": -1, "op_errno": 13, "op_errstr": "no", "data": {}})

    def close(self):
        self._worker.join(20)
        self._listener.close()


@timeout(120)
def test_what_shows_a_token_is_good_for_one_connection(box):
    prober, wanted = box.node(), box.node()
    only_ashlar(prober, "has no tokens")
    token = wanted.gluster("peer", "accept").stdout.split()[-1]
    ear = Eavesdropper(box)
    failed = prober.gluster("peer", "probe", ear.address, "token", token, check=False)
    ear.close()
    assert failed.returncode != 0
    assert ear.request["op"] == "pool-invite" and len(ear.request["args"]["proof"]) == 64, ear.request
    assert token not in json.dumps(ear.request)
    again = ask(dial(wanted, stranger(box)), "pool-invite", ear.request["args"])
    assert again["op_ret"] != 0 and "has not agreed" in again["op_errstr"], again
    # The token itself is as good as before, once.
    prober.gluster("peer", "probe", wanted.address, "token", token)
    prober.gluster("peer", "detach", wanted.address)
    wait_for("two nodes alone", lambda: "Number of Peers: 0" in wanted.gluster("peer", "status").stdout)
    used = prober.gluster("peer", "probe", wanted.address, "token", token, check=False)
    assert used.returncode != 0 and "has not agreed: the token is wrong" in used.stderr, used


def is_asleep(pid):
    """True if no thread of the process is running or waits for a processor."""
    states = [stat.read_text().rpartition(")")[2].split()[0] for stat in Path(f"/proc/{pid}/task").glob("*/stat")]
    return set(states) == {"S"}


@timeout(120)
def test_nonsense_does_not_keep_glusterd_busy(box):
    node = box.node()
    only_ashlar(node, "once looped for ever over an empty fragment (CVE-2014-3619)")
    open_ones = []
    for nonsense in MALFORMED_REQUESTS:
        open_ones.append(dial(node))
        open_ones[-1].sendall(nonsense)
    for args in ({"volname": 7}, {"volname": None}, {"hostname": []}):
        for op in ("volume-info", "volume-status", "peer-status"):
            assert ask(dial(node), op, args) is not None
    wait_for("glusterd to become idle", lambda: is_asleep(node.glusterd_pid()))
    wait_for("answers", lambda: node.gluster("volume", "list", check=False).returncode == 0)
