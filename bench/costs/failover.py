"""How long the clients of an export wait when their server loses power."""

from argparse import Namespace
from typing import Any

from costs.experiment import Values, experiment
from lib.failover import lose_the_active_server
from rows import Row

_GRACE_S = 45  # as in examples/failover


@experiment("failover", Row("pause of an NFS client", "s", at_most=30 + _GRACE_S),
            Row("pause of an SMB client", "s", at_most=30))
def pauses(box: Any, options: Namespace) -> Values:
    yield from lose_the_active_server(box)


EXPERIMENTS = [pauses]
