"""Starts the current programs on the objects and the data that each release has stored.

Each archive in released/ holds a secured Cluster of three brokers with their Pods, a Topic and two Users. Its
keys and passwords protect nothing else. With DOHLE_RECORD_RELEASE=VERSION, the test first records that
archive and the CRDs with the current programs. The stored addresses and ports are fixed, so the test has its
own network namespace.
"""

import contextlib
import gzip
import json
import os
import pathlib
import tarfile

import pytest

from harness import network
from harness.process import Failure
from harness.scenario import check, contains, equal, eventually
from harness.users import acl, user
from harness.world import topic
from local.world import LONG, ROOT, SOON, LocalWorld

RELEASED = pathlib.Path(__file__).with_name("released")
RECORDED_VERSION = os.environ.get("DOHLE_RECORD_RELEASE")
VERSIONS = (
    [RECORDED_VERSION]
    if RECORDED_VERSION
    else sorted(path.name.removesuffix(".tar.xz") for path in RELEASED.glob("*.tar.xz"))
)
# Certificates and committed offsets must not expire while the archive is in use.
LIFETIME_S = 30 * 365 * 86400
PORTS = {"scram": 9092, "tls": 9094}
LOGINS = {"scram": "alice", "tls": "bob"}
CONSUMED, UNCONSUMED = range(30), range(30, 60)


def _kcat(world, listener, *words, **options):
    """Runs kcat as the User that fits `listener`."""
    path = world.state / f"clients/default/main/{listener}.{LOGINS[listener]}.kcat"
    eventually(path.exists, f"{path} exists", SOON)
    world.port = PORTS[listener]
    return world.kcat("-F", path, *words, **options)


def _produce(world, values):
    _kcat(
        world,
        "scram",
        "-P",
        "-t",
        "orders",
        "-K:",
        "-X",
        "enable.idempotence=true",
        stdin="".join(f"{v}:{v}\n" for v in values),
    )


def _records(world):
    return sorted(
        _kcat(world, "tls", "-C", "-t", "orders", "-o", "beginning", "-e", "-q", "-f", r"%p %o %T %k %s\n")[
            1
        ].splitlines()
    )


def _consume_as_group(world):
    return sorted(
        map(
            int,
            _kcat(world, "scram", "-G", "billing", "-X", "auto.offset.reset=earliest", "-e", "-q", "orders")[
                1
            ].split(),
        )
    )


def _identities(world):
    """Returns everything but the records that an upgrade must leave as it is."""
    cluster = world.ready("Cluster", "main", LONG)
    for name in LOGINS.values():
        world.ready("User", name, LONG)
    pods = [pod["metadata"] for pod in world.objects("Pod")]
    keys = (("alice", "password"), ("bob", "user.crt"), ("main-ca-bundle", "ca.crt"))
    return {
        "cluster": cluster["status"]["clusterId"],
        "topic": world.ready("Topic", "orders", LONG)["status"]["topicId"],
        "pods": {pod["name"]: [pod["uid"], pod["annotations"]["dohle.dev/revision"]] for pod in pods},
        "credentials": {name: world.secret_file(name, key).read_text() for name, key in keys},
    }


def _record(world, version):
    read = acl("orders", "Read")
    world.write(
        "users.yaml",
        user("alice", "scram", read, acl("orders", "Write"), acl("billing", "Read", kind="Group")),
        user("bob", "tls", read),
    )
    validity = {"validitySeconds": LIFETIME_S}
    world.up(
        topic("orders", partitions=3, replicas=3, config={"retention.ms": -1}),
        brokers=3,
        authorization={},
        listeners=[
            {"name": name, "port": port, "tls": {}, "authentication": {"type": name.upper()}}
            for name, port in PORTS.items()
        ],
        certificates={**validity, "clusterCa": validity, "clientsCa": validity},
        podTemplate={"spec": {"tolerations": [{"key": "storage", "operator": "Exists"}]}},
        config={
            "offsets.topic.num.partitions": 3,
            "offsets.retention.minutes": LIFETIME_S // 60,
            "group.initial.rebalance.delay.ms": 0,
        },
    )
    identities = _identities(world)
    _produce(world, CONSUMED)
    equal(list(CONSUMED), _consume_as_group(world), "the records that the group consumes")
    _produce(world, UNCONSUMED)
    (world.state / "expected.json").write_text(
        json.dumps({"identities": identities, "records": _records(world)})
    )
    world.stop()
    RELEASED.mkdir(exist_ok=True)
    with tarfile.open(RELEASED / f"{version}.tar.xz", "w:xz") as archive:
        for path in (
            *world.directory.glob("*.yaml"),
            *(world.state / name for name in ("objects", "volumes", "expected.json")),
        ):
            archive.add(path, path.relative_to(world.directory))
    schemas = ROOT / "tests/crd_coverage/released" / version
    schemas.mkdir(parents=True, exist_ok=True)
    for path in (ROOT / "manifests/crds").iterdir():
        (schemas / f"{path.name}.gz").write_bytes(gzip.compress(path.read_bytes(), mtime=0))


@pytest.fixture
def world(tmp_path, version):
    try:
        network.check_privileges()
    except Failure as error:
        pytest.skip(str(error))
    with network.private_namespaces():
        if RECORDED_VERSION:
            with contextlib.closing(LocalWorld(tmp_path / "recorded")) as recorded:
                _record(recorded, version)
        with contextlib.closing(LocalWorld(tmp_path)) as created:
            with tarfile.open(RELEASED / f"{version}.tar.xz") as archive:
                archive.extractall(created.directory)
            yield created


@pytest.mark.parametrize("version", VERSIONS)
def test_released_state_is_taken_over(world):
    expected = json.loads((world.state / "expected.json").read_text())
    world.start_again()
    # The stored status already says Ready. Only a new generation proves that this operator has nothing left
    # to do.
    generation = world.get("Cluster", "main")["metadata"]["generation"]
    manifest = json.loads((world.directory / "cluster.yaml").read_text())
    manifest["spec"]["balance"] = {"tolerancePercent": 50}
    world.write("cluster.yaml", manifest)
    world.until(
        "Cluster",
        "main",
        lambda c: c["status"]["observedGeneration"] > generation,
        "the operator has read the edit",
    )
    world.ready("Cluster", "main", LONG)

    eventually(
        lambda: _records(world) == expected["records"],
        "all records have their partitions, offsets and timestamps",
        SOON,
    )
    _produce(world, [60])
    equal([*UNCONSUMED, 60], _consume_as_group(world), "the records after the committed offsets")
    code, _, error = _kcat(world, "tls", "-P", "-t", "orders", stdin="forbidden\n", check=False)
    check(code != 0, "a User that may only read has written a record")
    contains(error, "authorization failed", "the error")
    equal(expected["identities"], _identities(world), "the ids, the Pods and the credentials")
