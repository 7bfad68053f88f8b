"""Tests the relocatable archive, and the man pages and completions that it shares with the Debian package."""

import os
import re

import pytest

from harness.process import run
from install.client import Client
from install.commands import PROGRAMS, VERSION
from install.system import host_release


def unpack(archive, directory):
    directory.mkdir(exist_ok=True)
    run(
        ["tar", "--extract", "--strip-components=1", "--file", archive, "--directory", directory],
        timeout_s=600,
    )
    return directory


@pytest.fixture(scope="module")
def tree(archive, tmp_path_factory):
    return unpack(archive, tmp_path_factory.mktemp("archive"))


@pytest.mark.parametrize("release", ["12", "13"], ids="debian{}".format)
def test_runs_a_cluster_after_it_was_moved(archive, new_system, release):
    if release == "12" and host_release() != "12":
        pytest.skip("The archive needs a glibc that is at least as new as the host's.")
    system = new_system(release, f"archive-debian{release}")
    assert not [
        name
        for name in system.installed_packages()
        if re.match("lib(fmt|spdlog|isal|cpprest|snappy|yaml-cpp)", name)
    ]
    home = "/opt/another place"
    unpack(archive, system.path("/tmp/unpacked")).rename(system.path(home))
    for program in PROGRAMS:
        system.run("ln", "-s", f"{home}/bin/{program}", "/usr/local/bin/")
        assert system.run(program, "--version") == f"{program} {VERSION}\n"
        from_system = re.findall(r"(\S+)\.so\S* => (?!/opt/)", system.run("ldd", f"{home}/bin/{program}"))
        assert set(from_system) <= {"libc", "libm", "libdl", "librt", "libpthread", "libresolv"}
    system.write(
        "/srv/cluster/quickstart.yaml",
        system.path(f"{home}/share/doc/dohle/examples/quickstart.yaml").read_text(),
    )
    with system.start("dohle-operator", "--local", "/srv/cluster", private_network=True) as operator:
        client = Client(operator).wait_until_ready(["orders"])
        client.produce("orders", "hello")
        assert client.consume("orders") == ["hello"]
        assert operator.stop() == 0


def test_contains_the_service_and_the_licenses(tree):
    for path in [
        "lib/systemd/system/dohle-broker.service",
        "lib/sysusers.d/dohle.conf",
        "lib/dohle/libcurl.so.4",
        "etc/dohle/server.properties",
        "share/doc/dohle/LICENSE",
        "share/doc/dohle/licenses/libjs-chart.js",
        "share/doc/dohle/licenses/libstdc++6",
    ]:
        assert (tree / path).is_file()


@pytest.mark.parametrize("program", PROGRAMS)
def test_man_page_has_every_word_of_the_help(tree, program):
    _, page, warnings = run(
        ["man", "--warnings", "--local-file", tree / f"share/man/man1/{program}.1"],
        env={**os.environ, "LC_ALL": "C"},
    )
    assert warnings == ""
    words = re.compile(r"[\w-]+").findall
    text = run([tree / "bin" / program, "--help"])[1]
    # The man page has its own headings, so it omits those of the help.
    text = re.sub(r"^(Usage|Commands[\w ]*):", "", text, flags=re.MULTILINE)
    assert set(words(text.lower())) - set(words(page.lower())) == set()


def complete(tree, shell, line):
    """Returns the commands and options that the shell offers at the end of `line`."""
    program, *_, current = words = line.split(" ")
    if shell == "fish":
        command = [
            "fish",
            "--no-config",
            "-c",
            "source $argv[1]; complete --do-complete $argv[2]",
            tree / f"share/fish/vendor_completions.d/{program}.fish",
            line,
        ]
    elif shell == "bash":
        script = (
            '. "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); COMP_LINE=$*; COMP_POINT=${#COMP_LINE}; '
            '"_${1//-/_}"; printf "%s\\n" "${COMPREPLY[@]}"'
        )
        command = ["bash", "-c", script, tree / f"share/bash-completion/completions/{program}", *words]
    else:
        # The real compadd works only in an interactive shell.
        script = 'compadd() { print -l -- "${@:2}" }; words=("$@"); CURRENT=$#; . "$0"'
        command = ["zsh", "-f", "-c", script, tree / f"share/zsh/site-functions/_{program}", *words]
    # Use an empty directory, because fish would also offer file names.
    (tree / "empty").mkdir(exist_ok=True)
    environment = {**os.environ, "PATH": f"{tree}/bin:{os.environ['PATH']}"}
    offered = run(command, env=environment, cwd=tree / "empty")[1]
    return {word for word in offered.split() if word.startswith(current)}


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_completion_depends_on_the_command(tree, shell):
    for line, expected in {
        "dohle-broker st": {"storage"},
        "dohle-broker storage ": {"forget-directory", "format", "info", "random-uuid"},
        "dohle-broker storage format --ig": {"--ignore-formatted"},
        "dohle-broker storage info --ig": set(),
        "dohle-operator --local directory ch": {"check"},
        "dohle-operator --local ch": set(),
        "dohle-operator check --b": {"--bootstrap", "--bootstrap-servers-namespaces", "--broker-image"},
        "dohle -n production rep": {"replace-volumes", "report"},
        "dohle -b host:port topic de": {"delete", "describe"},
        "dohle topic consume orders --fol": {"--follow"},
        "dohle topic list -o ": {"json", "table"},
    }.items():
        assert complete(tree, shell, line) == expected, line


@pytest.mark.parametrize("program", ["dohle-broker", "dohle-operator"])
def test_completion_offers_every_option_of_the_help(tree, program):
    offered, pending = set(), [f"{program} "]
    while pending:
        line = pending.pop()
        offered |= complete(tree, "bash", f"{line}--")
        pending += [f"{line}{word} " for word in complete(tree, "bash", line)]
    assert offered == set(re.findall(r"--[a-z-]+", run([tree / "bin" / program, "--help"])[1]))


def test_kubectl_completion_follows_the_protocol(tree):
    *commands, directive = run([tree / "bin/kubectl_complete-dohle", ""])[1].splitlines()
    assert set(commands) == set(
        re.findall(r"^  ([a-z]\S+)", run([tree / "bin/kubectl-dohle", "--help"])[1], re.MULTILINE)
    )
    assert directive == ":4"
    assert run([tree / "bin/kubectl_complete-dohle", "--kubeconfig", ""])[1] == ":0\n"
