"""mount.glusterfs, with a fake glusterfs that notes what it was called with.

usage: mount_helper_test.py MOUNT.GLUSTERFS GLUSTERFS
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

HELPER, GLUSTERFS = sys.argv[1:3]

FAKE = """#!/bin/sh
[ "$1" = --version ] && echo "glusterfs fake" && exit 0
printf '%s\\n' "$@" >"{place}/called"
exit {status}
"""


class MountHelper(unittest.TestCase):
    def setUp(self):
        self.place = pathlib.Path(tempfile.mkdtemp(prefix="ashlar-mount-helper-"))
        self.addCleanup(shutil.rmtree, self.place)
        self.helper = self.place / "mount.glusterfs"
        shutil.copy(HELPER, self.helper)
        self.helper.chmod(0o755)
        self.mount_point = self.place / "mnt"
        self.mount_point.mkdir()
        self.let_glusterfs_end_with(0)

    def let_glusterfs_end_with(self, status):
        fake = self.place / "glusterfs"
        fake.write_text(FAKE.format(place=self.place, status=status))
        fake.chmod(0o755)

    def run_helper(self, *words):
        return subprocess.run(
            [self.helper, *map(str, words)], capture_output=True, text=True, timeout=60
        )

    def called(self):
        """The words that glusterfs was called with, without the mount point; None: not called."""
        note = self.place / "called"
        if not note.exists():
            return None
        words = note.read_text().splitlines()
        note.unlink()
        self.assertEqual(words.pop(), str(self.mount_point))
        return words

    def mount(self, spec, options=""):
        """What glusterfs is called with for that mount, which succeeds."""
        done = self.run_helper(spec, self.mount_point, *(["-o", options] if options else []))
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "", ""))
        return self.called()

    def options(self, text):
        """What mount options add to glusterfs's words."""
        plain = self.mount("s:v")
        added = self.mount("s:v", text)
        self.assertTrue(set(plain) <= set(added), added)
        return [word for word in added if word not in plain]

    def refuse(self, status, needle, *words):
        """The mount is refused, and glusterfs is not even started."""
        done = self.run_helper(*words)
        self.assertEqual(done.returncode, status, done.stderr)
        self.assertIn(needle, done.stderr)
        self.assertIsNone(self.called())


class Spec(MountHelper):
    def test_server_and_volume(self):
        for spec, volume_id in (("s:v", "v"), ("s:/v", "/v")):
            words = ["--process-name", "fuse", "--volfile-server=s", f"--volfile-id={volume_id}"]
            self.assertEqual(self.mount(spec), words)

    def test_subdirectories(self):
        for spec, volume_id in (("s:v/a/b", "v"), ("s:/v/a/b", "/v")):
            words = self.mount(spec)
            self.assertIn(f"--volfile-id={volume_id}", words)
            self.assertIn("--subdir-mount=/a/b", words)
        self.assertIn("--subdir-mount=/a", self.mount("s:v", "subdir-mount=/a"))

    def test_snapshots_are_read_only(self):
        words = self.mount("s:/snaps/snap/v")
        self.assertIn("--volfile-id=/snaps/snap/v", words)
        self.assertIn("--read-only", words)

    def servers(self, spec, options=""):
        key = "--volfile-server="
        return [w.removeprefix(key) for w in self.mount(spec, options) if w.startswith(key)]

    def test_several_servers(self):
        self.assertEqual(self.servers("a,b:v"), ["a", "b"])
        self.assertEqual(self.servers("a:v", "backup-volfile-servers=b:c"), ["a", "b", "c"])
        self.assertEqual(self.servers("a:v", "backupvolfile-server=b"), ["a", "b"])

    def test_the_list_of_backups_wins_over_the_old_option(self):
        options = "backupvolfile-server=x,backup-volfile-servers=b"
        self.assertEqual(self.servers("a:v", options), ["a", "b"])

    def test_ipv6_addresses(self):
        self.assertEqual(self.servers("[fd00::1]:/v"), ["fd00::1"])
        self.assertEqual(self.servers("fd00::1:/v"), ["fd00::1"])
        backups = "backup-volfile-servers=[fd00::2]:b:[fd00::3]"
        self.assertEqual(self.servers("a:v", backups), ["a", "fd00::2", "b", "fd00::3"])

    def test_a_volfile_in_place_of_a_server(self):
        volfile = self.place / "v.vol"
        volfile.write_text("")
        self.assertEqual(self.mount(volfile), ["--process-name", "fuse", f"--volfile={volfile}"])

    def test_refuses_what_names_no_volume(self):
        for spec in ("v", "", ":v", "s:", "s:/", "/no/such/file"):
            self.refuse(1, "ERROR: Server name/volume name unspecified", spec, self.mount_point)

    def test_refuses_more_than_two_words(self):
        self.refuse(1, '"more"', "s:v", self.mount_point, "more")


