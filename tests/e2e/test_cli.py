"""Runs the documented commands of `kubectl dohle` on three secured brokers with internal listeners."""

import base64
import contextlib
import json
import pathlib
import shutil

import pytest

from cli.test_ui import Page
from e2e import deadlines
from e2e.world import PLUGIN, ROOT, SAMPLES, VERSION
from harness import packages
from harness.guide_commands import shell_commands, tool_commands
from harness.guide_yaml import guide_yaml
from harness.process import run
from harness.scenario import check, contains, equal, eventually
from harness.tool import Tool
from harness.world import topic

PLACE = "tool"


def person(world, name, role):
    """Returns a Tool whose kubeconfig has a built-in role in the namespace."""
    tool = Tool(world.scratch)
    tool.environment["KUBECONFIG"] = str(world.kubeconfig_with_role(name, role))
    return tool


def plugin(tool, words, **options):
    return tool.shell(f"kubectl dohle {words}", **options)


def is_running(pid):
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{pid}/cmdline").read_bytes() != b""
    return False


@pytest.fixture(scope="module")
def editor(world, all_nodes):
    """Starts the sample Cluster, in whose topic `orders` a record blocks the group `billing`."""
    world.apply((SAMPLES / "users.yaml").read_text().replace("10Gi", "1Gi"))
    world.apply(topic("events", "main", topicName="shop.events", partitions=1))
    for name in ("Cluster/main", "Topic/orders", "Topic/events", "User/shop", "User/billing"):
        world.ready(*name.split("/"))
    with contextlib.closing(person(world, "editor", "edit")) as tool:
        plugin(tool, "topic produce orders -p 2 --as-user shop", stdin="tea\nnot an order\ncake\n")
        plugin(tool, "group import billing - --yes", stdin="orders,0,0\norders,1,0\norders,2,1\n")
        yield tool


def test_cli_skips_a_record_as_the_guide_shows(editor):
    def follow(matching, shown="", actual=""):
        command = tool_commands("docs/how-to/manage-groups.md", matching)[0].replace(shown, actual)
        return editor.shell(f"kubectl {command}", stdin="yes\n").out

    contains(follow("group list"), "billing  classic  Empty  0        2", "the groups")
    contains(" ".join(follow("group describe").split()), "orders 2 0 1 3 2", "the offsets of the group")
    equal("not an order\n", follow("topic consume.*--offset", "0 --offset 2", "2 --offset 1"), "the record")
    follow("group reset.*--partition", "0 --to 3", "2 --to 2")
    contains(plugin(editor, "group export billing").out, "orders,2,2", "the offsets after the reset")


def test_cli_sends_a_record_as_the_guide_shows(editor):
    plugin(editor, "topic create greetings")
    commands = " && ".join(tool_commands("docs/getting-started-kubernetes.md"))
    equal("hello\n", editor.shell(commands.replace("orders", "greetings")).out, "the records")


def test_cli_shows_resources_and_events(editor, world):
    """The roles edit and view may list events only in the core API group, unlike the administrator."""

    def names(table):
        return [line.split()[0] for line in table.splitlines()]

    listed = world.kubectl("get", "topics.dohle.dev")[1]
    equal(
        listed.split("\n")[0].split(),
        plugin(editor, "resource get topics").out.split("\n")[0].split(),
        "the columns",
    )
    equal(names(listed), names(plugin(editor, "resource get topics").out), "the Topics")
    contains(plugin(editor, "resource get pods").out, "main-broker-2", "the Pods")
    contains(plugin(editor, "resource get topic missing", code=5).err, "does not exist", "the error")
    (secret,) = json.loads(plugin(editor, "resource get secret billing -o json").out)
    equal({""}, set(secret["data"].values()), "the values of a Secret")

    for run_plugin in (lambda words: plugin(editor, words).out, lambda words: world.dohle(*words.split())):
        events = json.loads(run_plugin("events -o json"))
        subjects = {event["object"] for event in events}
        check(
            {"Cluster/main", "Topic/orders", "Pod/main-broker-0"} <= subjects,
            f"the events concern {subjects}",
        )
        check(all(event["message"] and event["age"] < 3600 for event in events), f"the events are {events}")
        described, events = run_plugin("resource describe topic orders").rsplit("\n\n", 1)
        contains(described, "\n  cluster: main\n", "the described Topic")
        contains(events, "Topic/orders", "the events of the Topic")
        check("Cluster/main" not in events, "the description has the events of another object")
    print(plugin(editor, "events").out)


def test_cli_serves_the_page_of_a_cluster(editor):
    plugin(editor, "group import watcher - --yes", stdin="orders,0,0\norders,1,0\norders,2,1\n")
    page = Page(editor, "main", program=PLUGIN)
    eventually(
        lambda: page.part("cluster").get("verdict") == "healthy",
        "the page shows a healthy cluster",
        deadlines.KCAT,
    )
    equal(["online"] * 3, [broker["state"] for broker in page.part("cluster")["brokers"]], "the brokers")
    operator = eventually(lambda: page.part("operator"), "the page shows the operator")
    equal(("Ready", []), (operator["phase"], operator["warnings"]), "the phase and the warnings")
    check(operator["events"], "the page has no events")
    group = page.await_item("lag", "groups", "watcher", lambda item: item["records"] == 2)
    (record,) = page.records(**group["oldest"])["records"]
    equal(b"not an order", base64.b64decode(record["value"][1]), "the record at which the group is stuck")
    page.child.kill()
    plugin(editor, "group delete watcher --yes")


