"""Runs one test on several kinds of volume."""

import functools

from lib.case import timeout
from lib.disks import FORMS, SHARDS
from lib.sizes import sample
from lib.volume import Volume


def create(node, kind, options=()):
    """`kind` is a key of FORMS, optionally after "sharded-"."""
    form, bricks = FORMS[kind.removeprefix("sharded-")]
    options = (*options, *(SHARDS if kind.startswith("sharded-") else ()))
    return Volume.create(node, form=form, bricks=bricks, options=options)


def for_kinds(*kinds, is_slow=False):
    """Decorator: makes a test `test_NAME_KIND` of the function `NAME(box, kind)` for each kind.

    A release check runs a slow test on only a sample of its kinds.
    """

    def define(check):
        for kind in sample(kinds, check.__name__) if is_slow else kinds:
            def test(box, check=functools.partial(check, kind=kind)):
                check(box)

            test.__name__ = f"test_{check.__name__}_{kind.replace('-', '_')}"
            test.__module__ = check.__module__
            check.__globals__[test.__name__] = timeout(180)(test)
        return check

    return define
