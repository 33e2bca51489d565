"""glfs_h_replace renames a file only if the new name leads to the expected file."""

import contextlib
import errno
import os
import select

from lib import kinds, rebalance
from lib.case import quick, timeout
from lib.kinds import for_kinds
from lib.replace import Replacer
from lib.shell import wait_for

USER = 1000
UNCACHED = "entry-timeout=0,attribute-timeout=0"
CLIENTS, INCREMENTS = 4, 250
# The number of bricks in a subvolume, and whether one of them may be down.
SUBVOLUMES = {"distribute": (1, False), "replica3": (3, True), "arbiter": (3, True), "disperse": (3, True),
              "stripe": (2, False), "striped-replica": (4, True)}


def contents(directory):
    return {path.name: path.read_text() for path in directory.iterdir() if path.is_file()}


def check_rules(client, directory, name):
    for file in ("one", "two"):
        (directory / f"{name}-{file}").write_text(file)
    one, two, target = (f"{directory.name}/{name}-{file}" for file in ("one", "two", "target"))
    assert client.ask("hold", "one", one) == client.ask("hold", "two", two) == "ok"
    before = contents(directory)
    assert client.ask("replace", one, target, "two") == "ESTALE"
    assert client.ask("replace", one, two, "one") == "ESTALE"
    assert client.ask("replace", one, two, "-") == "EEXIST"
    assert contents(directory) == before
    assert client.ask("replace", one, target, "-") == "ok"
    assert client.ask("replace", two, target, "one") == "ok"
    assert client.ask("replace", two, target, "two") == "ENOENT"
    assert contents(directory) == {f"{name}-target": "two"}
    (directory / f"{name}-target").unlink()


@for_kinds("single", "2xdisperse", "sharded-2x3", "striped-replica", is_slow=True)
def the_rules_hold_for_a_user(box, kind):
    volume = kinds.create(box.node(), kind)
    directory = volume.node.mount(volume.node, volume.name, UNCACHED) / "dir"
    (directory / "inner").mkdir(parents=True)
    os.chown(directory, USER, USER)
    volume.set("server.allow-insecure", "on")
    with Replacer(volume.node, volume, USER) as client:
        for round_number in range(8):  # the names hash to different subvolumes
            check_rules(client, directory, round_number)
        (directory / "file").write_text("file")
        (directory / "inner/file").write_text("inner")
        assert client.ask("hold", "inner", "dir/inner") == client.ask("hold", "file", "dir/file") == "ok"
        for words in (("dir/inner", "dir/free", "-"), ("dir/file", "dir/inner", "-"),
                      ("dir/file", "dir/inner", "inner"), ("dir/file", "dir/inner", "file"),
                      ("dir/inner", "dir/file", "file")):
            assert client.ask("replace", *words) == "EISDIR", words
        assert client.ask("replace", "dir/inner/file", "dir/file", "file") == "EACCES"
        assert contents(directory) == {"file": "file"}


@quick
def test_the_rules_hold_across_subvolumes(box):
    the_rules_hold_for_a_user(box, "distribute")


def test_shards_are_removed_only_with_their_file(box):
    volume = kinds.create(box.node(), "sharded-distribute")
    mount = volume.node.mount(volume.node, volume.name, UNCACHED)
    data = os.urandom(9 << 20)
    (mount / "large").write_bytes(data)
    (mount / "small").write_text("small")

    def in_shard_directory():
        return sorted(path for brick in volume.bricks for path in (brick / ".shard").rglob("*") if path.is_file())

    shards = in_shard_directory()
    with Replacer(volume.node, volume) as client:
        assert client.ask("hold", "large", "large") == client.ask("hold", "small", "small") == "ok"
        assert client.ask("replace", "small", "large", "small") == "ESTALE"
        assert len(shards) == 2 and in_shard_directory() == shards
        assert (mount / "large").read_bytes() == data
        assert client.ask("replace", "small", "large", "large") == "ok"
        wait_for("the removal of the shards", lambda: not in_shard_directory())


def total(path):
    """Reads the counter through a mount. Returns 0 if it is replaced meanwhile."""
    try:
        with open(path, "rb", buffering=0) as file:
            data, xattr = file.read(4096), os.getxattr(file.fileno(), "user.count")
    except OSError as error:
        if error.errno in (errno.ESTALE, errno.ENOENT):
            return 0
        raise
    assert data == xattr
    return sum(map(int, data.split()))


@for_kinds(*SUBVOLUMES, "sharded-replica3", is_slow=True)
def no_increment_is_lost(box, kind):
    width, is_redundant = SUBVOLUMES[kind.removeprefix("sharded-")]
    volume = kinds.create(box.node(), kind)
    mount = volume.node.mount(volume.node, volume.name, UNCACHED)
    for number in range(100):  # work for the rebalance
        (mount / f"other{number}").write_text("other")
    counter, zeros = mount / "counter", b" ".join([b"0"] * CLIENTS)
    counter.write_bytes(zeros)
    os.setxattr(counter, "user.count", zeros)
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Replacer(volume.node, volume)) for _ in range(CLIENTS)]
        for number, client in enumerate(clients):
            client.send("count", "counter", number, INCREMENTS)

        def wait_until(count):
            outputs = [client.process.stdout for client in clients]
            wait_for(f"a count of {count}", lambda: total(counter) >= count or
                     len(select.select(outputs, [], [], 0)[0]) == CLIENTS, timeout_s=500)

        wait_until(50)
        rebalance.add_brick(volume, width)
        volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
        if is_redundant:
            volume.kill_brick(index=1)
            wait_until(min(total(counter) + 200, 800))
            volume.start("force")
        wait_until(CLIENTS * INCREMENTS)
        answers = [client.answer() for client in clients]
        assert answers == ["ok"] * CLIENTS, answers
    assert total(counter) == CLIENTS * INCREMENTS
    assert int(rebalance.wait_until_done(volume, "rebalance", volume.name)["files"]) > 0


for _name, _test in list(globals().items()):
    if _name.startswith("test_no_increment_is_lost"):
        timeout(600)(_test)
