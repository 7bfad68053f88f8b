"""Provides Debezium's plugin, and the PostgreSQL database of the connector in manifests/integrations."""

import json
import os
import pathlib
import shutil
import signal

from . import packages
from .broker import free_port
from .process import Child, Failure, run
from .scenario import check, eventually

VERSION = "3.8.0.Final"
TOPIC = "inventory.public.products"
PASSWORD = "password-of-debezium"


def plugin_path():
    """Returns a directory that holds the plugin, for the setting plugin.path of a worker."""
    return packages.maven_archive(f"io.debezium:debezium-connector-postgres:{VERSION}:tar.gz:plugin")


def changes(lines):
    """Returns the list of (operation, stock) of each product in these values of JsonConverter.

    An empty line is a tombstone, and is skipped. The stock of a deletion is None.
    """
    found = {}
    for event in (json.loads(line)["payload"] for line in lines if line):
        row = event["after"] or {"id": event["before"]["id"], "stock": None}
        found.setdefault(row["id"], []).append((event["op"], row["stock"]))
    return found


class Inventory:
    """Runs Debian's PostgreSQL with the table `products`, as a context manager.

    `expected` holds what changes() must return for the topic. The connector must have finished its snapshot
    of product 0 before the first call of change().
    """

    def __init__(self, log_path, host="127.0.0.1"):
        found = sorted(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"))
        check(found, "PostgreSQL is not installed (Debian package postgresql)")
        self._programs, self._log_path = found[-1].parent, log_path
        self._directory = self._server = None
        self.host, self.port = host, free_port()
        self.expected = {0: [("r", 0)]}

    def __enter__(self):
        self._directory = packages.temporary_directory("postgres")
        try:
            self._start()
        except (Failure, OSError):
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        if self._server:
            self._server.process.send_signal(signal.SIGQUIT)  # This also ends the server's children at once.
            self._server.finish()
        shutil.rmtree(self._directory)

    def _start(self):
        as_owner = []
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root.
            shutil.chown(self._directory, "nobody")
            as_owner = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--pdeathsig=QUIT"]
        data = self._directory / "data"
        access = ["--username=postgres", "--auth-local=trust", "--auth-host=scram-sha-256"]
        run([*as_owner, self._programs / "initdb", "--no-sync", *access, data], cwd=self._directory)
        with open(data / "pg_hba.conf", "a") as rules:
            rules.write("host inventory debezium all scram-sha-256\n")  # initdb admits only loopback.
        options = ["-h", self.host, "-p", self.port, "-k", self._directory, "-F", "--wal_level=logical"]
        self._server = Child(
            [*as_owner, self._programs / "postgres", "-D", data, *options],
            self._log_path,
            cwd=self._directory,
        )
        eventually(lambda: self._execute("SELECT 1;", "postgres"), "PostgreSQL accepts connections")
        self._execute(
            f"CREATE ROLE debezium LOGIN REPLICATION PASSWORD '{PASSWORD}';"
            "CREATE DATABASE inventory OWNER debezium;",
            "postgres",
        )
        self._execute(
            "SET ROLE debezium; CREATE TABLE products (id integer PRIMARY KEY, stock integer);"
            "INSERT INTO products VALUES (0, 0);"
        )

    def _execute(self, statements, database="inventory"):
        target = ["-h", self._directory, "-p", self.port, "-U", "postgres", database]
        return run([self._programs / "psql", "-X", "-v", "ON_ERROR_STOP=1", *target], stdin=statements)[1]

    def connector(self):
        """Returns the configuration of the connector, with the address of this database."""
        text = (packages.ROOT / "manifests/integrations/debezium-postgres.json").read_text()
        return json.loads(text) | {"database.hostname": self.host, "database.port": str(self.port)}

    def change(self, products=10):
        """Inserts and updates new products, and deletes every third one. Each has its own transaction."""
        statements = []
        for number in range(len(self.expected), len(self.expected) + products):
            statements += [
                f"BEGIN; INSERT INTO products VALUES ({number}, 1);",
                f"UPDATE products SET stock = {number} WHERE id IN (0, {number}); COMMIT;",
                "BEGIN; UPDATE products SET stock = -1 WHERE id = 0; ROLLBACK;",
            ]
            self.expected[0].append(("u", number))
            self.expected[number] = [("c", 1), ("u", number)]
            if number % 3 == 0:
                statements.append(f"DELETE FROM products WHERE id = {number};")
                self.expected[number].append(("d", None))
        self._execute("\n".join(statements))
