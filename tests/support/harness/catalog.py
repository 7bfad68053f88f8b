"""Finds the tests that a name on the command line of tests/run refers to.

C++ tests and Python unit tests are found by reading their sources, so nothing has to be compiled or imported.
The scenarios are found by pytest. For them, this module only translates a name into a part of a pytest id.
"""

import dataclasses
import difflib
import enum
import functools
import pathlib
import re

_GTEST_CASE = re.compile(r"^TEST(?:_F|(_P))?\(\s*(\w+),\s*(\w+)\s*\)", re.MULTILINE)
_GTEST_INSTANCE = re.compile(
    r"^INSTANTIATE_TEST_SUITE_P\(\s*(\w+),\s*(\w+),(.*?)\);$", re.MULTILINE | re.DOTALL
)
_UNITTEST_LINE = re.compile(r"^class (\w+)|^    def (test\w*)\(", re.MULTILINE)


class Kind(enum.Enum):
    GTEST = enum.auto()  # A GoogleTest program.
    UNITTEST = enum.auto()  # A Python file whose name ends in _test.py.
    CTEST = enum.auto()  # Any other command that ctest runs.


@dataclasses.dataclass(frozen=True)
class Program:
    name: str
    kind: Kind
    labels: tuple
    sources: tuple  # The paths are relative to the top of the tree.


@dataclasses.dataclass(frozen=True)
class Case:
    """Describes one test. A parameterised test is one case, because only the program knows its parameters."""

    program: Program
    source: str
    suite: str
    name: str
    prefix: str = ""  # The name of the instantiation of a parameterised test.
    parameters: tuple = ()  # The string literals of the instantiation, which often name its parameters.

    @property
    def id(self):
        return f"{self.prefix}/{self.suite}.{self.name}" if self.prefix else f"{self.suite}.{self.name}"

    def names(self):
        """Returns the names that select this case exactly."""
        names = {self.id, self.suite, self.name, f"{self.suite}.{self.name}"}
        return names | {f"{self.prefix}/{self.suite}"} if self.prefix else names

    def filter(self, parameter="*"):
        """Returns the argument that makes the program run this case."""
        return f"{self.id}/{parameter}" if self.prefix else self.id


@dataclasses.dataclass
class Match:
    """Holds the tests that one name refers to."""

    # Maps a Program to its filters. None selects all tests.
    programs: dict = dataclasses.field(default_factory=dict)
    pytest_name: str | None = None  # A part of a pytest id, or None if pytest does not have to be asked.
    # The programs of a directory that are not unit tests.
    left_out: list = dataclasses.field(default_factory=list)


def parse_programs(text):
    """Parses test_programs.txt, which CMake writes into the build directory."""
    rows = (line.split("\t") for line in text.splitlines() if line)
    return [
        Program(name, Kind.GTEST, tuple(labels.split(",")), tuple(sources.split()))
        for name, labels, sources in rows
    ]


def unittest_programs(root):
    """Returns a program for each Python file below `root` whose name ends in _test.py."""
    tops = (
        top for top in root.iterdir() if top.is_dir() and not top.name.startswith((".", "build", "dohle-"))
    )
    return [
        Program(path.stem, Kind.UNITTEST, ("unit",), (str(path.relative_to(root)),))
        for top in sorted(tops)
        for path in sorted(top.rglob("*_test.py"))
    ]


def merge(matches):
    """Returns the programs of all `matches`, each with the union of its filters."""
    merged = {}
    for match in matches:
        for program, filters in match.programs.items():
            known = merged.get(program, [])
            merged[program] = (
                None if filters is None or known is None else list(dict.fromkeys(known + filters))
            )
    return merged


def dependency_groups(scenarios):
    """Returns the groups of cmake/dependencies.txt that `scenarios` need.

    It maps pytest ids to marker names.
    """
    groups = {"test"} if scenarios else set()
    for test_id, markers in scenarios.items():
        if test_id.startswith(("e2e/", "upgrade/")):
            groups.add("e2e")
        elif not {"quick", "ci"}.intersection(markers):
            groups.add("test-all")
        if test_id.startswith("containers/"):
            groups.update(["image", "podman"])
        if test_id.startswith("install/"):
            groups.add("package")
        if "chaos" in test_id.partition("::")[0] or test_id.startswith("soak/"):
            groups.add("chaos")
    return sorted(groups)


def _by_program(cases_and_filters):
    programs = {}
    for case, case_filter in cases_and_filters:
        programs.setdefault(case.program, []).append(case_filter)
    return programs


