# SPDX-License-Identifier: Apache-2.0
"""Somebody at a browser, Chromium: reads, types, presses."""
import contextlib
import os
import shutil
import signal

from selenium import webdriver
from selenium.common.exceptions import (
    ElementClickInterceptedException,
    JavascriptException,
    StaleElementReferenceException,
    TimeoutException,
)

from .process import WaitTimeout, wait_for
from .settings import HANG_S

OPTIONS = ("--headless=new", "--no-sandbox", "--disable-dev-shm-usage", "--ignore-certificate-errors", "--disable-background-networking",
           # Less work for the CPU: no graphics card is emulated, nothing is animated, and no process is started in advance.
           "--disable-gpu", "--force-prefers-reduced-motion", "--disable-extensions", "--disable-component-extensions-with-background-pages",
           "--disable-features=SpareRendererForSitePerProcess,WebUIOmniboxPopup,WebUIOmniboxAimPopup,InitialWebUI,AutofillServerCommunication,OptimizationHints")
ELEMENTS = ".//*[self::a or self::button or self::summary]"
INPUTS = "*[self::input or self::textarea or self::select]"
# Each command to the driver takes several messages to the browser, so as much as possible is done in one script.
POLL = """const given = [...arguments], done = given.pop(), until = Date.now() + 2000;
function check() { CHECK }
(function poll() {
  const found = check(...given);
  if (found || Date.now() > until) done(found);
  else setTimeout(poll, 25);
})();"""
FIND = """const [path, number] = arguments;
const dialog = document.querySelector("dialog[open]");
if (document.querySelector(dialog ? "main[aria-busy]" : "[aria-busy]")) return null; // what is shown is about to move, or to be replaced
const found = document.evaluate(path, dialog ?? document, null, XPathResult.ORDERED_NODE_SNAPSHOT_TYPE);
return Array.from({length: found.snapshotLength}, (_, n) => found.snapshotItem(n)).filter(one => number !== null || one.checkVisibility())[number ?? 0];"""
TEXT = "document.body?.innerText.replaceAll('\\t', ' ')"
PREPARE = """const [field, text] = arguments;
field.focus();
if (field.type === "select-one") { // typing into one would depend on the time between the keys
  field.value = [...field.options].find(option => option.text.startsWith(text)).value;
  for (const type of ["input", "change"]) field.dispatchEvent(new Event(type, {bubbles: true}));
} else if (field.type === "file") field.value = "";
else field.select();
return field.type;"""


