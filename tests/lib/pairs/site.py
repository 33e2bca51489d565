"""The volume under test, its clients, and the local directory that says what the volume must contain."""

from typing import NamedTuple

from lib import trees
from lib.certificates import Authority
from lib.disks import FORMS, SHARDS, DiskVolume, LoopDisk
from lib.pairs import workload
from lib.pool import make_pool
from lib.shell import wait_for
from lib.volume import Volume


class Geometry(NamedTuple):
    """`losses` has tuples of positions in a set. The data survives the loss of the bricks in any one of them."""

    set_size: int
    subvolume_size: int
    losses: tuple = ()


# The volume types of the table, which are keys of FORMS. Each brick with data is needed after one of the losses.
TYPES = {
    "distribute": Geometry(1, 1),
    "replica3": Geometry(3, 3, ((1, 2), (0, 2), (0, 1))),
    "arbiter": Geometry(3, 3, ((1,), (0,))),
    "2x3": Geometry(3, 3, ((1, 2), (0, 2), (0, 1))),
    "disperse": Geometry(3, 3, ((1,), (0,))),
    "stripe": Geometry(1, 2),
    "striped-replica": Geometry(2, 4, ((1,), (0,))),
}
TREE = "tree"


def is_redundant(volume_type):
    return bool(TYPES[volume_type].losses)


class SiteVolume(DiskVolume):
    """`hosts` has the node of each brick that is not on the volume's node, by the brick's directory."""

    def __init__(self, node, name, bricks, hosts):
        super().__init__(node, name, *bricks)
        self.hosts = hosts

    def host(self, index):
        return self.hosts.get(self.bricks[index], self.node)

    def brick_name(self, index=0):
        return f"{self.host(index).address}:{self.bricks[index]}"

    def brick_pid(self, index=0):
        return Volume(self.host(index), self.name, self.bricks[index]).brick_pid()


class Site:
    """A pool with a volume, and a client on another host, whose mount `writer` makes all changes.

    nodes        the nodes of the pool. The first has the first brick, and serves the writer's volfile.
    node         the last node, which takes the commands
    disk         the LoopDisk of `store`, or None if that is a plain directory
    class_type   the key of TYPES for the bricks of the class "cold", or None
    session      the geo-replication session, or None
    had_no_room  whether some files had only a full brick while the tree was changed
    """

    def __init__(self, box, volume_type, is_sharded, event, needs_disk):
        self.box, self.type, self.event = box, volume_type, event
        self.set_size, self.subvolume_size, _ = TYPES[volume_type]
        self.sharding = SHARDS if is_sharded else ()
        self.nodes, self.client = make_pool(box, event.node_count), box.node(glusterd=False)
        self.node, self.running_nodes = self.nodes[-1], list(self.nodes)
        self.session = self.writer = self.first_writer = self.witness = self.class_type = None
        self.had_no_room = False
        self.model = box.local("model")
        # Bricks divide the free space of their disk, and each needs 256 MiB to grant write delegations.
        self.disk = LoopDisk(box, "xfs", 8192) if needs_disk or box.kind != "dir" else None
        self.store = self.disk.path if self.disk else box.new_store()
        words, count = FORMS[volume_type]
        first_store = event.first_store(box) or self.store
        bricks = [first_store / "brick1", *(self.store / f"brick{n + 1}" for n in range(1, count))]
        hosts = {brick: self.nodes[index % len(self.nodes)] for index, brick in enumerate(bricks)}
        self.volume = SiteVolume(self.node, "data", bricks, hosts)
        self.node.gluster("volume", "create", "data", *words, *map(self.volume.brick_name, range(count)), "force")
        self.set(*self.sharding)

    def equip_with_certificates(self, *others):
        authority = Authority(self.box)
        for node in (*self.nodes, *others):
            authority.equip(node)

    def set(self, *options):
        for key, value in options:
            self.volume.set(key, value)

    def mount(self, host):
        """A new mount, which has nothing in its caches."""
        return host.mount(self.node, self.volume.name, "acl")

    def mount_writer(self):
        server = self.node if self.writer else self.nodes[0]
        # A restarted client fetches its volfile anew, and needs another server if the first one is lost.
        backup = f",backup-volfile-servers={self.node.address}" if server is not self.node else ""
        self.writer = self.client.mount(server, self.volume.name, self.event.mount_options + backup)
        self.first_writer = self.first_writer or self.writer
        (self.writer / TREE).mkdir(exist_ok=True)

    def sets(self):
        """Yields the Geometry and the index of the first brick of each set, whichever class it belongs to."""
        index = 0
        while index < len(self.volume.bricks):
            geometry = TYPES[self.class_type if self.volume.bricks[index].name.startswith("cold") else self.type]
            yield geometry, index
            index += geometry.set_size

    def wait_for_reachable_bricks(self):
        for index in range(len(self.volume.bricks)):
            if self.volume.host(index) in self.running_nodes:
                wait_for("the brick's start", lambda index=index: self.volume.is_brick_up(index))

    def start_bricks(self):
        """Starts the bricks that are down, and waits until the writer uses them."""
        self.volume.start("force")
        self.volume.wait_for_bricks(self.writer, len(self.volume.bricks))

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
