"""Drives one tab of headless Chromium through the DevTools protocol."""

import base64
import fcntl
import json
import os
import select
import subprocess
import tempfile
import time

from . import packages
from .process import PATIENCE, Failure, die_with_parent

TIMEOUT_S = 90 * PATIENCE


class Browser:
    """Runs Chromium while the context is entered. It is not thread-safe.

    `errors` collects the errors and warnings of the console, and `requests` the addresses that the tab has
    requested. The protocol runs over pipes, so other users cannot control the browser or see its tab.
    """

    def __init__(self, width=1280, height=800, scale=1):
        self.errors, self.requests = [], []
        self._size = {"width": width, "height": height, "deviceScaleFactor": scale, "mobile": False}
        self._received, self._calls, self._session = b"", 0, None

    def __enter__(self):
        chromium = packages.command("chromium", "chromium")
        self._profile = tempfile.TemporaryDirectory(prefix="dohle-browser-", ignore_cleanup_errors=True)
        commands, self._commands = os.pipe()
        self._replies, replies = os.pipe()

        def attach_pipes():
            die_with_parent()
            # Chromium expects the descriptors 3 and 4, which the pipes may already occupy.
            for target, end in enumerate([fcntl.fcntl(e, fcntl.F_DUPFD, 10) for e in (commands, replies)], 3):
                os.dup2(end, target)

        # The sandbox does not work for root or in a container.
        flags = ["--headless", "--no-sandbox", "--disable-gpu", "--hide-scrollbars", "--no-proxy-server"]
        flags += ["--font-render-hinting=none", "--disable-lcd-text", "--disable-background-networking"]
        self._process = subprocess.Popen(
            [chromium, *flags, "--remote-debugging-pipe", f"--user-data-dir={self._profile.name}"],
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            close_fds=False,
            preexec_fn=attach_pipes,
        )
        os.close(commands)
        os.close(replies)
        target = self._call("Target.createTarget", url="about:blank")["targetId"]
        self._session = self._call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Log", "Network", "Runtime"):
            self._call(f"{domain}.enable")
        self._call("Emulation.setDeviceMetricsOverride", **self._size)
        return self

    def __exit__(self, *_):
        self._process.terminate()
        self._process.wait()
        os.close(self._commands)
        os.close(self._replies)
        self._profile.cleanup()

    def open(self, url):
        self._call("Page.navigate", url=url)

    def set_scheme(self, scheme):
        """Selects the colour scheme "light" or "dark"."""
        self._call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def evaluate(self, expression):
        """Returns the value of a JavaScript expression. It waits for a promise."""
        result = self._call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in result:
            raise Failure(f"{expression} failed: {result['exceptionDetails']}")
        return result["result"].get("value")

    def text(self, selector):
        """Returns the visible text of the first element that matches, or an empty string."""
        return self.evaluate(f"document.querySelector({json.dumps(selector)})?.innerText ?? ''")

    def count(self, selector):
        return self.evaluate(f"document.querySelectorAll({json.dumps(selector)}).length")

    def click(self, selector, text=""):
        """Clicks the first element that matches and contains `text`."""
        matches = f"[...document.querySelectorAll({json.dumps(selector)})]"
        self.evaluate(f"{matches}.find((e) => e.textContent.includes({json.dumps(text)})).click()")

    def type(self, selector, text):
        """Types `text` into the first element that matches."""
        self.evaluate(f"document.querySelector({json.dumps(selector)}).focus()")
        self._call("Input.insertText", text=text)

    def wait_for_text(self, selector, text):
        """Waits until the first element that matches shows `text`."""
        deadline = time.monotonic() + TIMEOUT_S
        while text not in self.text(selector):
            if time.monotonic() > deadline:
                raise Failure(f"{selector} does not show {text!r}:\n{self.text('body')}\n{self.errors}")
            self.evaluate("new Promise((resolve) => setTimeout(resolve, 200))")

    def screenshot(self):
        """Returns a PNG file of the whole page."""
        height = self.evaluate("document.documentElement.scrollHeight")
        self._call("Emulation.setDeviceMetricsOverride", **self._size | {"height": height})
        return base64.b64decode(self._call("Page.captureScreenshot")["data"])

    def _call(self, method, **parameters):
        self._calls += 1
        call = {"id": self._calls, "method": method, "params": parameters}
        if self._session:
            call["sessionId"] = self._session
        os.write(self._commands, json.dumps(call).encode() + b"\0")
        while (message := self._next_message()).get("id") != self._calls:
            self._notice(message.get("method"), message.get("params"))
        if "error" in message:
            raise Failure(f"Chromium refused {method}: {message['error']}")
        return message["result"]

    def _next_message(self):
        while b"\0" not in self._received:
            ready, _, _ = select.select([self._replies], [], [], TIMEOUT_S)
            data = ready and os.read(self._replies, 1 << 20)
            if not data:
                raise Failure("Chromium has stopped responding")
            self._received += data
        message, _, self._received = self._received.partition(b"\0")
        return json.loads(message)

    def _notice(self, event, details):
        if event == "Network.requestWillBeSent":
            self.requests.append(details["request"]["url"])
        elif event == "Log.entryAdded" and details["entry"]["level"] in ("error", "warning"):
            self.errors.append(details["entry"]["text"])
        elif event in ("Runtime.exceptionThrown", "Runtime.consoleAPICalled"):
            self.errors.append(json.dumps(details))
