"""Runs each client library with each way to authenticate, on one cluster of three brokers.

Each way has its own user, who exists for no other mechanism and may use only the topics and groups with its
name. A client can therefore pass only if the broker has authenticated it in the requested way.
"""

import pytest

from harness import acls, kerberos, oauth, sasl
from harness.certificates import Authority
from harness.sasl import MECHANISMS, PLAIN, SCRAM_256, SCRAM_512
from harness.scenario import equal, eventually
from interop import drivers
from interop.test_sasl import SaslGround

CLIENTS = [client for client in drivers.ALL if client is not drivers.LIBRDKAFKA] + [drivers.SARAMA]
CERTIFICATE = "certificate"
OAUTHBEARER, GSSAPI = "OAUTHBEARER", "GSSAPI"
LOGINS = [CERTIFICATE, *MECHANISMS, OAUTHBEARER, GSSAPI]
# kafkajs has no Kerberos, and the wheels of confluent-kafka are built without it. Debian's kcat cannot obtain
# signed tokens.
UNSUPPORTED = {("kafkajs", GSSAPI), ("confluent_kafka", GSSAPI), ("kcat", OAUTHBEARER)}
PASSWORD = oauth.SECRET
RECORDS = 30


class SecureGround(SaslGround):
    """Adds the listener MUTUAL, which requires client certificates.

    The other listeners of the nodes use SASL_SSL.
    """

    def __init__(self, testbed):
        authority = Authority(testbed.directory / "ca")
        super().__init__(
            testbed,
            **acls.AUTHORIZER,
            **authority.issue("node").stores(),
            **{
                "super.users": "User:node;User:ANONYMOUS",
                "listener.name.mutual.ssl.client.auth": "required",
                "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
                "listener.security.protocol.map": (
                    "PLAINTEXT:PLAINTEXT,MUTUAL:SSL,CLIENT:SASL_SSL,INTERNAL:SASL_SSL,CONTROLLER:SASL_SSL"
                ),
            },
        )
        self.cluster.overrides.update(sasl.listener_properties("CLIENT", {PLAIN: PASSWORD}))
        self._add_oauth_and_kerberos()
        for name in (SCRAM_256, SCRAM_512):
            self.cluster.format_options += ["--add-scram", f"{name}=[name={name},password={PASSWORD}]"]
        self._client = authority.issue(CERTIFICATE)
        ports = self.cluster.add_listener("MUTUAL")
        self._mutual_addresses = {node: f"{node.host}:{port}" for node, port in ports.items()}

    def _add_oauth_and_kerberos(self):
        self._provider = oauth.Provider([oauth.Key(self.directory, "signing")])
        self._kdc = kerberos.Kdc(self.directory / "kdc")
        self._keytab = self._kdc.add(GSSAPI)
        host = self.nodes[1].host
        self.cluster.overrides.update(
            {
                "listener.name.client.sasl.enabled.mechanisms": ",".join(LOGINS[1:]),
                "sasl.kerberos.service.name": "kafka",
                "listener.name.client.gssapi.sasl.jaas.config": kerberos.jaas(
                    self._kdc.add(f"kafka/{host}"), f"kafka/{host}"
                ),
                "listener.name.client.oauthbearer.sasl.jaas.config": oauth.jaas(),
                "sasl.oauthbearer.expected.issuer": oauth.ISSUER,
                "sasl.oauthbearer.expected.audience": oauth.AUDIENCE,
                "sasl.oauthbearer.jwks.endpoint.url": f"{self._provider.url}/keys",
            }
        )
        for node in self.nodes.values():
            node.environment["KRB5_CONFIG"] = str(self._kdc.config)

    def close(self):
        try:
            super().close()
        finally:
            self._provider.close()
            self._kdc.stop()

    def start(self):
        self._kdc.start()
        super().start()
        grants = [
            acls.acl(kind, user, "ALL", pattern=acls.PREFIXED, principal=f"User:{user}")
            for user in LOGINS
            for kind in (acls.TOPIC, acls.GROUP)
        ]
        self.state.ask(self.nodes[1], "CreateAcls", 3, {"creations": grants})
        for node in self.nodes.values():
            eventually(
                lambda n=node: (
                    len(self.state.ask(n, "DescribeAcls", 3, acls.acl_filter())["resources"]) == len(grants)
                ),
                f"node {node.node_id} has the ACLs",
            )
        return self

    def driver_environment(self, login):
        """Returns the variables that clients/README.md describes. Some drivers take only one address."""
        if login == CERTIFICATE:
            return {
                "BOOTSTRAP": self._mutual_addresses[self.nodes[1]],
                "DRIVER_CA": str(self._client.trust),
                "DRIVER_KEY_AND_CERTIFICATE": str(self._client.pem),
            }
        tickets = self._kdc.log_in(GSSAPI, self._keytab) if login == GSSAPI else {}
        return {
            "BOOTSTRAP": self.bootstrap.split(",")[0],
            "DRIVER_CA": str(self._client.trust),
            "DRIVER_MECHANISM": login,
            "DRIVER_USER": login,
            "DRIVER_PASSWORD": PASSWORD,
            "DRIVER_TOKEN_URL": f"{self._provider.url}/token",
            "DRIVER_TOKEN": self._provider.keys[0].sign(oauth.claims(login)),
            "DRIVER_KEYTAB": str(self._keytab),
            **{name: value for name, value in tickets.items() if name.startswith("KRB5")},
        }


def new_ground(testbed):
    return SecureGround(testbed)


@pytest.mark.parametrize(
    "client, login",
    [
        pytest.param(client, login, id=f"{client.name}-{login}")
        for client in CLIENTS
        for login in LOGINS
        if (client.name, login) not in UNSUPPORTED
    ],
)
def test_produces_and_consumes_in_a_group(ground, client, login):
    topic = ground.topic(login)
    with drivers.Work(ground, client) as work:
        work.environment.update(ground.driver_environment(login))
        work.produce(topic, "none", 0, RECORDS)
        member = work.member(topic, topic)
        drivers.await_records(member, RECORDS)
        work.leave(member)
    got = drivers.records(member.lines)
    equal(
        sorted((drivers.key(i), drivers.value(i)) for i in range(RECORDS)),
        sorted(record[2:] for record in got),
        "the records",
    )
    drivers.check_order(got)
