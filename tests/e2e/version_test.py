"""The build, the packages, the release notes and all programs name the same version."""

import re

from lib.case import quick
from lib.manual import ROOT
from lib.pool_faults import health
from lib.shell import run


def versions_in(path, pattern):
    return re.findall(pattern, (ROOT / path).read_text(), re.M)


def version():
    return versions_in("meson.build", r"^  version: '(.*)',$")[0]


@quick
def test_the_changelog_and_the_release_notes_begin_with_the_version_of_the_build(box):
    packaged = versions_in("debian/changelog", r"^ashlar \((.*)\)")
    assert packaged[0] == version()
    assert versions_in("deploy/helm/ashlar-csi/Chart.yaml", r"^version: (.*)") == [version()]
    assert versions_in("deploy/rpm/ashlar.spec", r"^Version: (.*)") == [version()]
    assert versions_in("NEWS.md", r"^## (.*)") == [version()]
    for newer, older in zip(packaged, packaged[1:]):
        run(["dpkg", "--compare-versions", newer, "gt", older])


@quick
def test_every_program_and_the_health_report_show_the_version(box):
    node = box.node()
    programs = [path.name for folder in ("bin", "sbin") for path in (box.ours.installed() / folder).iterdir()]
    assert "gluster" in programs
    for program in programs:
        text = node.run([box.ours.program(program), "--version"]).stdout
        if program == "ashlar-csi":  # GlusterFS has no such program
            assert text.split() == [program, version()], text
            continue
        # Scripts for GlusterFS read the second word.
        assert text.split()[:2] == ["glusterfs", "10.3"] and f"Ashlar {version()}" in text, (program, text)
    assert [one["version"] for one in health(node)[1]["nodes"]] == [version()]
    assert f"\nVersion:   {version()}\n" in node.gluster("health", check=False).stdout