def _has_scenarios(directory):
    return directory.is_dir() and any(directory.rglob("test_*.py"))


class Catalog:
    """Finds the tests of the tree at `root`, except for the scenarios."""

    def __init__(self, root, programs):
        self._root = root
        self.programs = programs

    @functools.cached_property
    def cases(self):
        return [
            case
            for program in self.programs
            for source in program.sources
            for case in self._scan(program, source)
        ]

    def find(self, name, all_labels=False):
        """Returns the Match for `name`. An exact name or a path takes precedence over a part of a name."""
        name = name.removeprefix("./")
        whole = {program: None for program in self.programs if program.name == name}
        if whole:
            return Match(whole)
        return (
            self._find_directory(name, all_labels)
            or self._find_file(name)
            or self._find_case(name)
            or Match(
                _by_program((case, case.filter()) for case in self.cases if name in case.id),
                name.removeprefix("tests/"),
            )
        )

    def close_matches(self, name, pytest_ids=()):
        """Returns up to five names that resemble `name`, the best one first."""
        names = {program.name for program in self.programs}
        for source in (pathlib.PurePath(source) for program in self.programs for source in program.sources):
            names |= {str(source), source.name, str(source.parent)}
        for case in self.cases:
            names |= case.names()
        for test_id in pytest_ids:
            names |= {test_id, *re.split(r"::|/|\[", test_id.rstrip("]"))}
        spellings = {known.lower(): known for known in sorted(names)}
        containing = sorted((known for known in spellings if name.lower() in known), key=len)
        similar = difflib.get_close_matches(name.lower(), spellings, n=5, cutoff=0.7)
        return [spellings[known] for known in dict.fromkeys(containing[:3] + similar)][:5]

    def _scan(self, program, source):
        path = self._root / source
        if program.kind is Kind.CTEST or not path.is_file():
            return
        text = path.read_text()
        if program.kind is Kind.UNITTEST:
            suite = None
            for class_name, name in _UNITTEST_LINE.findall(text):
                suite = class_name or suite
                if name:
                    yield Case(program, source, suite, name)
            return
        instances = _GTEST_INSTANCE.findall(text)
        for parameterised, suite, name in _GTEST_CASE.findall(text):
            if not parameterised:
                yield Case(program, source, suite, name)
                continue
            # The instantiation can be in another source file. Its name is then unknown.
            own = [
                (prefix, values) for prefix, instance_suite, values in instances if instance_suite == suite
            ]
            for prefix, values in own or [("*", "")]:
                yield Case(program, source, suite, name, prefix, tuple(re.findall(r'"(\w+)"', values)))

    def _find_directory(self, name, all_labels):
        directory = pathlib.PurePath(name.removesuffix("/..."))
        if not (self._root / directory).is_dir():
            return (
                Match(pytest_name=f"{directory}/")
                if _has_scenarios(self._root / "tests" / directory)
                else None
            )
        # ctest also runs the Python unit tests, and they must not run twice.
        candidates = [
            program
            for program in self.programs
            if program.kind is not Kind.CTEST
            or not any(source.endswith("_test.py") for source in program.sources)
        ]
        below = [
            p
            for p in candidates
            if any(pathlib.PurePath(source).is_relative_to(directory) for source in p.sources)
        ]
        own = [p for p in below if any(pathlib.PurePath(source).parent == directory for source in p.sources)]
        programs = below if name.endswith("/...") or not own else own
        unit = [program for program in programs if "unit" in program.labels]
        selected = programs if all_labels or not unit else unit
        match = Match(
            dict.fromkeys(selected), left_out=[program for program in programs if program not in selected]
        )
        if directory.is_relative_to("tests") and _has_scenarios(self._root / directory):
            match.pytest_name = f"{directory}/".removeprefix("tests/")
        return match if match.programs or match.pytest_name is not None else None

    def _find_file(self, name):
        if not name.endswith((".cc", ".h", "_test.py")):
            return None
        test_file = re.sub(r"(_test)?\.(cc|h)$", "_test.cc", name)
        programs = _by_program(
            (case, case.filter()) for case in self.cases if f"/{case.source}".endswith(f"/{test_file}")
        )
        return Match(programs) if programs else None

    def _find_case(self, name):
        test, _, parameter = name.rpartition("/")
        found = []
        for case in self.cases:
            if name in case.names():
                found.append((case, case.filter()))
            elif name in case.parameters:
                found.append((case, case.filter(name)))
            elif case.prefix and test in case.names():
                found.append((case, case.filter(parameter)))
        return Match(_by_program(found)) if found else None
