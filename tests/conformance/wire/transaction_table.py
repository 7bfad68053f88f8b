"""Sends every request of a transactional producer, in every version, to an id in every state.

A line of the result names a request with its versions, the response, and the state of the id afterwards.
"""

import collections
import copy
import itertools

from conformance.wire.transactional_producer import NEW, OLD, TransactionalProducer, has_error
from harness.scenario import check, eventually

TOPIC = "table"
_PARTITION_OF_STUCK_MARKERS = 2


def create_topic_without_last_leader(t, controller):
    """Creates TOPIC.

    Its last partition has no leader, because it is on a broker that was only registered briefly.

    `t` and `controller` are the Transcripts of the node's two listeners.
    """
    features = [
        {
            "name": feature["name"],
            "minSupportedVersion": feature["minVersion"],
            "maxSupportedVersion": feature["maxVersion"],
        }
        for feature in t.ask("ApiVersions", 4, clientSoftwareName="wire", clientSoftwareVersion="1")[
            "supportedFeatures"
        ]
    ]
    epoch = controller.ask(
        "BrokerRegistration",
        4,
        brokerId=2,
        clusterId=t.ask("Metadata", 12, topics=[])["clusterId"],
        features=features,
        incarnationId="1" * 32,
        logDirs=["2" * 32],
        rack=None,
        listeners=[{"name": "UNUSED", "host": "localhost", "port": 1}],
    )["brokerEpoch"]
    assignments = [{"partitionIndex": index, "brokerIds": [broker]} for index, broker in enumerate((1, 1, 2))]

    def create():
        controller.ask("BrokerHeartbeat", 1, brokerId=2, brokerEpoch=epoch, currentMetadataOffset=epoch)
        return not has_error(
            t.ask(
                "CreateTopics",
                7,
                timeoutMs=10000,
                topics=[
                    {"name": TOPIC, "numPartitions": -1, "replicationFactor": -1, "assignments": assignments}
                ],
            )
        )

    eventually(create, f"the topic {TOPIC} is created")
    check(not has_error(t.ask("UnregisterBroker", 0, brokerId=2)), "the second broker cannot be unregistered")
    t.await_leaders(TOPIC, 2)


def _unknown(producer):
    producer.producer_id, producer.epoch = 1 << 40, 1


def _empty(producer):
    producer.start().start()  # The second call makes the previous epoch a valid number.


def _ongoing(producer):
    _empty(producer)
    producer.write()


def _complete(commit):
    def reach(producer):
        _ongoing(producer)
        producer.finish(commit)

    return reach


def _prepared(commit):
    """The transaction cannot complete, because its marker cannot be written.

    Apache Kafka gets stuck if the partition has seen a newer coordinator, but it skips a partition without a
    leader. Dohle does the opposite, so its partition has no leader.
    """

    def reach(producer):
        _empty(producer)
        producer.add_partitions(
            3 if producer.versions is OLD else 5, [_PARTITION_OF_STUCK_MARKERS], quiet=True
        )
        producer.write_marker(False, _PARTITION_OF_STUCK_MARKERS, coordinator_epoch=1000, quiet=True)
        producer.end(commit, quiet=True)

    return reach


def _aborted_by_the_coordinator(producer):
    _ongoing(producer)
    copy.copy(producer).init(quiet=True)
    producer.await_state("CompleteAbort")
    producer.epoch = producer.describe(quiet=True)["producerEpoch"]


# Maps the name of a state to the function that reaches it and to the versions that this function uses.
STATES = {
    "unknown": (_unknown, NEW),
    "empty": (_empty, NEW),
    **{
        f"{name}_{protocol}": (reach, versions)
        for protocol, versions in (("v1", OLD), ("v2", NEW))
        for name, reach in (
            ("ongoing", _ongoing),
            ("prepare_commit", _prepared(True)),
            ("prepare_abort", _prepared(False)),
            ("complete_commit", _complete(True)),
            ("complete_abort", _complete(False)),
            ("fenced", _aborted_by_the_coordinator),
        )
    },
}

