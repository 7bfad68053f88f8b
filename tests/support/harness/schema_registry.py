"""Runs Apicurio Registry from Maven Central, which stores its schemas in the topics of a Kafka cluster.

    with SchemaRegistry(directory, plaintext(cluster.bootstrap)) as registry:
        schema_id = registry.register("orders-value", '{"type": "string"}')

`registry.url` serves the API of Confluent's Schema Registry, which most serialisers use.
"""

import json
import os
import urllib.error
import urllib.request

from . import java, packages
from .broker import free_port
from .process import PATIENCE, Child, Failure
from .scenario import check

VERSION = "3.3.3"
API_PATH = "/apis/ccompat/v7"
_JAVA_VERSION = "21"  # The registry needs a newer Java than Debian 12 has.


def application():
    """Returns the directory that holds quarkus-run.jar and its libraries."""
    return packages.maven_archive(f"io.apicurio:apicurio-registry-app:{VERSION}:tar.gz:all")


def java_program():
    return packages.conda_program("openjdk", _JAVA_VERSION, "java")


def plaintext(bootstrap):
    """Returns the environment of a registry that creates its own topics in a cluster without security."""
    return {
        "APICURIO_STORAGE_KIND": "kafkasql",
        "APICURIO_KAFKASQL_BOOTSTRAP_SERVERS": bootstrap,
        "APICURIO_KAFKASQL_CONSUMER_POLL_TIMEOUT": "200",  # The start waits for several empty polls.
    }


def http(method, url, body=None):
    """Sends `body` as JSON, and returns the status and the parsed response.

    Raises Failure if there is no response in JSON.
    """
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method)
    try:
        try:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            response = opener.open(request, timeout=60 * PATIENCE)
        except urllib.error.HTTPError as refusal:
            response = refusal
        with response:
            return response.status, json.load(response)
    except (OSError, ValueError) as error:
        raise Failure(f"{method} {url}: {error}") from None


class SchemaRegistry:
    """Starts a registry on free ports. As a context manager, it waits until the registry is ready.

    `environment` holds the variables that configure the registry, as in its image.
    """

    def __init__(self, directory, environment):
        files, program = application(), java_program()
        port, self.management_port = free_port(), free_port()
        self.address = f"127.0.0.1:{port}"
        self.url = f"http://{self.address}{API_PATH}"
        options = [
            f"-Djava.io.tmpdir={directory}",
            "-Dquarkus.http.host=127.0.0.1",
            f"-Dquarkus.http.port={port}",
            "-Dquarkus.management.host=127.0.0.1",
            f"-Dquarkus.management.port={self.management_port}",
        ]
        self._child = Child(
            [program, *java.OPTIONS, *options, "-jar", next(files.rglob("quarkus-run.jar"))],
            directory / f"registry-{port}.log",
            env={**os.environ, **environment},
            cwd=directory,
        )

    def __enter__(self):
        try:
            self._child.await_start(lambda: self.passes("/health/ready"), "the registry is ready")
        except Failure as error:
            self.kill()
            raise Failure(f"{error}\n{self.describe_failure()}") from None
        return self

    def __exit__(self, *_):
        self.kill()

    def kill(self):
        self._child.kill()

    def output(self):
        return "\n".join(self._child.lines)

    def describe_failure(self):
        return f"{self._child.output_tail()}\n{self._child.log_tail()}"

    def passes(self, probe_path):
        return http("GET", f"http://127.0.0.1:{self.management_port}{probe_path}")[0] == 200

    def register(self, subject, schema, schema_type="AVRO", references=()):
        """Adds the text `schema` as the next version of a subject, and returns its id.

        `schema_type` is AVRO, PROTOBUF or JSON. A reference has the keys `name`, `subject` and `version`.
        """
        body = {"schema": schema, "schemaType": schema_type, "references": list(references)}
        status, response = http("POST", f"{self.url}/subjects/{subject}/versions", body)
        check(status == 200, f"the registry has refused a schema of {subject}: {response}")
        return response["id"]
