"""No client of GlusterFS's open volumes loses its access by surprise."""

from lib.case import timeout
from lib.credentials import refusal
from lib.open_volumes import open_pool, upgrade_by_the_guide, upgrade_without_the_step
from lib.volume import Volume


@timeout(600)
def test_the_printed_commands_keep_the_present_clients(box):
    nodes, volume, stranger = upgrade_by_the_guide(box, box.theirs)
    assert "gluster volume allow" in refusal(stranger.mount, nodes[0], volume.name)


@timeout(300)
def test_health_names_the_hosts_that_an_unprepared_move_refuses(box):
    upgrade_without_the_step(box, box.theirs, is_glusterfs=True)


def test_the_check_before_the_move_lists_the_clients(box):
    nodes, volume = open_pool(box, box.theirs)
    user = box.node(box.theirs, glusterd=False)
    user.mount(nodes[0], volume.name)
    unpacked = box.ours.installed()
    libraries = f"LD_LIBRARY_PATH={next(unpacked.glob('lib/**/libashlar-core.so')).parent}"
    checked = nodes[0].run(["env", libraries, unpacked / "sbin/gluster", "system", "check-classic"], check=False)
    assert checked.returncode != 0 and f"{user.address}," in checked.stdout, checked
    assert "gluster volume set vol server.allow-insecure on" in checked.stdout


def test_their_client_mounts_once_it_is_allowed(box):
    box.keeps_default_access = True
    volume, user = Volume.create(box.node()), box.node(box.theirs, glusterd=False)
    refusal(user.mount, volume.node, volume.name)
    assert f"gluster volume allow vol {user.address}" in (volume.node.logs / "glusterd.log").read_text()
    volume.node.gluster("volume", "allow", volume.name, user.address)
    (user.mount(volume.node, volume.name) / "file").write_text("admitted")
    assert (volume.brick / "file").read_text() == "admitted"