class Options(MountHelper):
    def test_flags(self):
        flags = "acl worm selinux capability enable-ino32 thin-client resolve-gids aux-gfid-mount"
        for flag in flags.split():
            self.assertEqual(self.options(flag), [f"--{flag}"])
        self.assertEqual(self.options("ro"), ["--read-only"])

    def test_values_are_handed_on(self):
        for option in (
            "log-file=/x/y z",
            "attribute-timeout=2.5",
            "entry-timeout=0",
            "direct-io-mode=disable",
            "lru-limit=5",
            "volume-name=top",
            "xlator-option=*.a=b",
        ):
            self.assertEqual(self.options(option), [f"--{option}"])

    def test_renamed_ones(self):
        for option, words in (
            ("server-port=24008", ["--volfile-server-port=24008"]),
            ("fetch-attempts=3", ["--volfile-max-fetch-attempts=3"]),
            ("fopen-keep-cache", ["--fopen-keep-cache=true"]),
            ("fopen-keep-cache=off", ["--fopen-keep-cache=off"]),
            ("root-squash=no", ["--no-root-squash"]),
            ("no-root-squash=yes", ["--no-root-squash"]),
            ("root-squash=yes", []),
            ("halo-min-replicas=2", ["--xlator-option=*replicate*.halo-min-replicas=2"]),
        ):
            self.assertEqual(self.options(option), words)
        self.assertEqual(self.mount("s:v", "process-name=web")[:2], ["--process-name", "fuse.web"])

    def test_log_levels_in_any_case(self):
        self.assertEqual(self.options("log-level=debug"), ["--log-level=DEBUG"])
        done = self.run_helper("s:v", self.mount_point, "-o", "log-level=loud")
        self.assertIn("invalid log level loud, using INFO", done.stderr)
        self.assertIn("--log-level=INFO", self.called())

    def test_the_transport_is_a_part_of_the_volume_id(self):
        words = self.mount("s:v", "transport=rdma")
        self.assertIn("--volfile-server-transport=rdma", words)
        self.assertIn("--volfile-id=v.rdma", words)

    def test_the_kernels_options_are_gathered(self):
        self.assertEqual(
            self.options("noatime,ro,nodev,fuse-mountopts=nosuid"),
            ["--read-only", "--fuse-mountopts=noatime,nodev,nosuid"],
        )

    def test_quoted_commas_do_not_end_an_option(self):
        context = 'context="system_u:object_r:t:s0:c1,c2"'
        wanted = ["--read-only", f"--fuse-mountopts={context}"]
        self.assertEqual(self.options(f"{context},ro"), wanted)

    def test_what_fstab_says_is_skipped(self):
        skipped = "defaults,rw,auto,noauto,_netdev,nouser,x-systemd.automount,comment=a b,"
        self.assertEqual(self.options(skipped), [])

    def test_without_effect_is_said(self):
        for option in ("async", "nofail", "mem-accounting"):
            done = self.run_helper("s:v", self.mount_point, "-o", option)
            self.assertEqual(done.returncode, 0)
            self.assertIn(f"WARNING: mount option {option} has no effect", done.stderr)
            self.assertNotIn(f"--{option}", self.called())

    def test_patterns_are_no_file_names(self):
        (self.place / "a.b").touch()
        self.assertEqual(self.options(f"log-file={self.place}/*"), [f"--log-file={self.place}/*"])

    def test_quotes_around_a_value_are_removed(self):
        self.assertEqual(self.options('credential="/keys/a,b.pem"'), ["--credential=/keys/a,b.pem"])
        self.assertEqual(self.options("log-file='/x'"), ["--log-file=/x"])
        self.assertEqual(self.options('context="a:b:c0,c1"'), ['--fuse-mountopts=context="a:b:c0,c1"'])

    def test_switches_accept_a_boolean(self):
        names = "nfs-export acl selinux capability enable-ino32 aux-gfid-mount idmap resolve-gids localtime-logging supervise"
        for options, status in ((",".join(f"{name}=off" for name in names.split()), 0), ("nfs-export=yes", 0),
                                ("nfs-export=perhaps", 255)):
            words = self.mount("s:v", options)
            done = subprocess.run([GLUSTERFS, *words, "--version"], capture_output=True, text=True, timeout=60)
            self.assertEqual(done.returncode, status, f"{options}: {done.stderr}")

    def test_unknown_ones_are_refused(self):
        self.refuse(1, "Invalid option: colour", "s:v", self.mount_point, "-o", "ro,colour=red")
        self.refuse(1, "Invalid option blue", "s:v", self.mount_point, "-o", "blue")
        self.refuse(1, "option -x is not known", "-x", "s:v", self.mount_point)

    def test_unknown_ones_are_skipped_in_a_sloppy_mount(self):
        done = self.run_helper("s:v", self.mount_point, "-s", "-o", "colour=red,acl")
        self.assertEqual(done.returncode, 0)
        self.assertIn("colour is not known", done.stderr)
        self.assertIn("--acl", self.called())

    def test_the_last_of_ro_and_rw_counts(self):
        self.assertEqual(self.options("ro,rw"), [])
        self.assertEqual(self.options("rw,ro"), ["--read-only"])
        self.assertIn("--read-only", self.mount("s:/snaps/snap/v", "rw"))

    def test_a_remount_needs_a_mounted_volume(self):
        self.refuse(32, "no volume is mounted on", "s:v", self.mount_point, "-o", "remount,ro")

    def test_several_o_words_add_up(self):
        done = self.run_helper("s:v", self.mount_point, "-o", "acl", "-oselinux", "-r", "-n")
        self.assertEqual(done.returncode, 0)
        words = self.called()
        for word in ("--acl", "--selinux", "--read-only"):
            self.assertIn(word, words)

    def test_glusterfs_understands_each(self):
        """The helper and the program's table of arguments must not drift apart."""
        flags = (
            "ro no-root-squash acl selinux capability enable-ino32 resolve-gids aux-gfid-mount "
            "global-threading localtime-logging"
        )
        valued = (
            "server-port=1 fetch-attempts=1 log-level=info log-file=/x oom-score-adj=1 "
            "direct-io-mode=on attribute-timeout=1 entry-timeout=1 negative-timeout=1 "
            "gid-timeout=1 lru-limit=1 invalidate-limit=1 background-qlen=64 "
            "congestion-threshold=48 "
            "use-readdirp=on event-history=on reader-thread-count=1 kernel-writeback-cache=on "
            "attr-times-granularity=1 io-engine=default fuse-flush-handle-interrupt=on "
            "fuse-dev-eperm-ratelimit-ns=1 auto-invalidation=on volume-name=x xlator-option=a.b=c "
            "volfile-check=x client-pid=1 subdir-mount=/x fuse-mountopts=nodev transport=tcp"
        )
        for option in f"{flags} {valued}".split():
            words = self.mount("s:v", option)
            done = subprocess.run(
                [GLUSTERFS, *words, "--version"], capture_output=True, text=True, timeout=60
            )
            self.assertEqual(done.returncode, 0, f"{option}: {done.stderr}")


