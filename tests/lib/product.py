"""The two products a test can drive: GlusterFS 10.3 from Debian, and Ashlar from an install image."""

import os
from pathlib import Path

# The name of the directory below lib/ that has the libraries of this architecture on Debian.
MULTIARCH = f"{os.uname().machine}-linux-gnu"


class Product:
    """Names the programs of one product.

    name    "gluster10" or "ashlar"
    prefix  where the programs believe they are installed
    image   directory that holds the installed `prefix` (DESTDIR); None when `prefix` itself does.
            Nodes bind `image/prefix` over `prefix` in their own mount namespace.
            For unpacked packages, whose prefix is /usr, they use an overlay instead.
    """

    def __init__(self, name, prefix, image=None):
        self.name = name
        self.prefix = Path(prefix)
        self.image = Path(image).resolve() if image else None

    def __repr__(self):
        return self.name

    @property
    def is_ashlar(self):
        return self.name == "ashlar"

    @property
    def is_packaged(self):
        return bool(self.image) and self.prefix == Path("/usr")

    def installed(self):
        """The directory that holds the files of `prefix`, seen from outside of any node."""
        return self.image / self.prefix.relative_to("/") if self.image else self.prefix

    def program(self, name):
        """Absolute path of a program as a node sees it; fails when it is not installed."""
        for folder in ("sbin", "bin"):
            if (self.installed() / folder / name).exists():
                return str(self.prefix / folder / name)
        if name == "mount.glusterfs" and not self.image and os.path.exists("/sbin/" + name):
            return "/sbin/" + name
        raise FileNotFoundError(
            f"{self.name} has no program {name} below {self.installed()}; "
            + ("build and install it there" if self.image else "run tools/install-deps --deep")
        )

    def environment(self):
        """Variables a node's processes need to find this product first."""
        bins = f"{self.prefix}/sbin:{self.prefix}/bin:/usr/sbin:/usr/bin:/sbin:/bin"
        if not self.image:
            return {"PATH": bins}
        # The loader's cache belongs to the host, which knows nothing of the image.
        libs = f"{self.prefix}/lib/{MULTIARCH}:{self.prefix}/lib"
        return {"PATH": bins, "LD_LIBRARY_PATH": libs}


def make(name, image=None, prefix="/usr/local"):
    """The product called `name`; `image` and `prefix` say where Ashlar was installed."""
    if name == "gluster10":
        return Product("gluster10", "/usr")
    if name == "ashlar":
        is_packaged = image and Path(image, "usr/sbin/glusterd").exists()
        return Product("ashlar", "/usr" if is_packaged else prefix, image)
    raise ValueError(f"unknown product {name}; use gluster10 or ashlar")
