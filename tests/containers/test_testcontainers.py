"""Runs the code of the guide with Testcontainers for Java and Python, and replays the module for Go."""

import re

import pytest

from containers.engine import KAFKA_IMAGE, read, write
from harness import packages
from harness.process import run
from harness.scenario import eventually

GUIDE = packages.ROOT / "docs/how-to/integration-tests.md"
JAVA_PROGRAM = """
import java.util.Map;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.kafka.*;
import org.testcontainers.utility.DockerImageName;

public class Guide {
  public static void main(String[] arguments) throws Exception {
    %s
  }

  static void runTests(String servers) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", servers, "transactional.id", "shop");
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer.initTransactions();
      producer.beginTransaction();
      var sent = producer.send(new ProducerRecord<>("orders", "first"));
      producer.commitTransaction();
      System.out.println(sent.get());
    }
  }
}
"""
PYTHON_PRELUDE = """
import subprocess

def run_tests(server):
    subprocess.run(["kcat", "-b", server, "-P", "-t", "orders"], input=b"first", check=True)
    subprocess.run(["kcat", "-b", server, "-G", "shop", "-o", "beginning", "-c1", "orders"], check=True)
"""


def guide_code(language):
    return re.search(f"```{language}\n(.*?)```", GUIDE.read_text(), re.DOTALL)[1]


def test_java_classes_for_apache_and_confluent(engine, clients, tmp_path):
    apache = guide_code("java")
    confluent = apache.replace("apache/kafka", "confluentinc/cp-kafka").replace(
        "KafkaContainer", "ConfluentKafkaContainer"
    )
    (tmp_path / "Guide.java").write_text(JAVA_PROGRAM % f"{{ {apache} }} {{ {confluent} }}")
    command = ["java", "-XX:TieredStopAtLevel=1", "-cp", clients[1], tmp_path / "Guide.java"]
    assert run(command, env=engine.environment, timeout_s=300)[1].split() == ["orders-0@0"] * 2


@pytest.mark.parametrize("mode", ["default", "kraft"])
def test_python(engine, clients, mode):
    code = guide_code("python")
    if mode == "kraft":
        engine.podman("tag", KAFKA_IMAGE, "localhost/dohle-kafka:8.0.0")
        code = code.replace(f'{KAFKA_IMAGE}")', 'localhost/dohle-kafka:8.0.0").with_kraft()')
        assert "with_kraft" in code
    assert run([clients[0], "-c", PYTHON_PRELUDE + code], env=engine.environment)[1] == "first\n"


def test_replay_of_the_go_module(engine, tmp_path):
    """Takes the module's steps: it copies a script into the running container and waits for a log line."""
    variables = {
        "LISTENERS": "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094",
        "LISTENER_SECURITY_PROTOCOL_MAP": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "INTER_BROKER_LISTENER_NAME": "BROKER",
        "BROKER_ID": 1,
        "NODE_ID": 1,
        "PROCESS_ROLES": "broker,controller",
        "CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "CONTROLLER_QUORUM_VOTERS": "1@localhost:9094",
    }
    (tmp_path / "start").write_text("""
        cd /etc/confluent/docker
        source bash-config
        export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:19093,BROKER://$(hostname):9092
        sed -i /ZOOKEEPER/d configure
        id=$(kafka-storage random-uuid)
        echo "kafka-storage format --ignore-formatted -t $id -c /etc/kafka/kafka.properties" >>configure
        echo >ensure
        ./configure
        ./launch""")
    options = [f"--env=KAFKA_{name}={value}" for name, value in variables.items()]
    command = "until [ -s /usr/sbin/start ]; do sleep 0.1; done; bash -e /usr/sbin/start"
    engine.podman(
        "run", "-d", "--name=go", "-p19093:9093", "--entrypoint=sh", *options, KAFKA_IMAGE, "-c", command
    )
    engine.podman("cp", tmp_path / "start", "go:/usr/sbin/start")
    eventually(
        lambda: "Transitioning from RECOVERY to RUNNING" in engine.podman("logs", "go")[1],
        "the broker is ready",
    )
    write(19093, "first")
    assert read(19093) == ["first"]
