"""Restarts, suspends and kills the clients of mounts.

A process that starts while the test has files open closes its copies of them, and so waits for the mount's client. An
`Operator` therefore runs this file as a program, from before the first open, and does such work for the test.
"""

import json
import os
import select
import signal
import socket
import subprocess
import sys

if __name__ != "__main__":
    from lib.mount import Mount
    from lib.shell import is_alive, wait_for

# The options of glusterfs for the two ways in which the kernel can treat the requests of a crashed client.
KERNEL_MODES = {"resend": (), "abort": ("--fuse-resend=off",)}


def mount_with(volume, *words, node=None, launcher=()):
    """Mounts the volume with options of glusterfs itself."""
    node = node or volume.node
    point = node.sandbox.new_mount_point()
    node.run([*launcher, node.product.program("glusterfs"), "-s", volume.node.address, "--volfile-id", volume.name,
              *words, point])
    mount = Mount(node, point)
    node.sandbox.mounts.append(mount)
    return mount


def try_restart(mount):
    return mount.node.run([mount.node.product.program("glusterfs"), "--restart", mount.path], check=False)


def restart(mount):
    """Restarts the client, and waits for the end of the old one."""
    old = mount.client_pid()
    done = try_restart(mount)
    assert done.returncode == 0, done.stderr
    assert mount.client_pid() != old
    wait_for("the end of the old client", lambda: not is_alive(old))


def recorded_pid(mount):
    return int((mount.state_directory() / "pid").read_text())


def crash(mount):
    """Kills the client of a supervised mount, and waits until the next one is held."""
    old, resumed = recorded_pid(mount), mount.log().count("has resumed")
    os.kill(old, signal.SIGKILL)
    wait_for("the next client", lambda: mount.log().count("has resumed") > resumed, timeout_s=60)


class Operator:
    """Calls the methods of `_Agent` in a process on the mount's node."""

    def __init__(self, mount):
        words = [sys.executable, __file__, mount.node.product.program("glusterfs"), mount.mount_id()]
        self._process = mount.node.start(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __getattr__(self, method):
        def call(*arguments):
            print(json.dumps([method, *arguments]), file=self._process.stdin, flush=True)
            return json.loads(self._process.stdout.readline())

        return call


class _Agent:
    """Speaks the protocol of the control socket. Each method returns "ok" or the text of an error."""

    def __init__(self, program, mount_id):
        self.program, self.mount_id = program, mount_id
        self.path = f"/run/gluster/mounts/{mount_id}/socket"
        self.holding = self.device = None

    @staticmethod
    def _connect(path):
        connection = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        connection.connect(path)
        return connection

    def _receive_device(self):
        """Returns the client's next message to its holder, which is empty at its end."""
        message, descriptors, _, _ = socket.recv_fds(self.holding, 65536, 4)
        for descriptor in descriptors:
            if self.device is not None:
                os.close(self.device)
            self.device = descriptor
        return message.decode()

    def hold(self):
        self.holding = self._connect(self.path)
        self.holding.send(b"hold\n")
        answer = self._receive_device()
        return "ok" if answer == "device\n" else answer

    def ask(self, verb):
        with self._connect(self.path) as connection:
            connection.send(verb.encode() + b"\n")
            return connection.recv(65536).decode().strip()

    def await_end(self):
        while self._receive_device():
            pass
        return "ok"

    def run(self, *words, **options):
        done = subprocess.run(words, capture_output=True, text=True, **options)
        return "ok" if done.returncode == 0 else done.stderr

    def try_resume(self):
        return self.run(self.program, "--resume", self.mount_id, f"--device-fd={self.device}", pass_fds=[self.device])

    def resume(self):
        self.await_end()
        outcome = self.try_resume()
        return self.hold() if outcome == "ok" else outcome

    def restart_and_kill(self, fatal):
        """Stands between the two clients, and kills the new one in place of passing on message number `fatal`."""
        os.rename(self.path, self.path + ".real")
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
            listener.bind(self.path)
            listener.listen()
            successor = subprocess.Popen([self.program, "--no-daemon", "--restart", self.mount_id])
            new, _ = listener.accept()
        os.rename(self.path + ".real", self.path)
        with new, self._connect(self.path) as old:
            for number in range(fatal + 1):
                (source, *_), _, _ = select.select([old, new], [], [])
                message, descriptors, _, _ = socket.recv_fds(source, 65536, 4)
                if number < fatal:
                    socket.send_fds(new if source is old else old, [message], descriptors)
                for descriptor in descriptors:
                    os.close(descriptor)
            successor.kill()
            successor.wait()
        return message.decode().split("\n")[0]


def _serve():
    agent = _Agent(*sys.argv[1:])
    for line in sys.stdin:
        method, *arguments = json.loads(line)
        print(json.dumps(getattr(agent, method)(*arguments)), flush=True)


if __name__ == "__main__":
    _serve()
