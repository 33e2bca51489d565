"""A volume that grows or shrinks moves only the files that it must."""

from lib.case import only_ashlar
from lib.rebalance import add_brick, check_bricks, wait_until_done
from lib.volume import Volume

DIRECTORIES, FILES = 20, 400


def rebalance(volume):
    volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
    done = wait_until_done(volume, "rebalance", volume.name)
    assert done["statusStr"] == "completed" and done["failures"] == "0", done
    return int(done["files"])


def test_only_the_share_of_one_brick_moves(box):
    volume = Volume.create(box.node(), bricks=4)
    only_ashlar(volume, "gives every directory equal ranges again")
    mount = volume.node.mount(volume.node, volume.name)
    names = [f"d{number % DIRECTORIES}/f{number}" for number in range(FILES)]
    for name in names:
        (mount / name).parent.mkdir(exist_ok=True)
        (mount / name).write_text(name)

    add_brick(volume)
    assert rebalance(volume) <= 1.25 * FILES / 5
    grown = check_bricks(volume)
    assert list(grown.values()).count(volume.bricks[4]) >= 0.75 * FILES / 5

    words = ("remove-brick", volume.name, volume.brick_name(1))
    volume.node.gluster("volume", *words, "start")
    assert wait_until_done(volume, *words)["failures"] == "0"
    volume.node.gluster("volume", *words, "commit")
    gone = volume.bricks.pop(1)
    shrunk = check_bricks(volume)
    assert [name for name in names if grown[name] not in (gone, shrunk[name])] == []
    assert rebalance(volume) == 0

    volume.set("cluster.rebalance-equal-ranges", "on")
    assert rebalance(volume) > 0
    assert all((mount / name).read_text() == name for name in names)
