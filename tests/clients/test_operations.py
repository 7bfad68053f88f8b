"""Runs all libraries through each operation, and compares the cells with their expectations."""

import contextlib

import pytest

from clients import checker, expectations, libraries, operations, table
from clients.trial import Trial
from harness.cluster import APACHE
from harness.process import PATIENCE
from harness.scenario import check


@pytest.fixture
def selected(pytestconfig):
    known = {library.name: library for library in libraries.ALL}
    names = pytestconfig.getoption("libraries") or known
    check(set(names) <= set(known), f"--libraries accepts only these names: {','.join(known)}")
    return [known[name] for name in names]


@pytest.mark.parametrize("name", operations.ALL)
def test_operation(name, selected, broker_kind, tmp_path):
    operation = operations.ALL[name]
    with contextlib.closing(Trial(tmp_path, selected)) as trial:
        print()
        (operation.on_apache if broker_kind == APACHE else operation.on_dohle)(trial)
        cells = trial.finish()
    table.save(broker_kind, name, cells)
    worse = {}
    for library, cell in cells.items():
        print(f"{library:14} {table.describe(cell['figures'])}")
        for note, count in cell["notes"].items():
            print(f"{'':16} {count} × {note}")
        if excess := checker.excess(cell["figures"], expectations.limits(name, library), PATIENCE):
            worse[library] = excess
    check(
        broker_kind == APACHE or not worse,
        f"These cells are worse than expectations.py allows: {worse}. The logs are in {tmp_path}.",
    )
