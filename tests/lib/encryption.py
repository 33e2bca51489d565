"""Writes known secrets and searches for them, for the tests of the guide to encryption at rest."""

import subprocess

GUIDE = "docs/guide/encryption.md"
QUICK_START = "docs/guide/quick-start.md"
NAME, CONTENT, XATTR = "confidential-name", "confidential-content", "confidential-xattr"


def do(site, host, command, uid=0):
    status, output = site.shell(host, command, uid)
    assert status == 0, f"{host}# {command}\n{output}"
    return output


def write_secret(site, directory, size):
    do(site, "client1", f"cd {directory} && yes {CONTENT} | head -c {size} > {NAME} && "
       f"setfattr -n user.note -v {XATTR} {NAME} && sync {NAME}")


def has_secret(*paths):
    """Whether these files or trees contain a known name, content or xattr."""
    status = subprocess.run(["grep", "-rqaF", "confidential-", *paths], check=False).returncode
    assert status in (0, 1)
    return status == 0
