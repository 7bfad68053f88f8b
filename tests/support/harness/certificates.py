"""Creates certificate authorities, certificates and stores for the tests, and enables TLS on their brokers.

authority = Authority(directory / "ca")
secure_broker(broker, authority)      # Or secure_cluster(cluster, authority), before the first start.
alice = authority.issue("alice")
Producer({"bootstrap.servers": broker.bootstrap, **alice.librdkafka()})
"""

import os
import secrets
import ssl
import time

from . import packages
from .process import run

PASSWORD = "store-secret"
_KEY_OPTIONS = {
    "ec": ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"],
    "rsa": ["-newkey", "rsa:2048"],
}


def _openssl(*words):
    return run([packages.command("openssl", "openssl"), *words])[1]


def _validity_options(days):
    """Returns the options of `openssl x509` for a certificate that expires in `days`, even in the past."""
    # Newer versions refuse a negative number of days, and older ones have no options for the dates.
    if days >= 0 or "-not_after" not in "".join(run(["openssl", "x509", "-help"], check=False)[1:]):
        return ["-days", str(days)]
    start, end = (
        time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + d * 86400)) for d in (days - 1, days)
    )
    return ["-not_before", start, "-not_after", end]


def keytool(*words):
    return run(
        [
            packages.command("keytool", "default-jdk-headless"),
            "-J-XX:TieredStopAtLevel=1",
            "-J-XX:+UseSerialGC",
            *words,
            "-noprompt",
        ]
    )[1]


def replace_file(path, *sources):
    """Atomically replaces `path` with the concatenation of `sources`, which are paths or bytes.

    Returns `path`.
    """
    temporary = path.with_name(path.name + ".new")
    temporary.write_bytes(b"".join(s if isinstance(s, bytes) else s.read_bytes() for s in sources))
    os.replace(temporary, path)
    return path


class Identity:
    """Holds the PEM files of one certificate: `key`, `certificate`, and `pem` with both.

    `trust` is the file of the authorities that the owner of the certificate trusts.
    """

    def __init__(self, stem, trust):
        self.key, self.certificate, self.pem = (
            stem.with_name(stem.name + suffix) for suffix in (".key", ".crt", ".pem")
        )
        self.trust = trust

    def der(self):
        """Returns the certificate in the form that SSLSocket.getpeercert(True) returns."""
        return ssl.PEM_cert_to_DER_cert(self.certificate.read_text())

    def pkcs12(self, legacy=False):
        """Writes a PKCS12 key store with PASSWORD, and returns its path. `legacy` selects RC2 and 3DES."""
        path = self.pem.with_suffix(".legacy.p12" if legacy else ".p12")
        _openssl(
            "pkcs12",
            "-export",
            *["-legacy"] * legacy,
            "-inkey",
            self.key,
            "-in",
            self.certificate,
            "-name",
            "own",
            "-passout",
            f"pass:{PASSWORD}",
            "-out",
            path,
        )
        return path

    def keytool_store(self, kind, key_password=PASSWORD):
        """Lets keytool write a key store of the type "JKS" or "PKCS12" with PASSWORD, and returns
        its path.
        """
        path = self.pem.with_suffix(f".keytool.{kind.lower()}")
        keytool(
            "-importkeystore",
            "-srckeystore",
            self.pkcs12(),
            "-srcstorepass",
            PASSWORD,
            "-srcalias",
            "own",
            "-destkeystore",
            path,
            "-deststoretype",
            kind,
            "-deststorepass",
            PASSWORD,
            "-destkeypass",
            key_password,
        )
        return path

    def context(self):
        """Returns a client context for Python's ssl module that presents this certificate."""
        context = client_context(self.trust)
        context.load_cert_chain(self.pem)
        return context

    def stores(self):
        """Returns the ssl.* properties of a broker or a Java client."""
        return {
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": str(self.pem),
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": str(self.trust),
        }

    def java(self):
        """Returns the properties of a Java client."""
        return {"security.protocol": "SSL", **self.stores()}

    def librdkafka(self):
        """Returns the properties of kcat or confluent-kafka."""
        return {
            "security.protocol": "SSL",
            "ssl.ca.location": str(self.trust),
            "ssl.certificate.location": str(self.certificate),
            "ssl.key.location": str(self.key),
        }


