"""The operator wipes a volume only for a disk failure, so the broker must distinguish that cause from all
others.
"""

import contextlib

import pytest

from harness import wire
from harness.process import PATIENCE
from harness.scenario import equal
from interop.disk import Disk

OTHER_FAILURE, DAMAGED_DATA, DISK_FAILURE = 1, 3, 4  # These are the broker's exit codes.
KAFKA_STORAGE_ERROR = 56


@pytest.fixture
def new_broker(testbed):
    if testbed.kind != "dohle":
        pytest.skip("Apache Kafka does not distinguish these causes.")
    return testbed.new_broker


def _exit_code(broker):
    broker.launch(broker.write_properties())
    return broker.process.wait(60 * PATIENCE)


@pytest.mark.quick
def test_exit_code_names_the_cause(new_broker):
    broker = new_broker("exit-codes")
    disk = Disk(broker)
    broker.start().stop()
    for error, directory, code in [
        ("EIO", broker.data, DISK_FAILURE),
        ("EIO", broker.data / "__cluster_metadata-0", DISK_FAILURE),
        ("EROFS", broker.data, OTHER_FAILURE),
    ]:
        disk.fails(error, directory)
        equal(code, _exit_code(broker), f"the exit code after {error} in {directory}")
    disk.is_well()
    properties = broker.data / "meta.properties"
    properties.write_text(properties.read_text().replace("version=1", "version=2"))
    equal(DAMAGED_DATA, _exit_code(broker), "the exit code for a file of a newer version")


@pytest.mark.quick
@pytest.mark.parametrize("error, has_size", [("EIO", False), ("EROFS", True)])
def test_offline_directory_has_a_size_unless_its_disk_failed(new_broker, error, has_size):
    broker = new_broker(f"offline-{error.lower()}")
    second = broker.directory / "second"
    broker.overrides["log.dirs"] = f"{broker.data},{second}"
    disk = Disk(broker)
    broker.start().stop()
    disk.fails(error, second)
    broker.start()
    protocol = wire.Protocol()
    with contextlib.closing(wire.Connection(broker.port)) as connection:
        connection.send(protocol.request("DescribeLogDirs", 4, {"topics": None}))
        results = protocol.response("DescribeLogDirs", 4, connection.receive())[1]["results"]
    offline = next(result for result in results if result["logDir"] == str(second))
    equal(
        (KAFKA_STORAGE_ERROR, has_size),
        (offline["errorCode"], offline["totalBytes"] >= 0),
        "the error and the presence of a size",
    )
    broker.stop()
