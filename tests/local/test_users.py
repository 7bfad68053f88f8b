"""Tests User resources with real clients. The scenarios share one secured Cluster of three brokers."""

import base64
import contextlib
import time

import pytest

from harness import oauth, packages
from harness.broker import free_port
from harness.certificates import Authority
from harness.process import run
from harness.scenario import check, contains, equal, eventually
from harness.tool import Tool
from harness.users import PARTITIONS, Site, acl, secured_spec, user
from harness.world import CLIENTS, condition, secret, topic
from local.world import LONG, SOON, LocalWorld


class LocalSite(Site):
    def __init__(self, world, key, ports, authority):
        super().__init__(packages.python_venv(CLIENTS / "requirements.txt"), world.scratch, key)
        self.world, self.ports, self.authority = world, dict(zip(("tls", "scram", "oauth"), ports)), authority

    def apply(self, *things):
        for thing in things:
            self.world.write(f"{thing['kind']}-{thing['metadata']['name']}.yaml", thing)

    def delete(self, name):
        self.world.delete(f"User-{name}.yaml")

    def ready(self, name):
        return self.world.ready("User", name, LONG)

    def secret(self, name):
        return eventually(lambda: self.world.secret(name), f"the Secret {name} exists", SOON)

    def bootstrap(self, listener):
        return f"localhost:{self.ports[listener]}"

    def update(self, thing):
        """Applies a changed User, and waits until the operator has finished with it."""
        name = thing["metadata"]["name"]
        before = self.ready(name)["metadata"]["generation"]
        self.apply(thing)
        self.world.until("User", name, lambda u: u["metadata"]["generation"] > before, "a new generation")
        return self.ready(name)

    def not_ready(self, name, reason):
        return self.world.not_ready(name, reason, kind="User")

    def kafka_configs(self, *words):
        """Runs Apache's kafka-configs as `admin`, with the JAAS line of its Secret."""
        return self.java_tool(
            "kafka.admin.ConfigCommand",
            "scram",
            *words,
            properties={
                "security.protocol": "SASL_SSL",
                "sasl.mechanism": "SCRAM-SHA-512",
                "sasl.jaas.config": self.secret("admin")["sasl.jaas.config"].decode(),
            },
        )

    def java_tool(self, main, listener, *words, properties):
        path = self.directory / "java.properties"
        trust = {
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": self.world.secret_file("main-ca-bundle", "ca.crt"),
        }
        path.write_text("".join(f"{key}={value}\n" for key, value in {**trust, **properties}.items()))
        return run(
            [
                packages.command("java", "default-jdk-headless"),
                "-XX:TieredStopAtLevel=1",
                "-cp",
                f"{packages.kafka_jars()}/*",
                main,
                "--bootstrap-server",
                self.bootstrap(listener),
                "--command-config",
                path,
                *words,
            ],
            timeout_s=LONG,
        )[1]


@pytest.fixture(scope="module")
def site(module_world):
    world, ports = module_world, [free_port() for _ in range(3)]
    key, authority = oauth.Key(world.scratch, "key"), Authority(world.scratch / "clients-ca")
    provider = oauth.Provider([key])
    world.cleanup.callback(provider.close)
    created = LocalSite(world, key, ports, authority)
    # The tests own the clients CA, so that they can issue external certificates too.
    created.apply(
        user("admin", "scram"),
        secret(
            "own-ca",
            {"tls.crt": authority.certificate.read_bytes(), "tls.key": authority.key.read_bytes()},
            "kubernetes.io/tls",
        ),
    )
    world.up(
        topic("public", partitions=PARTITIONS),
        topic("private"),
        topic("private-denied"),
        certificates={"clientsCa": {"secretName": "own-ca"}},
        **secured_spec(ports, "Internal", provider.url),
    )
    created.open_topic_to_everyone()
    return created


@pytest.fixture
def world(site):
    return site.world


def test_users_and_their_cluster_are_known_to_the_tool(site):
    """The tool learns from the brokers alone that resources manage them."""
    properties = site.directory / "tool.properties"
    properties.write_text(
        "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\nssl.truststore.type=PEM\n"
        f"ssl.truststore.location={site.world.secret_file('main-ca-bundle', 'ca.crt')}\n"
        f"sasl.jaas.config={site.secret('admin')['sasl.jaas.config'].decode()}\n"
    )
    tool = Tool(site.directory, site.bootstrap("scram"), properties)
    for words, warning in (
        ("user delete admin", "The User default/admin manages"),
        ("cluster config set min.insync.replicas=1", "The Cluster default/main manages"),
    ):
        contains(tool.run(*words.split(), stdin="no\n", code=1).err, warning, "the warning")