def client_context(trust):
    """Returns a client context without a certificate that trusts the authorities in the file `trust`."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(trust)
    return context


class Authority:
    """Represents a self-signed certificate authority that keeps its files in `directory`."""

    def __init__(self, directory, name="Test CA"):
        directory.mkdir(parents=True, exist_ok=True)
        self.directory = directory
        self.key, self.certificate = directory / "ca.key", directory / "ca.crt"
        self._issued = 0
        _openssl(
            "req",
            "-x509",
            *_KEY_OPTIONS["ec"],
            "-nodes",
            "-keyout",
            self.key,
            "-out",
            self.certificate,
            "-days",
            "365",
            "-subj",
            f"/CN={name}",
            "-addext",
            "keyUsage=critical,keyCertSign,cRLSign",
        )

    def issue(self, name, subject=None, hosts=("DNS:localhost", "IP:127.0.0.1"), key="ec", days=90):
        """Returns a new Identity for servers and clients. The default subject is /CN=`name`.

        `key` is "ec" or "rsa". With a negative number of `days`, the certificate has expired.
        """
        self._issued += 1
        stem = self.directory / f"{name}-{self._issued}"
        identity = Identity(stem, self.certificate)
        request, extensions = stem.with_name(stem.name + ".csr"), stem.with_name(stem.name + ".ext")
        extensions.write_text(
            "basicConstraints=CA:FALSE\nextendedKeyUsage=serverAuth,clientAuth\n"
            + (f"subjectAltName={','.join(hosts)}\n" if hosts else "")
        )
        _openssl(
            "req",
            "-new",
            *_KEY_OPTIONS[key],
            "-nodes",
            "-keyout",
            identity.key,
            "-out",
            request,
            "-utf8",
            "-subj",
            subject or f"/CN={name}",
        )
        _openssl(
            "x509",
            "-req",
            "-in",
            request,
            "-CA",
            self.certificate,
            "-CAkey",
            self.key,
            *_validity_options(days),
            "-set_serial",
            str(secrets.randbits(100)),
            "-extfile",
            extensions,
            "-out",
            identity.certificate,
        )
        replace_file(identity.pem, identity.key, identity.certificate)
        return identity

    def keytool_store(self, kind):
        """Lets keytool write a trust store of the type "JKS" or "PKCS12" with PASSWORD, and returns
        its path.
        """
        path = self.directory / f"trust.{kind.lower()}"
        if not path.exists():
            keytool(
                "-importcert",
                "-file",
                self.certificate,
                "-alias",
                "ca",
                "-keystore",
                path,
                "-storetype",
                kind,
                "-storepass",
                PASSWORD,
            )
        return path


def _node_properties(directory, identity):
    """Copies the stores to keystore.pem and truststore.pem in `directory`, where a test can replace them."""
    return {
        **identity.stores(),
        "ssl.keystore.location": str(replace_file(directory / "keystore.pem", identity.pem)),
        "ssl.truststore.location": str(replace_file(directory / "truststore.pem", identity.trust)),
        "ssl.client.auth": "required",
        "listener.security.protocol.map": "SSL:SSL,CONTROLLER:SSL",
        "inter.broker.listener.name": "SSL",
    }


def secure_broker(broker, authority):
    """Makes both listeners of a single broker require mutual TLS, and returns the broker.

    The client listener is named SSL. The broker is User:CN=node-1, and the harness is User:CN=harness. The
    broker's existing overrides take precedence.
    """
    broker.listener, broker.tls = "SSL", authority.issue("harness").context()
    broker.overrides = {**_node_properties(broker.directory, authority.issue("node-1")), **broker.overrides}
    return broker


def secure_cluster(cluster, authority):
    """Works like secure_broker() for all nodes of a cluster. Node N is User:CN=node-N."""
    cluster.listener, cluster.tls = "SSL", authority.issue("harness").context()
    for node in cluster.nodes.values():
        properties = _node_properties(node.directory, authority.issue(f"node-{node.node_id}"))
        node.overrides = {
            **{k: v for k, v in properties.items() if k not in cluster.overrides},
            **node.overrides,
        }
    return cluster
