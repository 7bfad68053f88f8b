"""Tests the first steps of a user: the quickstart sample, mistakes in manifests, and the operator's
commands.
"""

import json
import os
import re
import signal
import socket
import urllib.error
import urllib.request

import pytest

from harness.broker import free_port
from harness.process import run
from harness.scenario import check, contains, equal, eventually
from harness.world import topic
from local.world import ROOT, SOON, executable

pytestmark = [pytest.mark.story, pytest.mark.quick]


@pytest.fixture(scope="module")
def world(module_world):
    return module_world


def test_quickstart_serves_a_client(world):
    """The shipped sample, with other ports, starts a cluster that a real client produces to and consumes
    from.
    """
    external = free_port()
    text = (ROOT / "manifests/samples/quickstart.yaml").read_text()
    # Both ports are replaced in one pass, because the first new port can contain the digits 9094.
    ports = {"9092": world.port, "9094": external}
    world.write("quickstart.yaml", re.sub("|".join(ports), lambda match: str(ports[match[0]]), text))
    world.start()
    line = world.wait_for_log(r"Cluster quickstart is Ready and accepts clients at ")
    contains(line, f"localhost:{world.port}", "the addresses that the operator prints")
    contains(line, f"localhost:{external}", "the addresses that the operator prints")
    world.wait_for_log("Topic orders is ready with 3 partitions")
    world.wait_for_log("Topic clicks is ready with 6 partitions")
    world.await_partitions("orders", 3)
    world.await_partitions("clicks", 6)
    world.produce("orders", range(100))
    world.await_records("orders", range(100))
    out = world.kcat("-b", f"localhost:{external}", "-C", "-t", "orders", "-o", "beginning", "-e", "-q")[1]
    equal(100, len(out.splitlines()), "the number of records read through the external listener")


def test_files_mistakes_are_reported_with_their_line(world):
    """Each mistake is reported with its file, line and field, and the existing topics are not affected."""
    good = (world.directory / "quickstart.yaml").read_text()
    line = 1 + next(i for i, text in enumerate(good.splitlines()) if "partitions: 3" in text)
    world.write("quickstart.yaml", good.replace("partitions: 3", "partitons: 3"))
    world.wait_for_log(rf"quickstart.yaml:{line}: spec.partitons: .*did you mean partitions")
    world.write("quickstart.yaml", good.replace("partitions: 3", "partitions: many"))
    world.wait_for_log(rf"quickstart.yaml:{line}: spec.partitions: ")
    world.write("quickstart.yaml", good.replace("kind: Topic", "kind: Topics"))
    world.wait_for_log(r"quickstart.yaml:\d+: kind: ")
    since = len(world.operator.lines)
    world.write("quickstart.yaml", good + "\n  - [")
    world.wait_for_log(r"quickstart.yaml:\d+: invalid YAML", since=since)
    equal(3, world.partitions("orders"), "the partitions after the mistakes")
    equal(100, len(world.consume("orders")), "the number of records after the mistakes")
    world.write("quickstart.yaml", good)
    world.ready("Topic", "orders")
    owned = good.replace("brokers: 1", "brokers: 1\n  config: {log.dirs: /tmp}")
    world.write("quickstart.yaml", owned)
    world.wait_for_log(r"quickstart.yaml:\d+: spec.config.*log.dirs")
    world.write("quickstart.yaml", good)


def test_tool_finds_the_directory_of_make_run(world, tmp_path):
    """The commands for the Cluster and those for its brokers need no flags beside ./dohle-local."""
    (tmp_path / "dohle-local").symlink_to(world.directory)

    def dohle(*words):
        return run([executable().with_name("dohle"), *words], cwd=tmp_path)[1]

    contains(dohle("status"), "1 of 1 ready", "the status")
    equal(100, len(dohle("topic", "consume", "orders").splitlines()), "the number of records")
    contains(dohle("logs", "quickstart-broker-0"), "quickstart", "the log")
    contains(dohle("report"), "quickstart-broker-0", "the report")
    contains(dohle("open-window", "quickstart"), "are open until", "the output of a change")
    ages = [event["age"] for event in json.loads(dohle("events", "quickstart", "-o", "json"))]
    check(ages and ages == sorted(ages, reverse=True), f"the events have the ages {ages}")


def test_printed_line_puts_the_tool_into_the_path(world):
    line = world.wait_for_log("export PATH=")
    found = run(["bash", "-c", line[line.index("export") :] + "; command -v dohle"])[1].strip()
    check(executable().with_name("dohle").samefile(found), f"the shell finds {found}")


def test_mistake_in_a_manifest_is_an_event_of_the_cluster(world):
    def events():
        return world.command("events", "quickstart")

    world.write("typo.yaml", topic("typo", "quickstart", partitons=1))
    eventually(
        lambda: re.search(r"Warning +ManifestProblem .*typo.yaml:\d+: ", events()), "the warning", SOON
    )
    status = world.command("status", "quickstart")
    check(re.match(r"Warning: .*typo.yaml:\d+: ", status), f"the status hides the mistake:\n{status}")
    (world.directory / "typo.yaml").unlink()
    eventually(lambda: "ManifestsCorrected" in events().split("typo.yaml")[-1], "the correction", SOON)
    status = world.command("status", "quickstart")
    check("typo.yaml" not in status, f"the status still shows the mistake:\n{status}")


