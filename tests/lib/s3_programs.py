"""Unmodified S3 programs, each configured only with the endpoint, the key and the certificate of a lib.s3.Client.

They run in the test's own network namespace, with an empty environment and a home directory of their own.
"""

import os
import shutil
import tempfile
from pathlib import Path

from lib.case import Skipped
from lib.s3 import REGION
from lib.shell import run

BOTO3_COPY = Path(__file__).parents[1] / "e2e/programs/boto3_copy.py"


class Program:
    """upload() and download() copy a tree to and from BUCKET/PREFIX, and check what the program itself can check."""

    name = ""
    shows_files = True  # whether the bucket has the files of the tree under their names

    def __init__(self, box, client):
        self.client = client
        self.home = Path(tempfile.mkdtemp(prefix=f"{self.name}-", dir=box.scratch))
        self.path = self.find()

    def find(self):
        return shutil.which(self.name) or f"/usr/bin/{self.name}"

    def environment(self):
        key = self.client.key
        variables = {"PATH": "/usr/bin:/bin", "HOME": self.home, "LANG": "C.UTF-8", "AWS_EC2_METADATA_DISABLED": "true",
                     "AWS_ACCESS_KEY_ID": key.access, "AWS_SECRET_ACCESS_KEY": key.secret, "AWS_DEFAULT_REGION": REGION}
        return variables | ({"AWS_CA_BUNDLE": self.client.certificate} if self.client.certificate else {})

    def options(self):
        return []

    def command(self, *words):
        variables = [f"{name}={value}" for name, value in self.environment().items()]
        return [str(word) for word in ("env", "-i", *variables, self.path, *self.options(), *words)]

    def run(self, *words, **options):
        return run(self.command(*words), timeout_s=300, **options)


class Aws(Program):
    name = "aws"

    def options(self):
        return ["--endpoint-url", self.client.url]

    def upload(self, tree, target):
        self.run("s3", "sync", tree, f"s3://{target}")
        assert self.run("s3", "sync", tree, f"s3://{target}").stdout == "", "the second sync copies something"

    def download(self, source, tree):
        self.run("s3", "sync", f"s3://{source}", tree)


class CurrentAws(Aws):
    """A current AWS CLI sends checksums and trailers, unlike that of Debian 12."""

    def find(self):
        if "ASHLAR_CURRENT_AWS" not in os.environ:
            raise Skipped("ASHLAR_CURRENT_AWS does not name a current AWS CLI")
        return os.environ["ASHLAR_CURRENT_AWS"]


class Boto3(Program):
    name = "boto3"

    def find(self):
        return "/usr/bin/python3"

    def options(self):
        return [BOTO3_COPY, self.client.url]

    def upload(self, tree, target):
        self.run("upload", target, tree)

    def download(self, source, tree):
        self.run("download", source, tree)


class S3cmd(Program):
    name = "s3cmd"

    def options(self):
        host = f"{self.client.host}:{self.client.port}"
        tls = ["--ssl", f"--ca-certs={self.client.certificate}"] if self.client.certificate else ["--no-ssl"]
        return ["--config=/dev/null", f"--host={host}", f"--host-bucket={host}", *tls]

    def upload(self, tree, target):
        self.run("sync", "--stop-on-error", f"{tree}/", f"s3://{target}/")

    def download(self, source, tree):
        self.run("sync", "--stop-on-error", f"s3://{source}/", f"{tree}/")


class Rclone(Program):
    name = "rclone"

    def environment(self):
        variables = super().environment()
        variables.pop("AWS_CA_BUNDLE", None)  # rclone refuses it, and has --ca-cert instead
        settings = {"TYPE": "s3", "PROVIDER": "Other", "ENDPOINT": self.client.url,
                    "ACCESS_KEY_ID": self.client.key.access, "SECRET_ACCESS_KEY": self.client.key.secret}
        return variables | {f"RCLONE_CONFIG_GATEWAY_{name}": value for name, value in settings.items()}

    def options(self):
        return ["--ca-cert", self.client.certificate] if self.client.certificate else []

    def upload(self, tree, target):
        self.run("copy", tree, f"gateway:{target}")
        self.run("check", tree, f"gateway:{target}")

    def download(self, source, tree):
        self.run("copy", f"gateway:{source}", tree)


class Restic(Program):
    name = "restic"
    shows_files = False

    def environment(self):
        return super().environment() | {"RESTIC_PASSWORD": "password"}

    def options(self):
        return ["--no-cache", *(["--cacert", self.client.certificate] if self.client.certificate else [])]

    def in_repository(self, place, *words, **options):
        return self.run("--repo", f"s3:{self.client.url}/{place}", *words, **options)

    def upload(self, tree, target):
        self.in_repository(target, "init")
        self.in_repository(target, "backup", ".", cwd=tree)
        self.in_repository(target, "check", "--read-data")

    def download(self, source, tree):
        self.in_repository(source, "restore", "latest", "--target", tree)


PROGRAMS = (Aws, Boto3, S3cmd, Rclone, Restic)
