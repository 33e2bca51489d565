"""On the bricks of GlusterFS, glfs_h_replace refuses to work, and glusterfs.locations works."""

import errno

from lib import locations
from lib.replace import Replacer
from lib.volume import Volume

UNSUPPORTED = errno.errorcode[errno.EOPNOTSUPP]


def test_replace_is_refused_and_locations_are_answered(box):
    server, host = box.node(box.theirs), box.node(box.ours, glusterd=False)
    for name, form, bricks in (("plain", (), 3), ("replicated", ("replica", "3"), 3), ("sets", ("replica", "3"), 6)):
        volume = Volume.create(server, name, form=form, bricks=bricks)
        mount = host.mount(server, name, "entry-timeout=0,attribute-timeout=0")
        files = {f"file{number}": f"text {number}" for number in range(6)}
        for file, text in files.items():
            (mount / file).write_text(text)
        with Replacer(host, volume) as client:
            assert client.ask("hold", "first", "file0") == "ok"
            for file in list(files)[1:]:
                assert client.ask("replace", file, "file0", "first") == UNSUPPORTED
                assert client.ask("replace", file, f"free-{file}", "-") == UNSUPPORTED
        assert {path.name: path.read_text() for path in mount.path.iterdir()} == files
        assert locations.of(mount / "file0") == [(0, 6, "copies", [server.address])]
