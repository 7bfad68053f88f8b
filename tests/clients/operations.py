"""Defines the operations. Each one is a function that follows a guide of the documentation."""

import contextlib
import dataclasses
import signal
from collections.abc import Callable

from clients import equivalents
from clients.trial import PARTITIONS
from harness.object_stores import Directory
from harness.process import Failure
from harness.scenario import eventually
from harness.tool import Tool
from harness.world import condition, topic
from local.operations import await_in_sync, await_restore_point, await_scaled, replicas_of
from local.world import LONG

BROKERS = [0, 1, 2]
_APPROVAL = "dohle.dev/approve-partitions"


@dataclasses.dataclass(frozen=True)
class Operation:
    title: str
    on_dohle: Callable  # It takes a Trial. Its docstring appears in the documentation.
    on_apache: Callable  # The same holds for this function of equivalents.py.


ALL = {}


def _operation(title, on_apache):
    def register(function):
        ALL[function.__name__] = Operation(title, function, on_apache)
        return function

    return register


@_operation("Rolling restart", equivalents.rolling_restart)
def rolling_restart(trial):
    """The operator restarts all three brokers."""
    world = trial.start_on_dohle()
    before = {world.incarnation(broker) for broker in BROKERS}
    world.command("restart", world.name, "all")
    eventually(lambda: before.isdisjoint(map(world.incarnation, BROKERS)), "all brokers restart", LONG, 1)
    await_in_sync(world)


@_operation("Killed broker", equivalents.killed_broker)
def killed_broker(trial):
    """Each of the three brokers is killed in turn, and the operator starts it again."""
    world = trial.start_on_dohle()
    for broker in BROKERS:
        killed = world.signal_broker(signal.SIGKILL, broker=broker)
        eventually(lambda: world.incarnation(broker) not in (killed, None), "the broker restarts", LONG, 0.5)
        trial.keep_running(equivalents.BETWEEN_BROKERS_S)
        await_in_sync(world)


@_operation("Scaling out and in", equivalents.reassignment)
def scaling(trial):
    """The cluster gets a fourth broker, which receives replicas and is then drained and removed."""
    world = trial.start_on_dohle()
    world.change(brokers=4)
    await_scaled(world, [*BROKERS, 3])
    world.cluster_until(lambda found: condition(found, "Balanced").get("status") == "True", "it is balanced")
    eventually(
        lambda: any(
            3 in replicas for each in trial.applications for replicas in replicas_of(world, each.name)
        ),
        "the new broker has replicas",
    )
    trial.keep_running(equivalents.BETWEEN_BROKERS_S)
    world.change(brokers=3)
    await_scaled(world, BROKERS)


@_operation("Ordinary growth", equivalents.growth)
def ordinary_growth(trial):
    """Each Topic grows from 4 to 8 partitions. A growth that waits is approved, unless the application has a
    changelog.
    """
    _grow(trial, trial.start_on_dohle())
    trial.keep_running(10)


@_operation("Growth in key order", equivalents.growth_and_second_group)
def ordered_growth(trial):
    """Each Topic has `preserveKeyOrder`, and grows from 4 to 8 partitions. A growth that waits is approved,
    unless the application has a changelog. Afterwards, a second group reads the topic from the beginning.
    """
    spec = {"preserveKeyOrder": {}}
    grown = _grow(trial, trial.start_on_dohle(spec), **spec)
    trial.keep_running(10)
    trial.start_rereaders(grown)


def _grow(trial, world, **spec):
    """Doubles the partitions of all Topics, and returns the applications whose growth has ended."""
    count = 2 * PARTITIONS
    manifests = {each: topic(each.name, partitions=count, **spec) for each in trial.applications}
    world.apply(*manifests.values())
    pending, grown = {}, []  # `pending` maps an application to the last message about its growth.

    def advance(application, resource):
        status, blocked = resource["status"], condition(resource, "Degraded")
        phase = status.get("keyOrder", {}).get("phase")
        pending[application] = f"The growth waits in the phase {phase}: {blocked.get('message')}"
        if status["partitions"] == count and phase not in ("Preparing", "Switching"):
            grown.append(application)
            del pending[application]
        elif _asks_for_approval(blocked) and not application.history.approvals:
            application.history.approvals = 1
            application.notes[blocked["message"]] += 1
            if application.library.has_changelog:
                del pending[application]
            else:
                manifests[application]["metadata"]["annotations"] = {_APPROVAL: str(count)}
                world.apply(manifests[application])

    def all_decided():
        resources = {resource["metadata"]["name"]: resource for resource in world.objects("Topic")}
        for application in list(pending):
            advance(application, resources[application.name])
        return not pending

    pending.update(dict.fromkeys(trial.applications))
    with contextlib.suppress(Failure):
        eventually(all_decided, "all growths end or wait for an approval", 90, 0.5)
    for application, message in pending.items():
        application.history.refusals = 1
        application.notes[message] += 1
    return grown


