"""The builds of a release check. Each continues from what its directory has, and raises an exception if it fails."""

import json
import os
import shutil
import subprocess
from pathlib import Path

from deep.record import clean_commit
from deep.runner import ROOT, Word
from lib.product import MULTIARCH

DEVELOP, PACKAGE, PREVIOUS = ROOT / "build", ROOT / "build-package", ROOT / "build-previous"
WORK = ROOT / "build-release"  # has the unpacked packages in stage/, as a build directory has its image
PREVIOUS_IMAGE = WORK / "previous"


def call(*argv: Word) -> None:
    subprocess.run(argv, cwd=ROOT, check=True)


def unpack(debs: Path, image: Path) -> None:
    """Makes an image of packages. It has /sbin and /lib below /usr, as Debian does."""
    if image.exists():
        shutil.rmtree(image)
    image.mkdir(parents=True)
    for package in debs.glob("*.deb"):
        if "-dbgsym_" not in package.name:
            call("dpkg-deb", "--extract", package, image)
    for name in ("sbin", "lib"):
        if (image / name).exists():
            shutil.copytree(image / name, image / "usr" / name, symlinks=True, dirs_exist_ok=True)
            shutil.rmtree(image / name)
    if not (image / "usr/sbin/glusterd").exists():
        raise FileNotFoundError(f"the packages in {debs} have no glusterd; delete that directory to build them again")


def packages(commit: str, may_install: bool) -> None:
    """Builds and unpacks the packages, and compiles the tests of libgfapi against them."""
    origin = PACKAGE / "debs" / f"commit-{commit}"  # tools/package empties the directory first
    if not origin.exists():
        call("tools/package", *([] if may_install else ["--no-install"]))
        if clean_commit(ROOT) != commit:
            raise ValueError("the tree has changed while the packages were built; see git status")
        origin.touch()
    unpack(origin.parent, WORK / "stage")
    usr, program = WORK / "stage/usr", WORK / "tests/capi/capi_test"
    program.parent.mkdir(parents=True, exist_ok=True)
    call("cc", "-std=c23", "-D_GNU_SOURCE", "-D_FILE_OFFSET_BITS=64", "-pthread", "-I.", f"-I{usr}/include",
         "-o", program, *sorted(ROOT.glob("tests/capi/*.c")), f"-L{usr}/lib/{MULTIARCH}",
         f"-Wl,-rpath-link,{usr}/lib/{MULTIARCH}", "-lgfapi", "-lcmocka", "-lacl")


def simulator_targets(build: Path) -> list[str]:
    """Returns the programs of the long tests, which include the simulators, and the modules that they load."""
    tests, targets = (json.loads((build / f"meson-info/intro-{name}.json").read_text())
                      for name in ("tests", "targets"))
    needed = {one for test in tests if "ashlar:long" in test["suite"] for one in test["depends"]}
    return [os.path.relpath(target["filename"][0], build) for target in targets
            if target["id"] in needed or target["type"] == "shared module"]


def simulators() -> None:
    """Links the simulators with the objects of the packages."""
    if not (PACKAGE / "build.ninja").exists():  # the packages have come from another machine
        call("debian/rules", "override_dh_auto_configure")
    call("meson", "setup", "--reconfigure", "-Dtests=true", PACKAGE)
    call("bash", "-c", 'root=$PWD && source tools/ccache-settings && exec ninja "$@"', "ninja", "-C", PACKAGE,
         *simulator_targets(PACKAGE))


def previous_packages(release: str) -> str:
    return subprocess.check_output([ROOT / "tools/build-previous", "--packages", PREVIOUS, release], text=True).strip()


def previous(release: str) -> None:
    unpack(Path(previous_packages(release)), PREVIOUS_IMAGE)
