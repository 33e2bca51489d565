"""What a planned restart of a mount's client, and the mount option `supervise`, cost its programs."""

import os
from argparse import Namespace
from typing import Any

from costs.experiment import Values, client_for, experiment, sized
from costs.turns import SETTINGS, compare_turns, side_of
from lib import kinds, restarts
from lib.open_work import Load, create
from rows import Row


@experiment("glusterfs --restart", Row("longest pause with 100 open files", "s", at_most=2))
def pause(box: Any, options: Namespace) -> Values:
    volume = kinds.create(box.node(), "replica3")
    mount = client_for(volume.node, options).mount(volume.node, volume.name)
    operator, program = restarts.Operator(mount), mount.node.product.program("glusterfs")
    files = [create(mount / f"open{number}") for number in range(100)]
    load = Load(mount.path)
    for _ in range(sized(options, 10, smoke=1)):
        for fd in files:
            os.write(fd, bytes(4096))
        load.await_progress()
        assert operator.run(program, "--restart", str(mount.path)) == "ok"
    load.await_progress()
    load.finish(mount.path)
    for fd in files:
        os.close(fd)
    yield max(loop.slowest_s for loop in load.loops)


@experiment("supervise", Row("small files, time", "x", at_most=1.03), Row("small files, CPU time", "x", at_most=1.03))
def supervision(box: Any, options: Namespace) -> Values:
    volume = kinds.create(box.node(), "replica3")
    client, sides = client_for(volume.node, options), []
    for number, is_on in enumerate(SETTINGS):
        mount = client.mount(volume.node, volume.name, "supervise" if is_on else "")
        (mount / str(number)).mkdir()
        sides.append(side_of(is_on, volume, mount, str(number)))
    yield from compare_turns(sides, sized(options, 5, smoke=1), sized(options, 20, smoke=1))


EXPERIMENTS = [pause, supervision]