def _asks_for_approval(blocked):
    # The operator also offers the approval while it is still examining the groups.
    return blocked.get("reason") != "GrowthBlocked" and _APPROVAL in blocked.get("message", "")


@_operation("Promotion", equivalents.restart)
def promotion(trial):
    """The consumers move to a second cluster while its link is behind. The producers and the stream
    processors stop, the mirrors are promoted, and they start with the new address.
    """
    source = trial.start_on_dohle()
    target, link = _start_link(trial, source)
    processors = [each for each in trial.applications if each.library.has_changelog]
    readers = [each for each in trial.applications if each not in processors]
    target.edit(link=link | {"throttle": "100"})
    trial.keep_running(5)
    trial.stop_consumers(readers)
    trial.start_consumers(target.bootstrap, readers)
    trial.keep_running(10)
    target.edit(link=link)
    for application in readers:
        application.end_downtime()
    trial.stop_producers()
    trial.catch_up(processors)
    trial.stop_consumers(processors)
    target.edit(link=link | {"promote": [".*"]})
    _await_link(target, "Promoted")
    trial.start_consumers(target.bootstrap, processors)
    trial.start_producers(target.bootstrap)


@_operation("Failover", equivalents.crash_and_restart)
def failover(trial):
    """The consumers are killed, and the primary is lost once its standby has all records. After the failover,
    the applications start with the standby's address, and find a backlog.
    """
    primary = trial.start_on_dohle()
    standby, _ = _start_link(trial, primary)
    trial.kill_consumers()
    trial.keep_running(equivalents.BACKLOG_S)
    trial.stop_producers()
    _await_copy(trial, primary, standby)
    primary.kill()
    Tool(trial.directory, standby.bootstrap)("link", "failover", "--all", "--yes")
    trial.start_consumers(standby.bootstrap)
    trial.start_producers(standby.bootstrap)


def _start_link(trial, source):
    """Returns a second World that has copied the records and the offsets, and its `spec.link`."""
    link = {"bootstrapServers": source.bootstrap}
    target = trial.new_world("second").up(link=link)
    _await_link(target, "Healthy")
    _await_copy(trial, source, target)
    trial.keep_running(5)  # The link imports the offsets after the records.
    trial.log("The link has copied all topics.")
    return target, link


def _await_link(world, reason):
    world.cluster_until(lambda found: condition(found, "LinkHealthy").get("reason") == reason, reason)


def _await_copy(trial, source, target):
    for each in trial.applications:
        target.await_partitions(each.name, PARTITIONS)
        due = trial.stored(source.bootstrap, each)
        eventually(lambda: due <= trial.stored(target.bootstrap, each), f"{each.name} is copied", LONG, 0.5)


@_operation("Restore", equivalents.restart)
def restore(trial):
    """The applications stop, and the cluster is lost once its backup has all records. A new cluster restores
    the topics and the offsets. The applications start with its address, and find a backlog.
    """
    storage = {"url": Directory(trial.directory / "store").url, "backup": {"intervalSeconds": 1}}
    old = trial.start_on_dohle(objectStorage=storage)
    old.add_topic("ticks")
    trial.stop_consumers()
    trial.keep_running(equivalents.BACKLOG_S)
    trial.stop_producers()
    await_restore_point(old)
    owner = old.get("Cluster", old.name)["status"]["objectStorage"]["owner"]
    old.kill()
    new = trial.new_world("second").up(objectStorage=storage, restore={"takeOverFrom": owner})
    new.cluster_until(lambda found: condition(found, "Restored").get("status") == "True", "it is restored")
    trial.start_consumers(new.bootstrap)
    trial.start_producers(new.bootstrap)
