"""Switches versioning on and off, and lists and deletes versions."""

from typing import NamedTuple
from xml.etree import ElementTree
from xml.sax.saxutils import escape


class Version(NamedTuple):
    key: str
    id: str
    is_marker: bool = False


def set_versioning(client, bucket, status="Enabled", expected=200):
    body = f"<VersioningConfiguration><Status>{status}</Status></VersioningConfiguration>".encode()
    return client.expect(expected, "PUT", bucket, body, query={"versioning": ""})


def put_version(client, path, body=b"", **more):
    """Returns the new version's ID, or None while versioning is not enabled."""
    return client.put(path, body, **more).headers["x-amz-version-id"]


def get_version(client, path, version):
    return client.get(path, query={"versionId": version})


def delete_version(client, path, version=None, expected=204, **more):
    """Returns the ID in the reply. Without a version, that is the new delete marker's."""
    query = {"versionId": version} if version else {}
    return client.expect(expected, "DELETE", path, query=query, **more).headers["x-amz-version-id"]


def pages(client, bucket, **query):
    """Yields the Versions and then the common prefixes of each page of ListObjectVersions."""
    query = {"versions": "", **{name.replace("_", "-"): value for name, value in query.items()}}
    while True:
        page = ElementTree.fromstring(client.get(bucket, query=query))
        yield ([Version(item.findtext("{*}Key"), item.findtext("{*}VersionId"), item.tag.endswith("}DeleteMarker"))
                for item in page if item.tag.endswith(("}Version", "}DeleteMarker"))]
               + [item.text for item in page.iterfind("{*}CommonPrefixes/{*}Prefix")])
        if page.findtext("{*}IsTruncated") != "true":
            return
        query |= {"key-marker": page.findtext("{*}NextKeyMarker"),
                  "version-id-marker": page.findtext("{*}NextVersionIdMarker")}


def versions(client, bucket, **query):
    return [item for page in pages(client, bucket, **query) for item in page]


def delete_versions(client, bucket, listed, **more):
    """Sends one DeleteObjects, and returns the codes of its errors."""
    objects = "".join(f"<Object><Key>{escape(item.key)}</Key><VersionId>{item.id}</VersionId></Object>"
                      for item in listed)
    return client.expect(200, "POST", bucket, f"<Delete>{objects}</Delete>".encode(), query={"delete": ""},
                         **more).texts("Code")
