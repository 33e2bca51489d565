"""The S3 servers of `tools/bench --s3`. Each runs on a node of its own, which has no route to other networks."""

import os
import shutil
import subprocess
import time
from pathlib import Path
from typing import Any

from contenders import FORMS
from lib import s3
from lib.shell import wait_for
from lib.volume import Volume

BUCKET = "/bench"
_KEY = s3.Key("BENCHMARK", "benchmark-secret")
_START_S = 120


class Server:
    """`client` is a lib.s3.Client that may use BUCKET."""

    name = ""
    client: Any


class Ashlar(Server):
    name = "ashlar"

    def __init__(self, box: Any, store: Path, form: str) -> None:
        words, bricks = FORMS[form]
        self.volume = Volume.create(box.node(), "bench", store, form=words, bricks=bricks)
        self.gateway, self.client = s3.with_bucket(self.volume, BUCKET[1:])


class Peer(Server):
    """Another product. Its program is the one that the environment variable names, or else that in PATH."""

    program = variable = ""

    @classmethod
    def find_program(cls) -> str | None:
        return shutil.which(os.environ.get(cls.variable, cls.program))

    def __init__(self, box: Any, store: Path) -> None:
        self._node, self._data = box.node(glusterd=False), store / self.name
        self._data.mkdir()
        self._log: Path = self._node.logs / f"{self.name}.log"
        self.client = s3.Client(self._node.address, s3.PORT, _KEY)
        try:
            self._start()
            self._wait_until_stored(BUCKET)
            # Uploads to SeaweedFS stall for some seconds while it creates the bucket's volumes.
            for number in range(30):
                self._wait_until_stored(f"{BUCKET}/first/{number}", bytes(4096))
                time.sleep(0.1)
        except AssertionError as error:
            tail = self._log.read_text(errors="replace")[-2000:]
            raise AssertionError(f"{self.name} did not start; its log ends:\n{tail}") from error

    def _start(self) -> None:
        raise NotImplementedError

    def _serve(self, *words: object, **variables: str) -> None:
        settings = [f"{name}={value}" for name, value in (variables | {"HOME": str(self._data)}).items()]
        with open(self._log, "ab") as log:
            self._node.start(["env", "-i", "-C", self._data, "PATH=/usr/bin:/bin", *settings, self.find_program(),
                              *words], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def _wait_until_stored(self, path: str, body: bytes = b"") -> None:
        wait_for(path, lambda: self.client.request("PUT", path, body).status == 200, timeout_s=_START_S, poll_s=0.5)


class Minio(Peer):
    """One copy, in one directory."""

    name = program = "minio"
    variable = "ASHLAR_MINIO"

    def _start(self) -> None:
        self._serve("server", "--address", f"{self._node.address}:{s3.PORT}", self._data / "disk", MINIO_UPDATE="off",
                    MINIO_BROWSER="off", MINIO_ROOT_USER=_KEY.access, MINIO_ROOT_PASSWORD=_KEY.secret)


class SeaweedFs(Peer):
    """Three copies: a master, three volume servers, a filer and the S3 server."""

    name, program, variable = "seaweedfs", "weed", "ASHLAR_WEED"

    def _start(self) -> None:
        address = self._node.address
        # Without the gRPC port, the master redirects the filer to itself endlessly, which takes a whole core.
        own, master = f"-ip={address}", f"-master={address}:9333.19333"
        for folder in ("master", "filer", "volume1", "volume2", "volume3"):
            (self._data / folder).mkdir()
        self._serve("master", own, "-telemetry=false", "-mdir=master", "-peers=none", "-defaultReplication=002",
                    "-volumeSizeLimitMB=1024")
        self._wait_for_port(19333)
        for number in (1, 2, 3):
            self._serve("volume", own, master, f"-port={8080 + number}", f"-dir=volume{number}", "-max=32")
        self._serve("filer", own, master, "-defaultStoreDir=filer", "-localSocket=/run/filer.sock")
        self._wait_for_port(18888)
        self._serve("s3", f"-ip.bind={address}", f"-port={s3.PORT}", f"-filer={address}:8888",
                    "-localSocket=/run/s3.sock", AWS_ACCESS_KEY_ID=_KEY.access, AWS_SECRET_ACCESS_KEY=_KEY.secret,
                    AWS_EC2_METADATA_DISABLED="true")

    def _wait_for_port(self, port: int) -> None:
        listening = ["ss", "-Hltn", f"sport = :{port}"]
        wait_for(f"port {port}", lambda: self._node.run(listening).stdout, timeout_s=_START_S, poll_s=0.2)


PEERS: tuple[type[Peer], ...] = (Minio, SeaweedFs)
