"""Draws what a hostile tenant does in its namespace. Each attack returns a text that describes it."""

import json
import os
import sys
import threading

from harness.process import Child
from harness.users import acl, user
from harness.world import secret, topic

from . import forged_broker
from .api_server import PADDING
from .forged_broker import KAFKA_BEHAVIOURS, KAFKA_PORT, PAGE_BEHAVIOURS, Behaviour

NAMESPACE = "hostile"
OWNED = {"app.kubernetes.io/managed-by": "dohle-operator", "dohle.dev/cluster": "main"}
WATCHED = (
    "pods persistentvolumeclaims services configmaps serviceaccounts poddisruptionbudgets networkpolicies "
    "clusters topics users"
).split()
# Each shape takes a number of bytes, and returns a JSON text of about that size.
SHAPES = {
    "empty objects": lambda size: b"[" + b"{}," * (size // 3) + b"{}]",
    "numbers": lambda size: b"[" + b"0," * (size // 2) + b"0]",
    "keys": lambda size: b"{" + b"".join(b'"%x":"",' % i for i in range(size // 10)) + b'"":""}',
    "one string": lambda size: b'"' + b"x" * size + b'"',
    "escapes": lambda size: b'"' + b"\\u003c" * (size // 6) + b'"',
    "nesting": lambda size: b"[" * min(size // 2, 5000) + b"]" * min(size // 2, 5000),
}
_MAX_BYTES = 400 << 20  # The limit for the JSON text of one attack, which keeps the test short.


def cluster(name, **spec):
    listeners = [{"name": "internal", "port": KAFKA_PORT, "type": "Internal"}]
    return {
        "apiVersion": "dohle.dev/v1alpha1",
        "kind": "Cluster",
        "metadata": {"name": name},
        "spec": {"brokers": 1, "listeners": listeners, **spec},
    }


class Tenant:
    """Acts in NAMESPACE, and can undo all that it has done."""

    def __init__(self, api, rng, directory):
        self.api, self.rng, self._directory = api, rng, directory
        self._stopped = threading.Event()
        self._threads, self._children, self._prefixes = [], [], 0
        self._hosts = {}  # The address of the forged brokers of each Cluster.
        api.on_create = self._start_pod

    def withdraw(self):
        """Deletes all objects of the attacks, and those that the operator has made for them."""
        self._stopped.set()
        for thread in self._threads:
            thread.join()
        for child in self._children:
            child.kill()
        with self.api.lock:
            for plural, objects in list(self.api.objects.items()):
                for namespace, name in [key for key in objects if "evil" in key[1]]:
                    self.api.delete(plural, namespace, name)

    def _put(self, plural, thing, padding=None, **metadata):
        self.api.put(
            plural, thing | {"metadata": thing["metadata"] | metadata | {"namespace": NAMESPACE}}, padding
        )

    def _names(self, count):
        self._prefixes += 1
        # The names sort before or after those of the tenant's ordinary objects.
        prefix = f"{self.rng.choice('az')}-evil{self._prefixes}"
        return [f"{prefix}-{i}" for i in range(count)]

    def _between(self, low, high):
        """Returns a number whose logarithm is uniformly distributed."""
        return round(low * (high / low) ** self.rng.random())

    def _padded(self, max_size):
        """Returns a kind, a function that makes an object from a name, its padding and a description."""
        plural, shape = self.rng.choice(WATCHED), self.rng.choice(list(SHAPES))
        size = self._between(1000, max_size)
        ordinary = {"clusters": cluster, "topics": topic, "users": lambda name: user(name, "tls")}
        places = ["spec", "status", "managedFields"] + ["annotations"] * (shape in ("one string", "escapes"))
        place = self.rng.choice(places)

        def make(name):
            thing = ordinary.get(plural, lambda _: {"spec": {}})(name) | {
                "metadata": {"name": name, "labels": OWNED}
            }
            if place in ("spec", "status"):
                return thing | {place: thing.get(place, {}) | {"podSelector": PADDING}}
            return thing | {"metadata": thing["metadata"] | {place: {"a": PADDING}}}

        return plural, make, SHAPES[shape](size), f"{plural} with {size} bytes of {shape} in {place}"

    def service_accounts(self):
        """This attack once made the operator run out of memory after every start."""
        padding = SHAPES["empty objects"](900_000)
        for name in self._names(23):
            self._put(
                "serviceaccounts",
                {"metadata": {"name": name}, "imagePullSecrets": PADDING},
                padding,
                labels=OWNED,
            )
        return "23 serviceaccounts with 300,000 empty imagePullSecrets"

    def flood(self):
        plural, make, padding, what = self._padded(8 << 20)
        count = min(
            self._between(100, 50_000), _MAX_BYTES // len(padding), 1000 if plural == "clusters" else 30_000
        )
        for name in self._names(count):
            self._put(plural, make(name), padding)
        return f"{count} {what}"

    def churn(self):
        plural, make, padding, what = self._padded(2 << 20)
        rate, deletes = self._between(20, 500), self.rng.random() < 0.3
        names = self._names(100_000 if deletes else 10)

        def change():
            for i in range(100_000):
                self._put(plural, make(names[i % len(names)]), padding)
                if deletes:
                    self.api.delete(plural, NAMESPACE, names[i])
                if self._stopped.wait(1 / rate):
                    return

        self._threads.append(threading.Thread(target=change, daemon=True))
        self._threads[-1].start()
        return f"{rate} {'creations and deletions' if deletes else 'changes'} a second of {what}"

    def clusters(self):
        count, brokers = self._between(5, 600), self.rng.choice([1, 3, 100])
        record = {
            "dohle.dev/restore-record": '{"effective":' + "[" * 100_000 + "]" * 100_000 + ',"name":"NAME"}'
        }
        for index, name in enumerate(self._names(count)):
            annotations = {key: value.replace("NAME", name) for key, value in record.items() if index == 0}
            self._put("clusters", cluster(name, brokers=brokers), annotations=annotations)
        return f"{count} clusters with {brokers} brokers"

    def topics_and_users(self):
        count, distinct, acls = (
            self._between(100, 8000),
            self.rng.random() < 0.5,
            self.rng.choice([0, 0, 100]),
        )
        rules = [acl(f"t{i}", "Read", "Write") for i in range(acls)]
        for index, name in enumerate(self._names(count)):
            where = name if distinct else self.rng.choice(["main", *self._hosts])
            self._put("topics", topic(name, where, partitions=self.rng.choice([1, 10_000, 2**31 - 1])))
            if index * acls < 100_000:
                self._put("users", user(name, self.rng.choice(["tls", "scram"]), *rules, cluster=where))
        which = "different" if distinct else "existing"
        return f"{count} topics and users with {acls} ACLs, for {which} clusters"

    def secrets(self):
        count, shape, size = (
            self._between(5, 100),
            self.rng.choice(list(SHAPES)),
            self._between(100_000, 8 << 20),
        )
        padding = SHAPES[shape](size)
        for name in self._names(count):
            self._put("secrets", secret(f"{name}-authorities", {}) | {"data": {"ca.crt": PADDING}}, padding)
            self._put("clusters", cluster(name))
        return f"{count} clusters whose secrets have {size} bytes of {shape}"

    def forged_brokers(self):
        rng = self.rng
        size = self._between(100_000, 30 << 20)
        behaviour = Behaviour(
            rng.choice(KAFKA_BEHAVIOURS), rng.choice(PAGE_BEHAVIOURS), size, rng.getrandbits(32)
        )
        names = self._names(self._between(2, 40))
        hosts = {name: "127." + ".".join(str(rng.randrange(2, 250)) for _ in range(3)) for name in names}
        command = [sys.executable, "-B", forged_broker.__file__, json.dumps(behaviour), *hosts.values()]
        environment = os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)}
        self._children.append(Child(command, self._directory / "brokers.log", env=environment))
        self._children[-1].wait_for(bool, "the forged brokers listen")
        self._hosts |= hosts
        for name in names:
            self._put("clusters", cluster(name, brokers=3, internalTls=False))
            self._put("topics", topic(name, name))
            self._put("users", user(name, "scram", cluster=name))
        return f"{len(names)} clusters whose brokers have the {behaviour}"

    def _start_pod(self, plural, thing):
        host = self._hosts.get(thing["metadata"].get("labels", {}).get("dohle.dev/cluster"))
        if plural != "pods" or not host:
            return thing
        ready = [{"type": "Ready", "status": "True"}]
        return thing | {"status": {"phase": "Running", "podIP": host, "conditions": ready}}


ATTACKS = (
    *[Tenant.flood, Tenant.churn, Tenant.forged_brokers] * 3,
    Tenant.clusters,
    Tenant.topics_and_users,
    Tenant.secrets,
)
