"""Checks /metrics, /healthz and /readyz of a broker after a known workload."""

import pathlib
import re
import signal
import subprocess
import threading
import time

import pytest

from harness import packages
from harness.broker import answers
from harness.process import Failure
from harness.process import run as run_program
from harness.scenario import check, contains, equal, eventually
from interop.admin_endpoint import Admin, Scrape


@pytest.fixture(scope="module", autouse=True)
def only_for_dohle(broker_kind):
    if broker_kind != "dohle":
        pytest.skip("Apache Kafka publishes its metrics through JMX")


@pytest.fixture
def admin(broker):
    return Admin(broker)


def kcat(broker, *args, stdin=None):
    return run_program([packages.command("kcat", "kcat"), "-b", broker.bootstrap, *args], stdin=stdin)[1]


def produce(broker, topic, count, *args):
    """Produces each record in its own request, so that every record forms its own batch."""
    kcat(
        broker,
        "-P",
        "-t",
        topic,
        "-X",
        "batch.num.messages=1",
        "-X",
        "acks=all",
        *args,
        stdin="".join(f"value {i}\n" for i in range(count)),
    )


def test_traffic_is_counted(broker, admin):
    topic = "metrics.traffic"
    produce(broker, topic, 12)
    read = kcat(broker, "-C", "-t", topic, "-o", "beginning", "-e", "-q")
    equal(12, len(read.splitlines()), "the number of records read")
    scrape = admin.scrape()
    topics = "kafka_server_brokertopicmetrics_"
    equal(12, scrape.get(topics + "messagesin_total", topic=topic), "messagesin_total")
    equal(12, scrape.get(topics + "totalproducerequests_total", topic=topic), "totalproducerequests_total")
    equal(0, scrape.get(topics + "failedproducerequests_total", topic=topic), "failedproducerequests_total")
    size = scrape.get("kafka_log_log_size", topic=topic, partition="0")
    equal(size, scrape.get(topics + "bytesin_total", topic=topic), "bytesin_total")
    equal(size, scrape.get(topics + "bytesout_total", topic=topic), "bytesout_total")
    check(scrape.get(topics + "messagesin_total") >= 12, "messagesin_total of all topics is below 12")
    equal(12, scrape.get("kafka_log_log_logendoffset", topic=topic, partition="0"), "the log end offset")
    equal(0, scrape.get("kafka_log_log_logstartoffset", topic=topic, partition="0"), "the log start offset")
    equal(
        12,
        scrape.get("kafka_topic_partition_current_offset", topic=topic, partition="0"),
        "the high watermark",
    )
    equal(1, scrape.get("kafka_topic_partitions", topic=topic), "the number of partitions")
    equal(
        0,
        scrape.get("kafka_cluster_partition_underreplicated", topic=topic, partition="0"),
        "the under-replicated flag",
    )
    requests = {
        labels: value
        for (name, labels), value in scrape.samples.items()
        if name == "kafka_network_requestmetrics_requests_total"
    }
    produced = sum(value for labels, value in requests.items() if ("request", "Produce") in labels)
    check(produced >= 12, f"fewer than 12 Produce requests were counted: {requests}")
    errors = "kafka_network_requestmetrics_errors_total"
    equal(
        produced,
        scrape.get(errors, request="Produce", error="NONE"),
        "the number of successful Produce responses",
    )
    equal(
        produced,
        scrape.get("kafka_network_requestmetrics_totaltimems_count", request="Produce"),
        "the number of timed Produce requests",
    )
    check(
        scrape.get("kafka_network_requestmetrics_totaltimems_sum", request="FetchConsumer") > 0,
        "no time was recorded for Fetch requests",
    )
    equal(1, scrape.get("kafka_brokers"), "the number of brokers")
    equal(3, scrape.get("kafka_server_kafkaserver_brokerstate"), "the broker state")
    equal(
        1,
        scrape.get("kafka_controller_kafkacontroller_activecontrollercount"),
        "the number of active controllers",
    )
    created = sum(v for (n, _), v in scrape.samples.items() if n.endswith("connection_creation_total"))
    closed = sum(v for (n, _), v in scrape.samples.items() if n.endswith("connection_close_total"))
    check(
        created >= 2 and closed <= created,
        f"the connection counts are implausible: {created} created and {closed} closed",
    )


