"""Compares Dohle's authorization with that of Apache Kafka's StandardAuthorizer, whose responses are in
expected/.

test_every_api_is_guarded sends each case of permission_cases.py to each listener that serves its API. It does
that with no permission, with all permissions, with each single permission, and with each single permission
denied. Every set of permissions belongs to its own client address.
"""

import collections
import contextlib
import json
import re
import socket

import pytest

from conformance.wire import deliberate, permission_cases
from conformance.wire.group_member import ConsumerMember
from conformance.wire.share_member import ShareMember, acknowledgement
from conformance.wire.streams_member import StreamsMember, subtopology, topology
from conformance.wire.test_wire import EXPECTED, compare
from conformance.wire.transactional_producer import TransactionalProducer
from conformance.wire.transcript import Transcript
from harness import acls, wire
from harness.acls import CLUSTER, GROUP, TOPIC, TRANSACTIONAL_ID, acl, acl_filter
from harness.broker import KINDS
from harness.scenario import equal, eventually
from harness.share_consumer import ACCEPT

pytestmark = pytest.mark.quick

_COMMON = ["DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"]
_PERMISSIONS = {
    f"{label}:{operation}": (kind, operation)
    for label, kind, operations in (
        ("topic", TOPIC, ["READ", "WRITE", "CREATE", "DELETE", "ALTER", *_COMMON]),
        ("group", GROUP, ["READ", "DELETE", *_COMMON]),
        ("transaction", TRANSACTIONAL_ID, ["WRITE", "DESCRIBE"]),
        ("cluster", CLUSTER, ["CREATE", "ALTER", "CLUSTER_ACTION", "IDEMPOTENT_WRITE", *_COMMON]),
    )
    for operation in operations
}
_CLIENTS = ["none", "all", *_PERMISSIONS, *(f"-{name}" for name in _PERMISSIONS)]
_ADDRESSES = {client: f"127.0.1.{i + 1}" for i, client in enumerate(_CLIENTS)}
# Older versions only change the shape of a refusal, so these clients are enough for them.
_CLIENTS_OF_OLD_VERSIONS = ["none", "all", "group:READ"]
# Apache Kafka's message for a refused request is a dump of its internal state.
_REQUEST_DUMP = re.compile(
    r'"(?:Request|Principal) (?:[^"\\]|\\.)*(?:needs \w+ permission\.|is not authorized\.|does not have '
    r'required CLUSTER_ACTION[^"]*)"'
)
# An authorized follower without a replica is rejected by both brokers, but they give it different hints about
# the leader.
_LEADER_HINT = re.compile(r', "currentLeader": \{[^}]*\}|, "nodeEndpoints": \[[^]]*\]')
_LOG_AUDIT_LINES = {"JAVA_TOOL_OPTIONS": "-Dorg.slf4j.simpleLogger.log.kafka.authorizer.logger=info"}


def _acls_of(client):
    def one(kind, operation, permission=acls.ALLOW):
        if kind == CLUSTER:
            return acl(kind, acls.CLUSTER_NAME, operation, _ADDRESSES[client], permission)
        return acl(kind, "acl.", operation, _ADDRESSES[client], permission, acls.PREFIXED)

    if client == "none":
        return []
    if client in _PERMISSIONS:
        return [one(*_PERMISSIONS[client])]
    denied = [one(*_PERMISSIONS[client[1:]], acls.DENY)] if client != "all" else []
    # With DELETE on the cluster, a client could delete the topic "secret".
    return [
        *(one(kind, "ALL") for kind in (TOPIC, GROUP, TRANSACTIONAL_ID, CLUSTER)),
        one(CLUSTER, "DELETE", acls.DENY),
        *denied,
    ]


