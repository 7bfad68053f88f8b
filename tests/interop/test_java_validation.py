"""Gives the same certificates, tokens and JAAS texts to a broker and to Java, and requires equal verdicts."""

import base64
import contextlib
import itertools
import json
import ssl
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import oauth, packages, sasl, wire
from harness.broker import answers
from harness.certificates import Authority, replace_file, secure_broker
from harness.java import with_kafka
from harness.process import Failure, run
from harness.scenario import check, equal
from interop import jvm

CA = "basicConstraints=critical,CA:TRUE\n"
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule"
SYSTEM_PROPERTY = "-Dnut=nut"


def _compare(directory, kind, trusted, texts, accepts):
    """`texts` maps the name of each case to its content, and `accepts` returns the broker's verdict for a
    name.
    """
    jars = f"{packages.kafka_jars()}/*"
    classes = packages.javac("interop-validation", jars, (jvm.SOURCES / "validation").glob("*.java"))
    files = [replace_file(directory / f"case-{i}", text.encode()) for i, text in enumerate(texts.values())]
    output = run([*with_kafka(classes, options=[SYSTEM_PROPERTY]), "Verdicts", kind, trusted, *files])[1]
    java = dict(
        zip(
            texts,
            (line == "verdict=True" for line in output.splitlines() if line.startswith("verdict=")),
            strict=True,
        )
    )
    print(f"Java accepts {sum(java.values())} of {len(java)} cases.")
    equal({True, False}, set(java.values()), "the kinds of Java's verdicts")
    different = [
        f"{name}: Java {'accepts' if verdict else 'refuses'} it."
        for name, verdict in java.items()
        if accepts(name) != verdict
    ]
    check(not different, "\n".join(different))


class Issuer:
    """Creates unusual certificates.

    A certificate is represented by its path, and its key has the suffix .key.
    """

    def __init__(self, directory):
        self._directory, self._serials = directory, itertools.count(1)

    def issue(
        self, parent=None, extensions="", name=None, days=30, key="ec", digest="sha256", version_1=False
    ):
        serial = next(self._serials)
        certificate, key_file, settings = (
            self._directory / f"{serial}.{suffix}" for suffix in ("crt", "key", "ext")
        )
        settings.write_text(f"authorityKeyIdentifier=none\nsubjectKeyIdentifier=hash\n{extensions}\n")
        curve = ["-pkeyopt", "ec_paramgen_curve:P-256"] if key == "ec" else []
        request = run(
            [
                "openssl",
                "req",
                "-newkey",
                key,
                *curve,
                "-nodes",
                "-keyout",
                key_file,
                "-subj",
                f"/CN={name or f'n {serial}'}",
            ]
        )[1]
        signer = ["-CA", parent, "-CAkey", parent.with_suffix(".key")] if parent else ["-key", key_file]
        run(
            [
                "openssl",
                "x509",
                "-req",
                *signer,
                f"-{digest}",
                "-days",
                days,
                "-set_serial",
                serial,
                "-out",
                certificate,
                *([] if version_1 else ["-extfile", settings]),
            ],
            stdin=request,
        )
        return certificate


def _certificate_cases(issue):
    """Returns the trusted certificates, and the chains of clients by their descriptions."""
    root, twin, forged = (issue(None, CA, "Company") for _ in range(3))
    trusted, chains = [root, twin], {}
    extensions = [
        "",
        *(
            f"extendedKeyUsage={usage}"
            for usage in ("serverAuth", "critical,clientAuth", "anyExtendedKeyUsage")
        ),
        *(f"keyUsage={usage}" for usage in ("digitalSignature", "keyAgreement", "keyCertSign")),
        "nsCertType=server",
        "nsCertType=client",
        "1.2.3.4=critical,DER:0500",
        "1.2.3.4=DER:0500",
        "crlDistributionPoints=critical,URI:http://localhost/",
        "certificatePolicies=critical,1.2.3",
        "policyConstraints=requireExplicitPolicy:0",
        "nameConstraints=critical,permitted;DNS:example.org",
        "nameConstraints=critical,permitted;DNS:example.com",
        "basicConstraints=CA:FALSE",
        "basicConstraints=CA:TRUE,pathlen:0",
        "issuerAltName=DER:0500",
    ]
    variants = [(extension, {}) for extension in extensions] + [
        ("", options)
        for options in (
            {"days": -1},
            {"key": "rsa:1024"},
            {"key": "rsa:768"},
            {"digest": "sha1"},
            {"version_1": True},
        )
    ]
    host = "subjectAltName=DNS:shop.example.com"
    for extension, options in variants:
        name = extension or options
        chains[f"client with {name}"] = [issue(root, extension, **options)]
        for role, parent in (("root", None), ("intermediate", root)):
            upper = issue(parent, CA + extension, **options)
            lower = issue(upper, CA)
            chains[f"{role} with {name}"] = [issue(lower, host), lower, upper]
            trusted += [] if parent else [upper]
    middle, pinned, expired, plain = issue(twin, CA), issue(forged), issue(days=-1), issue()
    rsa = issue(None, CA, key="rsa:2048")
    return [*trusted, pinned, expired, plain, rsa], chains | {
        "second authority of a name": [issue(twin)],
        "forged authority": [issue(forged), forged],
        "name of its authority": [issue(root, name="Company")],
        "self-signed with a trusted name": [forged],
        "missing intermediate": [issue(middle)],
        "unordered chain": [issue(middle), forged, twin, middle],
        "trusted client": [pinned],
        "expired trusted client": [expired],
        "issued by a trusted client": [issue(pinned), pinned],
        "root without constraints": [issue(plain)],
        "MD5": [issue(rsa, digest="md5")],
        "Ed25519": [issue(root, key="ed25519")],
    }


