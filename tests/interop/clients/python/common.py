"""Provides the code that the Python drivers share. See ../README.md."""

import os
import select
import ssl
import sys

BOOTSTRAP = os.environ["BOOTSTRAP"]
_CA, _IDENTITY, _MECHANISM, _USER, _PASSWORD = (
    os.environ.get(f"DRIVER_{name}")
    for name in ("CA", "KEY_AND_CERTIFICATE", "MECHANISM", "USER", "PASSWORD")
)
ISOLATION_LEVEL = os.environ.get("DRIVER_ISOLATION_LEVEL", "read_uncommitted")
_PROTOCOL = ("SASL_" if _MECHANISM else "") + ("SSL" if _CA else "PLAINTEXT")
if _MECHANISM == "GSSAPI":
    # Debian installs python3-gssapi here, and it needs no compiler.
    sys.path.append("/usr/lib/python3/dist-packages")


def librdkafka_connection():
    """Returns the properties with which kcat and confluent-kafka connect."""
    properties = {
        "bootstrap.servers": BOOTSTRAP,
        "security.protocol": _PROTOCOL,
        "ssl.ca.location": _CA,
        "ssl.certificate.location": _IDENTITY,
        "ssl.key.location": _IDENTITY,
        "sasl.mechanism": _MECHANISM,
        "sasl.username": _USER,
        "sasl.password": _PASSWORD,
    }
    if _MECHANISM == "OAUTHBEARER":
        properties |= {
            "sasl.oauthbearer.method": "oidc",
            "sasl.oauthbearer.token.endpoint.url": os.environ["DRIVER_TOKEN_URL"],
            "sasl.oauthbearer.client.id": _USER,
            "sasl.oauthbearer.client.secret": _PASSWORD,
        }
    elif _MECHANISM == "GSSAPI":
        properties["sasl.kerberos.min.time.before.relogin"] = "0"  # The client uses the existing ticket.
    return {name: text for name, text in properties.items() if text}


def _token_provider():
    """Returns an object that supplies the OAuth token to the library that the driver has imported."""
    token = os.environ["DRIVER_TOKEN"]

    async def coroutine(_):
        return token

    if "aiokafka" in sys.modules:
        from aiokafka.abc import AbstractTokenProvider

        return type("Provider", (AbstractTokenProvider,), {"token": coroutine})()
    from kafka.net.sasl.oauth import AbstractTokenProvider

    return type("Provider", (AbstractTokenProvider,), {"token": lambda _: token})()


def python_connection():
    """Returns the arguments with which kafka-python and aiokafka connect."""
    context = ssl.create_default_context(cafile=_CA) if _CA else None
    if _IDENTITY:
        context.load_cert_chain(_IDENTITY)
    arguments = {
        "bootstrap_servers": BOOTSTRAP,
        "security_protocol": _PROTOCOL,
        "ssl_context": context,
        "sasl_mechanism": _MECHANISM,
        "sasl_plain_username": _USER,
        "sasl_plain_password": _PASSWORD,
        "sasl_oauth_token_provider": _MECHANISM == "OAUTHBEARER" and _token_provider(),
    }
    return {name: argument for name, argument in arguments.items() if argument}


def key(i):
    return f"k{i % 10}".encode()


def value(i):
    return f"v-{i}-{'x' * (i % 50)}".encode()


def say(*words):
    """Prints a line with a single write, because another process may write to the same pipe."""
    sys.stdout.write(" ".join(map(str, words)) + "\n")
    sys.stdout.flush()


def say_record(partition, offset, key_bytes, value_bytes):
    say("record", partition, offset, key_bytes.decode(), value_bytes.decode())


def input_ended():
    return bool(select.select([sys.stdin], [], [], 0)[0]) and sys.stdin.read(1) == ""


def serve_steps(**steps):
    """Runs the steps of the command `transact` from standard input.

    Each keyword is the function of one step.
    """
    say("ok")
    for line in sys.stdin:
        name, *words = line.split()
        try:
            steps[name](*(int(word) if word.isdigit() else word for word in words))
            say("ok")
        except Exception as error:  # The test decides whether it expected the error.
            say("error", repr(error), "caused by", repr(error.__cause__))


def main(create, delete, produce, member, transact=None):
    command, topic, *rest = sys.argv[1:]
    if command == "create":
        create(topic, int(rest[0]))
    elif command == "delete":
        delete(topic)
    elif command == "produce":
        produce(topic, rest[0], int(rest[1]), int(rest[2]))
    elif command == "member":
        member(topic, rest[0])
    elif command == "transact" and transact:
        transact(topic, rest[0], rest[1], int(rest[2]))
    else:
        sys.exit(f"unknown command {command}")
