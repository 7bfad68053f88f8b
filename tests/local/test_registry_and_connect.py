"""Runs the manifests of docs/how-to/schema-registry-and-connect.md beside manifests/samples/users.yaml.

Local mode runs no Deployments, so the tests start the programs of the images from Maven Central. They take
the variables and the files from the manifests, and replace only addresses, ports and mount paths.
"""

import contextlib
import functools
import json
import os

import pytest
import yaml

from harness import debezium, schema_registry
from harness.broker import free_port
from harness.process import Child
from harness.scenario import check, contains, equal, eventually
from harness.schema_registry import SchemaRegistry, http
from harness.users import acl, user
from harness.world import secret
from interop.applications import worker_command
from local.world import LONG, ROOT

pytestmark = pytest.mark.slow


def _read(path):
    return list(yaml.safe_load_all((ROOT / "manifests" / path).read_text()))


class Pod:
    """Applies the Topics and the User of a manifest, and describes a Pod of its Deployment."""

    def __init__(self, world, name):
        self._world, self._things = world, _read(f"integrations/{name}.yaml")
        resources = self._of_kind("Topic") + self._of_kind("User")
        world.apply(*resources)
        for thing in resources:
            world.ready(thing["kind"], thing["metadata"]["name"], LONG)
        self.spec = self._of_kind("Deployment")[0]["spec"]["template"]["spec"]
        (self.container,) = self.spec["containers"]
        self.probe_path = self.container["readinessProbe"]["httpGet"]["path"]

    def _of_kind(self, kind):
        return [thing for thing in self._things if thing["kind"] == kind]

    def _localize(self, text):
        (listener,) = (x for x in _read("samples/users.yaml")[0]["spec"]["listeners"] if x["name"] == "scram")
        text = text.replace(f"main-bootstrap:{listener['port']}", self._world.address("scram"))
        volumes = {volume["name"]: volume for volume in self.spec["volumes"]}
        for mount in self.container["volumeMounts"]:
            if source := volumes[mount["name"]].get("secret"):
                directory = self._world.secret_file(source["secretName"], "ca.crt").parent
                text = text.replace(mount["mountPath"], str(directory))
        return text

    def _value(self, variable):
        source = variable.get("valueFrom", {})
        if reference := source.get("secretKeyRef"):
            return self._world.secret_file(reference["name"], reference["key"]).read_text()
        if source:
            return {"status.podIP": "127.0.0.1"}[source["fieldRef"]["fieldPath"]]
        return self._localize(variable["value"])

    def environment(self):
        return {variable["name"]: self._value(variable) for variable in self.container["env"]}

    def file(self, key):
        return self._localize(self._of_kind("ConfigMap")[0]["data"][key])


def _version(container):
    return container["image"].rpartition(":")[2]


def _login(world, name):
    """Returns the options with which kcat logs in as a User."""
    settings = {
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": world.secret_file("main-ca-bundle", "ca.crt"),
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": name,
        "sasl.password": world.secret_file(name, "password").read_text(),
    }
    return [word for key, value in settings.items() for word in ("-X", f"{key}={value}")]


def _check_confined(world, name):
    words = ["-C", "-t", "orders", "-e", *_login(world, name)]
    output = world.kcat(*words, check=False, address=world.address("scram"))[2]
    contains(output, "Topic authorization failed", f"the attempt of {name} to read another topic")


@pytest.fixture(scope="module")
def world(module_world):
    cluster, *others = _read("samples/users.yaml")
    for listener in cluster["spec"]["listeners"]:
        listener["port"] = free_port()
    module_world.apply(cluster, *others)
    return module_world.start().await_up(others[0])


def test_registry_keeps_its_schemas_in_the_cluster(world, tmp_path):
    pod = Pod(world, "schema-registry")
    equal(schema_registry.VERSION, _version(pod.container), "the version of the image")
    fields = [{"name": "id", "type": "long"}]
    first, incompatible = (
        {"type": "record", "name": "Order", "fields": fields + more}
        for more in ([], [{"name": "price", "type": "long"}])
    )
    with SchemaRegistry(tmp_path, pod.environment()) as registry:
        check(registry.passes(pod.probe_path), "the readiness probe fails")
        schema_id = registry.register("orders-value", json.dumps(first))
        equal(200, http("PUT", f"{registry.url}/config", {"compatibility": "BACKWARD"})[0], "the status")
        output = registry.output()
    with SchemaRegistry(tmp_path, pod.environment()) as registry:
        status, found = http("GET", f"{registry.url}/schemas/ids/{schema_id}")
        equal((200, first), (status, json.loads(found.get("schema", "null"))), "the schema after a restart")
        versions = f"{registry.url}/subjects/orders-value/versions"
        equal(409, http("POST", versions, {"schema": json.dumps(incompatible)})[0], "an incompatible change")
        output += registry.output()
    check("AuthorizationException" not in output, f"the registry lacks a permission\n{output}")
    _check_confined(world, "schema-registry")


def test_connect_captures_the_changes_of_a_table(world, tmp_path):
    world.apply(
        secret("inventory-database", {"password": debezium.PASSWORD}),
        user("reader", "scram", acl(debezium.TOPIC, "Read")),
    )
    pod = Pod(world, "kafka-connect")
    equal(debezium.VERSION, _version(pod.spec["initContainers"][0]), "the version of Debezium's image")
    world.ready("User", "reader")
    command = worker_command(_version(pod.container))
    listener = f"0.0.0.0:{pod.container['ports'][0]['containerPort']}"

    def start_worker(stack):
        port = free_port()
        text = pod.file("worker.properties").replace(listener, f"127.0.0.1:{port}")
        path = tmp_path / f"worker-{port}.properties"
        path.write_text(text.replace("/mnt/plugins", str(debezium.plugin_path())))
        worker = Child([*command, path], path.with_suffix(".log"), env={**os.environ, **pod.environment()})
        stack.callback(worker.kill)
        return f"http://127.0.0.1:{port}", worker

    def ready(worker):
        return http("GET", worker + pod.probe_path)[0] == 200

    def configured(worker):
        status, response = http("PUT", f"{worker}/connectors/inventory/config", inventory.connector())
        check(status < 300, f"the response is {response}")
        return True

    def captured():
        lines = world.consume(debezium.TOPIC, *_login(world, "reader"), address=world.address("scram"))
        status = http("GET", f"{workers[0]}/connectors/inventory/status")[1]
        equal(inventory.expected, debezium.changes(lines), f"the changes of the connector {status}")
        return True

    with debezium.Inventory(tmp_path / "postgres.log") as inventory, contextlib.ExitStack() as stack:
        children = dict(start_worker(stack) for _ in range(2))
        workers = list(children)
        for url, child in children.items():
            child.await_start(functools.partial(ready, url), f"the worker {url} is ready", LONG)
        # One of the workers is not the leader, so it forwards its request to the advertised address.
        eventually(lambda: all(map(configured, workers)), "both workers accept the connector", LONG, 1)
        eventually(captured, "the topic has the snapshot", LONG, 1)
        inventory.change()
        eventually(captured, "the topic has the changes", LONG, 1)
    for log in tmp_path.glob("worker-*.log"):
        check("Authorization" not in log.read_text(), f"a worker lacks a permission, as {log} shows")
    _check_confined(world, "connect")
