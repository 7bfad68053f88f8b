"""Tests User resources on Kubernetes with real clients.

The scenarios share one secured Cluster of three brokers.
"""

import base64
import concurrent.futures
import json
import time

import pytest

from e2e import deadlines
from e2e.world import OPERATOR_NAMESPACE, cluster, condition, sum_of, topic
from harness.scenario import check, contains, equal, eventually
from harness.users import PARTITIONS, Site, acl, secured_spec, user

PLACE = "users"
MANY = 1000
CONVERGED_WITHIN_S = 30


class KubernetesSite(Site):
    def __init__(self, world, key):
        super().__init__(world.python, world.directory, key)
        self.world = world

    def apply(self, *things):
        self.world.apply(list(things), PLACE)

    def delete(self, name):
        self.world.delete("user", name, PLACE, wait=False)

    def ready(self, name):
        return self.world.ready("users", name, deadlines.CHANGE_SEEN, PLACE)

    def secret(self, name):
        found = self.world.until(
            "secrets", name, lambda s: s.get("data"), "data", deadlines.CHANGE_SEEN, PLACE
        )
        return {key: base64.b64decode(value) for key, value in found["data"].items()}

    def bootstrap(self, listener):
        return self.world.bootstrap(listener, "main", PLACE)


@pytest.fixture(scope="module")
def site(world, operator):
    world.namespace(PLACE)
    created = KubernetesSite(world, None)
    spec = secured_spec((9094, 9095), "NodePort", None)
    spec["listeners"].append({"name": "internal", "port": 9092, "type": "Internal"})
    created.apply(
        cluster("main", **spec),
        topic("public", "main", partitions=PARTITIONS),
        topic("private", "main"),
        user("admin", "scram"),
    )
    world.ready("clusters", "main", deadlines.CLUSTER_READY, PLACE)
    for name in ("public", "private"):
        world.ready("topics", name, deadlines.TOPIC_READY, PLACE)
    created.open_topic_to_everyone()
    yield created
    world.leave(PLACE)


def test_users_are_validated(site, world):
    for manifest, message in (
        (user("a", "scram", acl("t", "Peek")), "only these: All"),
        (user("a" * 65, "tls"), "at most 64 characters"),
        (user("a", "tls", authentication={"username": "b"}), "applies only to"),
        (user("admin", "scram", cluster="other"), "cannot be changed"),
        (user("admin", "scram", secretName="b"), "cannot be changed"),
    ):
        contains(world.apply([manifest], PLACE, check=False)[1], message, "the API server's error")


def test_users_leave_other_principals_alone(site, world):
    """A User is deleted while no operator runs. The next operator revokes it and nothing else."""
    site.apply(user("goes", "tls"))
    site.ready("goes")
    goes = site.login("tls", "goes")
    site.await_result("ok", goes, "produce", "public")

    def restart():
        replicas = len(world.operator_pods())
        world.kubectl("scale", "deployment/dohle-operator", "-n", OPERATOR_NAMESPACE, "--replicas=0")
        eventually(world.no_operator_left, "the operator has stopped", deadlines.GONE)
        world.delete("user", "goes", PLACE)
        world.kubectl(
            "scale", "deployment/dohle-operator", "-n", OPERATOR_NAMESPACE, f"--replicas={replicas}"
        )
        eventually(world.leader, "an operator leads", deadlines.TAKE_OVER)

    site.check_undeclared_principal(restart)
    equal("refused", site.client(goes, "produce", "public"), "the login of the deleted User")
    world.gone("secrets", "goes", PLACE)


def test_a_thousand_users_become_ready_quickly(site, world):
    """A thousand Users become Ready within 30 s of their creation, and then cause few requests."""
    address = eventually(world.leader, "an operator leads", deadlines.TAKE_OVER)["status"]["podIP"]

    def total(name, **labels):
        return sum_of(world.scrape(address), name, **labels) or 0

    def requests():
        page = world.scrape(address)
        return [
            sum_of(page, "dohle_operator_api_requests_total", **labels) or 0
            for labels in (
                {"resource": "users"},
                {"resource": "secrets"},
                {"resource": "secrets", "verb": "get"},
            )
        ]

    users = [
        user(
            f"many-{i}",
            ("tls", "scram")[i % 2],
            acl("private", "Write", "Read"),
            acl(f"many-{i}", "Read", kind="Group"),
            quotas={"producerByteRate": "1Mi"},
        )
        for i in range(MANY)
    ]
    ready_before, before, began = total("dohle_user_ready"), requests(), time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(
            pool.map(
                lambda i: world.kubectl(
                    "create",
                    "-n",
                    PLACE,
                    "--validate=false",
                    "-f",
                    "-",
                    timeout_s=deadlines.GONE,
                    stdin="".join(f"---\n{json.dumps(u)}\n" for u in users[i::4]),
                ),
                range(4),
            )
        )
    created_s = time.monotonic() - began
    eventually(
        lambda: total("dohle_user_ready") == ready_before + MANY,
        "all Users are Ready",
        CONVERGED_WITHIN_S,
        0.5,
    )
    took_s = time.monotonic() - began
    world.note(f"Creating {MANY} Users took {created_s:.1f} s, and all were Ready after {took_s:.1f} s.")
    sent = sum(requests()[:2]) - sum(before[:2])
    check(
        sent < 4.5 * MANY,
        f"the operator sent {sent} requests, but each User needs only a mark, a read, a Secret and a status",
    )
    equal(
        {"True"}, {condition(u, "Ready")["status"] for u in world.api.list("users", PLACE)}, "the conditions"
    )
    for i in (0, 1, MANY - 2, MANY - 1):
        site.await_result("ok", site.login(("tls", "scram")[i % 2], f"many-{i}"), "produce", "private")

    before, began = requests(), time.monotonic()
    eventually(
        lambda: time.monotonic() - began > 30 and requests()[2] > before[2],
        "the operator polls Secrets for 30 s",
        deadlines.DRIFT_MENDED,
        5,
    )
    of_users, of_secrets, reads = (after - earlier for after, earlier in zip(requests(), before))
    rate = reads / (time.monotonic() - began)
    world.note(f"Afterwards, the operator read {rate:.1f} Secrets per second.")
    check(
        of_users <= 1,
        f"the operator sent {of_users} requests for unchanged Users, but only its watch may be renewed",
    )
    equal(reads, of_secrets, "the requests for Secrets that are reads")
    check(rate < 3, f"the operator reads {rate:.1f} Secrets per second")
