"""Headless Chromium inside a node, driven over the DevTools protocol on a pair of pipes."""

import base64
import json
import os
import subprocess

_FLAGS = [
    "--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
    "--disable-component-update", "--disable-sync", "--remote-debugging-pipe", "--window-size=1440,1000",
]


class Browser:
    """One tab. Use it in a `with` statement."""

    def __init__(self, node):
        flags = [*_FLAGS, f"--user-data-dir={node.sandbox.local('chromium')}"]
        if os.geteuid() == 0:
            flags.append("--no-sandbox")  # Chromium does not start as root without it
        # Chromium reads commands from descriptor 3 and replies on descriptor 4.
        argv = ["sh", "-c", 'exec chromium "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1', "sh", *flags]
        self._process = node.start(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._received, self._calls, self._session = b"", 0, {}
        target = self.call("Target.createTarget", url="about:blank")
        self._session = self.call("Target.attachToTarget", flatten=True, **target)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._process.terminate()
        self._process.communicate()

    def call(self, method, **params):
        self._calls += 1
        request = {"id": self._calls, "method": method, "params": params, **self._session}
        self._process.stdin.write(json.dumps(request).encode() + b"\0")
        self._process.stdin.flush()
        while True:
            while b"\0" not in self._received:
                piece = self._process.stdout.read1()
                assert piece, "Chromium has ended"
                self._received += piece
            text, _, self._received = self._received.partition(b"\0")
            message = json.loads(text)
            if message.get("id") == self._calls:
                assert "error" not in message, message
                return message["result"]

    def open(self, url):
        assert "errorText" not in self.call("Page.navigate", url=url)

    def evaluate(self, expression):
        result = self.call("Runtime.evaluate", expression=expression, returnByValue=True)
        assert "exceptionDetails" not in result, result
        return result["result"].get("value")

    def text(self, selector):
        return self.evaluate(f"document.querySelector({json.dumps(selector)})?.textContent ?? ''")

    def count(self, selector):
        return self.evaluate(f"document.querySelectorAll({json.dumps(selector)}).length")

    def screenshot(self, name):
        """Saves the window as NAME.png in the directory $ASHLAR_SCREENSHOTS, if that is set."""
        if folder := os.environ.get("ASHLAR_SCREENSHOTS"):
            with open(f"{folder}/{name}.png", "wb") as file:
                file.write(base64.b64decode(self.call("Page.captureScreenshot")["data"]))
