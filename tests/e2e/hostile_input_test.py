"""Broken and hostile input on every port, and in every word of the command line: it is refused, it changes nothing,
and others are served meanwhile."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from xml.etree import ElementTree

from lib.case import only_ashlar, timeout
from lib.shell import wait_for
from lib.volume import Volume

MANAGEMENT, MONITORING = 24007, 9713

# Opens as many connections as it may, says how many, and holds them until its input ends.
HOLD = """
import resource, socket, sys
host, port, count, first = sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), bytes.fromhex(sys.argv[4])
most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
held = []
while len(held) < min(count, most - 50):
    held.append(socket.create_connection((host, port), 20))
    if first:
        held[-1].sendall(first)
print(len(held), flush=True)
sys.stdin.read()
"""

# Sends the first bytes, then one a second, and waits for the other side to end the connection. SIGALRM ends the wait.
DRIP = """
import select, signal, socket, sys
host, port, first, drop = sys.argv[1], int(sys.argv[2]), bytes.fromhex(sys.argv[3]), bytes.fromhex(sys.argv[4])
first += drop * int(sys.argv[6])
signal.setitimer(signal.ITIMER_REAL, int(sys.argv[5]) + 0.5)
connection = socket.create_connection((host, port), 20)
try:
    connection.sendall(first)
    while not select.select([connection], [], [], 1)[0] or connection.recv(65536):
        connection.sendall(drop)
except OSError:
    pass