class Session:
    """Holds a broker with an authorizer, and a transcript of its administrator, whose address is
    127.0.0.1.
    """

    def __init__(self, schemas, broker):
        self.protocol, self.broker = schemas, broker
        self.admin = Transcript(schemas, broker)
        self.admin.await_group_coordinator()
        self.ids = {name: self.admin.topic(name, 2) for name in permission_cases.TOPICS[:2]}
        self.ids[permission_cases.TOPICS[2]] = permission_cases.UNKNOWN_ID
        offsets = [
            {"name": name, "partitions": [{"partitionIndex": 0, "committedOffset": 1}]}
            for name in permission_cases.TOPICS[:2]
        ]
        for group in permission_cases.GROUPS[:2]:
            self.admin.ask("OffsetCommit", 8, groupId=group, topics=offsets)
        for group, topic in permission_cases.CONSUMER_GROUPS.items():
            ConsumerMember(self.admin, group, group, [topic]).join()
        for group, topic in permission_cases.SHARE_GROUPS.items():
            ShareMember(self.admin, group, group, [topic]).await_partitions(2)
        for group in permission_cases.EMPTY_SHARE_GROUPS:
            member = ShareMember(self.admin, group, group, ["acl.topic"])
            member.await_partitions(2).leave()
            self.admin.ask("DeleteShareGroupOffsets", 0, groupId=group, topics=[{"topicName": "acl.topic"}])
        for group, topic in permission_cases.STREAMS_GROUPS.items():
            member = StreamsMember(self.admin, group, group, topology(subtopology("0", [topic])))
            member.join()
            member.leave()
        self.admin.await_transaction_coordinator()
        for transactional_id in permission_cases.TRANSACTIONAL_IDS[:2]:
            producer = TransactionalProducer(self.admin, transactional_id, None).start()
            for producer.topic in permission_cases.TOPICS[:2]:
                producer.add_partitions()
        self.create([*acls.administrator(), *(entry for client in _CLIENTS for entry in _acls_of(client))])

    def create(self, entries):
        """Creates ACLs, and waits until the broker has them."""
        self.admin.ask("CreateAcls", 3, quiet=True, creations=entries)
        last = acl_filter(
            hostFilter=entries[-1]["host"],
            principalFilter=entries[-1]["principal"],
            operation=entries[-1]["operation"],
        )
        self.admin.settle("DescribeAcls", 3, lambda response: response["resources"], **last)

    def client(self, source=None, port=None):
        """Returns a context manager for a transcript of a client with the address `source`."""
        transcript = Transcript(self.protocol, self.broker, port, source)
        transcript.name_topic_ids(self.ids.values())
        transcript.unordered = transcript.unordered | {
            "resources",
            "acls",
            "matchingAcls",
            "coordinators",
            "configResources",
            "resultsByTopicV3AndBelow",
            "topicResults",
            "transactionStates",
        }
        return contextlib.closing(transcript)

    def served_apis(self, port):
        """Returns {API name: versions} for a listener."""
        with self.client(port=port) as client:
            announced = {api["apiKey"]: api for api in client.ask("ApiVersions", 0)["apiKeys"]}
        return {
            name: [
                v
                for v in message.versions
                if announced[message.key]["minVersion"] <= v <= announced[message.key]["maxVersion"]
            ]
            for name, message in self.protocol.requests.items()
            if message.key in announced
        }


@pytest.fixture(scope="module")
def session(protocol, broker_kind, tmp_path_factory):
    broker = KINDS[broker_kind](
        tmp_path_factory.mktemp("permissions"),
        {
            **acls.AUTHORIZER,
            "allow.everyone.if.no.acl.found": "true",
            "log.retention.ms": "-1",
            "group.consumer.session.timeout.ms": "3600000",
            "group.consumer.max.session.timeout.ms": "3600000",
            "group.share.session.timeout.ms": "3600000",
            "group.share.max.session.timeout.ms": "3600000",
            "share.coordinator.state.topic.num.partitions": "1",
        },
    )
    broker.environment = _LOG_AUDIT_LINES
    try:
        yield Session(protocol, broker.start())
    finally:
        broker.kill()


def _check(name, lines, recording, adapt=list):
    path = EXPECTED / f"{name}.txt"
    if recording:
        path.write_text("".join(f"{line}\n" for line in lines))
    compare(adapt(path.read_text().splitlines()), lines)


def test_audit_log_matches_apache_kafka(session, record):
    """This test comes first, because the others exceed the limit on audit lines."""
    source = "127.0.2.1"
    session.create([acl(TOPIC, "acl.", "DESCRIBE", source, acls.DENY, acls.PREFIXED)])
    with session.client(source) as client:
        client.ask("Metadata", 12, topics=None)  # Filtering a response is not logged.
        client.ask("ListGroups", 4)
        client.ask("Metadata", 12, topics=[{"name": "acl.topic"}])
        client.ask("Heartbeat", 4, groupId="secret")
        client.ask("InitProducerId", 4, transactionalId="payments")
        client.ask("CreateTopics", 7, topics=[{"name": "new"}])
        client.ask("DescribeAcls", 3, **acl_filter())
    eventually(
        lambda: "request = DescribeAcls" in session.broker.log_path.read_text(), "the last denial is logged"
    )
    _check(
        "permissions_audit_log",
        re.findall(rf"Principal = .* host = {source} .*", session.broker.log_path.read_text()),
        record,
    )


