"""Upgrades a secured, tiered and backed-up Cluster from the version in previous.py, and rolls it back.

The steps are those of docs/how-to/upgrade.md. Throughout, an application runs transactions with a client
certificate, and a producer and a consumer group use a tiered topic with SCRAM. Neither may see an error.
"""

import contextlib

import pytest

from e2e import deadlines
from e2e.test_backup import NAME, Bank
from e2e.world import LAB_HOST, OPERATOR, OPERATOR_NAMESPACE, VERSION, sum_of
from harness.object_stores import Minio, minio_program
from harness.process import run
from harness.scenario import check, contains, equal, eventually
from harness.status_watch import StatusWatch
from harness.users import acl, user
from harness.world import condition, topic
from upgrade import previous

# A later version never skips the suite, so a clone without tags fails.
UNRELEASED = VERSION == previous.VERSION and not previous.is_tagged()
pytestmark = [
    pytest.mark.story,
    pytest.mark.skipif(UNRELEASED, reason=f"There is no release {previous.TAG} to upgrade from yet."),
]

TIERED, PARTITIONS = "history", 3
PREVIOUS_IMAGE = f"{previous.REPOSITORY}/dohle-broker:{previous.VERSION}"
PRESENT_IMAGE = f"localhost/dohle-broker:{VERSION}"
METRIC = "kafka_server_brokertopicmetrics_{}_total"


def _install_previous_operator(world):
    images = (
        f"image.repository={previous.REPOSITORY}/dohle-operator,"
        f"brokerImage.repository={previous.REPOSITORY}/dohle-broker"
    )
    world.upgrade_operator("--install", "--reset-values", "--set", images, chart=previous.chart())


class Shop:
    """Holds the Cluster and its load.

    After each step, `points` gets the number of transfers, and the time of a restore point that has them.
    """

    def __init__(self, world, bank):
        self.world, self.bank, self.points = world, bank, []
        authority = world.scratch / "ca.crt"
        login = dict(bank.credentials["scram"])
        authority.write_text(login.pop("ssl.ca.pem"))
        self._login = [f"{key}={value}" for key, value in (login | {"ssl.ca.location": authority}).items()]
        self.load = contextlib.ExitStack()
        world.cleanup.push(self.load)
        self.stream = world.start_stream(
            "stream", TIERED, PARTITIONS, [f"CLIENT_PROPERTIES={' '.join(self._login)}"], rate=100
        )
        self.teller = self.load.enter_context(bank.transferring())

    @property
    def kcat_words(self):
        return [word for setting in self._login for word in ("-X", setting)]

    def total(self, name):
        scrapes = [self.world.scrape(pod["status"]["podIP"]) for pod in self.world.pods().values()]
        return sum(sum_of(scrape, METRIC.format(name), topic=TIERED) or 0 for scrape in scrapes)

    def await_work(self, what):
        """Waits until the clients, tiering and the backup have all made new progress."""
        self.world.healthy()
        uploaded, transfers = self.total("remotecopybytes"), len(self.teller.lines)
        self.stream.await_progress(what, deadlines.KCAT)
        self.teller.wait_for(lambda lines: len(lines) > transfers + 5, f"transfers {what}", deadlines.KCAT)
        eventually(
            lambda: self.total("remotecopybytes") > uploaded,
            f"a segment is uploaded {what}",
            deadlines.KCAT,
            1,
        )
        self.points.append((int(self.teller.lines[-1]), self.bank.await_point()))
        self.world.cluster_until(
            lambda c: all(
                condition(c, kind).get("status") == "True" for kind in ("ObjectStorageReady", "BackupReady")
            ),
            f"the object store and the backup are ready {what}",
        )

    @contextlib.contextmanager
    def step(self, what):
        """Checks the Cluster during and after the change that the block makes."""
        with StatusWatch(lambda: self.world.get("Cluster", NAME)) as watch:
            yield
            self.await_work(f"after {what}")
        watch.check_always_ready()
        equal([], watch.messages("ObjectStorageReady", "False"), f"the problems of the archive during {what}")
        print(
            f"{what}: the Cluster was Degraded with {watch.messages('Degraded', 'True')}",
            flush=True,
        )

    def replace_operator(self, what, install):
        nodes = [self.world.incarnation(broker) for broker in range(3)]
        with self.step(what):
            install()
            deployment = self.world.at(OPERATOR_NAMESPACE).get("Deployment", OPERATOR)
            self.world.await_operators(deployment["spec"]["replicas"])
            # Until the new operator has read an edit, the status may be that of its predecessor.
            self.world.patch("Cluster", NAME, {"upgrade": {"soakSeconds": 86400 + len(self.points)}})
        equal(nodes, [self.world.incarnation(broker) for broker in range(3)], f"the brokers after {what}")

    def replace_brokers(self, what, image):
        with self.step(what):
            self.world.patch("Cluster", NAME, {"image": image})
            self.world.cluster_until(
                lambda c: c["status"]["upgrade"]["image"] == image, f"all brokers run {image}"
            )
        equal(
            {image},
            {pod["spec"]["containers"][0]["image"] for pod in self.world.pods().values()},
            "the images",
        )


