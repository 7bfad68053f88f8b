"""Tests the parser, the choice of the cluster, and the handling of the standard streams."""

import json
import os
import pathlib
import pty
import socket
import subprocess
import termios

import pytest

from harness.process import die_with_parent
from harness.scenario import eventually
from harness.tool import DOHLE

only_dohle = pytest.mark.parametrize("kind", ["dohle"])


@pytest.mark.quick
def test_mistakes_are_explained(offline):
    for line, expected in {
        "topics list": "did you mean 'topic'?",
        "topic lsit": "did you mean 'list'?",
        "consume orders": "did you mean 'topic consume'?",
        "topic create a --replcas 3": "did you mean '--replicas'?",
        "topic create a --replication-factor 3": "(use --replicas)",
        "topic consume --topic a": "name the topic without a flag",
        "topic consume a --from-beginning": "reading from the start is the default",
        "topic consume a -c5": "use --count",
        "topic consume a -n 5": "use --count",
        "topic consume a -o beginning": "use --offset",
        "group reset a --to-earliest": "use --to with start",
        "--brokers a:1 topic list": "use --bootstrap-server",
        "-C -t a": "the action is a command",
        "topic create": "usage: dohle topic create TOPIC...",
        "topic list extra": "usage: dohle topic list",
        "topic create a -p": "-p needs a value",
        "topic create a -yp x": "--partitions must be a whole number",
        "-o yaml topic list": "must be table or json",
        "topic list --timeout 5": "must be a duration",
        "topic list -X acks=1": "acks would have no effect",
        "topic list --command-config missing": "cannot open missing",
    }.items():
        result = offline.run(*line.split(), code=2)
        assert expected in result.err and not result.out, line


@pytest.mark.quick
def test_help_and_completion_at_each_level(offline):
    assert offline() == offline("help") == offline("--help")
    assert "unset KEY..." in offline("cluster", "config")
    assert "Usage: kubectl dohle topic consume" in offline(
        "help", "topic", "consume", program="kubectl-dohle"
    )
    assert offline("-n", "topic", "group", "res", program="kubectl_complete-dohle") == "reset\n:4\n"
    script = ". <(dohle completion bash); COMP_LINE='dohle -b a:1 topic de' COMP_POINT=99 _dohle"
    assert offline.shell(script + "; echo ${COMPREPLY[@]}").out == "describe delete\n"


@pytest.mark.quick
def test_the_commands_have_one_grammar(offline):
    daily = offline("--help").split("\n\n")[2].splitlines()
    assert daily[0] == "Daily commands:" and sum(line[2] != " " for line in daily[1:]) == 10
    nouns = {word: offline("__complete", word, "").split() for word in offline("__complete", "").split()}
    # A first word that is also an action invites two orders of the same words. `link status` only reads.
    assert {word for word in nouns if any(word in actions for actions in nouns.values())} == {"status"}
    assert offline("__complete", "resource", "convert", "").split() == ["strimzi", "kafka"]


def test_completion_of_names(dohle, new_topic, unique):
    def offered(*words):
        result = dohle.run("__complete", *words, code=None)
        assert not result.err
        return result.out.splitlines()

    topic, group = new_topic(1), unique("complete")
    for name in (group, f"{group}$(hostile)"):
        dohle("group", "reset", name, "--topic", topic, "--to", "end", "--yes")
    eventually(lambda: topic in offered("topic", "consume", "first", "top"), "a topic as an argument")
    eventually(lambda: topic in offered("group", "reset", group, "-t", ""), "a topic as a flag's value")
    eventually(lambda: offered("group", "describe", group) == [group], "only the harmless group")
    assert offered("topic", "create", "") == offered("topic", "produce", topic, "") == []
    with socket.create_server(("127.0.0.1", 0)) as silent:
        assert offered("-b", f"127.0.0.1:{silent.getsockname()[1]}", "topic", "describe", "") == []
    dohle.environment["XDG_CONFIG_HOME"] = str(dohle.directory)
    dohle("profile", "create", "staging")
    assert offered("topic", "list", "--profile", "") == offered("profile", "use", "s") == ["staging"]