class Places(MountHelper):
    def test_mount_points_that_are_none(self):
        missing = "ERROR: Mount point does not exist"
        self.refuse(1, missing, "s:v")
        self.refuse(1, missing, "s:v", self.place / "nowhere")
        self.refuse(1, missing, "s:v", self.place / "glusterfs")

    def test_mount_points_that_the_system_needs(self):
        for place in ("/", "/tmp", "/tmp/.", "/usr/.."):
            self.refuse(2, "would hide what the system needs", "s:v", place)

    def test_bricks(self):
        root = self.mount_point / ".glusterfs/00/00"
        root.mkdir(parents=True)
        (root / "00000000-0000-0000-0000-000000000001").symlink_to("../../..")
        self.refuse(2, "is in use as a brick", "s:v", self.mount_point)

    def test_parents_of_bricks(self):
        """Where glusterd keeps its volumes is a place within the script; the test moves it."""
        state = self.place / "glusterd"
        record = state / "vols/v/bricks/h:-x"
        record.parent.mkdir(parents=True)
        text = self.helper.read_text()
        line = next(line for line in text.splitlines() if line.startswith("glusterd_dir="))
        self.helper.write_text(text.replace(line, f"glusterd_dir='{state}'"))
        brick = self.mount_point / "a/brick"
        record.write_text(f"hostname=h\npath={brick}\n")
        self.assertIsNotNone(self.mount("s:v"))  # a brick of another host
        (brick / ".glusterfs").mkdir(parents=True)
        self.refuse(2, f"is a parent of the brick {brick}", "s:v", self.mount_point)

    def test_a_link_to_a_mount_point(self):
        link = self.place / "link"
        link.symlink_to(self.mount_point)
        self.assertEqual(self.run_helper("s:v", link).returncode, 0)
        self.assertIsNotNone(self.called())

    def test_a_name_with_blanks(self):
        self.mount_point = self.place / "a b"
        self.mount_point.mkdir()
        self.assertIsNotNone(self.mount("s:v"))