class Browser:
    def __init__(self, *more_options):
        options = webdriver.ChromeOptions()
        for option in OPTIONS + more_options:
            options.add_argument(option)
        options.binary_location = shutil.which("chromium-headless-shell") or shutil.which("chromium")  # the same engine, with less CPU time
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        self.driver = webdriver.Chrome(options, webdriver.ChromeService(shutil.which("chromedriver"), popen_kw={"process_group": 0}))

    def close(self):
        """Debian starts the browser from a shell script, and the driver kills only that."""
        group = self.driver.service.process.pid
        self.driver.quit()
        with contextlib.suppress(ProcessLookupError):
            os.killpg(group, signal.SIGKILL)

    def new_tab(self):
        """Which knows nothing of what was done in the one before."""
        before = self.driver.current_window_handle
        self.driver.execute_script("if (location.protocol.startsWith('http')) localStorage.clear()")
        self.driver.switch_to.new_window("tab")
        new = self.driver.current_window_handle
        self.driver.switch_to.window(before)
        self.driver.close()
        self.driver.switch_to.window(new)

    def open(self, address):
        self.driver.get(address)

    def _poll(self, check, *arguments):
        """What a script returns, which the page runs again for a while until that is something."""
        try:
            return self.driver.execute_async_script(POLL.replace("CHECK", check), *arguments)
        except TimeoutException:
            return None  # another page is on its way
        except JavascriptException as error:
            if "unloaded" not in str(error):  # the same
                raise
            return None

    def _act(self, what, path, action, number=None):
        """On the first element at an XPath that is shown, or the one of that number. An open dialog covers everything else."""
        def attempt():
            try:
                element = self._poll(FIND, path, number)
                if element:
                    action(element)
                return element is not None
            except (StaleElementReferenceException, ElementClickInterceptedException):
                return False  # replaced or moved meanwhile
        self._wait(what, attempt)

    def _wait(self, what, check):
        """A timeout says what the page shows instead."""
        try:
            wait_for(what, check, timeout=HANG_S)
        except WaitTimeout as error:
            raise WaitTimeout(f"{error}, but:\n{self.text()[-1500:]}") from None

    def text(self):
        return self._poll(f"return {TEXT}") or ""

    def sees(self, text):
        self._wait(f"the page says {text!r}", lambda: self._poll(f"return {TEXT}?.includes(arguments[0])", text))

    def waits(self):
        """Until no page is loading and no button is at work."""
        wait_for("the page is at rest", lambda: self._poll("return !document.querySelector('[aria-busy]')"), timeout=HANG_S)

    def settles(self) -> None:
        """The same, or until a dialog waits for an answer."""
        wait_for("the page is at rest, or asks", lambda: self._poll("return !document.querySelector('[aria-busy]') || !!document.querySelector('dialog[open]')"), timeout=HANG_S)

    def errors_of_buttons(self) -> list[str]:
        return self.driver.execute_script("return [...document.querySelectorAll('.said :is(.bad, .conflict)')].map(one => one.innerText)")

    def press(self, text):
        """A link or a button by its name: what stands on it, or what a screen reader says of it. In a dialog, one of the dialog's."""
        self._act(f"there is {text!r} to press", f"{ELEMENTS}[normalize-space()='{text}' or @aria-label='{text}']", lambda element: element.click())

    def unfold(self, title: str) -> None:
        """Opens a fold of a generated form, whose title ends in the number of its fields."""
        self._act(f"there is a fold {title!r}", f".//summary[starts-with(., '{title} (')]", lambda summary: summary.click())

    def confirm(self, verb, question):
        """Answers a dialog that asks this."""
        self._act(f"a dialog asks {question!r}", f"self::dialog[contains(., '{question}')]//button[normalize-space()='{verb}']", lambda yes: yes.click())

    def _replace(self, field, text):
        kind = self.driver.execute_script(PREPARE, field, text)
        if kind == "file":
            field.send_keys(text)
        elif kind != "select-one":
            self.driver.execute_cdp_cmd("Input.insertText", {"text": text})  # as if pasted

    def fill(self, **fields):
        """Inputs by their names; a choice by its text."""
        for name, text in fields.items():
            self._act(f"there is a field {name!r}", f".//*[@name='{name}']", lambda field, text=text: self._replace(field, text))

    def fill_labelled(self, label, text, number=0):
        """Types on in an input by its label; of the inputs of a table's rows, whose labels are all alike, one by its number."""
        path = f".//{INPUTS}[@aria-label='{label}'] | .//label[b[normalize-space()='{label}'] or normalize-space()='{label}']//{INPUTS}"
        self._act(f"there is a field {label!r}", path, lambda field: field.send_keys(text), number)

    def type(self, text):
        """Where the focus is."""
        self.driver.switch_to.active_element.send_keys(text)

    def type_in_dialog(self, text: str) -> None:
        """Waits for the dialog, which may open only after a request."""
        self._wait("a dialog's input has the focus", lambda: self._poll("return document.activeElement.matches('dialog[open] input')"))
        self.type(text)

    def complaints(self):
        """What the browser itself had against the pages: blocked scripts, errors in them."""
        return [entry["message"] for entry in self.driver.get_log("browser") if entry["level"] == "SEVERE" and entry["source"] != "network"]
