"""Creates a Dohle cluster that copies another cluster, and inspects and promotes its mirrors.

    with LinkedCluster(directory, source.bootstrap, {"dohle.link.topics": "orders"}) as new:
        new.start().await_copied({"orders": 600})
        new.promote("orders")

The requests go to the controller without the tool `dohle`, so a test can compare the tool's output with them.
lib/link/messages.h describes the fields.
"""

import collections
import json

from . import log_files, wire
from .certificates import replace_file
from .cluster import DOHLE, Cluster, combined
from .process import Failure
from .scenario import check, equal, eventually

# The enumerators of lib/link/messages.h, in their order.
STATUS, PROMOTE, CANCEL_PROMOTION, FAIL_OVER, RECOPY = range(5)
_PHASES = "Copying Promoting Finishing FailingOver Promoted NotCopied".split()
_GROUP_STATES = "Copied Behind Moved Uncommitted Excluded".split()
_REASONS = """NotConfigured InvalidSettings SourceUnreachable LoginRefused OtherCluster NotAuthorized
    NameExists CannotCreate TopicDeleted TopicRecreated TopicTruncated CorruptBatch MissedTombstones
    CannotWrite OffsetsNotCopied SourceWritten""".split()
_REQUEST_KEY = b"\6"
_BODY, _ERROR_MESSAGE = "tag 10000", "tag 10003"

Problem = collections.namedtuple("Problem", "reason topic partition message")
# `topics` maps names to TopicStatus dictionaries, and `groups` maps names to states. Enumerators are names.
Status = collections.namedtuple("Status", "source_cluster_id source_listed topics groups problems")


def _compact_bytes(data):
    reader = wire.Reader(data)
    return reader.take(reader.varint() - 1).decode()


def call(state, operation=STATUS, topics=()):
    """Sends a link::Request through a ClusterState, and returns the Status. Raises Failure on an error."""
    frame = _REQUEST_KEY + json.dumps({"operation": operation, "topics": list(topics)}).encode()
    body = {"topics": [], "timeoutMs": 10000, _BODY: wire.varint(len(frame) + 1) + frame}
    response = state.ask(state.serving_broker(), "ListPartitionReassignments", 0, body)
    if _ERROR_MESSAGE in response:
        raise Failure(_compact_bytes(response[_ERROR_MESSAGE]))
    check(_BODY in response, f"The request about the link has failed: {response}")
    status = json.loads(_compact_bytes(response[_BODY]))
    return Status(
        status.get("source_cluster_id", ""),
        status["source_listed"],
        {t["name"]: {"blockers": [], **t, "phase": _PHASES[t["phase"]]} for t in status.get("topics", [])},
        {group["name"]: _GROUP_STATES[group["state"]] for group in status.get("groups", [])},
        [
            Problem(_REASONS[p["reason"]], p.get("topic", ""), p["partition"], p.get("message", ""))
            for p in status.get("problems", [])
        ],
    )


def stored_batches(directory):
    """Returns log_files.batches() without the leader epochs, which are all that the link may change."""
    return [(base, last, data[:12] + data[16:]) for base, last, data in log_files.batches(directory)]


class LinkedCluster(Cluster):
    """Controls `size` Dohle nodes whose link leads to the addresses `source`. The caller starts them.

    `client` holds the Java properties with which the link connects. The cluster id differs from the
    harness's default, which the source can therefore keep. Other arguments are those of Cluster.
    """

    def __init__(self, directory, source, overrides=None, client=None, size=3, **options):
        directory.mkdir(parents=True, exist_ok=True)
        self.client_config = directory / "link.properties"
        link = {"dohle.link.bootstrap.servers": source}
        if client:
            self.write_client_config(client)
            link["dohle.link.client.config"] = self.client_config
        options.setdefault("cluster_id", "bGlua2VkLWNsdXN0ZXItMQ")
        super().__init__(directory, combined(DOHLE, size), overrides=link | (overrides or {}), **options)

    def write_client_config(self, client):
        """Replaces the link's properties file atomically, as Kubernetes does when a Secret changes."""
        replace_file(self.client_config, "".join(f"{k}={v}\n" for k, v in client.items()).encode())

    def status(self):
        return call(self.state)

    def await_status(self, condition, what, timeout_s=60):
        """Waits until condition(status) is true, and returns that Status. A timeout shows the last one."""

        def satisfied():
            status = self.status()
            check(condition(status), str(status))
            return status

        return eventually(satisfied, what, timeout_s)

    def await_problem(self, reason, topic="", timeout_s=60):
        """Waits until the status has this problem, and returns it."""

        def matching(status):
            return [p for p in status.problems if (p.reason, p.topic) == (reason, topic)]

        return matching(self.await_status(matching, f"the link reports {reason} {topic}", timeout_s))[0]

    def end_offsets(self, topic):
        return self.state.end_offsets(topic)

    def await_copied(self, ends, timeout_s=60):
        """Waits until each topic of `ends` has that sum of high watermarks, and a reported lag of zero."""

        def copied(status):
            lags = [status.topics.get(topic, {}).get("lag_records") for topic in ends]
            return set(lags) == {0} and all(sum(self.end_offsets(t)) == end for t, end in ends.items())

        return self.await_status(copied, f"the link has copied {ends}", timeout_s)

    def await_promoted(self, *topics, timeout_s=60):
        return self.await_status(
            lambda status: all(status.topics.get(t, {}).get("phase") == "Promoted" for t in topics),
            f"{topics} are promoted",
            timeout_s,
        )

    def promote(self, *topics, operation=PROMOTE):
        """Requests a promotion, or a failover with FAIL_OVER, and waits until the topics are writable."""
        call(self.state, operation, topics)
        return self.await_promoted(*topics)

    def check_batches(self, topic, partition, expected):
        """Waits until every replica has exactly the batches `expected`, which stored_batches() returns."""

        def same():
            for node_id in self.state.partitions(topic)[partition].replicas:
                found = stored_batches(self.nodes[node_id].partition_directory(topic, partition))
                # The link fills the gaps of compaction with batches that have no records and no producer.
                originals = {base for base, _, _ in expected}
                found = [b for b in found if b[0] in originals or len(b[2]) > log_files.LEAST_BATCH - 4]
                what = f"{topic}-{partition} on node {node_id}"
                equal([b[:2] for b in expected], [b[:2] for b in found], f"the offsets of {what}")
                equal([], [a[0] for a, b in zip(expected, found) if a != b], f"the changed batches of {what}")
            return True

        eventually(same, f"all replicas of {topic}-{partition} equal the source", 30)

    def describe_failure(self):
        """Returns the text that the pytest plugin adds to the report of a failed test."""
        return "\n".join(node.program.describe_failure() for node in self.nodes.values())