class Outcome(MountHelper):
    def test_a_failure_of_glusterfs(self):
        self.let_glusterfs_end_with(1)
        done = self.run_helper("s:v", self.mount_point)
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"Mounting glusterfs on {self.mount_point} failed.", done.stderr)

    def test_pretending(self):
        done = self.run_helper("-f", "s:v", self.mount_point)
        self.assertEqual(done.returncode, 0)
        self.assertIsNone(self.called())

    def test_version_and_usage(self):
        self.assertEqual(self.run_helper("-V").stdout, "glusterfs fake\n")
        usage = self.run_helper("-h")
        self.assertEqual(usage.returncode, 0)
        self.assertIn("<server>:<volume/subdir> <mountpoint>", usage.stdout)

    def test_no_glusterfs(self):
        os.unlink(self.place / "glusterfs")
        text = self.helper.read_text()
        self.helper.write_text(text.replace("/sbin/glusterfs", "/sbin/no-such-program"))
        done = subprocess.run(
            [self.helper, "s:v", self.mount_point], capture_output=True, text=True, timeout=60,
            env={"PATH": self.make_path_without_glusterfs()},
        )
        self.assertEqual(done.returncode, 1)
        self.assertIn("ERROR: no glusterfs program", done.stderr)

    def make_path_without_glusterfs(self):
        tools = self.place / "tools"
        tools.mkdir()
        for tool in ("sh", "dirname", "readlink"):
            (tools / tool).symlink_to(shutil.which(tool))
        return str(tools)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
