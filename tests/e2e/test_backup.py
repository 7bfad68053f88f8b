"""Restores manifests/samples/backup.yaml from MinIO after its namespace was deleted under load."""

import base64
import contextlib
import datetime
import json
import os
import time

import pytest

from e2e import deadlines
from e2e.world import LAB_HOST, ROOT, SAMPLES, sum_of
from harness.object_stores import Minio, minio_program
from harness.process import Child, run
from harness.scenario import check, contains, equal, eventually
from harness.users import acl, user
from harness.world import condition, secret, topic

NAME = "shop"


class Bank:
    """Holds what survives the disaster: the manifest, the two Secrets, and the application's credentials."""

    def __init__(self, world, store):
        self.world, self.credentials, world.name = world, {}, NAME
        (self.cluster,) = world.parse((SAMPLES / "backup.yaml").read_text())
        self.cluster["spec"]["objectStorage"] |= {"url": store.url, "endpoint": store.endpoint}
        self.cluster["spec"] |= {
            "authorization": {},
            "listeners": [{"name": "internal"}]
            + [
                {
                    "name": kind.lower(),
                    "port": port,
                    "type": "NodePort",
                    "tls": {},
                    "authentication": {"type": kind},
                }
                for kind, port in (("TLS", 9094), ("SCRAM", 9095))
            ],
            "config": {"offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2},
        }
        keys = {"first": base64.b64encode(os.urandom(32)).decode()}
        self.secrets = [secret("store", store.credentials), secret("backup-keys", keys)]

    def create(self, *resources, **spec):
        self.world.create().apply(
            *self.secrets, {**self.cluster, "spec": self.cluster["spec"] | spec}, *resources
        )
        cluster = self.world.ready("Cluster", NAME, deadlines.SCALED)
        for kind, names in (("Topic", ("orders", "balances")), ("User", ("teller", "auditor"))):
            for name in names:
                self.world.ready(kind, name)
        return cluster

    def copy_credentials(self):
        def read(name, key):
            return self.world.secret(name)[key].decode()

        trust = {"ssl.ca.pem": read("teller", "ca.crt")}
        self.credentials = {
            "tls": trust
            | {
                "security.protocol": "SSL",
                "ssl.certificate.pem": read("teller", "user.crt"),
                "ssl.key.pem": read("teller", "user.key"),
            },
            "scram": trust
            | {
                "security.protocol": "SASL_SSL",
                "sasl.mechanism": "SCRAM-SHA-512",
                "sasl.username": "auditor",
                "sasl.password": read("auditor", "password"),
            },
        }

    def command(self, listener, *words):
        config = self.credentials[listener] | {"bootstrap.servers": self.world.address(listener)}
        return [self.world.python, ROOT / "tests/e2e/clients/bank.py", json.dumps(config), *words]

    def audit(self):
        return json.loads(run(self.command("scram", "audit"), timeout_s=120)[1])

    @contextlib.contextmanager
    def transferring(self):
        teller = Child(self.command("tls", "transfer"), self.world.scratch / "teller.log")
        try:
            teller.wait_for(lambda lines: len(lines) >= 20, "the application commits transfers", 120)
            yield teller
        finally:
            teller.kill()

    def await_point(self):
        """Returns the time of a restore point that was made after the call."""
        # The point that is being made may have been sampled already.
        since, address = time.time() + 1, self.world.broker_pod()["status"]["podIP"]

        def newer_point():
            # A broker that has just started lacks the metric until it takes part in a round.
            last = (
                sum_of(self.world.scrape(address), "dohle_backup_last_restore_point_timestamp_seconds") or 0
            )
            return last > since and datetime.datetime.fromtimestamp(last + 0.001, datetime.UTC).isoformat()

        return eventually(newer_point, "the cluster makes a restore point", 90, 0.5)

    def destroy(self):
        self.world.remove("Namespace", self.world.namespace)


@pytest.fixture(scope="module")
def bank(world, tmp_path_factory):
    with world.outer_network():
        minio_program()
    with Minio(tmp_path_factory.mktemp("minio"), LAB_HOST) as store:
        created = Bank(world, store)
        access = [acl("*", "All", kind=kind) for kind in ("Topic", "Group", "TransactionalID")]
        created.create(
            topic("orders", NAME),
            topic("balances", NAME, partitions=3, config={"cleanup.policy": "compact"}),
            user("teller", "tls", *access, cluster=NAME),
            user("auditor", "scram", *access, cluster=NAME),
        )
        created.copy_credentials()
        run(created.command("tls", "order", "20000"), timeout_s=120)
        yield created


def _await_backup(world):
    def is_current(cluster):
        return condition(cluster, "BackupReady").get("reason") == "Healthy"

    return world.cluster_until(is_current, "the backup is current")


def test_backup_survives_the_deletion_of_the_namespace(world, bank):
    """The restore returns to a point before a bad write. That point was made during transactions."""
    owner = _await_backup(world)["status"]["objectStorage"]["owner"]
    contains(world.dohle("status", NAME), "restorable from", "the status")
    contains(world.dohle("backup", "verify"), "are intact", "the verification")
    with bank.transferring() as teller:
        saved = int(teller.lines[-1])
        before = bank.await_point()
    run(bank.command("tls", "forge"), timeout_s=120)
    check(not bank.audit()["correct"], "the audit has missed the bad write")
    with bank.transferring() as teller:
        bank.await_point()
        bank.destroy()

    cluster = bank.create(restore={"time": before, "takeOverFrom": owner})
    equal("RestoreComplete", condition(cluster, "Restored")["reason"], "the result")
    equal(None, cluster["status"]["restore"].get("omissions"), "the omissions")
    audit = bank.audit()
    print(f"The restore contains {audit['done']} of {teller.lines[-1]} acknowledged transfers.")
    check(
        audit["correct"] and audit["done"] >= saved, f"{saved} transfers were saved, and the audit is {audit}"
    )
    with bank.transferring() as teller:
        equal(audit["done"] + 1, int(teller.lines[0]), "the first transfer after the restore")
    check(bank.audit()["correct"], "the balances are wrong after further transfers")