@pytest.mark.quick
def test_precedence_of_the_addresses(offline):
    def failure(*flags):
        return offline.run("topic", "list", *flags, code=3).err.splitlines()[0]

    assert "127.0.0.1:1" in failure()
    for host in (2, 3):
        (offline.directory / f"file{host}").write_text(f"acks=all\nbootstrap.servers=127.0.0.{host}:1\n")
    offline.environment["DOHLE_COMMAND_CONFIG"] = "file2"
    assert "127.0.0.2:1" in failure()
    assert "127.0.0.3:1" in failure("--command-config", "file3")
    assert "127.0.0.4:1" in failure("-X", "bootstrap.servers=127.0.0.4:1")
    assert "127.0.0.5:1" in failure("-b", "PLAINTEXT://127.0.0.5:1", "-n", "ignored")
    assert "kubeconfig" in offline.run("topic", "list", "-n", "kafka", code=None).err


@pytest.mark.quick
def test_profiles(offline):
    def failure(*flags):
        return offline.run("topic", "list", *flags, code=3).err

    offline.environment.update(XDG_CONFIG_HOME=str(offline.directory), DOHLE_PROFILE="")
    offline.shell(
        "umask 0; dohle profile create two -b 127.0.0.2:1; dohle profile create three -b 127.0.0.3:1"
    )
    offline("profile", "use", "two")
    assert all(path.stat().st_mode & 0o077 == 0 for path in (offline.directory / "dohle").rglob("*"))
    assert "127.0.0.1:1" in failure()
    assert "127.0.0.3:1" in failure("--profile", "three")
    offline.environment["DOHLE_BOOTSTRAP_SERVER"] = ""
    assert "127.0.0.2:1" in failure() and "`dohle --profile two doctor`" in failure()
    assert "--profile" not in failure("-b", "127.0.0.4:1")
    offline.environment["DOHLE_PROFILE"] = "three"
    assert "127.0.0.3:1" in failure()
    offline("profile", "delete", "three", "--yes")
    offline("topic", "list", code=5)
    offline("profile", "create", "two", stdin="no\n", code=1)
    offline("profile", "create", "../outside", code=2)
    offline(
        "profile", "create", "two", "-y", "-X", "ssl.truststore.location=ca", "-X", "ssl.key.password= a\\b"
    )
    [row] = offline.json("profile", "list")
    text = pathlib.Path(row["file"]).read_text()
    assert row["selected"] and f"location={offline.directory}/ca\n" in text and r"password=\ a\\b" in text


@pytest.mark.quick
def test_a_command_outside_the_directory_of_local_mode(offline):
    offline.environment.update(HOME=str(offline.directory), KUBECONFIG="")
    for line in ("status", "events", "stop main 0", "resource get topics"):
        assert "the directory that contains dohle-local" in offline.run(*line.split(), code=1).err, line
    assert "cannot open missing" in offline.run("status", "--kubeconfig", "missing", code=1).err


@pytest.mark.quick
def test_nothing_is_asked_about_a_missing_resource(offline):
    (offline.directory / "dohle-local").mkdir()
    for words, expected in ((["topic", "orders"], "describes the Topic orders"), (["a.yaml"], "a.yaml")):
        result = offline.run("resource", "delete", *words, code=5)
        assert expected in result.err and "Delete" not in result.err + result.out


@pytest.mark.quick
def test_a_misspelt_directory_of_local_mode_is_refused(offline):
    (offline.directory / "a.yaml").write_text("apiVersion: v1\nkind: Secret\nmetadata: {name: a}\n")
    for line in ("status", "topic list", "resource apply a.yaml"):
        assert "locl does not exist" in offline.run(*line.split(), "--local", "locl", code=2).err, line
    assert not (offline.directory / "locl").exists()


