"""A provisioner's connection to glusterd, written from docs/internals/cli-protocol.md.

Python's ssl module cannot export a connection's secret, so this module calls OpenSSL itself.
"""

import ctypes
import hmac
import json
import socket

from lib.shell import run

_ssl = ctypes.CDLL("libssl.so.3")
for _function in (_ssl.TLS_client_method, _ssl.SSL_CTX_new, _ssl.SSL_new):
    _function.restype = ctypes.c_void_p
_PEM = 1


def add(volume, name, directory):
    """Returns a new token."""
    return volume.node.gluster("volume", "provisioner", volume.name, "add", name, directory).stdout.split()[-1]


def _identity(box):
    path = box.scratch / "provisioner.pem"
    if not path.exists():
        run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
             "-subj", "/CN=test", "-keyout", path, "-out", path])
    return bytes(path)


class Session:
    """Connects to the volume's node, or to `node`, and logs in. `greeting` is the reply to the login."""

    def __init__(self, volume, token, node=None):
        self.volume = volume
        self._socket = socket.create_connection(((node or volume.node).address, 24007))
        context = ctypes.c_void_p(_ssl.SSL_CTX_new(ctypes.c_void_p(_ssl.TLS_client_method())))
        identity, protocols = _identity(volume.node.sandbox), b"\x12ashlar-provisioner"
        assert _ssl.SSL_CTX_use_certificate_file(context, identity, _PEM) == 1
        assert _ssl.SSL_CTX_use_PrivateKey_file(context, identity, _PEM) == 1
        assert _ssl.SSL_CTX_set_alpn_protos(context, protocols, len(protocols)) == 0
        self._session = ctypes.c_void_p(_ssl.SSL_new(context))
        _ssl.SSL_CTX_free(context)
        _ssl.SSL_set_fd(self._session, self._socket.fileno())
        assert _ssl.SSL_connect(self._session) == 1, "the TLS handshake failed"
        secret, label, size = ctypes.create_string_buffer(32), b"EXPORTER-ashlar-channel", ctypes.c_size_t
        exported = _ssl.SSL_export_keying_material(self._session, secret, size(32), label, size(len(label)),
                                                   None, size(0), 0)
        assert exported == 1

        def proof(role):
            return hmac.new(token.encode(), (role + secret.raw.hex()).encode(), "sha256").hexdigest()

        self.greeting = self.call("provisioner-login", proof=proof("provisioner"))
        assert self.greeting["op_ret"] != 0 or self.greeting["data"]["proof"] == proof("glusterd")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        _ssl.SSL_free(self._session)
        self._socket.close()

    def call(self, operation, **arguments):
        """Returns the whole reply."""
        request = {"version": 1, "op": operation, "args": {"volname": self.volume.name, **arguments}, "command": ""}
        message = json.dumps(request).encode()
        frame = len(message).to_bytes(4, "big") + message
        assert _ssl.SSL_write(self._session, frame, len(frame)) == len(frame)
        return json.loads(self._read(int.from_bytes(self._read(4), "big")))

    def limit(self, path, hard, **more):
        arguments = {"action": "limit", "kind": "directory", "names": [path], "objects": False, "soft_percent": -1}
        return self.call("volume-quota", **{**arguments, "hard": hard, **more})

    def _read(self, count):
        data, buffer = b"", ctypes.create_string_buffer(count)
        while len(data) < count:
            length = _ssl.SSL_read(self._session, buffer, count - len(data))
            assert length > 0, "glusterd closed the connection"
            data += buffer.raw[:length]
        return data
