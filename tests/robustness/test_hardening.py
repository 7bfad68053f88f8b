"""Checks that the release programs are hardened."""

import re

import pytest

from harness import packages
from harness.process import run
from harness.scenario import check

pytestmark = pytest.mark.quick

BUILD = packages.ROOT / "build"


def readelf(*arguments):
    return run(["readelf", "--wide", *arguments])[1]


def check_signs(text, signs, what):
    missing = [name for name, pattern in signs.items() if not re.search(pattern, text)]
    check(not missing, f"{what} lacks: {', '.join(missing)}")


@pytest.mark.parametrize("program", ["dohle-broker", "dohle-operator", "dohle"])
def test_program_is_linked_with_protections(program):
    check_signs(
        readelf("--file-header", "--program-headers", "--dynamic", BUILD / "bin" / program),
        {
            "position independence": r"Type:\s+DYN",
            "read-only relocations": r"GNU_RELRO",
            "immediate binding": r"BIND_NOW|Flags:.* NOW",
            "a stack that is not executable": r"GNU_STACK.* RW ",
        },
        program,
    )


@pytest.mark.parametrize("unit", ["foundation", "data_path", "server", "resources", "tool"])
def test_own_code_is_compiled_with_protections(unit):
    """Looks at Dohle's own libraries, because the system's static libraries add the same symbols to any
    program.
    """
    libraries = sorted(BUILD.glob(f"lib{unit}_unit*.a"))
    check(libraries, f"{BUILD} lacks the unit {unit}. Run `make programs` first.")
    check_signs(
        readelf("--symbols", "--notes", *libraries),
        {
            "a stack protector": r"UND __stack_chk_fail",
            "the assertions of libstdc++": r"UND \w+__glibcxx_assert_fail",
            "control-flow protection": r"IBT, SHSTK|BTI, PAC",
        },
        unit,
    )


def test_own_code_calls_checked_library_functions():
    """The compiler emits a checked call only where it knows the size of the buffer, so not every library has
    one.
    """
    libraries = sorted(BUILD.glob("lib*_unit*.a"))
    check_signs(readelf("--symbols", *libraries), {"_FORTIFY_SOURCE": r"UND __\w+_chk\b"}, "Dohle's code")
