"""Requests that an S3 library would refuse to send, and a gateway with a mount beside it."""

import base64
import hmac
import http.client
import socket
from email.utils import formatdate

from lib import kinds, s3


def gateway_and_mount(box, kind="single", options=()):
    """Returns the Gateway of a new volume, a Client whose user 1000 owns /bucket, and that directory in a mount."""
    node = box.node()
    volume = kinds.create(node, kind, options)
    gateway, client = s3.with_bucket(volume)
    return gateway, client, node.mount(node, volume.name, "acl") / "bucket"


def sign_v2(key, text):
    return base64.b64encode(hmac.digest(key.secret.encode(), text.encode(), "sha1")).decode()


def signed_head(client, method, target, headers):
    """The head of a request with Signature Version 2. The target is sent as it is, and its whole query is signed."""
    date = formatdate(usegmt=True)
    amz = "".join(f"{name}:{value}\n" for name, value in sorted(headers.items()) if name.startswith("x-amz-"))
    signature = sign_v2(client.key, f"{method}\n\n\n{date}\n{amz}{target}")
    headers = {"host": client.host, "date": date, "authorization": f"AWS {client.key.access}:{signature}", **headers}
    lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    return f"{method} {target} HTTP/1.1\r\n{lines}\r\n".encode()


def upload_form(key, data, **fields):
    """The body and the headers of an unsigned upload from a form, as arguments of Client.request."""
    parts = "".join(f'--x\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                    for name, value in {"key": key, **fields, "file": data}.items())
    return {"body": f"{parts}--x--\r\n".encode(), "headers": {"Content-Type": "multipart/form-data; boundary=x"}}


def connect(client):
    return socket.create_connection((client.host, client.port), timeout=120)


def read_reply(connection):
    response = http.client.HTTPResponse(connection)
    response.begin()
    return s3.Reply(response.status, response.headers, response.read())


def exchange(client, data):
    """Sends the bytes, ends the stream, and returns the Reply."""
    with connect(client) as connection:
        connection.sendall(data)
        connection.shutdown(socket.SHUT_WR)
        return read_reply(connection)


def refused(client, status, code, method, path, body=b"", **more):
    reply = client.expect(status, method, path, body, **more)
    assert reply.code() == code, f"{method} {path}: {reply.body}"
    return reply


def entries(directory):
    """The relative paths of everything below the directory, temporary files included."""
    return sorted(str(path.relative_to(directory)) for path in directory.rglob("*"))