def test_certificates_as_in_java(testbed, tmp_path):
    trusted, chains = _certificate_cases(Issuer(tmp_path).issue)
    authority = Authority(tmp_path / "ca")
    store = replace_file(tmp_path / "trusted.pem", authority.certificate, *trusted)
    broker = secure_broker(
        testbed.new_broker("certificates", **{"ssl.truststore.location": store}), authority
    ).start()

    def accepts(name):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(authority.certificate)
        context.set_ciphers("DEFAULT:@SECLEVEL=0")
        context.load_cert_chain(
            replace_file(tmp_path / "chain.pem", *chains[name]), chains[name][0].with_suffix(".key")
        )
        return answers(broker.port, tls=context)

    _compare(
        tmp_path,
        "certificate",
        store,
        {name: "".join(path.read_text() for path in chain) for name, chain in chains.items()},
        accepts,
    )


def _sasl_broker(testbed, name, mechanism, settings):
    broker = testbed.new_broker(
        name,
        **{
            "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT,NODES:PLAINTEXT",
            "inter.broker.listener.name": "NODES",
            "sasl.enabled.mechanisms": mechanism,
            **settings,
        },
    )
    broker.listener = "NODES://localhost:0,PLAINTEXT"
    return broker


def _token_cases(directory):
    """Returns the public keys, and the tokens by their descriptions."""
    rsa, *others = (
        oauth.Key(directory, name, name) for name in ("RS256", "PS256", "ES256", "Ed25519", "Ed448")
    )
    keys, tokens, claims = [], {}, oauth.claims(aud=None)
    for key in (rsa, *others):
        keys.append(key.jwk)
        number = "n" if "n" in key.jwk else "x"
        raw = base64.urlsafe_b64decode(key.jwk[number] + "==")
        signed, _, signature = key.sign(claims).rpartition(".")
        tokens |= {
            key.name: f"{signed}.{signature}",
            f"{key.name} without kid": key.sign(claims, kid=None),
            f"{key.name} forged": f"{signed}.{signature[::-1]}",
            f"{key.name} in standard base64": (
                f"{signed}.{base64.b64encode(base64.urlsafe_b64decode(signature + '==')).decode()}"
            ),
        }
        for fields in (
            {number: base64.b64encode(raw).decode()},
            {number: oauth.encode(b"\0" + raw)},
            {"alg": "RS512"},
            {"alg": 1},
            {"use": "enc"},
            {"use": ""},
            {"use": None},
            {"key_ops": []},
            {"key_ops": ["sign"]},
            {"key_ops": ["verify"]},
            {"key_ops": "verify"},
            {"x5t": "other"},
            {"x5c": []},
            {"unknown": {"a": "\0"}},
        ):
            keys.append({**key.jwk, "kid": str(len(keys)), **fields})
            tokens[f"{key.name} key with {str(fields)[:30]}"] = key.sign(
                claims, kid=keys[-1]["kid"], x5t="thumbprint"
            )
    for header in (
        {"crit": []},
        {"crit": ["b64"], "b64": True},
        {"crit": ["x"]},
        {"crit": "b64"},
        {"b64": False},
        {"cty": "JWT"},
        {"typ": "at+jwt"},
        {"typ": 1},
        {"kid": ""},
        {"kid": 1},
        {"alg": "rs256"},
        {"alg": "EdDSA"},
    ):
        tokens[f"header {header}"] = rsa.sign(claims, **header)
    for claim in ("exp", "iat", "nbf", "sub", "iss", "aud", "jti", "scope", "other"):
        for value in (
            None,
            "",
            " a b ",
            "a\0b",
            -1,
            0,
            time.time() + 900,
            10**15,
            2**63 - 1,
            True,
            [],
            ["a", "b"],
            [1],
            {},
        ):
            if (claim, value) != ("sub", "a\0b"):  # Dohle refuses this ambiguous name on purpose.
                tokens[f"claim {claim}={value!r}"] = rsa.sign({**claims, claim: value})
    return keys, tokens


