"""The console of a pool, and a client of its API.

    console = Console.enabled(nodes)
    console.get("health")
    console.act("heal", volume="vol")
"""

import http.client
import json
import ssl
from dataclasses import dataclass

from lib.shell import wait_for

PORT = 9714


@dataclass
class Reply:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def json(self):
        return json.loads(self.body)


class Console:
    """`tokens` has the first token of each role. The default for a `node` is the first."""

    def __init__(self, nodes, tokens):
        self.nodes, self.tokens, self.port = nodes, tokens, PORT

    @classmethod
    def enabled(cls, nodes):
        shown = json.loads(nodes[0].gluster("console", "enable", "--json").stdout)["console"]
        console = cls(nodes, {token["role"]: token["secret"] for token in shown["token"]})
        console.wait_until_online()
        return console

    def status(self):
        return json.loads(self.nodes[0].gluster("console", "status", "--json").stdout)["console"]

    def wait_until_online(self):
        wait_for("all consoles", lambda: not any(row["failure"] for row in self.status()["node"]), poll_s=0.3)

    def connect(self, node=None):
        """The connection verifies the node's certificate, including its address."""
        node = node or self.nodes[0]
        context = ssl.create_default_context(cafile=node.state / "console.pem")
        return http.client.HTTPSConnection(node.address, self.port, timeout=100, context=context)

    def request(self, method, path, body=None, token=None, headers=None, node=None):
        connection = self.connect(node)
        try:
            authorization = {"Authorization": f"Bearer {token}"} if token else {}
            connection.request(method, path, body, authorization | (headers or {}))
            response = connection.getresponse()
            return Reply(response.status, response.headers, response.read())
        finally:
            connection.close()

    def get(self, resource, node=None):
        reply = self.request("GET", f"/api/{resource}", token=self.tokens["read-only"], node=node)
        assert reply.status == 200, reply
        return reply.json()

    def act(self, action, status=200, role="operator", via=None, **members):
        """Returns the body of the reply, which must have this status."""
        reply = self.request("POST", f"/api/actions/{action}", json.dumps(members), self.tokens[role],
                             {"Content-Type": "application/json"}, via)
        assert reply.status == status, reply
        return reply.json()

    def log_in(self, page, role="operator", fragment="", host=None):
        """Opens the console in a Browser, and fills in the login form."""
        page.call("Security.setIgnoreCertificateErrors", ignore=True)
        page.open(f"https://{host or self.nodes[0].address}:{self.port}/{fragment}")
        page.fill("[name=token]", self.tokens[role])
        page.click("form button")
        wait_for("the first report", lambda: page.text("#verdict"), timeout_s=60, poll_s=0.2)
