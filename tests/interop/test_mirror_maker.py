"""Copies a topic from Apache Kafka to three brokers with the MirrorMaker 2 settings of "Coming from
Strimzi".
"""

import re

from harness import packages
from harness.java import with_jars
from harness.process import Child, run
from harness.scenario import check, equal, eventually
from interop import drivers
from interop.applications import LOGGING
from interop.ground import Ground

GUIDE = packages.ROOT / "docs/how-to/coming-from-strimzi.md"
ARTIFACTS = [
    "org.apache.kafka:connect-mirror:4.3.1",
    "org.apache.kafka:connect-runtime:4.3.1",
    "org.slf4j:slf4j-simple:1.7.36",
]
RECORDS, READ = 600, 400
TIMEOUT_S = 300


def kcat(bootstrap, *words, stdin=None):
    return run([packages.command("kcat", "kcat"), "-b", bootstrap, "-q", *words], stdin=stdin)[1].splitlines()


def records(bootstrap, topic):
    return sorted(kcat(bootstrap, "-C", "-t", topic, "-o", "beginning", "-e", "-f", "%p %T %k %s\n"))


def read_as_group(bootstrap, topic, *words):
    return kcat(
        bootstrap,
        "-G",
        "billing",
        "-X",
        "auto.offset.reset=earliest",
        "-X",
        "enable.auto.offset.store=true",
        *words,
        topic,
    )


def committed(bootstrap, topic):
    """Returns the sum of the group's committed offsets."""
    script = (
        "import sys, confluent_kafka as k; c = k.Consumer({'bootstrap.servers': sys.argv[1], 'group.id': "
        "'billing'}); print(sum(max(p.offset, 0) for p in c.committed([k.TopicPartition(sys.argv[2], i) "
        "for i in range(3)], 60)))"
    )
    return int(run([drivers.python_command("confluent")[0], "-c", script, bootstrap, topic])[1])


def test_mirror_maker_copies_records_and_offsets(testbed):
    jars = packages.maven_jars("connect-mirror", ARTIFACTS)
    old = testbed.new_broker("old", "apache", **{"num.partitions": "3"}).start()
    with Ground(testbed, "new") as ground:
        new, topic = ground.cluster.bootstrap, ground.topic("orders", 3)
        kcat(
            old.bootstrap, "-P", "-t", topic, "-K", ":", stdin="".join(f"k{i}:v{i}\n" for i in range(RECORDS))
        )
        read_before = read_as_group(old.bootstrap, topic, "-c", READ)

        settings = re.search(r"```properties\n(.*?)```", GUIDE.read_text(), re.DOTALL)[1]
        path = testbed.directory / "mirror-maker.properties"
        path.write_text(
            settings.replace("my-cluster-kafka-bootstrap.kafka.svc:9092", old.bootstrap).replace(
                "main-bootstrap.kafka.svc:9092", new
            )
        )
        mirror = Child(
            [
                *with_jars(jars, options=["-Xmx256m", *LOGGING]),
                "org.apache.kafka.connect.mirror.MirrorMaker",
                path,
            ],
            testbed.directory / "mirror-maker.log",
        )
        try:
            eventually(
                lambda: len(records(new, topic)) >= RECORDS,
                "MirrorMaker has copied all records",
                TIMEOUT_S,
                interval_s=2,
            )
            eventually(
                lambda: committed(new, topic) > 0,
                "MirrorMaker has copied the group's offsets",
                TIMEOUT_S,
                interval_s=2,
            )
        finally:
            mirror.kill()

        equal(
            records(old.bootstrap, topic), records(new, topic), "the partitions, timestamps, keys and values"
        )
        read_after = read_as_group(new, topic, "-e")
        equal(
            {f"v{i}" for i in range(RECORDS)},
            {*read_before, *read_after},
            "the records that the group has read from both clusters",
        )
        check(len(read_after) < RECORDS, "The group started again at the beginning.")
