"""The volume under test, its clients, and the local directory that says what the volume must contain."""

from lib import trees
from lib.certificates import Authority
from lib.disks import FORMS, SHARDS, DiskVolume
from lib.pairs import workload

# The volume types of the table, which are keys of FORMS, with the number of bricks in a set and in a subvolume.
TYPES = {
    "distribute": (1, 1),
    "replica3": (3, 3),
    "arbiter": (3, 3),
    "2x3": (3, 3),
    "disperse": (3, 3),
    "stripe": (1, 2),
    "striped-replica": (2, 4),
}
TREE = "tree"


def is_redundant(volume_type):
    return TYPES[volume_type][0] > 1


class Site:
    """One node with a volume, and a client on another host, whose mount `writer` makes all changes.

    first_store  the directory for the first brick, if it is to have a disk of its own
    session      the geo-replication session, or None
    had_no_room  whether some files had only a full brick while the tree was changed
    """

    def __init__(self, box, volume_type, is_sharded, first_store=None):
        self.box, self.type = box, volume_type
        self.set_size, self.subvolume_size = TYPES[volume_type]
        self.sharding = SHARDS if is_sharded else ()
        self.node, self.client = box.node(), box.node(glusterd=False)
        self.authority = Authority(box)
        self.authority.equip(self.node)
        self.session = self.writer = self.first_writer = None
        self.had_no_room = False
        self.model = box.local("model")
        words, count = FORMS[volume_type]
        self.store = box.new_store()
        bricks = [(first_store or self.store) / "brick1", *(self.store / f"brick{n + 1}" for n in range(1, count))]
        self.volume = DiskVolume(self.node, "data", *bricks)
        self.node.gluster("volume", "create", "data", *words, *map(self.volume.brick_name, range(count)), "force")
        self.set(*self.sharding)

    def set(self, *options):
        for key, value in options:
            self.volume.set(key, value)

    def mount(self, host):
        """A new mount, which has nothing in its caches."""
        return host.mount(self.node, self.volume.name, "acl")

    def mount_writer(self):
        self.writer = self.mount(self.client)
        self.first_writer = self.first_writer or self.writer
        (self.writer / TREE).mkdir(exist_ok=True)

    def heal(self):
        """Waits until all bricks, which must be up, are up to date."""
        if is_redundant(self.type):
            self.node.gluster("volume", "heal", self.volume.name)
            self.volume.wait_until_healed(timeout_s=120)

    def assert_equals_model(self, what, tree, model=None):
        """`model` is an earlier manifest of the model; the default is its present state."""
        try:
            trees.assert_same(model or trees.manifest(self.model), trees.manifest(tree))
            workload.check_permissions(tree)
        except AssertionError as error:
            raise AssertionError(f"{what}: {error}") from None
