# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the documentation site in headless Chromium."""

import functools
import shutil
import threading
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

import pytest
from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.support.wait import WebDriverWait

DEADLINE_S = 120

FIRST_RESULTS = {
    "split-brain": "guarantees.html",
    "network partition": "guarantees.html",
    "replication lag": "concepts.html",
    "full sync": "concepts.html",
    "rolling restart": "runbooks/operations.html",
    "downtime": "guarantees.html",
    "runbooks": "index.html",
    "RPO": "guarantees.html",
    "STONITH": "setup.html",
    "virtual IP": "setup.html",
    "Sidekiq": "clients.html",
    "maintenance mode": "runbooks/operations.html",
    "reboot": "runbooks/operations.html",
    "FLUSHALL": "runbooks/recovery.html",
    "troubleshooting": "troubleshooting.html",
}


@pytest.fixture(scope="module")
def base_url(site):
    handler = functools.partial(SimpleHTTPRequestHandler, directory=site)
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/"
        server.shutdown()


@pytest.fixture(scope="module")
def browser():
    options = webdriver.ChromeOptions()
    # Chromium's sandbox does not work for root. The resolver rule keeps the browser off the network.
    for argument in (
        "--headless",
        "--no-sandbox",
        "--disable-dev-shm-usage",
        "--window-size=1400,1000",
        "--no-proxy-server",
        "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    ):
        options.add_argument(argument)
    with webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options) as driver:
        driver.set_page_load_timeout(DEADLINE_S)
        yield driver


@pytest.mark.parametrize("query, page", FIRST_RESULTS.items())
def test_search_finds_the_right_page_first(browser, base_url, query, page):
    # Passing the query in the URL avoids the intermediate results that typing would produce.
    browser.get(f"{base_url}index.html?q={query}")
    link = WebDriverWait(browser, DEADLINE_S).until(
        lambda _: browser.find_element(By.CSS_SELECTOR, ".md-search-result__link")
    )
    assert urlsplit(link.get_attribute("href")).path == f"/{page}"


@pytest.mark.parametrize("page", ["index.html", "concepts.html", "dev/bench.html"])
def test_diagrams_load_and_nothing_comes_from_the_network(browser, base_url, page):
    browser.get(base_url + page)
    widths = [image.get_property("naturalWidth") for image in browser.find_elements(By.CSS_SELECTOR, "article img")]
    assert widths and all(widths)
    requests = browser.execute_script("return performance.getEntriesByType('resource').map(entry => entry.name)")
    assert [url for url in requests if not url.startswith(base_url)] == []