def test_acl_apis_match_apache_kafka(session, record):
    def mine(name, operation="READ", **fields):
        return acl(TOPIC, name, operation, **{"principal": "User:a", **fields})

    with session.client() as admin:
        admin.unordered = admin.unordered - {"results"}
        valid = [
            mine("orders"),
            mine("orders"),
            mine("ord", pattern=acls.PREFIXED),
            mine("*", "WRITE", permission=acls.DENY),
            mine("other", host="not an address"),
            {**mine("orders"), "resourceType": GROUP},
            mine("last", "ALTER", host="::1"),
        ]
        admin.ask("CreateAcls", 3, creations=valid)
        admin.settle(
            "DescribeAcls", 3, lambda response: response["resources"], **acl_filter(hostFilter="::1")
        )
        for invalid in (
            {"resourceName": ""},
            {"principal": "a"},
            {"resourceType": CLUSTER},
            {"resourceType": 99},
            {"operation": 99},
            {"permissionType": 99},
            {"resourcePatternType": 99},
        ):
            admin.ask("CreateAcls", 1, creations=[{**mine("x"), **invalid}, mine("orders")])
        for fields in (
            {},
            {"resourceTypeFilter": GROUP},
            {"operation": acls.OPERATIONS["WRITE"]},
            {"permissionType": acls.DENY},
            {"hostFilter": "*"},
            {"operation": 99},
            {"patternTypeFilter": acls.MATCH},
            *(
                {"resourceNameFilter": name, "patternTypeFilter": pattern}
                for name in ("orders", "ord")
                for pattern in (1, 2, 3, 4)
            ),
        ):
            admin.ask("DescribeAcls", 3, **acl_filter(principalFilter="User:a", **fields))
        filters = [
            {"resourceNameFilter": "orders", "patternTypeFilter": acls.MATCH},
            {"resourceNameFilter": "orders"},
            {"operation": 99},
        ]
        admin.ask(
            "DeleteAcls", 3, filters=[acl_filter(principalFilter="User:a", **fields) for fields in filters]
        )
        admin.ask("DeleteAcls", 1, filters=[acl_filter(principalFilter="User:a")])
        _check("permissions_acl_apis", admin.lines, record)


def test_address_ranges_match_apache_kafka(session, record):
    def ranged(host, permission=acls.ALLOW):
        return acl(TOPIC, "ranged", "CREATE", host, permission, principal="User:ranged")

    allowed = ["10.0.0.0/8", "192.0.2.77/26", "198.051.100.1/32", "2001:DB8::/32", "[fe80::]/+10"]
    denied = ["10.1.128.0/17", "2001:db8:8000::/33"]
    invalid = ["", "/", "10.0.0.0/", "10.0.0.0/33", "10.0.0.0/008", "10.0.0/8", "10.0.0.256/8", "a/8", "*/0"]
    invalid += ["::/129", "::/-1", "::/x", "1::2::3/8", "::ffff:10.0.0.0/104"]
    with session.client() as admin:
        for host in invalid:
            admin.ask("CreateAcls", 3, creations=[ranged(host)])
        session.create([*map(ranged, allowed), *(ranged(host, acls.DENY) for host in denied)])
        # A filter compares the text of a host, and does not look into a range.
        for host in ("10.0.0.0/8", "10.0.0.1"):
            admin.ask("DescribeAcls", 3, **acl_filter(principalFilter="User:ranged", hostFilter=host))
        lines = admin.lines
    clients = (
        "9.255.255.255 10.0.0.0 10.255.255.255 10.1.127.255 10.1.128.0 192.0.2.63 192.0.2.64 192.0.2.127 "
    )
    clients += (
        "198.51.100.1 ::ffff:10.0.0.1 ::ffff:10.1.200.1 ::10.0.0.1 2001:db8::1 2001:db8:8000::1 febf::1 ::1"
    )
    for host in clients.split():
        lines.append(
            f"{host}: {_create_in_envelope(session, 'ranged', 'ranged', host)['topics'][0]['errorCode']}"
        )
    with session.client() as admin:
        admin.ask("DeleteAcls", 3, filters=[acl_filter(principalFilter="User:ranged")])
        admin.settle(
            "DescribeAcls", 3, lambda r: not r["resources"], **acl_filter(principalFilter="User:ranged")
        )
    _check("permissions_address_ranges", lines, record)


