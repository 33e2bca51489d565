"""The manual as HTML: its links, and its search in Chromium, opened from files and through the console."""

import os
import re
from html.parser import HTMLParser
from urllib.parse import unquote, urlsplit

from lib.browser import Browser
from lib.case import timeout
from lib.console import PORT, Console
from lib.manual import ROOT
from lib.pool import make_pool
from lib.shell import run, wait_for

_LOADED = "performance.getEntriesByType('resource').map((entry) => entry.name)"
_IMAGES_SHOW = "document.images.length > 0 && [...document.images].every((image) => image.naturalWidth > 0)"


class Page(HTMLParser):
    """Collects the anchors of a page, the addresses that it names, and its text outside of code."""

    def __init__(self, path):
        super().__init__()
        self.anchors, self.addresses, self.prose, self._code_depth = set(), [], "", 0
        self.feed(path.read_text())

    def handle_starttag(self, tag, attrs):
        attributes = dict(attrs)
        assert "style" not in attributes and tag != "style", "the console's policy forbids inline styles"
        self._code_depth += tag in ("code", "pre")
        self.anchors.add(attributes.get("id"))
        self.addresses += [attributes[name] for name in ("href", "src") if attributes.get(name, "data:,") != "data:,"]

    def handle_endtag(self, tag):
        self._code_depth -= tag in ("code", "pre")

    def handle_data(self, data):
        self.prose += "CODE" if self._code_depth else data


def build(folder):
    run([ROOT / "tools/manual", folder], timeout_s=200)
    return folder


def search(page, words):
    """Types into the search field, follows the first result, and returns the files that the search has loaded."""
    before = page.evaluate("location.href")
    page.fill("#query", words)
    wait_for("the results", lambda: page.count("#results a"), timeout_s=60, poll_s=0.2)
    loaded = page.evaluate(_LOADED)
    page.screenshot("manual-search")
    page.click("#results a")
    arrived = f"location.href != {before!r} && document.readyState == 'complete'"
    wait_for("the page of the result", lambda: page.evaluate(arrived), timeout_s=60, poll_s=0.2)
    return loaded


@timeout(300)
def test_every_page_is_built_and_every_link_leads_to_a_place_in_the_manual(box):
    site = build(box.local("html")).resolve()
    pages = {path: Page(path) for path in site.rglob("*.html")}
    for source in [*ROOT.glob("docs/guide/*.md"), *ROOT.glob("docs/reference/*.md"), *ROOT.glob("docs/man/*.[1-8]")]:
        name = f"{source.parent.name}/{source.name.removesuffix('.md')}.html"
        assert name in pages[site / "index.html"].addresses, f"the navigation lacks {name}"
    assert not (site / "internals").exists() and '"internals/' not in (site / "search-index.js").read_text()
    assert "volume create" in pages[site / "man/gluster.8.html"].prose

    faults = []
    for path, page in pages.items():
        for address in page.addresses:
            parts = urlsplit(address)
            target = (path.parent / unquote(parts.path or path.name)).resolve()
            is_inside = not parts.scheme and not parts.netloc and target.is_relative_to(site) and target.is_file()
            if not is_inside or (parts.fragment and unquote(parts.fragment) not in pages[target].anchors):
                faults.append(f"{path.relative_to(site)}: broken link: {address}")
        # MkDocs reads another dialect of Markdown than repository browsers do.
        if path.parent.name != "man":
            for found in re.findall(r"```|\|-{2}|\]\(|\*\*|\\$|^ *[*-] .*", page.prose, re.M):
                faults.append(f"{path.relative_to(site)}: Markdown in the text: {found}")
    assert not faults, "\n".join(faults)
    for path in (site / "manual.css", site / "search.js"):
        assert not re.search(r"https?:|@import|url\(", path.read_text()), path


@timeout(300)
def test_the_build_replaces_only_an_earlier_manual(box):
    folder = box.local("other")
    (folder / "notes").write_text("keep")
    result = run([ROOT / "tools/manual", folder], check=False)
    assert result.returncode == 1 and "something other than the manual" in result.stderr, result
    assert os.listdir(folder) == ["notes"]


@timeout(300)
def test_the_search_works_in_files_without_a_server(box):
    site = build(box.local("html"))
    with Browser(box.node(glusterd=False)) as page:
        page.open(f"file://{site}/index.html")
        page.click("article a")
        wait_for("the diagram", lambda: page.text("h1") == "Concepts" and page.evaluate(_IMAGES_SHOW), timeout_s=60)
        page.screenshot("manual-concepts", is_whole=True)
        for words, title in (("replace disk", "Replacing a disk"), ("split-brain", "Heal and split brain"),
                             ("add server", "Pools"), ("disk full", "Bricks"),
                             ("mount.glusterfs", "mount.glusterfs(8)")):
            search(page, words)
            assert page.text("h1") == title, words
            page.screenshot(f"manual-{title.split()[0]}")
        page.fill("#query", "zzyzx (")
        wait_for("the reply", lambda: "No page" in page.text("#results"), timeout_s=60)


@timeout(300)
def test_the_console_serves_the_manual_after_a_login(box):
    nodes = make_pool(box, 2)
    node, console = nodes[0], Console.enabled(nodes)
    # The test installs the manual for this node alone, because the image belongs to all tests.
    documents = box.local("doc")
    node.run(["mount", "--bind", documents, node.product.prefix / "share/doc/ashlar"])
    token = console.tokens["read-only"]
    reply = console.request("GET", "/manual/", token=token)
    assert reply.status == 404 and b"tools/manual" in reply.body, reply

    build(documents / "html")
    (documents / "outside.html").write_text("not a part of the manual")
    assert console.request("GET", "/manual/index.html").status == 401
    for path, status in (("", 200), ("guide/console.png", 200), ("../outside.html", 404), ("guide", 404)):
        assert console.request("GET", f"/manual/{path}", token=token).status == status, path
    with Browser(node) as page:
        console.log_in(page, "read-only")
        page.resize(390, 800)
        assert page.evaluate("document.documentElement.scrollWidth <= innerWidth"), "the link widens the console"
        page.screenshot("manual-link")
        page.click("#manual")
        page.click("article a")
        wait_for("the diagram", lambda: page.text("h1") == "Concepts" and page.evaluate(_IMAGES_SHOW), timeout_s=60)
        loaded = search(page, "replace disk")
        assert page.text("h1") == "Replacing a disk"
        assert any(name.endswith("search-index.js") for name in loaded), loaded
        assert all(name.startswith(f"https://{node.address}:{PORT}/manual/") for name in loaded), loaded
