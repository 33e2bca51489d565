"""The driver uses a secured pool with a credential."""

from lib.case import timeout
from lib.credentials import authorize, install
from lib.csi import Site, refusal, repeated
from lib.volume import Volume


@timeout(300)
def test_claims_in_a_secured_pool(box):
    site = Site(volume := Volume.create(box.node()))
    site.mount.unmount()
    volume.node.gluster("pool", "secure", "force")
    credential = authorize(volume, "k8s")
    install(site.controller.host, credential, volume.name)
    site.controller.restart()
    claim, worker = repeated(site.controller.create, "claim"), site.worker()
    assert "no valid credential" in refusal("UNAVAILABLE", worker.publish, claim)
    install(worker.host, credential, volume.name)
    assert "names a file" in refusal("INVALID_ARGUMENT", worker.publish, claim, flags=[f"credential={credential}"])
    (repeated(worker.publish, claim) / "file").write_text("text")
    assert (volume.node.mount(volume.node, volume.name) / claim.split("/", 2)[2] / "file").read_text() == "text"
