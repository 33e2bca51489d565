"""Gives a node a /usr of its own, because the programs of the packages expect to be installed there."""

import os
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from lib.product import Product
from lib.shell import run

if TYPE_CHECKING:
    from lib.node import Node


def packaged_files(product: Product) -> set[Path]:
    if not product.is_packaged:
        return set()
    top = product.installed()
    return {"/usr" / path.relative_to(top) for path in top.rglob("*") if path.is_symlink() or path.is_file()}


class PrivateUsr:
    """A writable overlay of the host's /usr. The node's first product is a layer of it, and later ones are copied."""

    def __init__(self, node: "Node", folder: Path) -> None:
        self.node, self.folder = node, folder
        folder.mkdir()
        run(["mount", "-t", "tmpfs", "tmpfs", folder])  # unmounting an overlay syncs the file system of its upper layer
        for name in ("upper", "work"):
            (folder / name).mkdir()
        lower = f"{node.product.installed()}:/usr" if node.product.is_packaged else "/usr"
        layers = f"lowerdir={lower},upperdir={folder}/upper,workdir={folder}/work"
        node.run(["mount", "-t", "overlay", "-o", layers, "overlay", "/usr"])

    def copy_in(self, files: Path) -> None:
        """Like dpkg, rsync replaces each file atomically."""
        self.node.run(["rsync", "--archive", "--ignore-times", "--keep-dirlinks", f"{files}/", "/usr"])

    def replace(self, old: Product, new: Product) -> None:
        """Also restores the files of the host that only the old product has hidden, such as those of GlusterFS."""
        if new.is_packaged:
            self.copy_in(new.installed())
        obsolete = packaged_files(old) - packaged_files(new)
        self.node.run(["rm", "--force", *obsolete])
        if hidden := list(filter(os.path.lexists, obsolete)):
            with tempfile.TemporaryDirectory(dir=self.folder) as copy:
                run(["rsync", "--archive", "--relative", *hidden, copy])
                self.copy_in(Path(copy, "usr"))
