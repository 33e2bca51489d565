import contextlib
from e2e import quota_cost_test as q, bitrot_cost_test as b
from lib.case import timeout
OUT = open("/var/tmp/h/cost-bin/out", "a", buffering=1)
@timeout(300)
def test_quota(box):
    with contextlib.redirect_stdout(OUT): q.test_a_thousand_limits_cost_little(box)
@timeout(300)
def test_rot(box):
    with contextlib.redirect_stdout(OUT): b.test_direct_random_writes_keep_most_of_their_speed(box)