def _create_in_envelope(session, topic, user, host):
    """Returns the controller's response to a forwarded request that validates the creation of a topic."""
    request = {
        "topics": [{"name": topic, "numPartitions": 1, "replicationFactor": 1}],
        "validateOnly": True,
        "timeoutMs": 10000,
    }
    address = socket.inet_pton(socket.AF_INET6 if ":" in host else socket.AF_INET, host)
    envelope = permission_cases.envelope(session.protocol, "CreateTopics", 5, request, user, address)
    with session.client(port=session.broker.controller_port) as node:
        return session.protocol.response(
            "CreateTopics", 5, node.ask("Envelope", 0, **envelope)["responseData"]
        )[1]


def test_envelope_carries_the_client(session, record):
    session.create(
        [
            acl(TOPIC, "enveloped", "CREATE", host, principal="User:alice")
            for host in ("10.0.0.1", "0:0:0:0:0:0:0:1")
        ]
    )
    lines = [
        f"{user} from {host}: {json.dumps(_create_in_envelope(session, 'enveloped', user, host))}"
        for user, host in (
            ("alice", "10.0.0.1"),
            ("alice", "::1"),
            ("alice", "10.0.0.2"),
            ("bob", "10.0.0.1"),
        )
    ]
    _check("permissions_envelope", lines, record)


def test_deletion_and_automatic_creation(session, record):
    """Covers the requests that test_every_api_is_guarded cannot repeat, because they change the topics."""
    lines = []
    addresses = {**_ADDRESSES, "cluster:DELETE": "127.0.2.2"}
    session.create([acl(CLUSTER, acls.CLUSTER_NAME, "DELETE", addresses["cluster:DELETE"])])
    for i, name in enumerate(
        (
            "none",
            "topic:DESCRIBE",
            "topic:CREATE",
            "-topic:CREATE",
            "-cluster:CREATE",
            "topic:DELETE",
            "cluster:DELETE",
        )
    ):
        with session.client(addresses[name]) as client:
            client.note(name)
            topic = f"acl.automatic.{i}"
            refused = (
                client.ask("Metadata", 12, quiet=True, topics=[{"name": topic}], allowAutoTopicCreation=True)[
                    "topics"
                ][0]["errorCode"]
                == 29
            )
            client.note(f"automatic creation is {'refused' if refused else 'allowed'}")
            if not refused:
                client.settle(
                    "Metadata",
                    12,
                    lambda response: response["topics"][0]["errorCode"] == 0,
                    topics=[{"name": topic}],
                    allowAutoTopicCreation=False,
                )
            topic_id = session.admin.topic(topic)
            client.ask(
                "DeleteTopics",
                6,
                hide=("topicId",),
                timeoutMs=10000,
                topics=[{"name": None, "topicId": topic_id}],
            )
            client.ask("DeleteTopics", 5, timeoutMs=10000, topicNames=[topic])
            session.admin.ask("DeleteTopics", 5, timeoutMs=10000, topicNames=[topic])
            session.admin.settle(
                "Metadata",
                12,
                lambda response: response["topics"][0]["errorCode"] == 3,
                topics=[{"name": topic}],
                allowAutoTopicCreation=False,
            )
            lines += client.lines
    _check("permissions_topic_changes", lines, record)


def _responses(clients, case, version):
    """Sends a case from each client, and returns lines that list the clients for each distinct response."""
    senders = collections.defaultdict(list)
    for name, client in clients.items():
        client.ask(
            case.api, version, hide=case.hide, body=case.body(version) if callable(case.body) else case.body
        )
        senders[
            _LEADER_HINT.sub("", _REQUEST_DUMP.sub('"Cluster authorization failed."', client.lines[-1]))
        ].append(name)
    largest = max(senders, key=lambda response: len(senders[response]))
    return [
        line
        for response, names in senders.items()
        for line in (
            f"  {'all other clients' if response == largest else ' '.join(names)}",
            f"    {response}",
        )
    ]


def test_controller_announces_the_apis_of_apache_kafka(session, record):
    served = session.served_apis(session.broker.controller_port)
    lines = [f"{api} {versions[0]} to {versions[-1]}" for api, versions in sorted(served.items())]
    _check("api_versions_of_the_controller", lines, record)


