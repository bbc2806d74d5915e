# SPDX-License-Identifier: Apache-2.0
"""Headless Chromium in front of the web UI, used as a person does: by what can be read, and by keys.

GTM_SHOTS names a folder for screenshots. With tests/run --long every look is also checked by axe-core.
"""
import contextlib
import json
import os
import pathlib
import re
import select
import shutil
import subprocess

from selenium import webdriver
from selenium.common.exceptions import StaleElementReferenceException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.keys import Keys

from harness import BUILD, DEADLINE_S, ROOT, wait_for
from lengths import LONG

AXE = ROOT / "gtm" / "ui" / "node_modules" / "axe-core" / "axe.min.js"
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--no-proxy-server",
         "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage", "--hide-scrollbars"]
LOOKS = {"light": (1440, 900, "light"), "dark": (1440, 900, "dark"), "phone": (390, 844, "light")}
# Nothing but code, and a table that says so, may be wider than the window.
TOO_WIDE = """
const scrolls = (e) => e.closest('.diff, .sr, .map, .fit, thead, .scroll[tabindex]');
return [...document.querySelectorAll('body *')]
  .filter((e) => e.getBoundingClientRect().right > document.documentElement.clientWidth + 1 && !scrolls(e))
  .map((e) => e.tagName + '.' + e.className + ' ' + e.textContent.slice(0, 40)).slice(0, 3);
"""
# The driver needs a large script for the visible text of each element, so it is only asked about these.
CONTAINING = r"return [...document.querySelectorAll(arguments[0])].filter((e) => e.innerText?.replace(/\s+/g, ' ').includes(arguments[1]) ?? true)"


def plain(text):
    return re.sub(r"\s+", " ", text).strip()


