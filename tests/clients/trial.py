"""Provides Trial, which runs the applications of all libraries through one operation."""

import contextlib
import threading
import time

from clients import checker
from clients.application import Application
from harness import packages
from harness.cluster import APACHE, Cluster, combined
from harness.process import Failure, run
from harness.scenario import check, eventually
from harness.tool import Tool
from harness.world import topic
from local.world import LONG, LocalWorld

# Platformatic's default partitioner agrees with Murmur2 only if this number is a power of two.
PARTITIONS = 4
RECORDS_PER_S = 10
_WARM_UP_S = 10  # It covers two commits of every library but Kafka Streams, which starts at the beginning.
_CATCH_UP_S = 60  # It covers the session timeout of a member that has not left its group.
# The harness changes these settings of Apache Kafka to save time.
_APACHE_DEFAULTS = dict.fromkeys(
    ["group.initial.rebalance.delay.ms", "auto.create.topics.enable", "auto.leader.rebalance.enable"]
)


class Trial:
    """Owns the clusters and the applications of one operation, until close() is called.

    A method that takes `applications` acts on all of them by default. A client that misbehaves raises no
    Failure after the warm-up, because it must not spoil the results of the others.
    """

    def __init__(self, directory, libraries):
        self.directory = directory
        self.applications = [Application(library, directory) for library in libraries]
        self.cleanup = contextlib.ExitStack()
        self.bootstrap = None  # The address at which the producers have last started.
        self._began_at = time.monotonic()
        self._sending = True
        self._closed = threading.Event()
        self._pacer = threading.Thread(target=self._pace, daemon=True)
        self._pacer.start()

    def close(self):
        self._closed.set()
        self._pacer.join()
        for application in self.applications:
            application.close()
        self.cleanup.close()

    def log(self, step):
        print(f"{time.monotonic() - self._began_at:5.0f} s  {step}", flush=True)

    # The following methods create clusters.

    def new_world(self, name):
        """Returns a LocalWorld that is not started yet, and whose Cluster will have three brokers."""
        world = self.cleanup.enter_context(contextlib.closing(LocalWorld(self.directory / name)))
        world.base_spec = {"brokers": 3, "roll": {"clientReconnectSeconds": 10}}  # That is the default.
        return world

    def start_on_dohle(self, topic_spec=None, **cluster_spec):
        """Returns a LocalWorld on which all applications run. Each of them has a Topic."""
        world = self.new_world("first").up(**cluster_spec)
        topics = [topic(each.name, partitions=PARTITIONS, **topic_spec or {}) for each in self.applications]
        world.apply(*topics)
        self._warm_up(world.await_up(*topics).bootstrap)
        return world

    def start_on_apache(self):
        """Returns a Cluster of three Apache Kafka nodes on which all applications run."""
        cluster = Cluster(self.directory / "apache", combined(APACHE), overrides=_APACHE_DEFAULTS)
        self.cleanup.enter_context(cluster).start()
        for application in self.applications:
            cluster.create_topic(application.name, PARTITIONS)
        self._warm_up(cluster.bootstrap)
        return cluster

    def _warm_up(self, bootstrap):
        self.start_consumers(bootstrap)
        self.start_producers(bootstrap)

        def reading():
            for each in self.applications:
                reads = each.history.reads
                check(reads and reads[-1][1] - reads[0][1] > _WARM_UP_S, f"{each.name}: {dict(each.notes)}")
            return True

        eventually(reading, f"all applications work (their logs are in {self.directory})", LONG)
        for application in self.applications:
            application.warm = True
        self.log("All applications are warm.")

    # The following methods start and stop the applications.

    def start_producers(self, bootstrap):
        self.bootstrap, self._sending = bootstrap, True
        self._start("producer", bootstrap, None)

    def start_consumers(self, bootstrap, applications=None):
        self._start("consumer", bootstrap, applications)

    def start_rereaders(self, applications):
        """Lets a second group of each application read its topic from the beginning."""
        dohle = Tool(self.directory, self.bootstrap)
        for each in applications:
            dohle("group", "reset", each.second_group, "--topic", each.name, "--to", "start", "--yes")
        self._start("rereader", self.bootstrap, applications)

    def stop_producers(self):
        """Stops the producers as soon as all their sends have ended."""
        self._stop_sending()
        for child in self._release("producer", None):
            child.kill()

    def stop_consumers(self, applications=None):
        """Lets the consumers commit and leave their groups."""
        children = self._release("consumer", applications)
        for child in children:
            child.process.stdin.close()
        for child in children:
            with contextlib.suppress(Failure):  # A consumer that hangs is killed, and repeats records.
                child.finish(30)
        self.log("The consumers have stopped.")

    def kill_consumers(self):
        for child in self._release("consumer", None):
            child.kill()

    def _selected(self, applications):
        return self.applications if applications is None else applications

    def _start(self, role, bootstrap, applications):
        for application in self._selected(applications):
            application.start(role, bootstrap)
        eventually(lambda: all(each.is_ready() for each in self.applications), f"each {role} starts", LONG)
        self.log(f"The {role}s have started.")

    def _release(self, role, applications):
        return [child for each in self._selected(applications) if (child := each.release(role))]

    # The following methods run and observe the load.

    def keep_running(self, seconds):
        """Lets the load continue. Some clients never react to a change, so only the clock can end this."""
        self._closed.wait(seconds)

    def stored(self, bootstrap, application):
        """Returns the records that the application's topic has in a cluster."""
        words = ["-b", bootstrap, "-C", "-t", application.name, "-e", "-q", "-X", "fetch.wait.max.ms=10"]
        output = eventually(lambda: run([packages.command("kcat", "kcat"), *words]), "kcat reads the topic")
        return set(map(int, output[1].split()))

    def catch_up(self, applications=None):
        """Waits until the consumers have read all records that are stored by now, or gives up."""
        selected = self._selected(applications)
        for application in selected:
            application.history.stored = self.stored(self.bootstrap, application)

        def has_caught_up(application):
            with application.lock:
                return not checker.unread(application.history)

        with contextlib.suppress(Failure):
            eventually(lambda: all(map(has_caught_up, selected)), "all records are read", _CATCH_UP_S, 0.5)
        self.log("The consumers have had their time to catch up.")

    def finish(self):
        """Ends the load, and returns the figures and the notes of each library."""
        self.log("The operation has ended.")
        self.keep_running(5)
        self._stop_sending()
        self.keep_running(1)  # A record can be acknowledged before it is stored, or read again much later.
        self.catch_up()
        cells = {}
        for application in self.applications:
            application.close()
            application.history.stored = self.stored(self.bootstrap, application)
            with application.lock:
                figures = checker.count(application.history)
                cells[application.name] = {"figures": figures, "notes": dict(application.notes)}
        return cells

    def _stop_sending(self):
        self._sending = False
        self.keep_running(2 / RECORDS_PER_S)  # The pacer may be in the middle of a round.
        with contextlib.suppress(Failure):  # A send that never ends counts as failed.
            eventually(lambda: all(each.is_answered() for each in self.applications), "all sends end")

    def _pace(self):
        while not self._closed.wait(1 / RECORDS_PER_S):
            for application in self.applications:
                application.supervise()
                if self._sending:
                    application.send()
