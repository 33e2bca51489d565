"""The S3 gateways of a volume, their keys, and a small client that needs only the standard library.

    gateway = Gateway.enabled(volume)
    client = gateway.client(gateway.add_key("anna", 1000, "create-buckets"))
    client.put("/photos")
    client.put("/photos/2030/cat.jpg", b"data")
"""

import hashlib
import hmac
import http.client
import json
import os
import signal
import ssl
import time
from dataclasses import dataclass
from urllib.parse import quote
from xml.etree import ElementTree

from lib.shell import is_alive, run, wait_for

PORT = 9000
REGION = "us-east-1"
MIB = 1 << 20


@dataclass(frozen=True)
class Key:
    access: str
    secret: str


@dataclass
class Reply:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def texts(self, name):
        """The texts of the XML elements with this name."""
        return [element.text or "" for element in ElementTree.fromstring(self.body).iterfind(f".//{{*}}{name}")]

    def code(self):
        """The code of an error."""
        return self.texts("Code")[0]


class Client:
    """Sends each request on a new connection, with Signature Version 4. Without a key, it sends no signature.

    A path is /BUCKET/KEY, not encoded. `certificate` is the file to trust, and selects HTTPS.
    """

    def __init__(self, host, port, key, certificate=None):
        self.host, self.port, self.key, self.certificate = host, port, key, certificate
        self.url = f"{'https' if certificate else 'http'}://{host}:{port}"
        self.clock_shift_s = 0

    def connect(self, timeout_s=120):
        if not self.certificate:
            return http.client.HTTPConnection(self.host, self.port, timeout=timeout_s)
        context = ssl.create_default_context(cafile=self.certificate)
        return http.client.HTTPSConnection(self.host, self.port, timeout=timeout_s, context=context)

    def begin(self, method, path, length=0, query=None, headers=None):
        """Sends the header of a request with a body of `length` bytes, and returns the connection."""
        query = _query_text(query or {})
        headers = {"host": f"{self.host}:{self.port}", **{k.lower(): v for k, v in (headers or {}).items()}}
        if self.key:
            now = _timestamp(self.clock_shift_s)
            headers |= {"x-amz-date": now, "x-amz-content-sha256": "UNSIGNED-PAYLOAD"}
            signature = self._sign(method, path, query, headers, now)
            headers["authorization"] = (f"AWS4-HMAC-SHA256 Credential={self.key.access}/{_scope(now)}, "
                                        f"SignedHeaders={';'.join(sorted(headers))}, Signature={signature}")
        connection = self.connect()
        connection.putrequest(method, quote(path) + (query and "?" + query), skip_host=True, skip_accept_encoding=True)
        for name, value in (headers | {"content-length": length}).items():
            connection.putheader(name, value)
        connection.endheaders()
        return connection

    def request(self, method, path, body=b"", query=None, headers=None):
        """Returns the Reply, whatever its status."""
        connection = self.begin(method, path, len(body), query, headers)
        try:
            connection.send(body)
        except (BrokenPipeError, ConnectionResetError):
            pass  # the gateway may refuse a request before it has the body, and its reply says why
        return finish(connection)

    def expect(self, status, method, path, body=b"", query=None, headers=None):
        reply = self.request(method, path, body, query, headers)
        assert reply.status == status, f"{method} {path}: {reply.status} instead of {status}: {reply.body[:500]}"
        return reply

    def put(self, path, body=b"", **more):
        return self.expect(200, "PUT", path, body, **more)

    def get(self, path, **more):
        return self.expect(200, "GET", path, **more).body

    def head(self, path):
        return self.expect(200, "HEAD", path).headers

    def delete(self, path):
        self.expect(204, "DELETE", path)

    def listing(self, bucket, prefix=""):
        """The ETag of each key in /BUCKET, in the order of the listing."""
        found, query = {}, {"list-type": "2", "prefix": prefix}
        while True:
            page = self.expect(200, "GET", bucket, query=query)
            found |= zip(page.texts("Key"), page.texts("ETag"), strict=True)
            if page.texts("IsTruncated") != ["true"]:
                return found
            query["continuation-token"] = page.texts("NextContinuationToken")[0]

    def create_upload(self, path):
        """Returns the ID of a new multipart upload."""
        return self.expect(200, "POST", path, query={"uploads": ""}).texts("UploadId")[0]

    def put_part(self, path, upload, number, body):
        """Returns the part's ETag."""
        return self.put(path, body, query={"uploadId": upload, "partNumber": number}).headers["ETag"]

    def complete_upload(self, path, upload, etags):
        parts = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>"
                        for number, etag in enumerate(etags, 1))
        body = f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()
        reply = self.expect(200, "POST", path, body, query={"uploadId": upload})
        assert reply.texts("ETag"), reply.body  # a slow completion reports its error in the body

    def presign(self, method, path, valid_s=3600, query=None):
        """Returns the path and query of a URL that needs no further authentication."""
        now = _timestamp(self.clock_shift_s)
        query = _query_text({"X-Amz-Algorithm": "AWS4-HMAC-SHA256", "X-Amz-Date": now, "X-Amz-Expires": valid_s,
                             "X-Amz-Credential": f"{self.key.access}/{_scope(now)}", "X-Amz-SignedHeaders": "host",
                             **(query or {})})
        signature = self._sign(method, path, query, {"host": f"{self.host}:{self.port}"}, now)
        return f"{quote(path)}?{query}&X-Amz-Signature={signature}"

    def _sign(self, method, path, query, headers, now):
        names = sorted(headers)
        lines = [method, quote(path), query, *(f"{name}:{headers[name]}" for name in names), "", ";".join(names)]
        digest = hashlib.sha256("\n".join([*lines, "UNSIGNED-PAYLOAD"]).encode()).hexdigest()
        signature = f"AWS4{self.key.secret}".encode()
        for text in (*_scope(now).split("/"), f"AWS4-HMAC-SHA256\n{now}\n{_scope(now)}\n{digest}"):
            signature = hmac.digest(signature, text.encode(), "sha256")
        return signature.hex()