class Browser:
    def __init__(self, hosts=None):
        """hosts: the only names that it resolves, each with its loopback address."""
        rules = [*(f"MAP {name} {at}" for name, at in (hosts or {}).items()), "MAP * ~NOTFOUND", "EXCLUDE 127.*"]
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium") or "chromium"
        for flag in FLAGS + ["--host-resolver-rules=" + ", ".join(rules)] + (["--no-sandbox"] if os.geteuid() == 0 else []):
            options.add_argument(flag)
        options.accept_insecure_certs = True  # each test has a CA of its own
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        self.driver = webdriver.Chrome(service=Service(shutil.which("chromedriver") or "chromedriver"), options=options)
        self.driver.set_script_timeout(120)
        self.dress("light")

    def run(self, script, *args):
        return self.driver.execute_script(script, *args)

    def cdp(self, command, **args):
        return self.driver.execute_cdp_cmd(command, args)

    def dress(self, look, height=None):
        width, usual, scheme = LOOKS[look]
        self.cdp("Emulation.setDeviceMetricsOverride", width=width, height=height or usual, deviceScaleFactor=1, mobile=False)
        self.cdp("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        self.driver.execute_async_script("requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(arguments[0])))")

    def open(self, link):
        self.driver.get("about:blank")
        self.driver.get(link)

    def go(self, address):
        self.run("location.hash = arguments[0]", address)

    # --- reading

    def texts(self, css):
        return [plain(text) for text in self.run("return [...document.querySelectorAll(arguments[0])].map((e) => e.innerText ?? '')", css)]

    def text(self, css="body"):
        return " | ".join(self.texts(css))

    def sees(self, pattern, css="main", deadline_s=DEADLINE_S):
        return wait_for(lambda: re.search(pattern, self.text(css)), f"{css} says {pattern}", deadline_s, 0.05,
                        shown=lambda: f"it says: {self.text(css)[:1000]}\nthe page: {self.text()[:3000]}")

    def heading(self, pattern, deadline_s=DEADLINE_S):
        return self.sees(f"^(?:{pattern})$", "h1", deadline_s)

    def loaded(self):
        wait_for(lambda: self.texts("h1") and not self.texts(".skeleton"), "all parts have come", every_s=0.05)

    def complaints(self):
        """What the browser has logged since the last call: errors of scripts, and what the CSP refused. Not failed requests."""
        return [entry["message"] for entry in self.driver.get_log("browser")
                if entry["level"] in ("SEVERE", "WARNING") and entry["source"] != "network"]

    def asked(self):
        return self.run("return performance.getEntriesByType('resource').map((e) => e.name)")

    # --- doing

    def click(self, text, css="button, a, summary"):
        def done():
            with contextlib.suppress(StaleElementReferenceException):
                for element in self.run(CONTAINING, css, text):
                    if plain(element.text).startswith(text) and element.is_enabled():
                        element.click()
                        return True
            return False
        wait_for(done, f"something to click that says {text}", every_s=0.1)

    def press(self, *keys):
        ActionChains(self.driver).send_keys(*keys).perform()

    def focused(self):
        return plain(self.run("const e = document.activeElement; return (e.labels?.[0] ?? e).innerText"))

    def tab_to(self, text):
        passed = []
        for _ in range(80):
            self.press(Keys.TAB)
            passed.append(self.focused())
            if passed[-1].startswith(text):
                assert self.run("return getComputedStyle(document.activeElement).outlineStyle") != "none", "the focus is seen"
                return
        raise AssertionError(f"Tab does not lead to {text}: {passed}")

    def fill(self, label, text):
        field = wait_for(lambda: self.run("return [...document.querySelectorAll('input')].find((e) => "
                                          "e.labels[0].innerText.startsWith(arguments[0]))", label), f"a field {label}")
        field.send_keys(Keys.CONTROL + "a" + Keys.NULL, text)

    def confirm(self, button, reason, word):
        self.fill("Reason", reason)
        self.fill("To confirm", word)
        self.click(button, "form button")

    # --- judging

    def findings(self):
        self.run(AXE.read_text())  # the driver is past the page's CSP
        found = self.driver.execute_async_script("axe.run({preload: false, runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', "
                                                 "'wcag22aa', 'best-practice']}).then((r) => arguments[0](r.violations))")
        return [f"{one['id']}: {node['html'][:200]}: {node['failureSummary']}" for one in found for node in one["nodes"][:3]]

    def look(self, name, looks=tuple(LOOKS)):
        """The view as it stands fits its window in each look, has one heading, and the browser has nothing to complain of."""
        self.loaded()
        for look in looks:
            self.dress(look)
            if os.environ.get("GTM_SHOTS"):
                self.dress(look, self.run("return document.documentElement.scrollHeight"))
                self.driver.save_screenshot(str(pathlib.Path(os.environ["GTM_SHOTS"], f"{name}-{look}.png")))
                self.dress(look)
            ground = self.run("return getComputedStyle(document.body).backgroundColor")
            assert ground == ("rgb(15, 19, 23)" if look == "dark" else "rgb(255, 255, 255)"), (name, look)
            assert self.run(TOO_WIDE) == [], (name, look)
            assert len(self.texts("h1")) == 1 and not re.search(r"\b(undefined|null|NaN|Infinity)\b|could not be drawn", self.text()), self.text()
            assert not LONG or self.findings() == [], (name, look, self.findings())
        self.dress("light")
        assert self.complaints() == []


@contextlib.contextmanager
def chromium(hosts=None):
    browser = Browser(hosts)
    try:
        yield browser
    finally:
        browser.driver.quit()


@contextlib.contextmanager
def gtmctl_ui(*where, env=None):
    """The link of a `gtmctl ui`."""
    with subprocess.Popen([BUILD / "bin" / "gtmctl", *map(str, where), "ui", "-o", "json"], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, env=env) as process:
        try:
            assert select.select([process.stdout], [], [], DEADLINE_S)[0], "gtmctl ui gives a link"
            yield json.loads(process.stdout.readline())["url"]
        finally:
            process.terminate()


@contextlib.contextmanager
def opened(page, node, view="capacity"):
    with gtmctl_ui("--socket", node.socket) as link:
        page.open(link)
        page.sees("live, ", "#bar")
        page.go(f"#/{view}")
        yield