def test_cli_refuses_a_viewer_until_a_role_allows_one_user(editor, world):
    viewer = person(world, "viewer", "view")

    def refused(words, reason):
        result = plugin(viewer, words, code=4)
        print(result.err)
        equal("", result.out, "the output of a refused command")
        contains(result.err, reason, "the refusal")

    plugin(viewer, "status main")
    refused("topic consume orders", "permission to get the Secret main-node-certs")
    refused("topic consume orders --as-user billing", "permission to get the Secret billing")
    role = guide_yaml("grant-access", "Let a person act as one User")
    world.apply(role.replace("pods/portforward", "pods/log"))
    world.kubectl(
        "create", "rolebinding", "billing", "--role=act-as-billing", f"--serviceaccount={PLACE}:viewer"
    )
    world.await_permission("viewer", "get", "secrets/billing")
    refused("topic consume orders --as-user billing", "to create pods/portforward")
    world.apply(role)
    world.await_permission("viewer", "create", "pods/main-broker-0", "--subresource=portforward")
    consume, doctor = (
        viewer.shell(line).out for line in tool_commands("docs/how-to/grant-access.md", "--as-user")
    )
    print(doctor)
    contains(consume, "not an order", "the records")
    contains(doctor, "may read, may not write", "the doctor's output")
    refused("topic consume shop.events --as-user billing", "shop.events")
    refused("topic consume orders", "main-node-certs")


def test_cli_does_not_blame_the_brokers_for_a_slow_kubectl(editor):
    """The check of the health allows a broker five seconds."""
    slow = editor.directory / "slow/kubectl"
    slow.parent.mkdir()
    slow.write_text(f'#!/bin/sh\nsleep 6\nexec {shutil.which("kubectl")} "$@"\n')
    slow.chmod(0o755)
    editor.shell(f"PATH={slow.parent}:$PATH {PLUGIN} cluster health")


def test_cli_points_to_the_managing_resource(editor):
    for words, resource in (
        ("topic alter shop.events --config retention.ms=1", "topics.dohle.dev events"),
        ("user delete billing", "users.dohle.dev billing"),
        ("cluster config set min.insync.replicas=1", "clusters.dohle.dev main"),
    ):
        contains(plugin(editor, words, stdin="no\n", code=1).err, f"edit {resource}", "the refusal")


def test_cli_asks_which_cluster_is_meant(editor, world):
    world.apply(world.cluster("other", paused=True))
    try:
        contains(plugin(editor, "topic list", code=2).err, "main, other", "the error")
        contains(plugin(editor, "topic list --cluster main").out, "orders", "the topics")
    finally:
        world.remove("Cluster", "other")


def test_cli_follows_a_restarted_pod_and_leaves_no_process(editor, world):
    """The topic has one replica, so the consumer must reach the new Pod."""
    plugin(editor, "topic create single -p 1 -r 1 -c min.insync.replicas=1")
    plugin(editor, "topic produce single", stdin="before\n")
    timeout = f"--timeout={deadlines.POD_BACK}s"
    consumer = editor.start("topic", "consume", "single", "--follow", timeout, program=PLUGIN)
    equal("before", consumer.next_line(deadlines.KCAT), "the first record")
    leader = editor.json("topic", "describe", "single", program=PLUGIN)["partitions"][0]["leader"]
    pod = world.broker_pod(leader)
    world.remove("Pod", pod["metadata"]["name"], wait=False)
    world.broker_ready(leader, unlike=pod)
    plugin(editor, f"topic produce single {timeout}", stdin="after\n")
    equal("after", consumer.next_line(deadlines.POD_BACK), f"the second record {consumer.log_tail()}")
    children = run([packages.command("pgrep", "procps"), "-P", consumer.process.pid])[1].split()
    consumer.kill()
    eventually(lambda: not any(map(is_running, children)), "kubectl has ended", deadlines.GONE)


def test_cli_inspects_a_volume_as_the_guide_shows(editor, world):
    world.lab.import_image(ROOT / "build/image/dohle-kafka.tar")
    pod = guide_yaml("inspect-volume", "Mount the volume")
    contains(pod, f"dohle-kafka:{VERSION}", "the guide's Pod")
    (editor.directory / "inspect.yaml").write_text(pod.replace("registry.example.com/team", "localhost"))
    commands = shell_commands("docs/how-to/inspect-volume.md", inline=False)
    output = "".join(editor.shell(line).out for line in commands if line.startswith("kubectl "))
    for text in ("meta.properties", "not an order", "TopicRecord"):
        contains(output, text, "the output of the guide's commands")
    world.broker_ready(1)