# These are the differences from the producer id and the epoch that the coordinator has stored.
_SENDERS = {
    "current epoch": (0, 0),
    "previous epoch": (0, -1),
    "next epoch": (0, 1),
    "other producer id": (1 << 32, 0),
}

# Each entry has a name, the versions, and a function of the producer and the version that sends the request.
_REQUESTS = [
    ("InitProducerId with ids", range(3, 6), lambda p, v: p.init(v, with_ids=True)),
    ("AddPartitionsToTxn", range(6), lambda p, v: p.add_partitions(v, [0, 1])),
    (
        "AddPartitionsToTxn that verifies",
        range(4, 6),
        lambda p, v: p.add_partitions(v, [0, 1], verify_only=True),
    ),
    ("AddOffsetsToTxn", range(5), lambda p, v: p.add_offsets(v)),
    ("EndTxn that commits", range(6), lambda p, v: p.end(True, v)),
    ("EndTxn that aborts", range(6), lambda p, v: p.end(False, v)),
    (
        "Produce to a new partition",
        range(3, 14),
        lambda p, v: p.produce(v, partition=1, hide=("baseOffset",)),
    ),
    (
        "Produce to the first partition",
        range(9, 14),
        lambda p, v: p.produce(v, sequence=1, hide=("baseOffset",)),
    ),
    ("TxnOffsetCommit", range(7), lambda p, v: p.commit_offset(v)),
]


def _cases():
    yield "InitProducerId", range(6), lambda p, v: p.init(v), (0, 0)
    for (name, versions, send), (sender, differences) in itertools.product(_REQUESTS, _SENDERS.items()):
        yield f"{name}, {sender}", versions, send, differences


def record_state(t, state):
    """Returns the lines for one of STATES."""
    reach, protocol_versions = STATES[state]
    numbers, lines, producer = itertools.count(), [], None
    for name, versions, send, (id_difference, epoch_difference) in _cases():
        outcomes = collections.defaultdict(list)
        for version in versions:
            # Apache Kafka remembers the protocol of a refused Produce request, and would apply it to the
            # newer one.
            if producer is None or version == NEW["Produce"]:
                producer = TransactionalProducer(t, f"{state}.{next(numbers)}", TOPIC, protocol_versions)
                reach(producer)
                before = producer.describe(quiet=True)
            t.restart_numbering("producer", producer.producer_id)
            lines = lines or [f"# Each request finds this state: {_summary(t, before)}"]
            sender = copy.copy(producer)
            sender.producer_id += id_difference
            sender.epoch += epoch_difference
            response = send(sender, version)
            text = t.lines[-1].replace(producer.id, "<id>")
            if not state.startswith("prepare"):
                producer.await_markers()
            after = producer.describe(quiet=True)
            outcomes[text, "unchanged" if after == before else _summary(t, after)].append(version)
            if after != before or not has_error(response):
                producer = None  # Only a refused request leaves the id usable for the next case.
        for (text, afterwards), same in outcomes.items():
            lines += [f"> {name}, versions {' '.join(map(str, same))}: {afterwards}", text]
    return lines + [line for line in t.lines if line.endswith("does not settle")]


def _summary(t, description):
    if description["errorCode"] != 0:
        return f"error {description['errorCode']}"
    # The partition of __consumer_offsets depends on the name of the id, and thus on the number of earlier
    # cases.
    topics = {
        topic["topic"]: sorted(topic["partitions"]) if topic["topic"] == TOPIC else len(topic["partitions"])
        for topic in sorted(description["topics"], key=lambda topic: topic["topic"])
    }
    return (
        f"{description['transactionState']} "
        f"{t.text({key: description[key] for key in ('producerId', 'producerEpoch')})} {topics}"
    )