def test_user_acls_and_quotas(site, world):
    """ACLs and quotas follow the spec."""
    rules = [
        acl("priv", "Write", pattern="Prefix"),
        acl("private-denied", "Write", type="Deny"),
        acl("g", "Read", kind="Group", host="192.0.2.1"),
    ]
    quotas = {
        "producerByteRate": "1Mi",
        "consumerByteRate": 2000000,
        "requestPercentage": 55,
        "controllerMutationRate": 2.5,
    }
    site.apply(user("alice", "scram", *rules, quotas=quotas))
    status = site.ready("alice")["status"]
    equal(
        ("alice", "alice", 1),
        (status["username"], status["secret"], status["observedGeneration"]),
        "the status",
    )
    check(status["conditions"][0]["lastTransitionTime"], "the condition has no time")
    equal({"password", "sasl.jaas.config"}, set(site.secret("alice")), "the keys of the Secret")
    login = site.login("scram", "alice")
    site.await_result("ok", login, "produce", "private")
    equal("TOPIC_AUTHORIZATION_FAILED", site.client(login, "produce", "private-denied"), "a denied write")
    contains(site.admin("acls", "alice"), "ALLOW READ LITERAL g 192.0.2.1", "the ACLs")
    described = site.kafka_configs("--describe", "--user", "alice")
    for quota in (
        "producer_byte_rate=1048576",
        "consumer_byte_rate=2000000",
        "request_percentage=55",
        "controller_mutation_rate=2.5",
    ):
        contains(described, quota, "the quotas")
    contains(world.command("get", "users"), "alice", "the table")
    equal(1, world.metric("dohle_user_ready", user="alice"), "the metric")

    site.update(user("alice", "scram"))
    site.await_result("TOPIC_AUTHORIZATION_FAILED", login, "produce", "private")
    check("_rate" not in site.kafka_configs("--describe", "--user", "alice"), "a quota is left")


def test_user_certificate_logs_in(site, world):
    """A Java client logs in with user.p12.

    The Secret follows its template, and a change of the type removes it.
    """
    spec = {
        "secretName": "bob-credentials",
        "secretTemplate": {"labels": {"team": "a"}, "annotations": {"note": "b"}},
    }
    site.apply(user("bob", "tls", acl("private", "Describe"), **spec))
    check(site.ready("bob")["status"]["certificateExpiry"], "the status has no expiry")
    eventually(
        lambda: (
            (world.metric("dohle_user_certificate_expiry_timestamp_seconds", user="bob") or 0) > time.time()
        ),
        "the metric has the expiry",
    )
    data = site.secret("bob-credentials")
    equal(
        {"ca.crt", "user.crt", "user.key", "user.p12", "user.password"}, set(data), "the keys of the Secret"
    )
    listed = site.java_tool(
        "org.apache.kafka.tools.TopicCommand",
        "tls",
        "--list",
        properties={
            "security.protocol": "SSL",
            "ssl.keystore.type": "PKCS12",
            "ssl.keystore.password": data["user.password"].decode(),
            "ssl.keystore.location": world.secret_file("bob-credentials", "user.p12"),
        },
    )
    equal(
        ["private", "public"],
        sorted(name for name in listed.split() if name.startswith("p")),
        "the topics that bob sees",
    )
    metadata = world.get("Secret", "bob-credentials")["metadata"]
    equal(("a", "b"), (metadata["labels"]["team"], metadata["annotations"]["note"]), "the template")

    login = site.login("tls", "bob-credentials")
    site.update(user("bob", "tls", secretName="bob-credentials"))
    check("team" not in world.get("Secret", "bob-credentials")["metadata"]["labels"], "the label is left")
    equal(data, site.secret("bob-credentials"), "the credentials after an unrelated change")
    site.update(user("bob", "oauth", secretName="bob-credentials"))
    world.gone("Secret", "bob-credentials")
    site.await_result("refused", login, "produce", "public")


@pytest.mark.parametrize("kind", ["tls", "scram", "oauth"])
def test_user_revocation_closes_sessions(site, world, kind):
    def closed():
        return [
            world.metric(
                "dohle_connections_closed_total",
                f"{pod['status']['podIP']}:9404",
                reason="credential_revoked",
            )
            or 0
            for pod in world.objects("Pod")
        ]

    before = closed()
    site.check_revocation(kind)
    equal(
        [True] * 3,
        [after > earlier for after, earlier in zip(closed(), before)],
        "whether each broker has closed a revoked session",
    )
    contains(world.event("main", "UsersRevoked"), "Revoked the access of", "the event")


def test_user_external_certificate_stays_revoked(site):
    """An external certificate of a deleted User stays refused when the name is used again."""

    def issue():
        identity = site.authority.issue("carol", "/O=Example/CN=carol")
        return {
            **site.login("scram", "admin"),
            "bootstrap.servers": site.bootstrap("tls"),
            "security.protocol": "SSL",
            "ssl.certificate.location": str(identity.certificate),
            "ssl.key.location": str(identity.key),
        }

    manifest = user(
        "carol", "tls-external", acl("private", "Write"), authentication={"username": "CN=carol,O=Example"}
    )
    site.apply(manifest)
    site.ready("carol")
    old = issue()
    site.await_result("ok", old, "produce", "private")
    site.delete("carol")
    site.await_result("refused", old, "produce", "public")
    site.apply(manifest)
    site.ready("carol")
    eventually(lambda: site.client(issue(), "produce", "private") == "ok", "a new certificate works")
    equal("refused", site.client(old, "produce", "public"), "the old certificate")


