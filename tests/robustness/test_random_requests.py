"""Sends requests that are almost valid to every API, and checks that the node survives them.

Most requests of the chaos suite's hostile client fail the first validation, and never reach the later code.
"""

import contextlib
import random

import pytest

from chaos.hostile_requests import OWN_TOPICS, HostileRequests
from harness import wire
from harness.huge_requests import served_apis
from harness.scenario import check

REQUESTS_PER_API = 300


class _PlausibleRequests(HostileRequests):
    """Prefers small numbers, and empty or null values."""

    def _field(self, api, field, version):
        if field.nullable(version) and self._rng.random() < 0.3:
            return None
        if field.array and self._rng.random() < 0.2:
            return []
        return super()._field(api, field, version)

    def _value(self, api, field, version):
        if field.element.startswith("int") and not field.name.endswith("Id") and self._rng.random() < 0.9:
            return self._rng.choice([-1, 0, 1, 1, 1, 2])
        return super()._value(api, field, version)

    def _string(self, api, name):
        if name == "resourceName" or self._rng.random() < 0.5:
            return super()._string(api, name)
        return self._rng.choice(["", f"new-{self._rng.randrange(1000)}"])


@pytest.mark.parametrize("listener", ["port", "controller_port"])
def test_node_survives_plausible_requests(new_cluster, seed, listener):
    cluster = new_cluster(1).start()
    node, protocol = cluster.nodes[1], wire.Protocol()
    for topic in OWN_TOPICS:
        cluster.state.create_topic(topic, 2, replication_factor=1)

    def connect(timeout_s):
        return contextlib.closing(wire.Connection(getattr(node, listener), timeout_s, node.host))

    with connect(60) as connection:
        apis = served_apis(protocol, connection)
    cluster_id = cluster.state.metadata([])["clusterId"]
    requests = _PlausibleRequests(protocol, apis, cluster_id, random.Random(seed))
    for api in sorted(apis) * REQUESTS_PER_API:
        # The node may close the connection or let the client wait.
        with contextlib.suppress(OSError), connect(0.02) as connection:
            connection.send(requests.well_formed(api))
            connection.receive()
        check(node.alive(), f"The node has ended because of a request to {api} or an earlier one.")
    cluster.state.create_topic("afterwards", 1, replication_factor=1)
