"""Makes pytest write the collected tests to a file, so that tests/run can prepare their dependencies."""

import json
import pathlib

import pytest


def pytest_addoption(parser):
    parser.addoption(
        "--collection-report",
        type=pathlib.Path,
        metavar="FILE",
        help="write the ids of all tests, and the markers of the selected tests, to FILE as JSON",
    )


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_collection_modifyitems(config, items):
    all_ids = [item.nodeid for item in items]
    result = yield  # The other plugins remove the tests that are not selected here.
    selected = {item.nodeid: [marker.name for marker in item.iter_markers()] for item in items}
    config.getoption("collection_report").write_text(json.dumps({"all": all_ids, "selected": selected}))
    return result
