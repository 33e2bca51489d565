"""A translator outside of Ashlar's tree: built against the installed package alone, loaded by type."""

import shutil
from pathlib import Path

from lib.case import timeout
from lib.mount import Mount
from lib.product import MULTIARCH
from lib.shell import CommandFailed

EXAMPLE = Path(__file__).resolve().parents[2] / "examples/xlator"

VOLFILE = """volume below
    type storage/posix
    option directory {brick}
end-volume
volume loud
    type {type}
    option except README
    subvolumes below
end-volume
"""

# Says that it was built for another release, and would crash if anything of it were called.
FROM_ANOTHER_RELEASE = """
#include <core/xlator.h>
extern "C" __attribute__((visibility("default"))) const ashlar::XlatorModule ashlar_xlator = {
    ashlar::xlator_abi_hash() + 1, "example/shout", nullptr, nullptr};
"""


class Workshop:
    """A developer's machine with Ashlar's package: builds modules, mounts volfiles that name them."""

    def __init__(self, box):
        self.box, self.node = box, box.node(glusterd=False)
        self.directory = box.local("workshop")
        self.brick = box.new_store() / "brick"
        self.brick.mkdir()
        prefix = self.node.product.prefix
        self.pkgconfig = f"PKG_CONFIG_PATH={prefix}/lib/{MULTIARCH}/pkgconfig:{prefix}/lib/pkgconfig"

    def build(self, replacement=None):
        """Builds examples/xlator as its README says; gives the directory to load modules from."""
        source, out = self.directory / "source", self.directory / "out"
        shutil.copytree(EXAMPLE, source)
        if replacement:
            (source / "shout.cc").write_text(replacement)
        build = ["env", self.pkgconfig, f"DESTDIR={out}"]
        prefix = f"--prefix={self.node.product.prefix}"
        self.node.run([*build, "meson", "setup", prefix, source / "build", source])
        self.node.run([*build, "ninja", "-C", source / "build"])
        self.node.run([*build, "meson", "install", "-C", source / "build"])
        (module,) = out.rglob("example/shout.so")
        return module.parent.parent

    def mount(self, modules, type_name="example/shout"):
        volfile = self.directory / "v.vol"
        volfile.write_text(VOLFILE.format(brick=self.brick, type=type_name))
        point = self.box.new_mount_point()
        glusterfs = self.node.product.program("glusterfs")
        self.node.run(["env", f"ASHLAR_XLATOR_PATH={modules}", glusterfs, "-f", volfile, point])
        mount = Mount(self.node, point)
        self.box.mounts.append(mount)
        return mount

    def refusal(self, modules, type_name="example/shout"):
        """What glusterfs prints when it does not mount."""
        try:
            self.mount(modules, type_name)
        except CommandFailed as failure:
            return failure.result.stderr
        raise AssertionError("the mount succeeded")


@timeout(600)
def test_the_example_works_when_built_outside_of_the_tree(box):
    workshop = Workshop(box)
    mount = workshop.mount(workshop.build())
    (mount / "quiet").write_text("said\n")
    assert (workshop.brick / "QUIET").read_text() == "said\n"
    assert (mount / "Quiet").read_text() == "said\n"
    (mount / "README").touch()
    assert (workshop.brick / "README").exists()
    (mount / "quiet").unlink()
    assert not (workshop.brick / "QUIET").exists()
    mount.unmount()


@timeout(600)
def test_a_module_from_another_release_is_refused(box):
    workshop = Workshop(box)
    said = workshop.refusal(workshop.build(FROM_ANOTHER_RELEASE))
    assert "example/shout.so was built for another version of Ashlar; rebuild it" in said, said


def test_a_type_without_a_module_is_refused(box):
    workshop = Workshop(box)
    said = workshop.refusal("/nonexistent", "example/whisper")
    assert 'no xlator of type "example/whisper" in /nonexistent:' in said, said
