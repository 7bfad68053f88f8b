"""Runs each client library with each way to authenticate, on one cluster of three brokers.

Each way has its own user, who exists for no other mechanism and may use only the topics and groups with its name.
A client can therefore pass only if the broker has authenticated it in the requested way.
"""

import pytest

from harness import acls, sasl
from harness.broker import free_port
from harness.certificates import Authority
from harness.sasl import MECHANISMS, PLAIN, SCRAM_256, SCRAM_512
from harness.scenario import equal, eventually
from interop import drivers
from interop.test_sasl import SaslGround

CLIENTS = [client for client in drivers.ALL if client is not drivers.LIBRDKAFKA] + [drivers.SARAMA]
CERTIFICATE = "certificate"
PASSWORD = "client-secret"
RECORDS = 30


class _SecureGround(SaslGround):
    """Adds the listener MUTUAL, which requires client certificates. The other listeners of the nodes use SASL_SSL."""

    def __init__(self, testbed):
        authority = Authority(testbed.directory / "ca")
        super().__init__(testbed, **acls.AUTHORIZER, **authority.issue("node").stores(), **{
            "super.users": "User:node;User:ANONYMOUS", "listener.name.mutual.ssl.client.auth": "required",
            "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,MUTUAL:SSL,CLIENT:SASL_SSL,INTERNAL:SASL_SSL,CONTROLLER:SASL_SSL"})
        self.cluster.overrides.update(sasl.listener_properties("CLIENT", {PLAIN: PASSWORD}))
        format_words = self.cluster.format_words
        scram_users = [word for name in (SCRAM_256, SCRAM_512) for word in ("--add-scram", f"{name}=[name={name},password={PASSWORD}]")]
        self.cluster.format_words = lambda node: [*format_words(node), *scram_users]
        self._client = authority.issue(CERTIFICATE)
        self._mutual_addresses = {node: f"{node.host}:{free_port()}" for node in self.cluster.brokers()}
        for node, address in self._mutual_addresses.items():
            for key in ("listeners", "advertised.listeners"):
                node.overrides[key] += f",MUTUAL://{address}"

    def start(self):
        super().start()
        grants = [acls.acl(kind, user, "ALL", pattern=acls.PREFIXED, principal=f"User:{user}")
                  for user in (CERTIFICATE, *MECHANISMS) for kind in (acls.TOPIC, acls.GROUP)]
        self.state.ask(self.nodes[1], "CreateAcls", 3, {"creations": grants})
        for node in self.nodes.values():
            eventually(lambda n=node: len(self.state.ask(n, "DescribeAcls", 3, acls.acl_filter())["resources"]) == len(grants),
                       f"node {node.node_id} has the ACLs")
        return self

    def driver_environment(self, login):
        """Returns the variables that clients/README.md describes. Some drivers take only one address."""
        if login == CERTIFICATE:
            return {"BOOTSTRAP": self._mutual_addresses[self.nodes[1]], "DRIVER_CA": str(self._client.trust),
                    "DRIVER_KEY_AND_CERTIFICATE": str(self._client.pem)}
        return {"BOOTSTRAP": self.bootstrap.split(",")[0], "DRIVER_CA": str(self._client.trust),
                "DRIVER_MECHANISM": login, "DRIVER_USER": login, "DRIVER_PASSWORD": PASSWORD}


def new_ground(testbed):
    return _SecureGround(testbed)


@pytest.mark.parametrize("login", [CERTIFICATE, *MECHANISMS])
@pytest.mark.parametrize("client", CLIENTS, ids=lambda client: client.name)
def test_produces_and_consumes_in_a_group(ground, client, login):
    topic = ground.topic(login)
    with drivers.Work(ground, client) as work:
        work.environment.update(ground.driver_environment(login))
        work.produce(topic, "none", 0, RECORDS)
        member = work.member(topic, topic)
        drivers.await_records(member, RECORDS)
        work.leave(member)
    got = drivers.records(member.lines)
    equal(sorted((drivers.key(i), drivers.value(i)) for i in range(RECORDS)), sorted(record[2:] for record in got), "the records")
    drivers.check_order(got)
