"""How test functions tell the runner about themselves, and what they often need."""

import errno
import os
import traceback

DEFAULT_TIMEOUT_S = 120


class Skipped(Exception):
    """Raised by a test that cannot run here; the reason is printed and counted."""


def only_ashlar(where, gluster_does):
    """Skips a test of behaviour where GlusterFS 10.3 is known to do something else.

    where  a volume (both its server and the client that mounted it count), or a node
    """
    if not all(product.is_ashlar for product in where.products()):
        raise Skipped(f"GlusterFS 10.3 {gluster_does}")


def timeout(seconds):
    """Decorator: gives a test another time limit than DEFAULT_TIMEOUT_S."""

    def mark(test):
        test.timeout_s = seconds
        return test

    return mark


def quick(test):
    """Decorator: this test also belongs to the quick suite, which every change must pass."""
    test.is_quick = True
    return test


def alone(test):
    """Decorator: this test affects the whole machine, so --jobs runs no other test beside it."""
    test.is_alone = True
    return test


def needs(*names):
    """Decorator: this test needs more from the machine than every end-to-end test does (lib/needs.py)."""

    def mark(test):
        test.needs = names
        return test

    return mark


def timeout_of(test):
    return getattr(test, "timeout_s", DEFAULT_TIMEOUT_S)


def expect_errno(numbers, call, *arguments):
    """Fails unless `call(*arguments)` raises an OSError with this number, or one of these."""
    numbers = numbers if isinstance(numbers, tuple) else (numbers,)
    wanted = " or ".join(errno.errorcode[number] for number in numbers)
    words = f"{getattr(call, '__name__', call)}{arguments}"
    try:
        call(*arguments)
    except OSError as error:
        found = errno.errorcode.get(error.errno, error.errno)
        assert error.errno in numbers, f"{words}: {found} instead of {wanted}"
        return
    raise AssertionError(f"{words} succeeded instead of {wanted}")


def as_user(uid, call, groups=()):
    """Runs `call` in a child process as an ordinary user; what it raises fails the test."""
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        status = 1
        try:
            os.setgroups(list(groups))
            os.setgid(uid)
            os.setuid(uid)
            call()
            status = 0
        except BaseException:
            os.write(writer, traceback.format_exc().encode()[-4000:])
        os._exit(status)
    os.close(writer)
    with os.fdopen(reader, "rb") as text:
        problem = text.read().decode()
    _, status = os.waitpid(child, 0)
    assert status == 0, f"as user {uid}:\n{problem}"
