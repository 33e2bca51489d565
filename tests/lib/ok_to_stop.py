"""Asks `gluster peer ok-to-stop`."""

import json


def verdict(asked, node, *words):
    """Returns the member okToStop of what `asked` answers about `node`, and checks the exit status."""
    ran = asked.gluster("peer", "ok-to-stop", node.address, *words, "--json", check=False, timeout_s=300)
    assert ran.returncode in (0, 1), ran
    answer = json.loads(ran.stdout)["okToStop"]
    assert answer["ok"] == (ran.returncode == 0) == (not answer["obstacle"]), ran
    return answer


def obstacles(asked, node, *words):
    """Returns the pairs of code and volume."""
    return {(one["code"], one["volume"]) for one in verdict(asked, node, *words)["obstacle"]}


def wait_until_ok(asked, node):
    answer = verdict(asked, node, "wait", "3m")
    assert answer["ok"], answer