@pytest.fixture(scope="module")
def world(kubernetes):
    with kubernetes.outer_network():
        minio_program()
        archives = previous.images()
    for archive in archives:
        kubernetes.lab.import_image(archive)
    kubernetes.kubectl("get", "--raw", "/openapi/v2")  # See the fixture `operator` of the end-to-end suite.
    _install_previous_operator(kubernetes.at(OPERATOR_NAMESPACE).create())
    with contextlib.closing(kubernetes.at("shop").create()) as created:
        created.listener = "scram"
        yield created


@pytest.fixture(scope="module")
def shop(world, tmp_path_factory):
    with Minio(tmp_path_factory.mktemp("minio"), LAB_HOST) as store:
        bank = Bank(world, store)
        # The manifest may use only the fields that the previous CRD has.
        bank.cluster["spec"]["config"] |= {"dohle.object.storage.segment.bytes": 16384}
        access = [acl("*", "All", kind=kind) for kind in ("Topic", "Group", "TransactionalID")]
        tiered = {"remote.storage.enable": "true", "local.retention.ms": "1000"}
        bank.create(
            topic("orders", NAME),
            topic("balances", NAME, partitions=3, config={"cleanup.policy": "compact"}),
            topic(TIERED, NAME, partitions=PARTITIONS, config=tiered),
            user("teller", "tls", *access, cluster=NAME),
            user("auditor", "scram", *access, cluster=NAME),
        )
        world.ready("Topic", TIERED)
        bank.copy_credentials()
        run(bank.command("tls", "order", "50000"), timeout_s=deadlines.KCAT)
        yield Shop(world, bank)


def test_previous_version_works(world, shop):
    shop.await_work("at first")
    equal(
        PREVIOUS_IMAGE, world.get("Cluster", NAME)["status"]["upgrade"]["image"], "the image of the brokers"
    )


def test_upgrade_of_the_operator(world, shop):
    shop.replace_operator("the upgrade of the operator", lambda: world.upgrade_operator("--reset-values"))


def test_upgrade_of_the_brokers(shop):
    shop.replace_brokers("the upgrade of the brokers", PRESENT_IMAGE)


def test_rollback_of_the_brokers(shop):
    shop.replace_brokers("the rollback of the brokers", PREVIOUS_IMAGE)


def test_rollback_of_the_operator(world, shop):
    shop.replace_operator("the rollback of the operator", lambda: _install_previous_operator(world))


def test_second_upgrade(world, shop):
    """The metadata now holds what the first upgrade has stored, and the previous version has not updated."""
    shop.replace_operator(
        "the second upgrade of the operator", lambda: world.upgrade_operator("--reset-values")
    )
    shop.replace_brokers("the second upgrade of the brokers", PRESENT_IMAGE)


def test_no_record_was_lost_or_repeated(world, shop):
    shop.load.close()
    world.finish_streams(shop.stream, kcat_words=shop.kcat_words)
    check(shop.total("remotefetchbytes") > 0, "no record was read from the bucket")
    audit = shop.bank.audit()
    check(audit["correct"] and audit["done"] >= int(shop.teller.lines[-1]), f"the audit is {audit}")
    print(f"{audit['done']} transfers are correct.")
    contains(world.dohle("backup", "verify"), "are intact", "the verification")


def test_point_of_the_rolled_back_version_can_be_restored(world, shop):
    owner = world.get("Cluster", NAME)["status"]["objectStorage"]["owner"]
    saved, point = shop.points[4]
    shop.bank.destroy()
    cluster = shop.bank.create(restore={"time": point, "takeOverFrom": owner})
    equal("RestoreComplete", condition(cluster, "Restored")["reason"], "the result")
    audit = shop.bank.audit()
    check(
        audit["correct"] and audit["done"] >= saved, f"{saved} transfers were saved, and the audit is {audit}"
    )
