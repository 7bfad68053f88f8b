"""Offers a cluster a fixed rate of record batches, whether or not the cluster can serve them.

All batches are the same, and are compressed once. A leader must decompress each of them, so its CPU time is
proportional to the rate, and the producers need far less CPU time than the brokers. A client library would
compress every batch, and would need more cores than the cluster.
"""

import gzip
import os
import random
import threading
import time
import zlib

from bench.engine.servers import Door
from harness import wire
from harness.cluster_state import ClusterState
from harness.process import Failure

GZIP, PRODUCE_VERSION = 1, 8
RECORDS_PER_BATCH, RECORD_BYTES = 100, 10_000
# Each value has this many bytes that cannot be compressed. The balancer would ignore a smaller traffic.
RANDOM_BYTES = 64
KEY = b"customer-7"
IN_FLIGHT = 5  # Java's producer has as many requests in flight.
BUFFER_S = 3  # A producer gives up on the batches that it could not send within this time.
METADATA_S = 1
TICK_S = 0.05


class OfferedLoad:
    """Runs `producers` threads that write to `topic` with acks=all, and follow its leaders.

    With `one_key`, all records have the same key. Otherwise, they have none, and producer i writes to
    partition i. `rate` is the total of batches per second, and may be changed at any time. Call stop() at the
    end.
    """

    def __init__(self, port, topic, producers, one_key=False):
        self.rate = 0
        self._topic, self._one_key = topic, one_key
        self._protocol = wire.Protocol()
        self._state = ClusterState(Door(port))
        values = [os.urandom(RANDOM_BYTES).ljust(RECORD_BYTES) for _ in range(RECORDS_PER_BATCH)]
        records = [wire.record(i, KEY if one_key else None, value) for i, value in enumerate(values)]
        self._batch = wire.batch(
            gzip.compress(b"".join(records)), int(time.time() * 1000), GZIP, count=RECORDS_PER_BATCH
        )
        self._leaders = self._read_leaders()
        self._served = [0] * producers
        self._stopped = threading.Event()
        self._threads = [threading.Thread(target=self._produce, args=(i,)) for i in range(producers)]
        self._threads.append(threading.Thread(target=self._follow_leaders))
        for thread in self._threads:
            thread.start()

    @property
    def served(self):
        """Returns the number of batches that the cluster has acknowledged."""
        return sum(self._served)

    @property
    def leaders(self):
        """Returns the id of each partition's leader, by partition."""
        return [leader for leader, _ in self._leaders]

    @property
    def partition_of_key(self):
        """Returns the partition that librdkafka's default partitioner would choose for the key."""
        return zlib.crc32(KEY) % len(self._leaders)

    def stop(self):
        self._stopped.set()
        for thread in self._threads:
            thread.join()
        self._state.close()

    def _read_leaders(self):
        """Returns the id and the address of each partition's leader. The address may be None."""
        metadata = self._state.metadata([self._topic])
        addresses = {broker["nodeId"]: (broker["host"], broker["port"]) for broker in metadata["brokers"]}
        partitions = sorted(metadata["topics"][0]["partitions"], key=lambda p: p["partitionIndex"])
        if not partitions:
            raise Failure(f"The topic {self._topic} has no partitions.")
        return [(p["leaderId"], addresses.get(p["leaderId"])) for p in partitions]

    def _follow_leaders(self):
        while not self._stopped.wait(METADATA_S):
            try:
                self._leaders = self._read_leaders()
            except Failure:
                continue  # The broker behind the bootstrap address is overloaded or has left.

    def _request(self, partition):
        data = [{"name": self._topic, "partitionData": [{"index": partition, "records": self._batch}]}]
        body = {"transactionalId": None, "acks": -1, "timeoutMs": 10_000, "topicData": data}
        return self._protocol.request("Produce", PRODUCE_VERSION, body)

    def _send(self, connection, request, count):
        """Sends the request `count` times, and returns how many of the batches were accepted."""
        for _ in range(count):
            connection.send(request)
        accepted = 0
        for _ in range(count):
            if (data := connection.receive()) is None:
                raise ConnectionResetError
            response = self._protocol.response("Produce", PRODUCE_VERSION, data)[1]
            accepted += response["responses"][0]["partitionResponses"][0]["errorCode"] == 0
        return accepted

    def _produce(self, index):
        # The producers start at different phases, so that they do not all send at the same moment.
        due, last = random.Random(index).random(), time.monotonic()
        connection = target = request = None
        accepted = 0
        while not self._stopped.wait(0 if accepted and due >= 1 else TICK_S):
            now, rate = time.monotonic(), self.rate / len(self._served)
            due, last = min(due + rate * (now - last), 1 + rate * BUFFER_S), now
            partition = self.partition_of_key if self._one_key else index
            address, accepted = self._leaders[partition][1], 0
            if due < 1 or address is None:
                continue
            try:
                if target != (partition, address):
                    if connection:
                        connection.close()
                    connection = wire.Connection(address[1], host=address[0])
                    target, request = (partition, address), self._request(partition)
                accepted = self._send(connection, request, min(int(due), IN_FLIGHT))
            except OSError:
                target = None
            due -= accepted
            self._served[index] += accepted
        if connection:
            connection.close()