"""


def resident_mib(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) / 1024 for line in status if line.startswith("VmRSS:"))


def brick_port(volume):
    status = volume.node.gluster("volume", "status", volume.name, "--xml").stdout
    return int(status.split("<port>")[1].split("<")[0])


def start_with_monitoring(node):
    node.start_glusterd(
        [f"--xlator-option=management.monitoring-port={MONITORING}",
         f"--xlator-option=management.monitoring-address={node.address}"]
    )  # fmt: skip


@contextmanager
def holding(node, host, port, count, first=b""):
    """`count` connections, or as many as the limits allow; gives their number."""
    argv = ["python3", "-c", HOLD, host, port, count, first.hex()]
    holder = node.start(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    try:
        yield int(holder.stdout.readline())
    finally:
        holder.communicate()


@timeout(300)
def test_ten_thousand_idle_connections_keep_nobody_out(box):
    node = box.node(glusterd=False)
    only_ashlar(node, "has no port for monitoring, and keeps them all")
    start_with_monitoring(node)
    volume = Volume.create(node)
    crowd, client = box.node(glusterd=False), box.node(glusterd=False)
    ports = {MANAGEMENT: node.glusterd_pid(), MONITORING: node.glusterd_pid(), brick_port(volume): volume.brick_pid()}

    def use_every_port(crowded):
        mount = client.mount(node, volume.name)
        (mount / f"file{crowded}").write_text("written beside the crowd")
        node.gluster("volume", "set", volume.name, "user.port", str(crowded))
        fetch = f"import urllib.request as u; print(u.urlopen('http://{node.address}:{MONITORING}/healthz').read())"
        assert "ok" in client.run(["python3", "-c", fetch]).stdout
        return mount

    for port, pid in ports.items():
        before = resident_mib(pid)
        with holding(crowd, node.address, port, 10_000) as count:
            grown = resident_mib(pid) - before
            with ThreadPoolExecutor(1) as thread:
                thread.submit(use_every_port, port).result(timeout=30).unmount()
        print(f"port {port}: {count} connections, {grown:.0f} MiB more")
        assert count > 900 and grown < 250


@timeout(300)
def test_connections_that_said_something_once_are_bounded(box):
    node = box.node()
    only_ashlar(node, "has other limits")
    ping = bytes.fromhex("80000028 00000001 00000000 00000002 0754d3cb 00000001 00000002" + "00000000" * 4)
    before = resident_mib(node.glusterd_pid())
    with holding(box.node(glusterd=False), node.address, MANAGEMENT, 3000, ping) as count:
        grown = resident_mib(node.glusterd_pid()) - before
        assert node.gluster("volume", "list").returncode == 0
    print(f"{count} connections, {grown:.0f} MiB more")
    assert grown * 1024 / count < 64, "KiB for each connection; 20 to 35 are usual"


@timeout(200)
def test_senders_without_end_are_cut_off(box):
    node = box.node(glusterd=False)
    only_ashlar(node, "waits for them")
    start_with_monitoring(node)
    volume = Volume.create(node)
    other, brick = box.node(glusterd=False), brick_port(volume)
    pids = node.glusterd_pid(), volume.brick_pid()
    rows = {  # port, what is sent at first, and then once a second; how long that may go on; more of it at first
        "four GiB on the command line's port": (MANAGEMENT, "7fffffff", "20", 5),
        "four GiB of RPC": (MANAGEMENT, "ffffffff", "20", 5),
        "a long frame of the command line": (MANAGEMENT, "00010000", "5b", 5, 70_000),
        "a slow frame of the command line": (MANAGEMENT, "00000100", "20", 40),
        "a slow record": (MANAGEMENT, "80000100", "00", 40),
        "a slow handshake of TLS": (MANAGEMENT, "1603010200010001fc0303" + b"ashlar-pool".hex(), "00", 40),
        "a slow request of HTTP": (MONITORING, b"GET /".hex(), "61", 40),
        "a long request of HTTP": (MONITORING, b"GET /".hex(), "61", 5, 9000),
        "four GiB for a brick": (brick, "ffffffff", "20", 5),
        "a slow record for a brick": (brick, "80000100", "00", 90),
    }
    drips = {
        what: other.start(["python3", "-c", DRIP, node.address, port, first, drop, timeout_s, *(more or [0])])
        for what, (port, first, drop, timeout_s, *more) in rows.items()
    }
    for what, drip in drips.items():
        assert drip.wait(timeout=120) == 0, f"{what}: the connection is still open"
    assert pids == (node.glusterd_pid(), volume.brick_pid())
    assert volume.is_brick_up()


@timeout(120)
def test_requests_that_nest_without_end(box):
    node = box.node()
    only_ashlar(node, "speaks no JSON")
    pid = node.glusterd_pid()
    send = (
        "import socket, sys\n"
        "args = b'[' * 30000 + b']' * 30000\n"
        "text = b'{\"version\":1,\"op\":\"volume-list\",\"args\":{\"a\":' + args + b'}}'\n"
        "connection = socket.create_connection((sys.argv[1], 24007), 20)\n"
        "connection.sendall(len(text).to_bytes(4, 'big') + text)\n"
        "print(connection.recv(10000)[4:].decode())\n"
    )
    answer = box.node(glusterd=False).run(["python3", "-c", send, node.address]).stdout
    assert json.loads(answer)["op_ret"] != 0, answer
    assert node.glusterd_pid() == pid and node.gluster("volume", "list").returncode == 0


# --- Words that try to be something else ----------------------------------------------------------

NAMES = [
    "<volume/>", "a&b", '"]}', '{"a":1}', "--nonsense", "-h", "a;false", "$(false)", "`false`", "a\nb", "a b", "../../etc",
    "%s%n", "\x1b[2J", "*", "é", "a=b", "'", "\\",
]  # fmt: skip

# Every command that takes a name, with the place of the name.
COMMANDS = [
    "volume create {} HOST:/b/x force", "volume start {}", "volume stop {}", "volume delete {}", "volume info {}",
    "volume status {}", "volume status {} detail", "volume set {} user.x 1", "volume get {} all", "volume reset {}",
    "volume profile {} info", "volume top {} open", "volume heal {} info", "volume heal {}", "volume heal {} statistics",
    "volume rebalance {} status", "volume statedump {}", "volume clear-locks {} / kind all inode",
    "volume barrier {} enable", "volume log {} rotate", "volume sync {}", "volume add-brick {} HOST:/b/y force",
    "volume remove-brick {} HOST:/b/y force", "volume replace-brick {} HOST:/b/x HOST:/b/y commit force",
    "volume reset-brick {} HOST:/b/x start", "peer probe {}", "peer detach {}", "peer recover {}",
    # Places of values in a volume that is there
    "volume set vol {} 1", "volume get vol {}", "volume reset vol {}", "volume set vol network.ping-timeout {}",
    "volume status vol {}", "volume profile vol {}", "volume top vol {}", "volume heal vol {}", "volume barrier vol {}",
    "volume add-brick vol {}", "volume remove-brick vol {} force", "volume replace-brick vol {} HOST:/b/y commit force",
    "volume create new {}", "volume create new replica {} HOST:/b/x", "volume rebalance vol {}",
    "volume clear-locks vol {} kind all inode", "volume clear-locks vol / kind {} inode", "volume {} vol", "{} vol",
    "volume statedump vol {}",
]  # fmt: skip


def configuration(node):
    """All that glusterd keeps but what each start writes."""
    files = (path for path in node.state.rglob("*") if path.is_file() and path.name != "journal")
    return {str(path.relative_to(node.state)): path.read_bytes() for path in files}


@timeout(600)
def test_no_word_is_taken_for_markup_or_an_option(box):
    node = box.node()
    only_ashlar(node, "takes some of them")
    volume = Volume.create(node)
    before, pid, problems = configuration(node), node.glusterd_pid(), []
    for index, command in enumerate(COMMANDS):
        for name in NAMES:
            words = [word.replace("{}", name).replace("HOST", node.address) for word in command.split()]
            # Every second time as a program would ask.
            options = ["--mode=script", "--xml"] if index % 2 else ["--mode=script"]
            result = node.gluster(*words, check=False, options=options)
            said = result.stdout + result.stderr
            if result.stdout.startswith("<?xml"):  # which tells of failures itself, with exit status 0
                problems += [f"{words}: {problem}" for problem in malformed(result.stdout)]
            elif name != "-h" and (result.returncode not in range(1, 256) or not said.strip()):
                problems.append(f"{words}: exit {result.returncode}: {said[:200]}")
        if configuration(node) != before:
            problems.append(f"{command} has changed something")
            before = configuration(node)
    assert not problems, "\n".join(problems)
    assert node.glusterd_pid() == pid and volume.is_brick_up()


def malformed(text):
    try:
        reply = ElementTree.fromstring(text)
    except ElementTree.ParseError as error:
        return [f"no XML: {error}: {text[:300]}"]
    return [] if reply.findtext("opRet") not in (None, "0") else [f"no failure in XML: {text[:300]}"]


@timeout(120)
def test_values_come_back_as_they_were_given(box):
    node = box.node()
    only_ashlar(node, "prints some of them as they are")
    volume = Volume.create(node)
    taken = {}
    for number, value in enumerate([*NAMES, "</value><value>", "]]>", "a,b", "#x", "=", "x\ty", "\x01"]):
        result = node.gluster("volume", "set", volume.name, f"user.n{number}", value, check=False)
        if result.returncode == 0:
            taken[f"user.n{number}"] = value
        else:
            assert (result.stdout + result.stderr).strip(), f"{value!r} is refused without a word"
    assert len(taken) > 15, taken

    def check(when):
        tree = ElementTree.fromstring(node.gluster("volume", "info", volume.name, "--xml").stdout)
        found = {option.findtext("name"): option.findtext("value") for option in tree.iter("option")}
        for key, value in taken.items():
            assert found.get(key) == value, f"{when}: {key} is {found.get(key)!r}, was {value!r}"
        printed = json.loads(node.gluster("volume", "info", volume.name, options=("--mode=script", "--json")).stdout)
        for key, value in taken.items():
            assert json.dumps(value)[1:-1] in json.dumps(printed), f"{when}: {key} in JSON"

    check("at once")
    node.kill_glusterd()
    node.start_glusterd()
    check("after a restart")
    node.gluster("volume", "stop", volume.name)
    volume.start()
    wait_for("the brick", volume.is_brick_up)