def test_frozen_operator_can_be_bypassed(world, tmp_path):
    (tmp_path / "dohle-local").symlink_to(world.directory)
    words = [executable().with_name("dohle"), "topic", "list"]
    log = next((world.state / "logs").glob("*broker.log")).read_text()
    address = re.findall(r"listening on INTERNAL://(\S+)", log)[-1]
    world.operator.process.send_signal(signal.SIGSTOP)
    try:
        contains(run([*words, "--timeout", "1s"], cwd=tmp_path, check=False)[2], "-b ADDRESS", "the error")
        contains(run([*words, "-b", address], cwd=tmp_path)[1], "orders", "the topics")
    finally:
        world.operator.process.send_signal(signal.SIGCONT)


def test_canary_topic_is_internal(world):
    world.command("topic", "create", "__dohle_canary")
    eventually(lambda: "__dohle_canary" in world.command("topic", "list", "--internal"), "the topic exists")
    for command in ("list", "describe"):
        check("__dohle_canary" not in world.command("topic", command), f"`topic {command}` shows the topic")


def test_commands_get_and_describe(world):
    contains(
        " ".join(world.command("resource", "get", "clusters").split()),
        "quickstart True Ready 1/1",
        "the output of `get clusters`",
    )
    out = world.command("resource", "get", "topics")
    contains(out, "orders", "the output of `get topics`")
    # The rates and the lag are Unknown until the first measurement.
    measured = (
        "NAME CLUSTER PARTITIONS REPLICAS READY IN OUT LAG AGE clicks quickstart 6 1 True 0 B/s 0 B/s -"
    )
    eventually(
        lambda: measured in " ".join(world.command("resource", "get", "topics").split()),
        f"`get topics` prints: {measured}",
        SOON,
    )
    contains(
        world.command("resource", "get", "Topic", "clicks"), "clicks", "the output of `get Topic clicks`"
    )
    contains(world.command("resource", "get", "pods"), "quickstart-broker-0", "the output of `get pods`")
    world.event("orders", "TopicCreated")
    out = world.command("resource", "describe", "topic", "orders")
    contains(out, "TopicCreated", "the output of `describe topic orders`")
    contains(out, "partitions: 3", "the output of `describe topic orders`")
    contains(
        world.command("resource", "describe", "topic", "nothing", ok=False),
        "the Topic nothing does not exist",
        "the output of `describe` for a missing Topic",
    )
    contains(
        world.command("resource", "get", "widgets", ok=False),
        "widgets",
        "the output of `get` for an unknown kind",
    )


def test_commands_apply_and_delete(world, tmp_path):
    file = tmp_path / "invoices.yaml"
    file.write_text(json.dumps(topic("invoices", "quickstart", partitions=2)))
    contains(world.command("resource", "apply", file), "Copied 1 resource to", "the output of `apply`")
    world.ready("Topic", "invoices")
    world.await_partitions("invoices", 2)
    file.write_text("kind: [")
    contains(
        world.command("resource", "apply", file, ok=False),
        "invoices.yaml:2: invalid YAML",
        "the output of `apply` for invalid YAML",
    )
    contains(
        world.command("resource", "delete", "topic", "invoices"), "will be deleted", "the output of `delete`"
    )
    world.gone("Topic", "invoices")
    world.await_partitions("invoices", 0)
    # Deleting one resource keeps the other resources in the same file.
    world.command("resource", "delete", "topic", "orders")
    world.gone("Topic", "orders")
    world.ready("Topic", "clicks")
    check(
        "name: clicks" in (world.directory / "quickstart.yaml").read_text(),
        "deleting one Topic also removed another Topic from the file",
    )
    contains(
        world.command("resource", "delete", "topic", "orders", ok=False),
        "does not exist",
        "the output of `delete` for a missing Topic",
    )


def test_web_sites_and_other_users_cannot_use_the_store(world):
    address = (world.state / "http-address").read_text()
    for path, host in [("/objects", "attacker.example"), ("/api?e30", address)]:
        with pytest.raises(urllib.error.HTTPError, match="403"):
            urllib.request.urlopen(urllib.request.Request(f"http://{address}{path}", headers={"Host": host}))
    equal(0o600, (world.state / "api-access").stat().st_mode & 0o777, "the mode of the token's file")


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a socket to another user")
def test_only_the_own_user_can_read_the_objects(world):
    address = (world.state / "http-address").read_text()
    host, port = address.split(":")
    for user, status in [(0, b"200"), (65534, b"403")]:
        with socket.socket() as client:
            os.fchown(client.fileno(), user, -1)
            client.connect((host, int(port)))
            client.sendall(f"GET /objects HTTP/1.1\r\nHost: {address}\r\n\r\n".encode())
            equal(status, client.recv(12, socket.MSG_WAITALL)[-3:], f"the status for the user {user}")


def test_second_operator_is_refused(world):
    """A second operator on the same directory explains why it does not start."""
    code, out, err = run(
        [executable(), "--local", world.directory, "--plain", "--metrics-port", "0"], check=False
    )
    equal(1, code, "the exit code of the second operator")
    contains(out + err, "another operator is already running", "the output of the second operator")


def test_misspelt_directory_is_not_created(tmp_path):
    code, _, err = run([executable(), "--local", tmp_path / "mainfests", "--metrics-port", "0"], check=False)
    equal(2, code, "the exit code")
    contains(err, "mainfests does not exist", "the error")
    equal([], list(tmp_path.iterdir()), "the new files")


def test_stopped_operator_is_reported_by_get(world):
    world.stop()
    contains(
        world.command("resource", "get", "topics", ok=False),
        "no operator is running",
        "the output of `get` without an operator",
    )
    # The operator waits for its brokers before it exits, so this limit does not depend on the load of the
    # machine.
    eventually(lambda: world.broker_pid("quickstart") is None, "the broker has stopped with its operator", 1)
