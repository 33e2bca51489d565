"""Headless Chromium inside a node, driven over the DevTools protocol on a pair of pipes."""

import base64
import json
import os
import subprocess

from lib.shell import wait_for

_FLAGS = [
    "--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
    "--disable-component-update", "--disable-sync", "--remote-debugging-pipe", "--window-size=1440,1000",
    "--hide-scrollbars",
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
                if "target navigated" in message.get("error", {}).get("message", ""):
                    raise OSError(message)  # wait_for asks the next page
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

    def resize(self, width, height):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def click(self, selector):
        """Waits until the element is visible and not covered, and clicks it with the mouse.

        A click that misses, because the page has just moved the element, has no effect and is repeated.
        """
        place = f"""(() => {{
            const target = document.querySelector({json.dumps(selector)});
            if (!target) return null;
            target.scrollIntoView({{block: 'center'}});
            const box = target.getClientRects()[0];
            const [x, y] = box ? [box.x + box.width / 2, box.y + box.height / 2] : [-1, -1];
            window.hasMissed = false;
            window.guard ?? addEventListener('click', (event) => window.guard(event), true);
            window.guard = (event) => {{
              window.hasMissed = !event.target.closest({json.dumps(selector)});
              if (window.hasMissed) event.preventDefault(), event.stopPropagation();
            }};
            return target.contains(document.elementFromPoint(x, y)) ? {{x, y}} : null;
        }})()"""

        def hits():
            if not (point := self.evaluate(place)):
                return False
            for kind in ("mousePressed", "mouseReleased"):
                self.call("Input.dispatchMouseEvent", type=kind, button="left", clickCount=1, **point)
            return not self.evaluate("window.hasMissed")
        wait_for(f"a click on {selector}", hits, timeout_s=60, poll_s=0.2)

    def fill(self, selector, text):
        """Types over the content of an input field."""
        self.click(selector)
        self.evaluate(f"document.querySelector({json.dumps(selector)}).select()")
        self.call("Input.insertText", text=text)

    def screenshot(self, name, is_whole=False):
        """Saves the window, or the whole page, as NAME.png in the directory $ASHLAR_SCREENSHOTS, if that is set."""
        if folder := os.environ.get("ASHLAR_SCREENSHOTS"):
            size = self.call("Page.getLayoutMetrics")["cssContentSize"]
            area = {"captureBeyondViewport": True, "clip": size | {"scale": 1}} if is_whole else {}
            with open(f"{folder}/{name}.png", "wb") as file:
                file.write(base64.b64decode(self.call("Page.captureScreenshot", **area)["data"]))
