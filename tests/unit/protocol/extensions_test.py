"""Every protocol extension is defined and described in the table of keys. tests/tidy.py limits the other keys."""

import re
import unittest
from collections import defaultdict
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
PAGE = ROOT / "docs/internals/protocol-extensions.md"
# volfiles/ writes options and sends nothing.
PRODUCT = ["cli", "client", "core", "glusterd", "glusterfsd", "protocol", "rpc", "xlators"]
# A name of our own. A bare prefix such as "trusted.ashlar." names no key.
NAME = r"(?:[a-z]+\.)*ashlar\.[a-z][a-z0-9.-]*"
# Volfile options, which key() declares, share the prefix but are not part of the protocol.
OPTION = re.compile(r'\bkey\(\s*"[^"]*"')
COMMENT = re.compile(r"^\s*//.*$", re.M)
TABLE_OF_OPTIONS = (ROOT / "volfiles/volume_options.tsv").read_text(encoding="utf-8").split("\t")
# Options of protocol/client that a process sets itself.
TABLE_OF_OPTIONS += ["ashlar.reconnect-wait", "ashlar.other-hosts"]
# Options of cluster/distribute that are derived from the bricks of the volume.
TABLE_OF_OPTIONS += ["ashlar.classes", "ashlar.staying-bricks"]
# Options of protocol/server that name the other brick of a replica 2 set, and its witnesses.
TABLE_OF_OPTIONS += ["ashlar.partner", "ashlar.witnesses"]
# An installed header keeps what it declares.
INSTALLED = {"ashlar.lk.reclaim": ["core/keys.h"]}
ROW = re.compile(r'^ASHLAR_(?:KEY|NAME)\([\w:]+,\s+\w+,\s+"(.+)",\s+\w+,\s+(\w+),\s+\w+\)$', re.M)
# The texts that have a row for each of several meanings, and the number of those rows. Do not add to them.
SHARED = {"ashlar.changed-since": 2, "ashlar.checkpoint": 2, "ashlar.lag.pending": 2,
          "ashlar.names.change": 3, "ashlar.place": 2, "ashlar.rename-expected": 2}
# These headers name options of translators, or declare the keys of one request that stays within a client.
BESIDE_THE_TABLE = {"protocol/cluster/generation.h", "protocol/cluster/lag.h", "protocol/cluster/sync_at_close.h",
                    "protocol/mount/failed_changes.h", "protocol/mount/unwritten.h"}
# The flags that only the previous release reads.
BESIDE_THE_TABLE.add("protocol/previous_release.h")


def keys_in(source):
    return re.findall(f'"({NAME})"', OPTION.sub("", COMMENT.sub("", source)))


def definitions():
    """Maps each key to the files that spell it, with one entry for each occurrence."""
    files = defaultdict(list)
    for folder in PRODUCT:
        for path in sorted((ROOT / folder).rglob("*")):
            if path.suffix in (".h", ".cc", ".inc"):
                for key in keys_in(path.read_text(encoding="utf-8")):
                    if folder == "protocol" or key not in TABLE_OF_OPTIONS:
                        files[key].append(str(path.relative_to(ROOT)))
    return dict(files)


class Extensions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.files = definitions()
        cls.table = "".join(path.read_text(encoding="utf-8") for path in (ROOT / "protocol/keys").glob("*.inc"))
        cls.rows = ROW.findall(cls.table)
        cls.documented = set(re.findall(f"`({NAME})`", PAGE.read_text(encoding="utf-8")))

    def test_the_search_finds_keys_but_no_options_or_comments(self):
        source = """
            // "ashlar.comment"
            key("ashlar.option", &Options::option, "");
            xdata.set_int(DictKey("ashlar.one"), 1);
            KeyName two{"trusted.ashlar.two"};
        """
        self.assertEqual(keys_in(source), ["ashlar.one", "trusted.ashlar.two"])

    def test_keys_are_defined_in_protocol_only(self):
        outside = {
            key: files
            for key, files in self.files.items()
            if not all(file.startswith("protocol/") for file in files)
        }
        self.assertEqual(outside, INSTALLED, "define these keys in a header of protocol/")

    def test_keys_are_defined_in_the_table(self):
        files = {file for files in self.files.values() for file in files if file.startswith("protocol/")}
        beside = {file for file in files if not file.startswith("protocol/keys/")}
        self.assertEqual(beside - BESIDE_THE_TABLE, set(), "move these keys to protocol/keys/")

    def test_no_text_gets_another_meaning(self):
        self.assertEqual({key: len(files) for key, files in self.files.items() if len(files) > 1}, SHARED)

    def test_the_search_finds_every_row(self):
        self.assertGreater(len(self.rows), 300)
        self.assertEqual(len(self.rows), len(re.findall("^ASHLAR_", self.table, re.M)))

    def test_a_comment_describes_each_key_that_leaves_its_process(self):
        # The rows of one paragraph can share a comment.
        bare = [row for paragraph in self.table.split("\n\n") for row in ROW.findall(paragraph.partition("///")[0])]
        self.assertEqual([text for text, direction in bare if direction != "process" and re.fullmatch(NAME, text)], [])

    def test_the_page_lists_only_defined_keys(self):
        self.assertEqual(self.documented - set(self.files), set(), f"update {PAGE.relative_to(ROOT)}")

    def test_the_table_of_ipc_requests_has_a_row_for_each_number(self):
        headers = "".join(path.read_text(encoding="utf-8") for path in (ROOT / "protocol").rglob("*.h"))
        constants = re.findall(r"\w+ = 0x41[0-9a-f]{6}\b", headers)
        bitrot = re.search(r"list_damage = (.*?)^};", headers, re.S | re.M)[1]
        numbers = len(constants) + len(re.findall(r"^  \w+,", bitrot, re.M))
        table = (ROOT / "protocol/brick/ipc_requests.h").read_text(encoding="utf-8")
        self.assertEqual(len(re.findall(r'^ +\{.+, ".+", \w+\},', table, re.M)), numbers)


if __name__ == "__main__":
    unittest.main()
