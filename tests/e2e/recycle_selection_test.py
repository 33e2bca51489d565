"""A restore leaves alone what programs have deleted on purpose (docs/guide/recycle-bin.md)."""

import os
import sqlite3
from contextlib import closing

from lib.case import quick
from lib.recycle import ON, recycle
from lib.shell import run


def project_with_database(box):
    _, mount = box.mounted_volume(volume_options=ON)
    project = mount / "project"
    (project / "locks").mkdir(parents=True)
    (project / "notes").write_text("text")
    return mount, project


def commit_row(project):
    """SQLite commits by deleting its journal."""
    with closing(sqlite3.connect(project / "db", isolation_level=None)) as database:
        database.execute("create table if not exists t(a)")
        database.execute("insert into t values(1)")


def count_rows(project):
    with closing(sqlite3.connect(project / "db")) as database:
        return database.execute("select count(*) from t").fetchone()[0]


@quick
def test_a_restore_undoes_no_commit(box):
    mount, project = project_with_database(box)
    commit_row(project)
    run(["rm", project / "notes"])
    refused = recycle(mount, "restore", project, check=False)
    assert count_rows(project) == 1
    assert refused.returncode == 1 and "nothing was restored" in refused.stderr, refused
    assert "db-journal" in recycle(mount, "restore", "--yes", project, check=False).stderr
    assert count_rows(project) == 1 and (project / "notes").exists()

    commit_row(project)
    (project / "locks/held").write_text("1")
    (project / "locks/held").unlink()
    run(["rm", "-r", project])
    recycle(mount, "restore", project)
    assert count_rows(project) == 2 and os.listdir(project / "locks") == []
    for words in ((), ("--since", "1h")):
        assert "restored 0 files" in recycle(mount, "restore", *words, project, check=False).stdout
    assert count_rows(project) == 2 and os.listdir(project / "locks") == []


def test_a_database_that_goes_on_committing_does_not_hide_a_deletion(box):
    mount, project = project_with_database(box)
    for directory in (project, project / "locks"):
        commit_row(directory)
    run(["rm", project / "notes"])
    commit_row(project)
    recycle(mount, "restore", "--yes", project, check=False)
    assert (project / "notes").exists()
    assert (count_rows(project), count_rows(project / "locks")) == (2, 1)


def test_the_deletions_of_several_processes_need_all(box):
    mount, project = project_with_database(box)
    (project / "other").write_text("text")
    run(["find", project, "-type", "f", "-exec", "rm", "{}", ";"])
    run(["rmdir", project / "locks", project])
    partial = recycle(mount, "restore", project, check=False)
    assert partial.returncode == 1 and "--all" in partial.stderr and len(os.listdir(project)) == 2, partial
    recycle(mount, "restore", "--all", "--yes", project)
    assert sorted(os.listdir(project)) == ["locks", "notes", "other"]
