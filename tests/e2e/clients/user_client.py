"""A librdkafka client for the scenarios about Users. Usage: user_client.py CONFIG_JSON COMMAND [ARGUMENTS...]

The pseudo-property `token` in the configuration is sent as an OAuth token. Each command except `hold` prints
JSON.
"""

import json
import sys
import time

import confluent_kafka as kafka
from confluent_kafka import admin

TIMEOUT_S = 30


def produce(config, topic):
    """Returns "ok", the name of the broker's error, or "refused" if brokers have ended three connections."""
    results, failures = [], []
    lost = (
        kafka.KafkaError._TRANSPORT,
        kafka.KafkaError._AUTHENTICATION,
        kafka.KafkaError._SSL,
        kafka.KafkaError._ALL_BROKERS_DOWN,
    )
    producer = kafka.Producer(
        {
            **config,
            "message.timeout.ms": TIMEOUT_S * 1000,
            "reconnect.backoff.max.ms": 200,
            "error_cb": lambda error: error.code() in lost and failures.append(error),
        }
    )
    producer.produce(
        topic, b"x", on_delivery=lambda error, _: results.append(error.name() if error else "ok")
    )
    while not results and len(failures) < 3:
        producer.poll(0.05)
    producer.purge()
    return results[0] if results else "refused"


def hold(config, topic, partitions):
    """Consumes all partitions.

    Prints "open" once it has read them, and "closed" once no connection is left.
    """
    connected, ends = [True], set()

    def on_statistics(text):
        connected[0] = any(broker["state"] == "UP" for broker in json.loads(text)["brokers"].values())

    consumer = kafka.Consumer(
        {
            **config,
            "group.id": "held",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "statistics.interval.ms": 100,
            "stats_cb": on_statistics,
        }
    )
    consumer.assign([kafka.TopicPartition(topic, p, kafka.OFFSET_BEGINNING) for p in range(int(partitions))])
    while len(ends) < int(partitions) or not connected[0]:
        message = consumer.poll(0.05)
        if (
            message is not None
            and message.error()
            and message.error().code() == kafka.KafkaError._PARTITION_EOF
        ):
            ends.add(message.partition())
    print("open", flush=True)
    while connected[0]:
        consumer.poll(0.05)
    print("closed", flush=True)


def main():
    config, command, arguments = json.loads(sys.argv[1]), sys.argv[2], sys.argv[3:]
    if token := config.pop("token", None):
        config["oauth_cb"] = lambda _: (token, time.time() + 3600)
    if command == "hold":
        return hold(config, *arguments)
    if command == "produce":
        return print(json.dumps(produce(config, *arguments)))
    client = admin.AdminClient(config)
    if command == "acls":
        found = client.describe_acls(
            admin.AclBindingFilter(
                admin.ResourceType.ANY,
                None,
                admin.ResourcePatternType.ANY,
                f"User:{arguments[0]}",
                None,
                admin.AclOperation.ANY,
                admin.AclPermissionType.ANY,
            )
        ).result(TIMEOUT_S)
        print(
            json.dumps(
                sorted(
                    f"{a.permission_type.name} {a.operation.name} {a.resource_pattern_type.name} {a.name} "
                    f"{a.host}"
                    for a in found
                )
            )
        )
    elif command == "allow":
        binding = admin.AclBinding(
            admin.ResourceType.TOPIC,
            arguments[1],
            admin.ResourcePatternType.LITERAL,
            f"User:{arguments[0]}",
            "*",
            admin.AclOperation.ALL,
            admin.AclPermissionType.ALLOW,
        )
        print(json.dumps(client.create_acls([binding])[binding].result(TIMEOUT_S)))
    elif command == "set-password":
        change = admin.UserScramCredentialUpsertion(
            arguments[0],
            admin.ScramCredentialInfo(admin.ScramMechanism.SCRAM_SHA_512, 4096),
            arguments[1].encode(),
        )
        print(json.dumps(client.alter_user_scram_credentials([change])[arguments[0]].result(TIMEOUT_S)))
    else:
        sys.exit(f"The command {command} is unknown.")


main()