def test_refusals_are_counted(broker, admin):
    topic = "metrics.refusals"
    produce(broker, topic, 1)
    try:
        run_program(
            [
                packages.command("kcat", "kcat"),
                "-b",
                broker.bootstrap,
                "-P",
                "-t",
                topic,
                "-X",
                "message.max.bytes=3000000",
                "-X",
                "compression.codec=none",
            ],
            stdin="x" * 2_000_000 + "\n",
        )
    except Failure:
        pass  # kcat exits with an error because the record is rejected.
    scrape = admin.scrape()
    equal(1, scrape.get("kafka_server_brokertopicmetrics_messagesin_total", topic=topic), "messagesin_total")
    check(
        scrape.get("kafka_server_brokertopicmetrics_bytesrejected_total", topic=topic) > 2_000_000,
        "bytesrejected_total does not include the rejected record",
    )
    check(
        scrape.get("kafka_network_requestmetrics_errors_total", request="Produce", error="MESSAGE_TOO_LARGE")
        >= 1,
        "the MESSAGE_TOO_LARGE error was not counted",
    )


def test_lag_follows_the_commits(broker, admin):
    topic, group = "metrics.lag", "metrics.group"
    produce(broker, topic, 10)
    labels = {"consumergroup": group, "topic": topic, "partition": "0"}
    member = subprocess.Popen(
        [
            packages.command("kcat", "kcat"),
            "-b",
            broker.bootstrap,
            "-G",
            group,
            "-X",
            "auto.offset.reset=earliest",
            "-X",
            "auto.commit.interval.ms=100",
            "-q",
            topic,
        ],
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    try:
        eventually(
            lambda: admin.scrape().get("kafka_consumergroup_current_offset", **labels) == 10,
            "the group commits",
        )
        scrape = admin.scrape()
        equal(0, scrape.get("kafka_consumergroup_lag", **labels), "the lag of the active group")
        equal(
            0,
            scrape.get("kafka_consumergroup_lag_seconds", **labels),
            "the lag in seconds of a group that has read everything",
        )
        equal(1, scrape.get("kafka_consumergroup_members", consumergroup=group), "the number of members")
        equal(
            1,
            scrape.get("kafka_coordinator_group_groupmetadatamanager_numgroupsstable"),
            "the number of stable groups",
        )
    finally:
        member.terminate()
        member.wait(20)
    began = time.time()
    produce(broker, topic, 7)
    produced = time.time()
    eventually(lambda: time.time() - produced > 1.2, "the records are more than a second old")
    before = time.time()
    scrape = eventually(lambda: _empty(admin, group), "the group has no members")
    equal(10, scrape.get("kafka_consumergroup_current_offset", **labels), "the committed offset")
    equal(7, scrape.get("kafka_consumergroup_lag", **labels), "the lag of a group without members")
    equal(
        7,
        scrape.get("kafka_consumergroup_lag_sum", consumergroup=group, topic=topic),
        "the lag summed over the topic",
    )
    seconds = scrape.get("kafka_consumergroup_lag_seconds", **labels)
    check(
        before - produced - 0.01 <= seconds <= time.time() - began + 0.01,
        f"the lag of {seconds} s is not the age of the oldest unread record",
    )
    # The age must keep growing after the broker has looked up the record's arrival.
    looked = time.time()
    eventually(lambda: time.time() - looked > 0.3, "0.3 s have passed")
    later = admin.scrape().get("kafka_consumergroup_lag_seconds", **labels)
    check(
        seconds + 0.29 <= later <= time.time() - began + 0.01,
        f"the lag did not grow with the time: it was {seconds} s and is now {later} s",
    )


def _empty(admin, group):
    scrape = admin.scrape()
    return scrape if scrape.get("kafka_consumergroup_members", consumergroup=group) == 0 else None


def test_health_endpoints_respond(admin):
    for path in ("/healthz", "/readyz", "/readyz?verbose"):
        equal(200, admin.ask(path)[0], path)
    status, headers, body = admin.ask("/metrics", "HEAD")
    equal((200, ""), (status, body), "the status and the body of a HEAD request")
    check(int(headers["Content-Length"]) > 1000, "the Content-Length of a HEAD request is too small")
    equal(404, admin.ask("/metric")[0], "the status for an unknown path")
    equal(405, admin.ask("/metrics", "POST")[0], "the status for a POST request")


def test_not_ready_while_stopping(testbed):
    # A shutdown takes only about 20 ms, so a request can miss it on a busy machine. Try up to five brokers.
    check(
        any(_last_answer(testbed.new_broker(f"metrics-stop-{i}")) == 503 for i in range(5)),
        "no broker reported that it was not ready while shutting down",
    )


def _last_answer(broker):
    """Stops the broker with SIGTERM, and returns the last status of /readyz, or None if it did not
    respond.
    """
    broker.start()
    try:
        admin = Admin(broker)
        equal(200, admin.ask("/readyz")[0], "the status of /readyz before SIGTERM")
        broker.process.send_signal(signal.SIGTERM)
        last = None
        try:
            while True:
                last = admin.ask("/readyz")[0]
        except OSError:
            pass
        equal(0, broker.process.wait(60), "the broker's exit code")
        return last
    finally:
        if broker.alive():
            broker.kill()


def test_port_taken_is_reported(testbed, admin):
    other = testbed.new_broker("metrics-taken", **{"metrics.port": str(admin.port)})
    try:
        other.start(timeout_s=20)
    except Failure as failure:
        contains(str(failure), "metrics.port", "the error of the second broker")
        return
    other.kill()
    raise Failure("two brokers with one metrics.port")


def test_format_is_valid(broker, admin):
    produce(broker, "metrics.format", 1)  # Some metric families only exist once there is a topic.
    text = admin.scrape().text
    python = packages.python_venv(pathlib.Path(__file__).parent / "metrics-requirements.txt")
    code = (
        "import sys; from prometheus_client.parser import text_string_to_metric_families as parse; "
        "print(len(list(parse(sys.stdin.read()))))"
    )
    families = int(run_program([python, "-c", code], stdin=text)[1])
    check(families >= 90, f"the page has only {families} metric families")


def test_many_partitions_are_scraped_without_blocking_requests(testbed):
    """Scrapes of 10,000 partitions must not block Kafka requests. The test prints how long they took."""
    broker = testbed.new_broker("metrics-many")
    broker.start()
    try:
        load = [
            str(packages.ROOT / "build/bin/dohle-load"),
            "create",
            "--port",
            str(broker.port),
            "--partitions",
            "1000",
        ]
        for i in range(10):
            run_program([*load, "--topic", f"many-{i}"])
        admin = Admin(broker)
        took, texts, pauses, over = [], [], [], threading.Event()
        meanwhile = threading.Thread(target=_longest_pause, args=[broker.port, over, pauses])
        meanwhile.start()
        try:
            for _ in range(10):
                began = time.monotonic()
                status, _, text = admin.ask("/metrics")
                took.append(time.monotonic() - began)
                equal(200, status, "the HTTP status of /metrics")
                texts.append(text)
        finally:
            over.set()
            meanwhile.join()
        check(float("inf") not in pauses, "a Kafka request got no response during the scrapes")
        # Parse only after the measurement, because parsing holds the GIL and would delay the measuring
        # thread.
        inside = [float(re.search(r"^dohle_scrape_duration_seconds (\S+)$", t, re.M).group(1)) for t in texts]
        scrape = Scrape(texts[-1])
        equal(
            10000,
            scrape.get("kafka_server_replicamanager_leadercount"),
            "the number of partitions that the broker leads",
        )
        print(
            f"scrape of 10,000 partitions: {min(inside) * 1000:.0f} to {max(inside) * 1000:.0f} ms, "
            f"{min(took) * 1000:.0f} with transfer, {len(texts[-1]) / 1e6:.1f} MB",
            flush=True,
        )
        print(
            f"meanwhile {len(pauses)} requests were answered, the slowest in {max(pauses) * 1000:.1f} ms, "
            f"the median in {sorted(pauses)[len(pauses) // 2] * 1000:.1f} ms",
            flush=True,
        )
        # If scrapes blocked Kafka requests, only one or two requests would complete per scrape.
        check(
            len(pauses) > 5 * len(took), f"only {len(pauses)} requests completed during {len(took)} scrapes"
        )
    finally:
        broker.kill()


def _longest_pause(port, over, pauses):
    """Appends the durations of Kafka requests to `pauses` until `over` is set.

    Each request uses a new connection, so that all event loops are covered.
    """
    while not over.is_set():
        began = time.monotonic()
        answered = answers(port)
        pauses.append(time.monotonic() - began if answered else float("inf"))
