"""Runs Compose files with Docker Compose, and checks the brokers with kcat."""

import json
import pathlib
import re
import shlex
import shutil

import pytest

from containers.engine import kcat, read, write
from harness import certificates, packages
from harness.process import run
from harness.scenario import eventually

FILES = pathlib.Path(__file__).with_name("compose")
EXAMPLE = packages.ROOT / "examples/compose/compose.yaml"
GUIDE = packages.ROOT / "docs/how-to/integration-tests.md"
HEALTH_CHECKS = [
    "./opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --list | grep -q orders",
    "/opt/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server localhost:9092",
    "kafka-metadata-quorum.sh --bootstrap-server localhost:9092 describe --status",
    "kafka-broker-api-versions --bootstrap-server=localhost:9092",
    "timeout 30 nc -z localhost 9092",
    "bash -c '</dev/tcp/localhost/9092'",
    "netstat -ltn | grep ':9092 '",
]
MOUNTED_PROPERTIES = f"""
listeners=SASL_SSL://:9092
advertised.listeners=SASL_SSL://localhost:9092
inter.broker.listener.name=SASL_SSL
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
ssl.keystore.location=/etc/kafka/secrets/node.p12
ssl.keystore.password={certificates.PASSWORD}
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:shop
"""
JAAS = """KafkaServer {
  org.apache.kafka.common.security.plain.PlainLoginModule required
  username="shop" password="walnut" user_shop="walnut" user_audit="almond";
};"""


def test_file_for_apache_kafka_works_and_keeps_its_records(engine):
    file = FILES / "apache.yaml"
    engine.compose(file, "up", "--detach")
    assert engine.podman("wait", "compose-init-1")[1].strip() == "0"
    assert 'topic "orders" with 3 partitions' in kcat(9092, "-L")[1]
    for check in HEALTH_CHECKS:
        engine.podman("exec", "compose-kafka-1", "sh", "-c", check)
    write(9092, "kept")
    engine.compose(file, "stop", "--timeout=60")
    assert "Shutdown is complete" in engine.compose(file, "logs", "kafka")
    engine.compose(file, "down")
    engine.compose(file, "up", "--wait", "kafka")
    assert read(9092) == ["kept"]


@pytest.mark.parametrize("service", ["apache", "confluent", "bitnami"])
def test_security_settings_take_effect(engine, tmp_path, service):
    node = certificates.Authority(tmp_path / "authority").issue("node")
    for path, content in {
        "config/server.properties": MOUNTED_PROPERTIES.encode(),
        "secrets/jaas.conf": JAAS.encode(),
        "secrets/password": f"{certificates.PASSWORD}\n".encode(),
        "secrets/node.p12": node.pkcs12().read_bytes(),
        "secrets/kafka.keystore.key": node.key.read_bytes(),
        "secrets/kafka.keystore.pem": node.certificate.read_bytes(),
        "secrets/kafka.truststore.pem": node.trust.read_bytes(),
    }.items():
        (tmp_path / path).parent.mkdir(exist_ok=True)
        (tmp_path / path).write_bytes(content)
    engine.compose(shutil.copy(FILES / "secured.yaml", tmp_path), "up", "--wait", service)
    shop = {
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": node.trust,
        "sasl.mechanism": "PLAIN",
        "sasl.username": "shop",
        "sasl.password": "walnut",
    }
    write(9092, "private", shop)
    assert read(9092, shop) == ["private"]
    assert kcat(9092, "-L", "-m2", check=False)[0] != 0
    wrong = shop | {"sasl.password": "wrong"}
    assert "Authentication failed" in kcat(9092, "-L", properties=wrong, check=False)[2]
    audit = shop | {"sasl.username": "audit", "sasl.password": "almond"}
    if service == "apache":
        assert "authorization failed" in kcat(9092, "-L", "-t", "orders", properties=audit)[1]
    if service == "bitnami":
        assert read(9092, audit | {"sasl.mechanism": "SCRAM-SHA-512"}) == ["private"]


def test_example_is_monitored_and_survives_the_loss_of_a_broker(engine):
    # Debian has no Grafana, so only the files of that service are checked.
    services = json.loads(engine.compose(EXAMPLE, "config", "--format=json"))["services"]
    assert all(pathlib.Path(volume["source"]).is_file() for volume in services.pop("grafana")["volumes"])
    engine.compose(EXAMPLE, "up", "--wait", *services)
    commands = re.findall(r"^(?:echo (\w+) \| )?docker compose (exec .*)", GUIDE.read_text(), re.MULTILINE)
    outputs = [
        engine.compose(EXAMPLE, *shlex.split(command), stdin=text or None) for text, command in commands
    ]
    assert "hello" in outputs[-1]

    def scraped_brokers():
        query = 'query=kafka_broker_info{namespace="compose", dohle_cluster="dohle"}'
        body = run(
            ["curl", "-sf", "--data-urlencode", query, "127.0.0.1:9090/api/v1/query"], env=engine.environment
        )[1]
        return {row["metric"]["dohle_broker"] for row in json.loads(body)["data"]["result"]}

    eventually(lambda: scraped_brokers() == {"1", "2", "3"}, "Prometheus scrapes all brokers", interval_s=1)
    engine.compose(EXAMPLE, "stop", "broker-1")
    write(9093, "later")
    assert sorted(read(9094)) == ["hello", "later"]
