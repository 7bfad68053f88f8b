"""Checks volumes, refusals and entry points with single containers."""

import urllib.request

import pytest

from containers.engine import BROKER_IMAGE, KAFKA_IMAGE, kcat, read, write
from harness.scenario import eventually

both_images = pytest.mark.parametrize("image", [BROKER_IMAGE, KAFKA_IMAGE], ids=["broker", "kafka"])


def start(engine, *arguments):
    engine.podman("run", "--detach", "--publish=9092:9092", *arguments)
    eventually(lambda: kcat(9092, "-L"), "the broker answers")


@both_images
@pytest.mark.parametrize("path", ["/var/lib/dohle", "/var/lib/kafka", "/tmp/kraft-combined-logs", "/bitnami"])
def test_records_outlive_the_container(engine, tmp_path, image, path):
    tmp_path.chmod(0o777)
    start(engine, f"--volume={tmp_path}:{path}", image)
    write(9092, "kept")
    engine.clear()
    start(engine, f"--volume={tmp_path}:{path}", image)
    assert read(9092) == ["kept"]


@both_images
def test_refusals_say_what_to_change(engine, tmp_path, image):
    for options, advice in {
        "--volume=data:/var/lib/kafka --env=KAFKA_LOG_DIRS=/tmp/logs": "Set log.dirs to /var/lib/kafka/data",
        f"--volume={tmp_path}:/var/lib/kafka/data": "run the container as the volume's owner",
        f"--volume={tmp_path}:/mnt/shared/config": "that the broker's user may read",
        "--env=KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181": "Remove zookeeper.connect",
    }.items():
        container = engine.podman("run", "--detach", *options.split(), image)[1].strip()
        assert engine.podman("wait", container)[1].strip() != "0"
        assert advice in engine.podman("logs", container)[2]


def test_broker_fits_into_the_limits_of_its_container(engine):
    metrics = ["--env=KAFKA_METRICS_PORT=9404", "--publish=9404:9404"]
    start(engine, "--name=small", "--cpus=1", "--memory=128m", *metrics, KAFKA_IMAGE)
    write(9092, "fits")
    threads = engine.podman("exec", "small", "sh", "-c", "cat /proc/1/task/*/comm")[1].split()
    # One event loop serves the clients, and another one does the background work.
    assert {name for name in threads if name.startswith("loop-")} == {"loop-0", "loop-1"}
    with urllib.request.urlopen("http://127.0.0.1:9404/metrics", timeout=60) as response:
        page = response.read().decode()
    assert f'dohle_memory_pool_limit_bytes{{pool="clients"}} {32 << 20}\n' in page
    for budget in ("group_coordinator", "transaction_coordinator", "share_coordinator", "share_delivery"):
        assert f"dohle_{budget}_memory_limit_bytes {64 << 20}\n" in page


def test_own_script_formats_and_starts_the_broker(engine):
    script = """
        cd /opt/kafka
        sed -i s/num.partitions=1/num.partitions=5/ config/server.properties
        bin/kafka-storage.sh format -t "$(bin/kafka-storage.sh random-uuid)" -c config/server.properties
        exec bin/kafka-server-start.sh config/server.properties"""
    start(engine, KAFKA_IMAGE, "sh", "-ec", script)
    write(9092, "first")
    assert 'topic "orders" with 5 partitions' in kcat(9092, "-L")[1]


def test_variant_lists_its_utilities_for_scanners(engine):
    start(engine, "--name=kafka", KAFKA_IMAGE)
    for directory in ("/var/lib/dpkg/status.d", "/usr/share/doc/dohle/licenses"):
        listed = engine.podman("exec", "kafka", "ls", directory)[1].split()
        assert {"bash", "busybox-static", "coreutils", "netcat-openbsd"} <= set(listed)
