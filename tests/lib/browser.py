# SPDX-License-Identifier: Apache-2.0
"""Somebody at a browser, Chromium: reads, types, presses."""
import shutil

from selenium import webdriver
from selenium.common.exceptions import NoSuchElementException, StaleElementReferenceException, WebDriverException
from selenium.webdriver.common.by import By

from .process import wait_for

OPTIONS = ("--headless=new", "--no-sandbox", "--disable-dev-shm-usage", "--ignore-certificate-errors", "--disable-background-networking")
ELEMENTS = "//*[self::a or self::button or self::summary]"
INPUTS = "*[self::input or self::textarea or self::select]"


class Browser:
    def __init__(self):
        options = webdriver.ChromeOptions()
        for option in OPTIONS:
            options.add_argument(option)
        options.binary_location = shutil.which("chromium")
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        self.driver = webdriver.Chrome(options, webdriver.ChromeService(shutil.which("chromedriver")))

    def close(self):
        self.driver.quit()

    def new_tab(self):
        """Which knows nothing of what was done in the one before."""
        before = self.driver.current_window_handle
        self.driver.switch_to.new_window("tab")
        new = self.driver.current_window_handle
        self.driver.switch_to.window(before)
        self.driver.close()
        self.driver.switch_to.window(new)

    def open(self, address):
        self.driver.get(address)

    def _shown(self, by, value):
        try:
            return next((one for one in self.driver.find_elements(by, value) if one.is_displayed()), None)
        except StaleElementReferenceException:
            return None  # another page came meanwhile

    def _first(self, what, by, value):
        return wait_for(what, lambda: self._shown(by, value), timeout=10)

    def text(self):
        try:
            return self.driver.find_element(By.TAG_NAME, "body").text
        except (NoSuchElementException, StaleElementReferenceException):
            return ""  # another page is on its way
        except WebDriverException as error:
            if "does not belong to the document" not in str(error):  # the same, when Chromium notices it first
                raise
            return ""

    def sees(self, text):
        wait_for(f"the page says {text!r}", lambda: text in self.text(), timeout=10)

    def press(self, text):
        """A link or a button by its name: what stands on it, or what a screen reader says of it. In a dialog, one of the dialog's."""
        named = f"{ELEMENTS}[normalize-space()='{text}' or @aria-label='{text}']"
        in_dialog = self._shown(By.XPATH, "//dialog[@open]") is not None
        self._first(f"there is {text!r} to press", By.XPATH, f"//dialog[@open]{named}" if in_dialog else named).click()

    def fill(self, **fields):
        """Inputs by their names; a choice by its text."""
        for name, text in fields.items():
            field = self._first(f"there is a field {name!r}", By.NAME, name)
            if field.tag_name != "select":
                field.clear()
            field.send_keys(text)

    def fill_labelled(self, label, text, number=0):
        """An input by its label; of the inputs of a table's rows, whose labels are all alike, one by its number."""
        path = f"//{INPUTS}[@aria-label='{label}'] | //label[b[normalize-space()='{label}'] or normalize-space()='{label}']//{INPUTS}"
        wait_for(f"there is a field {label!r}", lambda: self._type_into(path, number, text), timeout=10)

    def _type_into(self, path, number, text):
        try:
            fields = self.driver.find_elements(By.XPATH, path)
            if len(fields) > number:
                fields[number].send_keys(text)
            return len(fields) > number
        except StaleElementReferenceException:
            return False  # another page came meanwhile

    def type(self, text):
        """Where the focus is."""
        self.driver.switch_to.active_element.send_keys(text)

    def complaints(self):
        """What the browser itself had against the pages: blocked scripts, errors in them."""
        return [entry["message"] for entry in self.driver.get_log("browser") if entry["level"] == "SEVERE" and entry["source"] != "network"]
