"""Tests the transaction APIs."""

from harness import wire

from conformance.wire.scenarios.asking import scenario
from conformance.wire.scenarios.fetch import fetch
from conformance.wire.scenarios.produce import produce, producer_id


@scenario
def transactions(t):
    t.settle("FindCoordinator", 3, lambda a: a["errorCode"] == 0, key="tx", keyType=1)
    t.topic("tx.topic", 2)
    t.settle("InitProducerId", 4, lambda a: a["errorCode"] == 0, transactionalId="tx-settle", transactionTimeoutMs=60000)
    t.ask("InitProducerId", 4, transactionalId="tx", transactionTimeoutMs=0)
    t.ask("InitProducerId", 4, transactionalId="tx", transactionTimeoutMs=100_000_000)
    first = t.ask("InitProducerId", 4, transactionalId="tx", transactionTimeoutMs=60000)
    who = {"transactionalId": "tx", "producerId": first["producerId"], "producerEpoch": first["producerEpoch"]}
    old = {"v3AndBelowTransactionalId": "tx", "v3AndBelowProducerId": first["producerId"], "v3AndBelowProducerEpoch": first["producerEpoch"]}
    topics = [{"name": "tx.topic", "partitions": [0]}]
    t.note("nothing begun: end")
    t.ask("EndTxn", 3, committed=True, **who)
    t.ask("AddPartitionsToTxn", 3, v3AndBelowTopics=topics, **old)
    t.ask("AddPartitionsToTxn", 3, v3AndBelowTopics=[{"name": "none", "partitions": [0]}, *topics], **old)
    data = wire.batch([wire.record(0, b"k", b"v")], t.now, attributes=0x10, producer_id=first["producerId"], producer_epoch=first["producerEpoch"], base_sequence=0)
    produce(t, 9, "tx.topic", None, data, transactionalId="tx")
    t.note("a partition that is not part of it")
    produce(t, 9, "tx.topic", None, data, partition=1, transactionalId="tx")
    fetch(t, 12, "tx.topic", None, fields={"isolationLevel": 1})
    t.ask("DescribeTransactions", 0, hide=("transactionStartTimeMs",), transactionalIds=["tx", "nobody"])
    t.ask("AddOffsetsToTxn", 3, groupId="tx-group", **who)
    t.ask("TxnOffsetCommit", 3, groupId="tx-group", topics=[{"name": "tx.topic", "partitions": [{"partitionIndex": 0, "committedOffset": 3}]}], **who)
    t.ask("OffsetFetch", 7, groupId="tx-group", topics=[{"name": "tx.topic", "partitionIndexes": [0]}], requireStable=True)
    t.ask("EndTxn", 3, committed=False, **who)
    t.settle("DescribeTransactions", 0, lambda a: a["transactionStates"][0]["transactionState"] == "CompleteAbort", transactionalIds=["tx"])
    fetch(t, 12, "tx.topic", None, fields={"isolationLevel": 1})
    t.ask("OffsetFetch", 7, groupId="tx-group", topics=[{"name": "tx.topic", "partitionIndexes": [0]}], requireStable=True)
    t.note("the wrong epoch, the wrong producer, an unknown id")
    t.ask("EndTxn", 3, transactionalId="tx", producerId=first["producerId"], producerEpoch=9, committed=True)
    t.ask("EndTxn", 3, transactionalId="tx", producerId=first["producerId"] + 1, producerEpoch=0, committed=True)
    t.ask("EndTxn", 3, transactionalId="nobody", producerId=1, producerEpoch=0, committed=True)
    t.note("a successor fences")
    t.ask("InitProducerId", 4, transactionalId="tx", transactionTimeoutMs=60000)
    t.ask("AddPartitionsToTxn", 3, v3AndBelowTopics=topics, **old)


@scenario
def transaction_markers(t):
    """Writes transaction markers, as a coordinator or Apache's tool for hanging transactions does."""
    t.topic("tx.marked")
    producer = producer_id(t)

    def end(coordinator_epoch, epoch=0, partitions=(0,), name="tx.marked", version=1, **more):
        topics = [{"name": name, "partitionIndexes": list(partitions)}]
        t.ask("WriteTxnMarkers", version, markers=[{"producerId": producer, "producerEpoch": epoch, "transactionResult": False, "topics": topics,
                                                    "coordinatorEpoch": coordinator_epoch, **more}])
    t.note("of a producer that the partition doesn't know; partitions that aren't there")
    end(3, partitions=(0, 5))
    end(3, name="tx.none")
    end(3, epoch=1, version=2, transactionVersion=0)
    t.note("an older epoch, then an older coordinator")
    end(3, epoch=0)
    end(2, epoch=1)
    t.ask("DescribeProducers", 0, hide=("lastTimestamp",), topics=[{"name": "tx.marked", "partitionIndexes": [0]}])
    t.ask("ListOffsets", 7, replicaId=-1, topics=[{"name": "tx.marked", "partitions": [{"partitionIndex": 0, "timestamp": -1}]}])


@scenario
def list_transactions(t):
    """Lists the transactions of a producer that has none."""
    for version in t.versions("ListTransactions"):
        t.ask("ListTransactions", version, stateFilters=["PrepareEpochFence", "Sleeping"], producerIdFilters=[123456])
