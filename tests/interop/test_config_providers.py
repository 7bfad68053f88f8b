"""Tests config providers on three brokers whose SASL passwords and key store passwords come from them."""

import contextlib
import os
import socket

import pytest

from harness import certificates, sasl
from harness.certificates import PASSWORD, Authority
from harness.process import run
from harness.scenario import check, contains, equal, eventually
from interop.test_sasl import USERS, SaslGround

PACKAGE = "org.apache.kafka.common.config.provider"
STORE = "listener.name.client.ssl.keystore."
PRIVATE = "not-for-clients"
SECRETS = [PASSWORD, PRIVATE, *USERS.values()]
BROKER, INVALID_REQUEST = 4, 42


def new_ground(testbed):
    directory = testbed.directory / "secrets"
    directory.mkdir(exist_ok=True)
    (directory / "store").write_text(PASSWORD)
    (directory / "users.properties").write_text(f"alice = {USERS['alice']}\nprivate={PRIVATE}\n")
    (testbed.directory / "outside.properties").write_text(f"password={PASSWORD}\n")
    authority = Authority(testbed.directory / "ca")
    identity = authority.issue("node")
    ground = SaslGround(
        testbed,
        **{
            "config.providers": "file,dir,env,unlimited",
            "config.providers.file.class": f"{PACKAGE}.FileConfigProvider",
            "config.providers.file.param.allowed.paths": directory,
            "config.providers.dir.class": f"{PACKAGE}.DirectoryConfigProvider",
            "config.providers.dir.param.allowed.paths": directory,
            "config.providers.env.class": f"{PACKAGE}.EnvVarConfigProvider",
            "config.providers.env.param.allowlist.pattern": "SECRET_.*",
            "config.providers.unlimited.class": f"{PACKAGE}.EnvVarConfigProvider",
            **identity.stores(),
            "ssl.keystore.type": "PKCS12",
            "ssl.keystore.location": identity.pkcs12(),
            "ssl.keystore.password": f"${{dir:{directory}:store}}",
            "listener.security.protocol.map": (
                "PLAINTEXT:PLAINTEXT,CLIENT:SASL_SSL,INTERNAL:SASL_SSL,CONTROLLER:SASL_SSL"
            ),
        },
    )
    users = {"node": "${env:SECRET_NODE}", "alice": f"${{file:{directory}/users.properties:alice}}"}
    for listener in ("CLIENT", "INTERNAL", "CONTROLLER"):
        ground.cluster.overrides.update(
            sasl.listener_properties(listener, users, username="node", password=users["node"])
        )
    ground.kcat_security = ["security.protocol=SASL_SSL", f"ssl.ca.location={authority.certificate}"]
    ground.authority, ground.secrets = authority, directory
    return ground


