"""The terms in which campaigns and sweeps describe a failure: its symptom, its severity and its family."""

import re
from typing import NamedTuple

UNKNOWN = "undiagnosed"
SEVERITIES = {
    "loss": "lost data or an unreported loss",
    "wrong": "a wrong answer",
    "error": "a needless error",
    "leak": "a leak or blemish",
    UNKNOWN: "severity not known",
}
# A family is the mechanism that has the fault.
FAMILIES = (
    "names-in-a-set", "across-subvolumes", "recycle-bin", "dispersed-data", "replica-data", "migration",
    "late-requests", "delegations", "shards", "stripes", "posix-locks", "sync-reports", "error-codes", "times",
    "deleted-open-files", "changes-of-bricks", "brick-storage", "journal", "quota", "simulator", UNKNOWN,
)


class Symptom(NamedTuple):
    name: str
    pattern: str
    severity: str
    family: str = UNKNOWN  # Most symptoms can have their cause in several families.


# The first pattern that matches the first line of a message applies.
SYMPTOMS = (
    Symptom("abort", r"^it ends with|^it takes over", UNKNOWN),
    Symptom("acknowledged-loss", r"an acknowledged|which was synced|removal was synced", "loss"),
    Symptom("broken-promise", r"has lost (data|an? [a-z ]+) that", "loss"),
    Symptom("unavailable-after-outage", r"^enough bricks are up", "error"),
    Symptom("lost-with-set", r"is lost with group", "loss", "migration"),
    Symptom("lost-object", r"has lost all its names|is lost\b|no client sees it", "loss"),
    Symptom("both-names", r"has both names", "wrong"),
    Symptom("mixed-names", r"neither the old nor the new", "wrong"),
    Symptom("other-gfid", r"creator did not choose", "wrong"),
    Symptom("partial-change", r"changed in part|is torn|has size \d", "wrong"),
    Symptom("outcome-changes", r"not the one that a client has seen", "wrong"),
    Symptom("link-count", r"the link count of", "wrong"),
    Symptom("wrong-listing", r"but not listed|but not found|listed more than once|twice in|the listing has", "wrong"),
    Symptom("wrong-refusal", r"valid operation is refused|failed with .*which it cannot", "wrong"),
    Symptom("impossible-result", r"which (it )?cannot", "wrong"),
    Symptom("stale-cache", r"passes delegation|from its cache|has cached", "wrong", "delegations"),
    Symptom("wrong-lock", r"(granted|refused|overlooks|have) the lock|has got its lock", "wrong", "posix-locks"),
    Symptom("unreported-change", r"journal does not report", "wrong", "journal"),
    Symptom("wrong-usage", r"the ledger of", "wrong", "quota"),
    Symptom("missing-deletion", r"the bin has", "loss", "recycle-bin"),
    Symptom("needless-salvage", r"in salvage without a fault", "leak"),
    Symptom("sync-error", r"fsync.*though nothing fails", "error", "sync-reports"),
    Symptom("error-without-fault", r"though nothing fails", "error"),
    Symptom("unavailable", r"can spare a brick|notices a single failure|for a brick that lags", "error"),
    Symptom("unreadable-before-heal", r"^before heal .* cannot look", "error"),
    Symptom("unreadable", r"cannot (look|read|open|list|be read)", "error"),
    Symptom("unfinished-heal", r"recovery does not finish|the index of brick| blames: ", "error"),
    Symptom("fragments-differ", r"does not fit to the other", "loss", "dispersed-data"),
    Symptom("fragment-tail", r"bytes on brick \d+, and", "leak", "dispersed-data"),
    Symptom("replicas-differ", r"differs on brick \d+: \d+ bytes", "wrong", "replica-data"),
    Symptom("metadata-differs", r"differs on brick", "wrong"),
    Symptom("names-differ", r"is not on brick|not on the first of its group", "wrong", "names-in-a-set"),
    Symptom("subvolumes-differ", r"has the gfids|is in \d+ (of \d+ )?groups", "wrong", "across-subvolumes"),
    Symptom("misplaced", r"is in group \d|has a linkto file in|where they belong", "leak", "migration"),
    Symptom("stray-shard", r"belongs to no file|remove_me\S* is left|has data beyond", "leak", "shards"),
    Symptom("stray-handle", r"without a name", "leak", "brick-storage"),
    Symptom("missing-handle", r"has no handle", "leak", "brick-storage"),
    Symptom("unreleased", r"(locks|fds) left", "leak"),
)


def symptom_of(problem: str) -> Symptom:
    """Classifies a message of the simulator."""
    first_line, _, rest = problem.partition("\n")
    if copy := re.search(r"differs on brick \d+: (.*)", first_line):
        differences = set(copy[1].split()) ^ set(rest.split()[1:])
        if differences and all(word.startswith("trusted.gfid2path.") for word in differences):
            return Symptom("back-reference", "", "leak", "brick-storage")
    return next((one for one in SYMPTOMS if re.search(one.pattern, first_line)), Symptom(UNKNOWN, "", UNKNOWN))
