"""Several gateways on one volume, while the pool changes and fails."""

import itertools
import os
import random
import threading
from concurrent.futures import ThreadPoolExecutor

from lib import s3
from lib.case import timeout
from lib.pool import PoolVolume, kill_host, make_pool
from lib.s3 import MIB
from lib.shell import wait_for


def three_gateways(box, *form):
    nodes = make_pool(box, 3)
    gateway, client = s3.with_bucket(PoolVolume.across(nodes, *form))
    return gateway, [gateway.client(client.key, node) for node in nodes]


def check_one_winner(clients, path, condition):
    """Sends 32 conditional PUTs whose bodies end at the same time."""
    barrier = threading.Barrier(32)

    def put(number):
        connection = clients[number % 3].begin("PUT", path, 20, headers=condition)
        barrier.wait()
        connection.send(f"{next(iter(condition)):>16} {number:03}".encode())
        return s3.finish(connection).status

    with ThreadPoolExecutor(32) as pool:
        statuses = list(pool.map(put, range(32)))
    assert sorted(statuses) == [200] + [412] * 31, statuses
    assert {int(client.get(path).split()[1]) for client in clients} == {statuses.index(200)}


def check_conditional_puts(box, *form):
    gateway, clients = three_gateways(box, *form)
    for path in ("/bucket/lock", "/bucket/new/directory/lock"):
        check_one_winner(clients, path, {"If-None-Match": "*"})
        check_one_winner(clients, path, {"If-Match": clients[0].head(path)["ETag"]})
    mount = gateway.nodes[0].mount(gateway.nodes[0], "vol")
    assert [path.name for path in (mount / "bucket").rglob("*") if path.is_file()] == ["lock", "lock"]


@timeout(240)
def test_one_of_32_conditional_puts_succeeds_on_a_replicated_volume(box):
    check_conditional_puts(box, "replica", "3")


@timeout(240)
def test_one_of_32_conditional_puts_succeeds_on_a_distributed_volume(box):
    check_conditional_puts(box)


@timeout(240)
def test_one_of_32_conditional_puts_succeeds_on_a_dispersed_volume(box):
    check_conditional_puts(box, "disperse", "3", "redundancy", "1")


def content_of(number):
    return random.Random(number).randbytes(20000)


class Uploads:
    """Uploads one object after the other in the background. No upload is repeated, so each must succeed."""

    def __init__(self, client, threads):
        self.client, self.count, self._is_over = client, 0, threading.Event()
        self._work = threads.submit(self._upload)

    def _upload(self):
        for number in itertools.count():
            self.client.put(f"/bucket/{number % 5}/{number}", content_of(number))
            self.count = number + 1
            if self._is_over.wait(0.05):
                return

    def wait_for_more(self):
        wanted = self.count + 10
        wait_for("further uploads", lambda: self.count >= wanted or self._work.done(), timeout_s=120)
        if self._work.done():
            self._work.result()

    def stop(self):
        self._is_over.set()
        self._work.result()


@timeout(500)
def test_uploads_continue_during_add_brick_a_restart_of_glusterd_and_the_loss_of_a_node(box):
    gateway, clients = three_gateways(box, "replica", "3")
    nodes, pid, large = gateway.nodes, gateway.pid(), random.Random(1).randbytes(3 * MIB)
    with ThreadPoolExecutor(1) as threads:
        uploads = Uploads(clients[0], threads)
        try:
            uploads.wait_for_more()
            slow = clients[0].begin("PUT", "/bucket/slow", len(large))
            slow.send(large[:2 * MIB])
            bricks = [f"{node.address}:{box.new_store(kind='dir')}/brick" for node in nodes]
            nodes[0].gluster("volume", "add-brick", "vol", *bricks, "force")
            uploads.wait_for_more()
            slow.send(large[2 * MIB:])
            assert s3.finish(slow).status == 200
            wait_for("the new graph", lambda: "switched to graph" in (nodes[0].logs / "vol-s3.log").read_text())
            nodes[0].gluster("volume", "rebalance", "vol", "start")
            wait_for("the rebalance", timeout_s=120, poll_s=1, condition=lambda: nodes[0].gluster(
                "volume", "rebalance", "vol", "status").stdout.count("completed") == 3)

            nodes[0].kill_glusterd()
            uploads.wait_for_more()
            nodes[0].start_glusterd()
            gateway.wait_until_online()
            kill_host(nodes[2])
            uploads.wait_for_more()
        finally:
            uploads.stop()
    assert gateway.pid() == pid
    assert clients[1].get("/bucket/slow") == large
    assert len(clients[1].listing("/bucket")) == uploads.count + 1
    for number in range(uploads.count):
        assert clients[1].get(f"/bucket/{number % 5}/{number}") == content_of(number)


@timeout(240)
def test_a_killed_gateway_comes_back_and_leaves_the_old_object_and_the_stored_parts(box):
    gateway, clients = three_gateways(box, "replica", "3")
    parts = [random.Random(number).randbytes(5 * MIB) for number in range(3)]
    clients[0].put("/bucket/a", b"old")
    upload = clients[0].create_upload("/bucket/b")
    etags = [clients[0].put_part("/bucket/b", upload, 1, parts[0])]
    unfinished = [clients[0].begin("PUT", "/bucket/a", 5 * MIB),
                  clients[0].begin("PUT", "/bucket/b", 5 * MIB, query={"uploadId": upload, "partNumber": 2})]
    for connection in unfinished:
        connection.send(os.urandom(4 * MIB))
    folder = gateway.volume.brick / "bucket"
    wait_for("a part of each upload", lambda: [path.stat().st_size > 0 for path in folder.glob(".a.*")] == [True]
             and sum(path.stat().st_size for path in folder.glob(".b.*")) > 5 * MIB)
    gateway.kill()

    assert clients[1].get("/bucket/a") == b"old" and list(clients[1].listing("/bucket")) == ["a"]
    etags.append(clients[1].put_part("/bucket/b", upload, 2, parts[1]))
    gateway.wait_until_online()
    etags.append(clients[0].put_part("/bucket/b", upload, 3, parts[2]))
    clients[2].complete_upload("/bucket/b", upload, etags)
    assert clients[0].get("/bucket/b") == b"".join(parts)