@pytest.mark.parametrize("listener", ["broker", "controller"])
def test_every_api_is_guarded(session, listener, record, broker_kind):
    port = session.broker.port if listener == "broker" else session.broker.controller_port
    served = session.served_apis(port)
    cases = permission_cases.all_cases(session.protocol, session.ids)
    equal(
        set(),
        set(served) - {case.api for case in cases},
        "the served APIs without a case in permission_cases.py",
    )
    if listener == "controller":
        # Apache Kafka announces these APIs there, but fails on every request. Their rows are tested on the
        # other listener.
        del served["DescribeUserScramCredentials"], served["DescribeDelegationToken"]
    lines = []
    with contextlib.ExitStack() as stack:
        clients = {
            name: stack.enter_context(session.client(address, port)) for name, address in _ADDRESSES.items()
        }
        for case in cases:
            versions = [version for version in served.get(case.api, []) if version >= case.first_version]
            for version in versions:
                senders = (
                    clients
                    if version == versions[-1]
                    else {name: clients[name] for name in _CLIENTS_OF_OLD_VERSIONS}
                )
                lines += [f"{case.api} {version}: {case.name}", *_responses(senders, case, version)]
    adapt = list if broker_kind == "apache" else deliberate.expected_permissions
    _check(f"permissions_of_{listener}_apis", lines, record, adapt)


def test_private_requests_need_their_permissions(session, broker_kind):
    """Sends each request of lib/kafka/schema/private_requests.inc through both carriers, as each client."""
    if broker_kind != "dohle":
        pytest.skip("Apache Kafka has no private requests.")
    invalid_argument, permission_denied, unimplemented = 3, 7, 12  # These are values of absl::StatusCode.

    def outcomes(api, version, port, frame):
        found = collections.defaultdict(set)
        body = {"topics": [], "tag 10000": bytes([len(frame) + 1]) + frame}
        for name in ("none", *_PERMISSIONS):
            with contextlib.closing(
                wire.Connection(port, host="127.0.0.1", source=_ADDRESSES[name])
            ) as client:
                client.send(session.protocol.request(api, version, body))
                response = session.protocol.response(api, version, client.receive())[1]
            if response["errorCode"] != 0:
                assert not any(key.startswith("tag ") for key in response), response
            elif "tag 10001" in response:
                found[response["tag 10001"][0]].add(name)
            elif f'"error_code":{permission_denied},'.encode() not in response["tag 10000"]:
                found["served"].add(name)
        return found

    def from_node(frame):
        return outcomes("AlterPartition", 3, session.broker.controller_port, frame)

    def from_client(frame):
        return outcomes("ListPartitionReassignments", 0, session.broker.port, frame)

    nodes, readers = {"cluster:CLUSTER_ACTION"}, {"cluster:DESCRIBE", "cluster:ALTER"}
    # This broker has no object storage, so it serves neither the catalog nor the rounds.
    for frame, outcome in (
        (b"\0", unimplemented),
        (b"\1", unimplemented),
        (b"\2{}", "served"),
        (b"\3", invalid_argument),
        (b"\4", invalid_argument),
        (b"\x63", unimplemented),
        (b"", unimplemented),
    ):
        equal({outcome: nodes}, from_node(frame), f"the outcomes of {frame} from a node")
        equal({unimplemented: readers}, from_client(frame), f"the outcomes of {frame} from a client")
    for operation in range(5):
        frame = b"\7" + json.dumps({"operation": operation}).encode()
        allowed = readers if operation < 2 else {"cluster:ALTER"}
        equal({"served": allowed}, from_client(frame), f"the outcomes of {frame} from a client")
        equal({unimplemented: nodes}, from_node(frame), f"the outcomes of {frame} from a node")


def test_acknowledgement_needs_permission_for_the_topic(session, record):
    """The case of ShareAcknowledge cannot show this, because the broker first looks for a share session."""
    with session.client(_ADDRESSES["all"]) as client:
        member = ShareMember(client, "acl.secret.queue", "a", topic_id=session.ids["secret"])
        member.fetch(topics=[], empty=True)
        member.acknowledge(acknowledgement(0, 0, ACCEPT))
        member.fetch(acknowledgement(0, 0, ACCEPT), empty=True)
        _check("permissions_share_acknowledgement", client.lines, record)


def test_regular_expression_omits_forbidden_topics(session):
    """This test comes last, because its group would appear in the responses of test_every_api_is_guarded."""
    with session.client(_ADDRESSES["all"]) as client:
        member = ConsumerMember(client, "acl.regex", "a")
        member.join(subscribedTopicRegex="acl[.]topic|secret")
        eventually(lambda: member.heartbeat() and member.assignment, "the expression is resolved")
        equal(
            [session.ids["acl.topic"]],
            [topic["topicId"] for topic in member.assignment],
            "the assigned topics",
        )
