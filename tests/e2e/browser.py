"""Headless Chromium, driven through the DevTools protocol on a pipe."""
import base64
import contextlib
import json
import os
import select
import signal
import subprocess

_FLAGS = [
    "--headless",
    "--remote-debugging-pipe",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--disable-dev-shm-usage",
    "--hide-scrollbars",
    "--no-proxy-server",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
]


class Browser:
    """One tab. `events` collects what the browser reports by itself."""

    def __init__(self, profile, timeout):
        flags = [
            *_FLAGS,
            f"--user-data-dir={profile}",
            *(["--no-sandbox"] if os.geteuid() == 0 else []),
        ]
        # Chromium reads commands from descriptor 3 and answers on 4.
        self.process = subprocess.Popen(
            [
                "sh",
                "-c",
                'exec chromium "$@" about:blank 3<&0 4>&1 </dev/null >/dev/null 2>&1',
                "sh",
                *flags,
            ],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            start_new_session=True,
            env={**os.environ, "HOME": str(profile), "TMPDIR": str(profile)},
        )
        self.timeout, self.unread, self.events, self.last_id, self.session = timeout, b"", [], 0, {}
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **target)
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.call(f"{domain}.enable")
        self.call("Page.setLifecycleEventsEnabled", enabled=True)
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)

    def close(self):
        with self.process:
            os.killpg(self.process.pid, signal.SIGKILL)

    def _receive(self):
        while b"\0" not in self.unread:
            assert select.select([self.process.stdout], [], [], self.timeout)[
                0
            ], "Chromium is silent"
            piece = os.read(self.process.stdout.fileno(), 1 << 20)
            assert piece, "Chromium has ended"
            self.unread += piece
        message, self.unread = self.unread.split(b"\0", 1)
        return json.loads(message)

    def call(self, method, **params):
        self.last_id += 1
        command = {"id": self.last_id, "method": method, "params": params, **self.session}
        self.process.stdin.write(json.dumps(command).encode() + b"\0")
        self.process.stdin.flush()
        while (message := self._receive()).get("id") != self.last_id:
            self.events.append(message)
        assert "error" not in message, f"{method}: {message}"
        return message["result"]

    def reported(self, method):
        return [event["params"] for event in self.events if event["method"] == method]

    def open(self, url):
        """Returns once the document is loaded."""
        loader = self.call("Page.navigate", url=url)["loaderId"]
        while not any(
            (e["name"], e["loaderId"]) == ("load", loader)
            for e in self.reported("Page.lifecycleEvent")
        ):
            self.events.append(self._receive())

    @contextlib.contextmanager
    def downloading(self, directory):
        """The block starts one download into the directory, and ends once that is complete.

        The file's name proves nothing, because Chromium first reserves it with an empty file.
        """
        self.call(
            "Browser.setDownloadBehavior",
            behavior="allow",
            downloadPath=str(directory),
            eventsEnabled=True,
        )

        def ended():
            reports = self.reported("Browser.downloadProgress")
            return {e["guid"]: e["state"] for e in reports if e["state"] != "inProgress"}

        earlier = ended()
        yield
        while not (states := [state for guid, state in ended().items() if guid not in earlier]):
            self.events.append(self._receive())
        assert states == ["completed"], states

    def value(self, expression):
        reply = self.call(
            "Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True
        )
        assert "exceptionDetails" not in reply, f"{expression}: {reply}"
        return reply["result"].get("value")

    def text(self, selector):
        """The text of all visible elements that match."""
        return self.value(
            f"[...document.querySelectorAll({json.dumps(selector)})]"
            ".filter(e => e.checkVisibility()).map(e => e.innerText).join('\\n')"
        )

    def press(self, key):
        code, text = {"Tab": (9, ""), "Enter": (13, "\r")}[key]
        self.call(
            "Input.dispatchKeyEvent", type="keyDown", key=key, windowsVirtualKeyCode=code, text=text
        )
        self.call("Input.dispatchKeyEvent", type="keyUp", key=key, windowsVirtualKeyCode=code)

    def tab_to(self, label):
        """Presses Tab until the focus is on a control with this in its label."""
        for _ in range(80):
            self.press("Tab")
            if label in self.value(
                "(e => e === document.body ? '' : e.ariaLabel ?? e.innerText)"
                "(document.activeElement)"
            ):
                return
        raise AssertionError(f"the keyboard does not reach {label!r}")

    def choose(self, label):
        self.tab_to(label)
        self.press("Enter")

    def click(self, selector, text="", count=1):
        """Clicks with the mouse on the first visible match that has this text."""
        x, y = self.value(
            f"(e => {{ e.scrollIntoView(); const box = e.getBoundingClientRect();"
            "  return [box.x + box.width / 2, box.y + box.height / 2]; })"
            f"([...document.querySelectorAll({json.dumps(selector)})]"
            f"  .find(e => e.checkVisibility() && e.innerText.includes({json.dumps(text)})))"
        )
        for number in range(1, count + 1):
            for kind in ("mousePressed", "mouseReleased"):
                self.call(
                    "Input.dispatchMouseEvent",
                    type=kind,
                    x=x,
                    y=y,
                    button="left",
                    clickCount=number,
                )

    def enter(self, element, value):
        """Gives the field with this id a value, with the events that typing or choosing causes."""
        self.value(
            f"(e => {{ e.focus(); e.value = {json.dumps(value)};"
            "  for (const type of ['input', 'change'])"
            "    e.dispatchEvent(new Event(type, {bubbles: true})); })"
            f"(document.getElementById('{element}'))"
        )

    def resize(self, width, height):
        self.call(
            "Emulation.setDeviceMetricsOverride",
            width=width,
            height=height,
            deviceScaleFactor=1,
            mobile=False,
        )

    def screenshot(self, file, width, scheme="light", height=None):
        """Saves the whole page, or a window of `height`. Returns how wide the content is."""
        self.call(
            "Emulation.setEmulatedMedia",
            features=[{"name": "prefers-color-scheme", "value": scheme}],
        )
        self.resize(width, 600)
        self.resize(width, height or self.value("document.documentElement.scrollHeight"))
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(base64.b64decode(self.call("Page.captureScreenshot")["data"]))
        return self.value("document.documentElement.scrollWidth")
