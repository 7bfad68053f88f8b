"""Makes pytest report the elapsed time and the processor time of each test and module. pytest.ini loads it.

With --times, the summary has a table of all tests and one of all modules. A test is charged for the fixtures
that it starts, and for all processes that pytest has started. The time of a process that ends as an orphan is
lost, so the test that stops a Kubernetes lab is charged too little.

The long suites use this option, so it also prints each failure at once instead of only in the summary.
"""

import collections
import os
import pathlib

import pytest

_CHARGED = pytest.StashKey[float]()


def pytest_addoption(parser):
    parser.addoption("--times", action="store_true", help="print how long each test and module has taken")


class _EarlyFailures:
    def __init__(self, config):
        self._config = config

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_logreport(self, report):
        if report.failed:
            terminal = self._config.pluginmanager.get_plugin("terminalreporter")
            terminal.write_sep("_", f"{report.nodeid} failed after {report.duration:.0f} s")
            terminal.write_line(report.longreprtext)
            terminal.flush()


def pytest_configure(config):
    if config.getoption("times") and not hasattr(config, "workerinput"):
        config.pluginmanager.register(_EarlyFailures(config))


def _processor_seconds():
    """Returns the processor time of this process and of its living and former descendants."""
    ticks, children = {}, collections.defaultdict(list)
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            fields = pathlib.Path("/proc", pid, "stat").read_bytes().rpartition(b")")[2].split()
        except OSError:
            continue  # The process has ended.
        ticks[int(pid)] = sum(map(int, fields[11:15]))
        children[int(fields[1])].append(int(pid))
    family = [os.getpid()]
    for pid in family:
        family += children[pid]
    return sum(ticks[pid] for pid in family) / os.sysconf("SC_CLK_TCK")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item):
    if item.config.getoption("times"):
        item.stash[_CHARGED] = _processor_seconds()
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    report = yield
    if call.when == "teardown" and _CHARGED in item.stash:
        # The workers pass this attribute on.
        report.processor_s = max(0, _processor_seconds() - item.stash[_CHARGED])
    return report


def pytest_terminal_summary(terminalreporter, config):
    if not config.getoption("times"):
        return
    reports = [r for rs in terminalreporter.stats.values() for r in rs if isinstance(r, pytest.TestReport)]
    for title, name_of in (("test", str), ("module", lambda test_id: test_id.partition("::")[0])):
        elapsed, processor = collections.Counter(), collections.Counter()
        for report in reports:
            elapsed[name_of(report.nodeid)] += report.duration
            processor[name_of(report.nodeid)] += getattr(report, "processor_s", 0)
        terminalreporter.section(f"elapsed seconds and processor seconds of each {title}")
        for name, seconds in elapsed.most_common():
            terminalreporter.line(f"{seconds:7.1f} {processor[name]:7.1f}  {name}")