def test_tokens_as_in_java(testbed, tmp_path):
    keys, tokens = _token_cases(tmp_path)
    key_set, protocol = (
        replace_file(tmp_path / "keys.json", json.dumps({"keys": keys}).encode()),
        wire.Protocol(),
    )
    broker = _sasl_broker(
        testbed,
        "tokens",
        "OAUTHBEARER",
        {
            "listener.name.plaintext.oauthbearer.sasl.jaas.config": oauth.jaas(),
            "sasl.oauthbearer.jwks.endpoint.url": key_set.as_uri(),
            "sasl.oauthbearer.allow.unverified.audience": "true",
            "sasl.oauthbearer.allow.unverified.issuer": "true",
        },
    ).start()

    def accepts(name):
        with contextlib.closing(sasl.Session(protocol, broker.port)) as session:
            session.ask("SaslHandshake", 1, mechanism="OAUTHBEARER")
            response = session.ask("SaslAuthenticate", 2, authBytes=oauth.message(tokens[name]))
            return response is not None and response["errorCode"] == 0 and not response["authBytes"]

    # A token with an unknown key waits until the broker has read the key set again.
    with ThreadPoolExecutor(64) as pool:
        verdicts = dict(zip(tokens, pool.map(accepts, tokens)))
    _compare(tmp_path, "token", key_set, tokens, verdicts.get)


@pytest.mark.parametrize("kind", ["entry", "file"])
def test_jaas_as_in_java(testbed, tmp_path, kind):
    user, protocol = 'user_shop="walnut"', wire.Protocol()
    options = [
        "user_shop=walnut",
        "user_shop='walnut'",
        '"user_shop"="walnut"',
        'user_shop="walnut\n',
        'user_shop="w\\141lnut"',
        'user_shop="wal${nut}"',
        "user_shop=walnut/comment\n",
        f'user_shop="old" {user}',
        *(
            f"{text} {user}"
            for text in (
                "a=1",
                "a=1b",
                "a=-b",
                "a=.b",
                "a=b-1.c",
                "a=*",
                "a=b,",
                "a=b@c",
                "1=b",
                "a",
                'a=""',
                'a="${none}"',
                'a="${/}"',
                'a="${"',
                'a="${{b}}"',
                "/* c */",
                "// c\r",
                "# c\n",
                "a\n=\nb",
                "\\\n",
            )
        ),
    ]
    texts = [f"{PLAIN} required {text};" for text in options]
    texts += [
        f'"{PLAIN}" required {user};',
        f'{PLAIN} "Optional" {user};',
        f"{PLAIN} required {user}",
        f"{PLAIN} required {user};;",
    ]
    if kind == "file":
        body = f"{{ {texts[0]} }}"
        texts = [f"KafkaServer {{\n{text}\n}};" for text in texts]
        texts += [
            f"KafkaServer {body}",
            f'"KafkaServer" {body};',
            f"'KafkaServer' {body};",
            f"KafkaServer {body};" * 2,
            f"Other {{ }}; KafkaServer {body};",
            f"KafkaServer {body}; /* open",
            f"\ufeffKafkaServer {body};",
            f"KafkaServer {body};;",
        ]

    def accepts(text):
        escaped = text.replace("\\", "\\\\").replace("\n", "\\n").replace("\r", "\\r")
        broker = _sasl_broker(testbed, f"{kind}-{texts.index(text)}", "PLAIN", {})
        path = replace_file(tmp_path / "jaas.conf", text.encode())
        broker.environment = (
            {"KAFKA_OPTS": f"-Djava.security.auth.login.config={path} {SYSTEM_PROPERTY}"}
            if kind == "file"
            else {"KAFKA_LISTENER_NAME_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG": f"\\\n  {escaped}\n"}
        )
        try:
            broker.start()
        except Failure:
            return False
        with contextlib.closing(sasl.Session(protocol, broker.port)) as session:
            accepted = session.log_in("PLAIN", "shop", "walnut")
        broker.kill()
        return accepted

    _compare(tmp_path, kind, tmp_path, {text: text for text in texts}, accepts)
