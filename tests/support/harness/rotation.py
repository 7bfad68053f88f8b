"""Provides the steps that the local and the end-to-end scenarios about the certificates of a
Cluster share.
"""

import json
import pathlib
import socket
import ssl

from . import history, packages
from .certificates import Identity, replace_file
from .process import run
from .scenario import check, contains, equal, eventually

STREAM = pathlib.Path(__file__).resolve().parents[2] / "interop/clients/python/stream.py"
TOPIC, PARTITIONS = "orders", 3
USER = {
    "apiVersion": "dohle.dev/v1alpha1",
    "kind": "User",
    "metadata": {"name": "shop"},
    "spec": {"cluster": "main", "authentication": {"type": "TLS"}},
}
WAIT_S = 240


def secure_listener(port, kind):
    return {"name": "secure", "port": port, "type": kind, "tls": {}, "authentication": {"type": "TLS"}}


def certificates_condition(cluster):
    return next(
        (c for c in cluster["status"]["conditions"] if c["type"] == "CertificatesReady"), {"message": ""}
    )


class Rotation:
    """Changes the certificates of the Cluster `main`, which has three brokers, secure_listener(), USER and
    TOPIC.

    A subclass provides cluster(), secret(name), processes(), bootstrap() and edit(annotations,
    **certificates).
    """

    def __init__(self, python, directory):
        self.python, self.directory = python, directory
        self._copies = 0

    def credentials(self):
        """Returns a copy of the User's present files, as a client keeps them."""
        self._copies += 1
        files, stem = self.secret("shop"), self.directory / f"client-{self._copies}"
        identity = Identity(stem, replace_file(stem.with_suffix(".ca"), files["ca.crt"]))
        replace_file(
            identity.pem,
            replace_file(identity.key, files["user.key"]),
            replace_file(identity.certificate, files["user.crt"]),
        )
        return identity

    def kcat(self, identity, *words, **options):
        settings = [word for key, value in identity.librdkafka().items() for word in ("-X", f"{key}={value}")]
        return run(
            [packages.command("kcat", "kcat"), "-b", self.bootstrap(), "-m", 20, *settings, *words],
            timeout_s=WAIT_S,
            **options,
        )[1]

    def brokers(self, identity):
        return [
            broker["name"].rsplit(":", 1) for broker in json.loads(self.kcat(identity, "-L", "-J"))["brokers"]
        ]

    @staticmethod
    def presented(identity, brokers):
        """Returns the certificate of each broker on a new connection, or None for a handshake that either
        side rejects.
        """

        def of(host, port):
            context = identity.context()
            # With TLS 1.3, a client learns of its rejection only later.
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            try:
                with (
                    socket.create_connection((host, int(port)), WAIT_S) as stream,
                    context.wrap_socket(stream, server_hostname=host) as tls,
                ):
                    return tls.getpeercert(True)
            except (ssl.SSLError, ConnectionResetError):
                return None

        return [of(*broker) for broker in brokers]

    def await_message(self, text):
        def shown():
            contains(
                certificates_condition(self.cluster())["message"], text, "the condition CertificatesReady"
            )
            return True

        eventually(shown, f"the status says: {text}", WAIT_S)

    def check_under_load(self):
        """Renews the certificates and replaces both authorities.

        A producer and a consumer must not notice.
        """
        first = self.credentials()
        brokers, processes = self.brokers(first), self.processes()
        properties = " ".join(f"{key}={value}" for key, value in first.librdkafka().items())
        stream = history.Stream(
            ["env", f"CLIENT_PROPERTIES={properties}", self.python, STREAM],
            self.bootstrap(),
            TOPIC,
            PARTITIONS,
            "shop",
            self.directory / "stream.log",
            group="readers",
        )
        try:
            for step in (self._renew, self._replace_cluster_ca, self._replace_clients_ca):
                stream.await_progress(f"before {step.__name__}", WAIT_S)
                step(brokers)
            stream.await_progress("at the end", WAIT_S)
            stream.drain(WAIT_S)
            logs = {partition: [] for partition in range(PARTITIONS)}
            for line in self.kcat(
                self.credentials(), "-C", "-t", TOPIC, "-e", "-q", "-f", "%p %o %s\n"
            ).splitlines():
                partition, offset, value = line.split(" ")
                logs[int(partition)].append((int(offset), value))
            eventually(
                lambda: len(stream.positions_read()) >= sum(map(len, logs.values())),
                "the group reads to the end",
                WAIT_S,
            )
            stream.end()
        finally:
            stream.kill()
        history.check_history([stream], logs)
        equal([], stream.errors(), "the errors of the clients")
        equal(processes, self.processes(), "the processes of the brokers")

    def _renew(self, brokers):
        client = self.credentials()
        before = self.presented(client, brokers)
        self.edit({"dohle.dev/renew-certificates": "1"})

        def renewed():
            now = self.presented(client, brokers)
            assert all(now), "a client cannot connect during the renewal"
            return not set(now) & set(before)

        eventually(renewed, "all brokers present a new certificate", WAIT_S)

    def _replace_cluster_ca(self, brokers):
        old = self.credentials()
        self.edit({"dohle.dev/replace-cluster-ca": "1"})
        self.await_message("to load the new authority")
        check(
            all(self.presented(old, brokers)),
            "a client with the old trust store is rejected while it has time to update",
        )
        updated = self.credentials()
        equal(2, updated.trust.read_text().count("BEGIN CERTIFICATE"), "the authorities in the User's Secret")
        self._finish(updated, brokers)
        equal(
            [None] * len(brokers), self.presented(old, brokers), "the brokers that the old authority verifies"
        )

    def _replace_clients_ca(self, brokers):
        old = self.credentials()
        self.edit({"dohle.dev/replace-clients-ca": "1"}, clientGraceSeconds=3600)
        self.await_message("to load their new certificates")
        check(
            all(self.presented(old, brokers)),
            "an old certificate is rejected while its client has time to update",
        )
        self._finish(self.credentials(), brokers)
        eventually(
            lambda: not any(self.presented(old, brokers)), "all brokers reject the old certificate", WAIT_S
        )

    def _finish(self, client, brokers):
        """Ends the time for clients, and checks that new connections of an updated client work throughout."""
        self.edit({}, clientGraceSeconds=0)

        def finished():
            assert all(self.presented(client, brokers)), (
                "an updated client cannot connect during the replacement"
            )
            return certificates_condition(self.cluster()).get("reason") == "Valid"

        eventually(finished, "the replacement finishes", WAIT_S)