def finish(connection):
    """Reads the reply to a request that Client.begin has begun, and closes the connection."""
    try:
        response = connection.getresponse()
        return Reply(response.status, response.headers, response.read())
    finally:
        connection.close()


def _timestamp(shift_s=0):
    return time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() + shift_s))


def _scope(timestamp):
    return f"{timestamp[:8]}/{REGION}/s3/aws4_request"


def _query_text(query):
    pairs = sorted((quote(name, safe=""), quote(str(value), safe="")) for name, value in query.items())
    return "&".join(f"{name}={value}" for name, value in pairs)


class Gateway:
    """The gateways of `volume`. `nodes` are all nodes of its pool; the default for a `node` is the first."""

    def __init__(self, volume, port=PORT):
        self.volume, self.port = volume, port
        self.nodes = getattr(volume, "nodes", [volume.node])
        self.certificate = None

    @classmethod
    def enabled(cls, volume, port=PORT, words=("http",)):
        gateway = cls(volume, port)
        gateway.command("enable", *(("port", port) if port != PORT else ()), *words)
        gateway.wait_until_online()
        return gateway

    def command(self, *words, **options):
        return self.volume.node.gluster("volume", "s3", self.volume.name, *words, **options)

    def status(self):
        """The rows of `status --json`."""
        return json.loads(self.command("status", "--json").stdout)["volS3Status"]["gateway"]

    def wait_until_online(self):
        try:
            wait_for("the gateways", lambda: all(row["online"] for row in self.status()), timeout_s=60, poll_s=0.2)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.status()}") from None

    def add_key(self, name, uid, *words):
        """Adds a key whose gid equals its uid, and waits until all gateways know it."""
        lines = self.command("key", "add", name, "uid", uid, "gid", uid, *words).stdout.splitlines()
        key = Key(*(line.split(": ")[1] for line in lines))
        for node in self.nodes:
            wait_for(f"the key on {node.name}", lambda node=node: self.knows(key, node))
        return key

    def knows(self, key, node=None):
        return b"InvalidAccessKeyId" not in self.client(key, node).request("GET", "/").body

    def client(self, key, node=None):
        return Client((node or self.nodes[0]).address, self.port, key, self.certificate)

    def new_certificate(self):
        """Writes a self-signed certificate for all nodes in place of the last one, and returns both files."""
        folder = self.volume.node.sandbox.scratch
        files = folder / f"{self.volume.name}-s3.pem", folder / f"{self.volume.name}-s3.key"
        names = ",".join(f"IP:{node.address}" for node in self.nodes)
        run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
             "-subj", "/CN=s3", "-addext", f"subjectAltName={names}", "-out", files[0], "-keyout", files[1]])
        return files

    def use_https(self):
        """Switches the gateways to HTTPS. Clients that are made afterwards trust their certificate."""
        self.certificate, key = self.new_certificate()
        self.volume.set("s3.tls-certificate", self.certificate)
        self.volume.set("s3.tls-key", key)
        for node in self.nodes:
            wait_for(f"HTTPS on {node.name}", lambda node=node: self.client(None, node).request("GET", "/"))

    def pid(self, node=None):
        """The pid of the node's gateway, or None if it does not run."""
        path = (node or self.nodes[0]).file(f"/run/gluster/s3/{self.volume.name}.pid")
        pid = int(path.read_text() or 0) if path.exists() else 0
        return pid if pid and is_alive(pid) else None

    def kill(self, node=None):
        pid = self.pid(node)
        os.kill(pid, signal.SIGKILL)
        wait_for("the gateway's end", lambda: not is_alive(pid))


def with_bucket(volume, bucket="bucket", uid=1000):
    """Enables S3, and returns the Gateway and a Client whose user owns a new bucket."""
    gateway = Gateway.enabled(volume)
    client = gateway.client(gateway.add_key("anna", uid, "create-buckets"))
    client.put(f"/{bucket}")
    return gateway, client