def test_user_password_secret_must_allow_its_use(site):
    """A User takes its password only from a Secret that allows it, and follows changes of that Secret."""
    source = secret("vault", {"dave": 'fir"st'})
    site.apply(
        source, user("dave", "scram", authentication={"passwordSecret": {"name": "vault", "key": "dave"}})
    )
    contains(site.not_ready("dave", "InvalidPasswordSecret"), "dohle.dev/user-password", "the condition")
    equal(None, site.world.secret("dave"), "the Secret of the refused User")
    source["metadata"]["labels"] = {"dohle.dev/user-password": "true"}
    site.apply(source)
    site.ready("dave")
    site.await_result("ok", site.login("scram", "dave", 'fir"st'), "produce", "public")
    site.apply({**source, "data": {"dave": base64.b64encode(b"second").decode()}})
    site.await_result("ok", site.login("scram", "dave", "second"), "produce", "public")
    site.await_result("refused", site.login("scram", "dave", 'fir"st'), "produce", "public")


def test_user_cannot_take_what_belongs_to_others(site, world):
    site.apply(
        secret("taken", {"password": "mine"}),
        user("taken", "scram"),
        user("main-authorities", "tls"),
        user("twin", "oauth", authentication={"username": "admin"}),
        user("lost", "scram", cluster="nowhere"),
        user("impostor", "oauth", authentication={"username": "CN=operator,OU=main,OU=default,O=dohle.dev"}),
    )
    for name, reason in (
        ("taken", "SecretConflict"),
        ("main-authorities", "InvalidSpec"),
        ("twin", "UsernameConflict"),
        ("impostor", "InvalidSpec"),
        ("lost", "ClusterNotFound"),
    ):
        equal(site.not_ready(name, reason), world.event(name, reason), f"the event of {name}")
        site.delete(name)
        world.gone("User", name)
    equal({"password": b"mine"}, site.secret("taken"), "the foreign Secret")
    equal("ok", site.client(site.login("scram", "admin"), "produce", "private"), "the login of admin")


def test_user_undeclared_principals_and_restart(site, world):
    """A restart changes no credentials, revokes a User that was deleted meanwhile, and keeps undeclared
    principals.
    """
    site.apply(user("stays", "tls"), user("goes", "tls", acl("private", "Write")))
    site.ready("stays")
    site.ready("goes")
    stays, goes = site.login("tls", "stays"), site.login("tls", "goes")
    site.kafka_configs("--alter", "--user", "legacy", "--add-config", "producer_byte_rate=123456")

    def restart():
        world.stop()
        site.delete("goes")
        world.start_again()
        world.ready("Cluster", "main", LONG)
        site.await_result("ok", stays, "produce", "public")

    site.check_undeclared_principal(restart)
    contains(
        site.kafka_configs("--describe", "--user", "legacy"),
        "producer_byte_rate=123456",
        "the quota of the undeclared principal",
    )
    equal(stays, site.login("tls", "stays"), "the credentials after the restart")
    equal("refused", site.client(goes, "produce", "public"), "the login of the deleted User")
    site.await_acls("CN=goes", [])
    eventually(lambda: world.metric("dohle_cluster_pending_revocations") == 0, "no revocation is pending")


class TestWithoutAuthorization:
    @pytest.fixture
    def world(self, tmp_path):
        with contextlib.closing(LocalWorld(tmp_path)) as created:
            yield created

    def test_user_renewal_and_revocation_without_acls(self, world):
        """Certificates are renewed in time, and a deletion revokes them although the Cluster has no
        authorizer.
        """
        site = LocalSite(world, None, [world.port], None)
        site.apply(user("erin", "tls"), user("frank", "tls", acl("public", "Read")))
        listener = {
            "name": "tls",
            "port": world.port,
            "type": "Internal",
            "tls": {},
            "authentication": {"type": "TLS"},
        }
        world.up(
            topic("public"),
            brokers=2,
            listeners=[listener],
            certificates={"validitySeconds": 120, "renewAtPercent": 10},
        )
        site.not_ready("frank", "AuthorizationDisabled")
        expiry = site.ready("erin")["status"]["certificateExpiry"]
        first = site.login("tls", "erin")
        renewed = world.until(
            "User", "erin", lambda u: u["status"]["certificateExpiry"] > expiry, "a renewed certificate"
        )
        equal("True", condition(renewed)["status"], "the condition Ready")
        second = eventually(
            lambda: (login := site.login("tls", "erin")) != first and login, "the Secret has changed"
        )
        for login in (first, second):
            site.await_result("ok", login, "produce", "public")
        site.delete("erin")
        for login in (first, second):
            site.await_result("refused", login, "produce", "public")
        equal("ok", site.client(site.login("tls", "frank"), "produce", "public"), "the login of another User")
