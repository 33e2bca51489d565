"""An authority of certificates for one sandbox, and what it gives to nodes."""

import os
import shutil
import time

from lib.shell import run

_CONFIG = """[ca]
default_ca = ours
[ours]
database = {folder}/index
new_certs_dir = {folder}
rand_serial = yes
unique_subject = no
default_md = sha256
default_crl_days = 30
policy = any
[any]
commonName = supplied
"""
_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")
REVOKED = "/usr/lib/ssl/revoked"  # what nodes call the directory of revocation lists


class Authority:
    def __init__(self, box, name="authority"):
        self.folder = box.local(name)
        (self.folder / "index").touch()
        (self.folder / "config").write_text(_CONFIG.format(folder=self.folder))
        self.certificate = self.folder / "ca.pem"
        run(["openssl", "req", "-x509", *_KEY, "-days", "100", "-subj", f"/CN={name}",
             "-keyout", self.folder / "ca.key", "-out", self.certificate])  # fmt: skip

    def issue(self, name, begins_s=-3600, ends_s=90 * 86400):
        """A certificate for `name` and its key, as texts; seconds from now on."""
        request, key, signed = (self.folder / f"{name}.{ending}" for ending in ("csr", "key", "pem"))
        run(["openssl", "req", "-new", *_KEY, "-subj", f"/CN={name}", "-keyout", key, "-out", request])
        begins, ends = (
            time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + seconds)) for seconds in (begins_s, ends_s)
        )
        run(["openssl", "ca", *self._signing(), "-notext", "-startdate", begins, "-enddate", ends,
             "-in", request, "-out", signed])  # fmt: skip
        return signed.read_text(), key.read_text()

    def revoke(self, name):
        """The certificate that was issued last for `name` counts no more, once the list is published."""
        run(["openssl", "ca", *self._signing(), "-revoke", self.folder / f"{name}.pem"])

    def publish_revocations(self, node):
        """Writes the list of this authority where the node finds it: in REVOKED."""
        folder = self.folder.parent / f"ssl-{node.name}" / "revoked"
        folder.mkdir(exist_ok=True)
        run(["openssl", "ca", *self._signing(), "-gencrl", "-out", folder / "list.pem"])
        run(["openssl", "rehash", folder])

    def _signing(self):
        return ("-batch", "-config", self.folder / "config", "-cert", self.certificate, "-keyfile", self.folder / "ca.key")

    def equip(self, node, name=None, **dates):
        """Gives the node a certificate, in the place of an older one. It lies where both products look on Debian."""
        folder = self.folder.parent / f"ssl-{node.name}"
        if not folder.exists():
            shutil.copytree("/usr/lib/ssl", folder, symlinks=True)
            node.run(["mount", "--bind", folder, "/usr/lib/ssl"])
        certificate, key = self.issue(name or node.name, **dates)
        for ending, text in (("pem", certificate), ("key", key), ("ca", self.certificate.read_text())):
            fresh = folder / f"glusterfs.{ending}.new"
            fresh.write_text(text)
            os.replace(fresh, folder / f"glusterfs.{ending}")
        return folder
