"""ganesha.enable adds and removes the exports of a running NFS-Ganesha."""

import re
import shutil

from lib.case import Skipped, timeout
from lib.pool import make_pool
from lib.reexport import Ganesha
from lib.shell import wait_for
from lib.volume import Volume

STORAGE = "/run/gluster/shared_storage"
BUS = """<busconfig><type>system</type><listen>unix:path=/run/dbus/system_bus_socket</listen>
<policy context="default"><allow user="*"/><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/>
</policy></busconfig>"""


def exported(node):
    reply = node.run(["dbus-send", "--system", "--print-reply", "--dest=org.ganesha.nfsd",
                      "/org/ganesha/nfsd/ExportMgr", "org.ganesha.nfsd.exportmgr.ShowExports"]).stdout
    return set(re.findall(r'string "/(first|second)"', reply))


def included(node):
    config = node.run(["cat", f"{STORAGE}/nfs-ganesha/ganesha.conf"], check=False).stdout
    return set(re.findall(r'^%include ".*/export\.(\w+)\.conf"$', config, re.M))


@timeout(300)
def test_the_exports_follow_the_option_and_the_state_of_the_volume(box):
    if not shutil.which("dbus-daemon"):
        raise Skipped("dbus is not installed: tools/install-deps --deep")
    nodes = make_pool(box, 2)
    admin, server = nodes
    volumes = [Volume.create(admin, name, store=box.new_store(kind="dir")) for name in ("first", "second")]
    assert "should be enabled" in admin.gluster("volume", "set", "first", "ganesha.enable", "on", check=False).stderr
    refused = admin.gluster("nfs-ganesha", "enable", check=False)
    assert refused.returncode != 0 and "cluster.enable-shared-storage" in refused.stdout + refused.stderr
    admin.gluster("volume", "set", "all", "cluster.enable-shared-storage", "enable")
    assert admin.gluster("nfs-ganesha", "enable").stdout == "nfs-ganesha: success\n"

    def expect(*names):
        wait_for(f"the exports {names}", lambda: exported(server) == included(server) == set(names), poll_s=0.3)

    server.file("/run/dbus").mkdir(exist_ok=True)
    server.file("/run/dbus/bus.conf").write_text(BUS)
    server.run(["dbus-daemon", "--config-file=/run/dbus/bus.conf", "--fork"])
    # Ganesha's helper waits for an export of its own.
    Volume.create(admin, "own", store=box.new_store(kind="dir"))
    ganesha = Ganesha(box, server, '"/"', 'FSAL { Name = GLUSTER; Hostname = "localhost"; Volume = "own"; }')
    try:
        volumes[0].set("auth.allow", f"pool,/dir({admin.address})")
        assert "gluster volume allow first" in admin.gluster("volume", "set", "first", "ganesha.enable", "on",
                                                             check=False).stderr
        volumes[0].set("auth.allow", admin.address)
        for volume in volumes:
            volume.set("ganesha.enable", "on")
        expect("first", "second")
        assert "features.cache-invalidation: on" in admin.gluster("volume", "info", "second").stdout
        (admin.mount(admin, "second") / "file").write_text("through NFS")
        assert admin.run(["nfs-cat", f"nfs://{server.address}/second/file?version=4"]).stdout == "through NFS"

        client = box.node(glusterd=False)

        def reads():
            return client.run(["nfs-cat", f"nfs://{server.address}/second/file?version=4"], check=False).stdout != ""

        volumes[1].set("auth.allow", "pool,10.98.0.77")
        wait_for("the refusal of an unnamed host", lambda: not reads())
        admin.gluster("volume", "allow", "second", "10.98.0.0/24")
        wait_for("the admission of its network", reads)
        volumes[1].set("auth.reject", client.address)
        wait_for("the refusal of a rejected host", lambda: not reads())
        volumes[1].reset("auth.reject")
        wait_for("its admission", reads)

        admin.gluster("volume", "stop", "second")
        expect("first")
        admin.gluster("volume", "start", "second")
        expect("first", "second")
        admin.gluster("volume", "reset", "second", "ganesha.enable")
        expect("first")
        admin.gluster("nfs-ganesha", "disable")
        expect()
        admin.gluster("volume", "stop", "second")
        admin.gluster("volume", "delete", "second")
        wait_for("the removal of the file",
                 lambda: admin.run(["ls", f"{STORAGE}/nfs-ganesha/exports"]).stdout == "export.first.conf\n")
    finally:
        ganesha.stop()


def test_securing_the_pool_closes_an_export_for_every_host(box):
    admin, _ = make_pool(box, 2)
    volume = Volume.create(admin, store=box.new_store(kind="dir"), options=[("auth.allow", "*")])
    admin.gluster("volume", "set", "all", "cluster.enable-shared-storage", "enable")
    admin.gluster("nfs-ganesha", "enable")
    volume.set("ganesha.enable", "on")

    def expect_open(is_open):
        def has_changed():
            text = admin.run(["cat", f"{STORAGE}/nfs-ganesha/exports/export.{volume.name}.conf"], check=False).stdout
            return "EXPORT" in text and ("Clients = *" in text) == is_open

        wait_for(f"the export to be {'open' if is_open else 'closed'}", has_changed, timeout_s=20, poll_s=0.3)

    expect_open(True)
    admin.gluster("pool", "secure")
    expect_open(False)
    admin.gluster("pool", "secure", "off")
    expect_open(True)
