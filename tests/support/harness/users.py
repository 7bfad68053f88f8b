"""Provides the manifests, the clients and the checks that the local and the end-to-end scenarios about Users
share.
"""

import json
import pathlib
import time

from . import oauth
from .process import Child, run
from .scenario import equal, eventually

CLIENT = pathlib.Path(__file__).resolve().parents[2] / "e2e/clients/user_client.py"
REVOKED_WITHIN_S = 5
# This is the number of partitions of the topic `public`, which every authenticated client may use.
PARTITIONS = 3
# The tests name listeners and Users after the kind of login, and those names must be in lower case.
AUTHENTICATION_TYPES = {"tls": "TLS", "tls-external": "TLSExternal", "scram": "SCRAM", "oauth": "OAuth"}


def acl(name, *operations, kind="Topic", pattern="Literal", **more):
    return {
        "resource": {"type": kind, "name": name, "patternType": pattern},
        "operations": list(operations),
        **more,
    }


def user(name, kind, *acls, authentication=None, **spec):
    return {
        "apiVersion": "dohle.dev/v1alpha1",
        "kind": "User",
        "metadata": {"name": name},
        "spec": {
            "cluster": "main",
            "authentication": {"type": AUTHENTICATION_TYPES[kind], **(authentication or {})},
            "authorization": {"acls": list(acls)},
            **spec,
        },
    }


def secured_spec(ports, listener_type, jwks_url):
    """Returns the fields of a Cluster with the listeners tls, scram and oauth, and with the super user
    `admin`.
    """
    settings = {"oauth": {"oauth": {"issuer": oauth.ISSUER, "audience": oauth.AUDIENCE, "jwksUrl": jwks_url}}}
    return {
        "brokers": 3,
        "authorization": {"superUsers": ["admin"]},
        "listeners": [
            {
                "name": kind,
                "port": port,
                "type": listener_type,
                "tls": {},
                "authentication": {"type": AUTHENTICATION_TYPES[kind], **settings.get(kind, {})},
            }
            for kind, port in zip(("tls", "scram", "oauth"), ports)
        ],
    }


class SecuredClients:
    """Runs clients against a World whose Cluster has listeners of secured_spec(). `key` signs the tokens.

    The checks also need the User `admin` and the topic `public`.
    """

    def __init__(self, world, key=None):
        self.world, self.key = world, key

    def ready(self, name):
        return self.world.ready("User", name, self.world.long_s)

    def secret(self, name):
        return eventually(lambda: self.world.secret(name), f"the Secret {name} exists", self.world.soon_s)

    def login(self, kind, name, password=None):
        """Returns a client configuration. It holds a copy of the credentials, so it outlives their Secret."""
        config = {"bootstrap.servers": self.world.address(kind), "security.protocol": "SASL_SSL"}
        if kind == "tls":
            secret = self.secret(name)
            return {
                **config,
                "security.protocol": "SSL",
                "ssl.ca.pem": secret["ca.crt"].decode(),
                "ssl.certificate.pem": secret["user.crt"].decode(),
                "ssl.key.pem": secret["user.key"].decode(),
            }
        config["ssl.ca.pem"] = self.secret("main-ca-bundle")["ca.crt"].decode()
        if kind == "oauth":
            return {**config, "sasl.mechanism": "OAUTHBEARER", "token": self.key.sign(oauth.claims(name))}
        return {
            **config,
            "sasl.mechanism": "SCRAM-SHA-512",
            "sasl.username": name,
            "sasl.password": password or self.secret(name)["password"].decode(),
        }

    def client(self, config, *words):
        return json.loads(run([self.world.python, CLIENT, json.dumps(config), *words], timeout_s=60)[1])

    def admin(self, *words):
        return self.client(self.login("scram", "admin"), *words)

    def await_result(self, expected, config, *words):
        """Waits until the client's command has this result.

        A broker can learn of a change later than the operator.
        """
        eventually(
            lambda: equal(expected, self.client(config, *words), " ".join(words)) or True,
            f"the client gets {expected}",
        )

    def await_acls(self, name, expected):
        self.await_result(expected, self.login("scram", "admin"), "acls", name)

    def open_topic_to_everyone(self):
        self.ready("admin")
        self.await_result(None, self.login("scram", "admin"), "allow", "*", "public")

    def check_revocation(self, kind):
        """Deletes a User that has sessions on all brokers, creates it again, and returns how long the
        sessions lasted.

        The sessions use only the permissions of `User:*`, so removing the User's ACLs would not disturb them.
        """
        name = f"leaver-{kind}"
        manifest = user(name, kind, acl("private", "Write"))
        self.world.apply(manifest)
        username = self.ready(name)["status"]["username"]
        old = self.login(kind, name)
        self.await_result("ok", old, "produce", "public")
        holder = Child(
            [self.world.python, CLIENT, json.dumps(old), "hold", "public", PARTITIONS],
            self.world.scratch / f"{name}.log",
        )
        try:
            holder.wait_for(lambda lines: "open" in lines, "the consumer has read all partitions", 60)
            equal(["open"], holder.lines, "the consumer's output before the deletion")
            self.world.remove("User", name)
            deleted = time.monotonic()
            holder.wait_for(
                lambda lines: "closed" in lines, "the brokers close all sessions", REVOKED_WITHIN_S
            )
            took_s = time.monotonic() - deleted
        finally:
            holder.kill()
        equal("refused", self.client(old, "produce", "public"), "a login of the deleted User")
        self.await_acls(username, [])

        self.world.apply(manifest)
        self.ready(name)
        eventually(
            lambda: self.client(self.login(kind, name), "produce", "public") == "ok",
            "the new User can produce",
        )
        if kind != "oauth":
            equal(
                "refused",
                self.client(old, "produce", "public"),
                "a login with the credentials of the previous User",
            )
        return took_s

    def check_undeclared_principal(self, disturb):
        """Checks that a password and an ACL that no User declares survive `disturb()` and the repair of a
        declared one.
        """
        self.world.apply(user("declared", "scram", acl("private", "Read")))
        self.ready("declared")
        self.admin("set-password", "legacy", "by-hand")
        self.admin("allow", "legacy", "private")
        disturb()
        # The repair proves that a complete pass has seen the undeclared principal.
        self.admin("allow", "declared", "private")
        self.admin("set-password", "declared", "by-hand")
        self.await_result("ok", self.login("scram", "declared"), "produce", "public")
        self.await_acls("declared", ["ALLOW READ LITERAL private *"])
        equal(
            ["ALLOW ALL LITERAL private *"],
            self.admin("acls", "legacy"),
            "the ACLs of the undeclared principal",
        )
        equal("ok", self.client(self.login("scram", "legacy", "by-hand"), "produce", "private"), "its login")