@pytest.fixture(scope="module", autouse=True)
def variables():
    """Sets the variables for the brokers and for `storage format`."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SECRET_NODE", USERS["node"])
        patch.setenv("OTHER", PASSWORD)
        yield


def _alter(ground, node, configs):
    resource = {
        "resourceType": BROKER,
        "resourceName": str(node.node_id),
        "configs": [
            {"name": name, "configOperation": 0, "value": str(value)} for name, value in configs.items()
        ],
    }
    return ground.state.ask(node, "IncrementalAlterConfigs", 1, {"resources": [resource]})["responses"][0]


def _serves(ground, node, identity):
    context = certificates.client_context(ground.authority.certificate)
    with (
        contextlib.suppress(OSError),
        socket.create_connection((node.host, ground.client_ports[node]), 10) as plain,
    ):
        with context.wrap_socket(plain, server_hostname="localhost") as stream:
            return stream.getpeercert(True) == identity.der()
    return False


def _check_no_secrets(text, what):
    equal([], [secret for secret in SECRETS if secret in text], f"the secrets in {what}")


def _metadata(node):
    return b"".join(path.read_bytes() for path in (node.data / "__cluster_metadata-0").glob("*.log")).decode(
        "latin-1"
    )


def _check_nothing_has_leaked(ground):
    for node in ground.nodes.values():
        request = {
            "resources": [
                {"resourceType": BROKER, "resourceName": str(node.node_id), "configurationKeys": None}
            ],
            "includeSynonyms": True,
        }
        described = str(ground.state.ask(node, "DescribeConfigs", 4, request))
        contains(described, "listener.name.client.plain.sasl.jaas.config", "the description")
        _check_no_secrets(described, "DescribeConfigs")
        _check_no_secrets(node.log_path.read_text(), "the log")
        _check_no_secrets(_metadata(node), "the metadata")
        _check_no_secrets((node.directory / "server.properties").read_text(), "server.properties")


def test_static_passwords_work_and_stay_hidden(ground):
    ground.replicate("providers")
    _check_nothing_has_leaked(ground)


def test_dynamic_password_is_resolved_and_validated(ground):
    placeholder = f"${{dir:{ground.secrets}:renewed}}"
    secret = ground.secrets / "renewed"
    renewed = ground.authority.issue("node")
    change = {STORE + "location": renewed.pkcs12(), STORE + "password": placeholder}
    first = ground.nodes[1]
    contains(
        _alter(ground, first, change)["errorMessage"], "cannot be resolved", "the error without the file"
    )
    secret.write_text(PRIVATE)
    contains(
        _alter(ground, first, change)["errorMessage"],
        "the password of the store is wrong",
        "the error with another password",
    )
    secret.write_text(PASSWORD)
    for node in ground.nodes.values():
        equal(0, _alter(ground, node, change)["errorCode"], "the error")
        eventually(
            lambda n=node: _serves(ground, n, renewed), f"node {node.node_id} serves the new certificate"
        )
    contains(_metadata(first), placeholder, "the metadata")
    ground.cluster.restart(first)
    check(_serves(ground, first, renewed), "the new certificate is not served after a restart")

    secret.unlink()
    ground.cluster.restart(first)
    contains(first.log_path.read_text(), f"{STORE}password keeps its placeholder", "the log")
    secret.write_text(PASSWORD)
    equal(0, _alter(ground, first, change)["errorCode"], "the error of the repeated change")
    eventually(lambda: _serves(ground, first, renewed), "the repeated change reads the secret again")
    ground.replicate("renewed")
    _check_nothing_has_leaked(ground)


def test_a_client_cannot_read_through_placeholders(ground):
    """Most of the refused placeholders would yield the correct password, so only the providers' rules can
    refuse them.
    """
    private = f"${{file:{ground.secrets}/users.properties:private}}"
    outside = ground.secrets.parent / "outside.properties"
    own_provider = {"config.providers": "own", "config.providers.own.class": f"{PACKAGE}.FileConfigProvider"}
    for configs, reason in [
        ({STORE + "location": private}, "only if it is a password"),
        ({"log.retention.ms": private}, "Invalid value"),
        ({"listener.name.client.ssl.cipher.suites": private}, "only if it is a password"),
        ({STORE + "certificate.chain": f"-----BEGIN CERTIFICATE-----\n{private}"}, "the whole value"),
        ({STORE + "key": private}, "rejects the new TLS configuration"),
        ({"listener.name.client.ssl.truststore.certificates": private}, "rejects the new TLS configuration"),
        ({STORE + "password": f"${{file:{outside}:password}}"}, "not in allowed.paths"),
        (
            {STORE + "password": f"${{file:{ground.secrets}/../{outside.name}:password}}"},
            "not in allowed.paths",
        ),
        ({STORE + "password": f"${{dir:{ground.secrets}:../secrets/store}}"}, "not the name of a file"),
        ({STORE + "password": "${env:OTHER}"}, "does not match"),
        (
            {STORE + "password": "${env:OTHER}", "config.providers.env.param.allowlist.pattern": ".*"},
            "does not match",
        ),
        ({STORE + "password": "${unlimited:OTHER}"}, "limits it with"),
        ({STORE + "password": f"${{own:{outside}:password}}", **own_provider}, "static configuration"),
        ({f"listener.name.l{i}.ssl.key.password": private for i in range(65)}, "At most 64"),
    ]:
        response = _alter(ground, ground.nodes[2], configs)
        equal(INVALID_REQUEST, response["errorCode"], f"the error for {configs}")
        contains(response["errorMessage"], reason, f"the message for {configs}")
        _check_no_secrets(response["errorMessage"], "an error message")
    _check_nothing_has_leaked(ground)


def test_storage_command_resolves_placeholders(ground):
    node = ground.nodes[1]
    program, properties = node.program.command(node.directory / "server.properties")

    def info(*words, **options):
        code, output, errors = run(
            [program, "storage", "info", "-c", properties, *words], check=False, **options
        )
        _check_no_secrets(output + errors, "the output")
        return code, output + errors

    (ground.secrets / "data").write_text(str(node.data))
    code, output = info("--override", f"log.dirs=${{dir:{ground.secrets}:data}}")
    equal(0, code, f"the exit code with the output {output}")
    contains(output, str(node.data), "the output")
    code, output = info(env={name: value for name, value in os.environ.items() if name != "SECRET_NODE"})
    equal(2, code, "the exit code without the variable")
    contains(output, "${env:SECRET_NODE} cannot be resolved", "the output")
    contains(
        info("--override", "num.partitions=${env:SECRET_NODE}")[1],
        "The details are hidden",
        "the output for an invalid value",
    )
