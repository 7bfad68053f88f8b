"""Tests the transaction APIs briefly. ../test_transactions.py covers every state and version."""

from conformance.wire.scenarios.asking import scenario
from conformance.wire.scenarios.produce import producer_id
from conformance.wire.transactional_producer import NEW, OLD, TransactionalProducer, read


@scenario
def transactions(t):
    """Aborts one transaction and commits another, with and without the protocol of transaction.version 2."""
    t.await_group_coordinator()
    t.await_transaction_coordinator()
    t.topic("tx.topic", 2)
    for partition, versions in enumerate((OLD, NEW)):
        producer = TransactionalProducer(t, f"tx.{partition}", "tx.topic", versions)
        for commit in (False, True):
            producer.init()
            if versions is OLD:
                producer.add_partitions(partitions=[partition])
                producer.add_offsets()
            producer.produce(partition=partition)
            producer.commit_offset()
            producer.end(commit)
            producer.await_markers()
            producer.describe()
            t.ask("OffsetFetch", 7, groupId=producer.group, topics=None, requireStable=True)
        read(t, "tx.topic", partition)


@scenario
def transaction_markers(t):
    """Writes transaction markers, as a coordinator or Apache's tool for hanging transactions does."""
    t.topic("tx.marked")
    producer = producer_id(t)

    def end(coordinator_epoch, epoch=0, partitions=(0,), name="tx.marked", version=1, **more):
        topics = [{"name": name, "partitionIndexes": list(partitions)}]
        t.ask(
            "WriteTxnMarkers",
            version,
            markers=[
                {
                    "producerId": producer,
                    "producerEpoch": epoch,
                    "transactionResult": False,
                    "topics": topics,
                    "coordinatorEpoch": coordinator_epoch,
                    **more,
                }
            ],
        )

    t.note("of a producer that the partition doesn't know; partitions that aren't there")
    end(3, partitions=(0, 5))
    end(3, name="tx.none")
    end(3, epoch=1, version=2, transactionVersion=0)
    t.note("an older epoch, then an older coordinator")
    end(3, epoch=0)
    end(2, epoch=1)
    t.ask(
        "DescribeProducers",
        0,
        hide=("lastTimestamp",),
        topics=[{"name": "tx.marked", "partitionIndexes": [0]}],
    )
    t.ask(
        "ListOffsets",
        7,
        replicaId=-1,
        topics=[{"name": "tx.marked", "partitions": [{"partitionIndex": 0, "timestamp": -1}]}],
    )


@scenario
def list_transactions(t):
    """Lists the transactions of a producer that has none."""
    for version in t.versions("ListTransactions"):
        t.ask(
            "ListTransactions",
            version,
            stateFilters=["PrepareEpochFence", "Sleeping"],
            producerIdFilters=[123456],
        )
