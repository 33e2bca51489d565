"""Our bricks refuse a client of GlusterFS that takes one server for another."""

from e2e.wrong_address_test import check_confused_client
from lib.case import timeout


@timeout(120)
def test_their_client_reads_and_writes_no_garbage(box):
    check_confused_client(box, box.theirs)
