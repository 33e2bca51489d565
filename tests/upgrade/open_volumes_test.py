"""No client of the previous release's open volumes loses its access by surprise."""

from lib.case import timeout
from lib.credentials import refusal
from lib.open_volumes import upgrade_by_the_guide, upgrade_without_the_step
from upgrade.previous import previous_release


@timeout(600)
def test_the_printed_commands_keep_the_present_clients(box):
    nodes, volume, stranger = upgrade_by_the_guide(box, previous_release())
    assert "gluster volume allow" in refusal(stranger.mount, nodes[0], volume.name)


@timeout(300)
def test_health_names_the_hosts_that_an_unprepared_upgrade_refuses(box):
    upgrade_without_the_step(box, previous_release())