def _beside_local_mode(tool, host="127.0.0.1", port=1):
    """Creates ./dohle-local as if its operator listened at that address, and returns the directory."""
    data = tool.directory / "dohle-local/.dohle"
    data.mkdir(parents=True)
    (data / "api-access").write_text(json.dumps({"host": host, "port": port, "token": "t", "proof": "p"}))
    tool.environment.update(XDG_CONFIG_HOME=str(tool.directory), DOHLE_PROFILE="", DOHLE_BOOTSTRAP_SERVER="")
    return data.parent


def test_profile_is_created_beside_local_mode(offline):
    _beside_local_mode(offline)
    assert "Saved the profile here" in offline("profile", "create", "here")


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a directory to another user")
def test_local_mode_of_another_user_is_not_the_default(offline):
    os.chown(_beside_local_mode(offline), 65534, -1)
    for words in (["status"], ["topic", "list"], ["resource", "apply", "secret.yaml"]):
        assert "belongs to another user" in offline.run(*words, code=1).err
    assert "no operator is running" in offline.run("topic", "list", "--local", "dohle-local", code=3).err
    assert "127.0.0.2:1" in offline.run("topic", "list", "-b", "127.0.0.2:1", code=3).err


def test_local_mode_cannot_name_another_host(offline):
    with socket.create_server(("127.0.0.2", 0)) as server:
        _beside_local_mode(offline, *server.getsockname())
        assert "no operator is running" in offline.run("status", "--timeout", "2s", code=1).err
        server.setblocking(False)
        with pytest.raises(BlockingIOError):
            server.accept()


def test_command_for_the_operator_warns_of_the_selected_profile(offline):
    _beside_local_mode(offline)
    offline("profile", "create", "staging", "-b", "127.0.0.2:1")
    offline("profile", "use", "staging")
    assert "profile staging does not apply" in offline.run("status", code=1).err
    assert "profile staging does not apply" in offline.run("status", "--profile", "staging", code=2).err
    assert "profile" not in offline.run("status", "--local", "dohle-local", code=1).err


@pytest.mark.quick
@only_dohle
def test_closed_pipe_is_quiet_but_a_full_disk_is_not(dohle, new_topic):
    topic = new_topic(1)
    dohle.shell(f"seq 100000 | dohle topic produce {topic}")
    assert dohle.shell(f"dohle topic consume {topic} --follow | head -1") == (0, "1\n", "")
    assert "No space left" in dohle.shell("dohle topic list >/dev/full", code=1).err


@only_dohle
def test_question_stays_out_of_the_json(dohle, cluster, unique):
    topic = unique("-dash")
    dohle("topic", "create", "--", topic)
    refused = dohle.run("topic", "delete", "-o", "json", "--", topic, code=1)
    assert "[yes/no]" in refused.err and not refused.out
    assert topic in cluster.state.topics()


@only_dohle
def test_question_names_the_cluster(offline, cluster, new_topic):
    offline.environment.update(
        XDG_CONFIG_HOME=str(offline.directory), DOHLE_PROFILE="", DOHLE_BOOTSTRAP_SERVER=""
    )
    offline("profile", "create", "production", "-b", cluster.bootstrap)
    offline("profile", "use", "production")
    asked = offline.run("topic", "delete", new_topic(1), stdin="no\n", code=1).err
    assert f"This command changes the cluster at {cluster.bootstrap} (profile production).\nDelete" in asked


@only_dohle
@pytest.mark.parametrize(("typed", "code"), [(b"hidden\n", 0), (b"hidden\x03", 1)], ids=["enter", "ctrl-c"])
def test_password_is_not_echoed(dohle, unique, typed, code):
    person, terminal = pty.openpty()
    command = [DOHLE, "user", "set-password", unique("typist")]
    process = subprocess.Popen(
        command, stdin=terminal, stderr=terminal, env=dohle.environment, preexec_fn=die_with_parent
    )
    assert b"assword" in os.read(person, 4096)
    os.write(person, typed)
    assert process.wait(60) == code
    assert b"hidden" not in os.read(person, 4096)
    assert termios.tcgetattr(terminal)[3] & termios.ECHO
    os.close(person)
    os.close(terminal)
