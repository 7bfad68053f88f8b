"""Opens the links that a program has printed, as a person would."""

import re
import urllib.request

from .packages import ROOT
from .process import Failure
from .scenario import check

# A terminal does not count the punctuation of the sentence as a part of the link.
_URL = re.compile(r"https?://[^\s\x1b]*[^\s\x1b.,;:)]")
_PAGE = re.compile(r"(?<![\w/.])docs/[\w/-]+\.md")


def open_links(output):
    """Checks that `output` has a URL, that each URL gives a page, and that each named guide exists.

    Returns the URLs.
    """
    urls = sorted(set(_URL.findall(output)))
    check(urls, f"The output has no link:\n{output}")
    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for url in urls:
        try:
            with browser.open(url, timeout=30) as response:
                check(response.read(), f"The page at {url} is empty.")
        except OSError as error:
            raise Failure(f"The link {url} does not open: {error}") from None
    for page in _PAGE.findall(output):
        check((ROOT / page).is_file(), f"The output names {page}, which does not exist.")
    return urls
