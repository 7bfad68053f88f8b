"""Runs clusters that back up to an object store, and restores them.

with BackupCluster(path / "old", backup_to(store)) as old:
    old.start().topic("orders").produce("orders", 0, 100).await_point()
with BackupCluster(path / "new", restore_from(store)) as new:
    records = new.start().await_restored().read("orders")
"""

import base64
import collections
import contextlib
import json
import os
import time

from harness import packages
from harness.acls import AUTHORIZER
from harness.cluster import BOTH, BROKER, CONTROLLER, DOHLE, Cluster, random_uuid
from harness.process import run
from harness.scenario import eventually
from harness.tool import Tool

Record = collections.namedtuple("Record", "partition offset key number timestamp")
_SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"
_STORAGE = "dohle.object.storage."


def new_key(directory, name="first"):
    """Writes an encryption key into `directory`, and returns that directory."""
    directory.mkdir(parents=True, exist_ok=True)
    (directory / name).write_bytes(base64.encodebytes(os.urandom(32)))
    return directory


def _access(store, keys):
    settings = {name.removeprefix(_STORAGE): value for name, value in store.properties().items()}
    return (settings | ({"encryption.keys.dir": str(keys)} if keys else {})).items()


def backup_to(store, keys=None):
    """Returns the settings for a backup. `store` comes from object_stores.py, and `keys` from new_key()."""
    return {_STORAGE + name: value for name, value in _access(store, keys)} | {"dohle.backup.enable": "true"}


def restore_from(store, keys=None):
    """Returns the settings for a restore of the latest point."""
    return {f"dohle.restore.{name}": value for name, value in _access(store, keys)}


def bucket_flags(store, keys=None):
    """Returns the flags with which `dohle backup` reads the store itself."""
    return [f"--{name.replace('.', '-')}={value}" for name, value in _access(store, keys)]


def recipe(dohle, *words):
    """Returns the settings that `dohle backup restore --url` prints."""
    return dict(
        line.split("=", 1) for line in dohle("backup", "restore", *words).splitlines() if line[0] != "#"
    )


def contents(store):
    """Maps the keys of a Directory to their stored bytes."""
    found = {}
    for key in store.objects():
        with contextlib.suppress(FileNotFoundError):  # A running cluster deletes objects.
            found[key] = (store.path / key).read_bytes()
    return found


def now_ms():
    return time.time_ns() // 1_000_000


class BackupCluster(Cluster):
    """Controls the nodes from 1 to `count`, which have a new cluster id."""

    def __init__(self, directory, settings, count=3, dedicated_controller=False):
        nodes = {i: (DOHLE, BOTH if i <= 3 else BROKER) for i in range(1, count + 1)}
        if dedicated_controller:
            nodes = dict.fromkeys(nodes, (DOHLE, BROKER)) | {count + 1: (DOHLE, CONTROLLER)}
        super().__init__(directory, nodes, overrides=dict(settings), cluster_id=random_uuid())

    def __exit__(self, *_):
        try:
            self.check_alive()
        finally:
            self.close()

    def secure(self):
        """Adds ACLs and a listener with SCRAM before the start. `dohle` remains a super user."""
        self.overrides |= AUTHORIZER | {
            "super.users": "User:ANONYMOUS",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "listener.name.users.scram-sha-512.sasl.jaas.config": f"{_SCRAM};",
        }
        node, port = self.add_listener("USERS").popitem()
        self._users_address = f"{node.host}:{port}"
        return self

    def login(self, user, password):
        """Returns a Tool that logs in as `user`."""
        path = self.directory / f"{user}.properties"
        path.write_text(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n"
            f'sasl.jaas.config={_SCRAM} username="{user}" password="{password}";\n'
        )
        return Tool(self.directory, self._users_address, path)

    def topic(self, name, partitions=3, **options):
        return self.create_topic(name, partitions, **options)

    def _client(self, function, *arguments):
        python = packages.python_venv(packages.ROOT / "tests/interop/clients/python/requirements.txt")
        script = packages.ROOT / "tests/backup/ledger_client.py"
        return [python, script, self.serving_bootstrap, function, *map(json.dumps, arguments)]

    def start_client(self, function, *arguments):
        """Returns the Child that runs a function of ledger_client.py."""
        python, *words = self._client(function, *arguments)
        return self.dohle.start(*words, program=python)

    def produce(self, topic, first, end, keys=1 << 30, size=100, timestamp=0):
        run(self._client("produce", topic, first, end, keys, size, timestamp))
        return self

    def read(self, topic):
        """Returns the sorted list of the committed Records."""
        return sorted(Record(*json.loads(line)) for line in run(self._client("read", topic))[1].splitlines())

    def numbers(self, topic):
        return sorted(record.number for record in self.read(topic))

    def await_point(self, partial=False, timeout_s=60):
        """Waits for a point that covers all earlier writes, and returns a time in ms that selects it."""
        name = f"dohle_backup_last_{'' if partial else 'restore_'}point_timestamp_seconds"
        # A point's time follows its samples, so a point of this very moment could lack the last write.
        after = time.time() + 1
        if "ticks" not in self.state.topics():
            self.state.create_topic("ticks", 1)

        def covered():
            # An idle cluster would make only one point a minute.
            self.dohle("topic", "produce", "ticks", stdin="tick\n")
            return min(self.samples(name), default=0) > after

        eventually(covered, "the backup has a new restore point", timeout_s, 0.5)
        return now_ms()

    def await_restored(self):
        """Waits until the restore of the cluster is complete."""
        self.dohle("backup", "restore", "--watch", "--timeout=60s")
        self.await_whole()
        return self
