"""Tests how `dohle topic consume` and the page decode records with a schema registry."""

import base64
import contextlib
import http.server
import json
import pathlib
import socket
import ssl
import threading
import uuid

import pytest

from harness import packages, schema_registry
from harness.browser import Browser
from harness.certificates import Authority
from harness.cluster import DOHLE
from harness.process import run
from harness.scenario import check, contains, equal

from .test_ui import Page, needs_chromium

SERIALIZERS = pathlib.Path(__file__).parent / "serializers"
STRING = {"schema": '"string"'}


@pytest.fixture
def kind():
    return DOHLE


@pytest.fixture(scope="module")
def registry(shared_cluster, tmp_path_factory):
    environment = schema_registry.plaintext(shared_cluster(DOHLE).bootstrap)
    with schema_registry.SchemaRegistry(tmp_path_factory.mktemp("registry"), environment) as started:
        yield started


@contextlib.contextmanager
def serving(respond, identity=None):
    """Yields the URL of a server. `respond` turns a request into a status and a JSON value.

    With an `identity`, the server uses TLS and requires a certificate.
    """

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            status, value = respond(self)
            body = json.dumps(value).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_POST = do_GET

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if identity:
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=identity.trust)
            context.load_cert_chain(identity.pem)
            context.verify_mode = ssl.CERT_REQUIRED
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        try:
            yield f"{'https' if identity else 'http'}://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def framed(schema_id, payload):
    return b"\0" + schema_id.to_bytes(4, "big") + payload


def produce(dohle, topic, values):
    lines = (json.dumps({"value_base64": base64.b64encode(value).decode()}) for value in values)
    dohle("topic", "produce", topic, "--from-json", stdin="\n".join(lines))


def consume(dohle, topic, *flags):
    return [json.loads(line) for line in dohle("topic", "consume", topic, "-o", "json", *flags).splitlines()]


def bytes_of(record):
    return record["value"].encode() if "value" in record else base64.b64decode(record["value_base64"])


def check_serializers(cluster, dohle, topic, url, place):
    """Checks that the tool decodes the records of a real client, and returns them."""
    python = packages.python_venv(SERIALIZERS / "requirements.txt")
    command = [python, "-B", SERIALIZERS / "produce.py", cluster.bootstrap, url, topic, place]
    expected = [json.loads(line) for line in run(command, cwd=dohle.directory)[1].splitlines()]
    equal(3, len(expected), "the number of records")
    records = consume(dohle, topic, "--schema-registry", url)
    equal(expected, [[r.get(f"{part}_decoded", r) for part in ("key", "value")] for r in records], "the JSON")
    result = dohle.run("topic", "consume", topic, "--schema-registry", url, "--format", "[%k,%s]\n")
    equal((expected, ""), ([json.loads(line) for line in result.out.splitlines()], result.err), "the text")
    return records


@needs_chromium
def test_the_records_of_real_serializers(cluster, dohle, new_topic, registry):
    topic = new_topic(1)
    records = check_serializers(cluster, dohle, topic, registry.url, "prefix")

    # The client has registered serialised descriptors, whereas people register .proto files.
    registry.register("customer-text", (SERIALIZERS / "customer.proto").read_text(), "PROTOBUF")
    reference = {"name": "customer.proto", "subject": "customer-text", "version": 1}
    text = registry.register("order-text", (SERIALIZERS / "order.proto").read_text(), "PROTOBUF", [reference])
    nulls = registry.register("nulls", '{"type": "array", "items": "null"}')
    produce(dohle, topic, [framed(text, bytes_of(records[1])[5:]), framed(nulls, b"\xfe" * 8 + b"\1\0")])
    decoded, hostile = consume(dohle, topic, "--schema-registry", registry.url, "--offset", 3)
    equal(records[1]["value_decoded"], decoded.get("value_decoded", decoded), "the value with a .proto file")
    contains(hostile["value_error"], "too large", "the reason")

    page = Page(dohle, "--schema-registry", registry.url)
    with Browser() as browser:
        browser.open(page.url)
        page.await_item("cluster", "topics", topic)
        # The table shows only the busiest topics, and other tests have left theirs in the shared cluster.
        browser.wait_for_text("#topics tbody", "partition")
        browser.type("#topics input", topic)
        browser.wait_for_text("#topics tbody", topic)
        browser.click("#topics tbody tr", topic)
        browser.wait_for_text("#records", f'"id": {2**53 + 1},')
        for shown in ('Key "alice"', r'"Zoë \"<b>\""', '"state": "PAID"', "too large", "fe fe 01 00"):
            contains(browser.text("#records"), shown, "the page")
        equal([], browser.errors, "the errors in the console")


def test_schema_ids_in_headers(cluster, dohle, new_topic, registry):
    def add_guids(request):
        """Apicurio Registry has no GUIDs, so this proxy derives them from the ids."""
        path = request.path
        if path.startswith("/schemas/guids/"):
            guid = path.rpartition("/")[2]
            check(str(uuid.UUID(guid)) == guid, f"{guid} is not canonical")
            path = f"/schemas/ids/{uuid.UUID(guid).int}"
        body = json.loads(request.rfile.read(int(request.headers.get("Content-Length", 0))) or "null")
        status, response = schema_registry.http(request.command, registry.url + path, body)
        if "id" in response:
            response["guid"] = str(uuid.UUID(int=response["id"]))
        return status, response

    with serving(add_guids) as url:
        records = check_serializers(cluster, dohle, new_topic(1), url, "header")
    equal(["__key_schema_id", "__value_schema_id"], [h["key"] for h in records[0]["headers"]], "the headers")


@pytest.mark.quick
def test_hostile_records_and_schemas_are_shown_as_bytes(dohle, new_topic):
    def refer(subject):
        return {**STRING, "references": [{"name": "x", "subject": subject, "version": 1}]}

    def respond(request):
        paths.append(request.path)
        if request.path.startswith("/subjects/"):
            return 200, refer(f"../{len(paths)}")
        schemas = {1: STRING, 2: refer("endless"), 3: {"schema": "x" * 2_000_000}, 4: {"schema": "{"}, 5: []}
        found = schemas.get(int(request.path.rpartition("/")[2]))
        return (404, {"message": "\x1b[2J"}) if found is None else (200, found)

    topic, paths = new_topic(1), []
    reasons = {
        framed(1, b"\1"): "length exceeds",
        framed(2, b""): "100 or more references",
        framed(3, b""): "cannot read /schemas/ids/3",
        framed(4, b""): "cannot use schema 4",
        framed(5, b""): "returned no schema",
        framed(6, b""): "HTTP status 404",
        b"\xff": "no schema id",
    }
    values = [*reasons, *reasons, framed(1, b"\2a"), b"plain"]
    produce(dohle, topic, values)
    with serving(respond) as url:
        dohle.environment["DOHLE_SCHEMA_REGISTRY"] = url
        records = consume(dohle, topic)
        equal(len(set(paths)), len(paths), "the number of requests")
        check(not any("/../" in path for path in paths), "a subject has changed the path")
        equal(values, [bytes_of(record) for record in records], "the bytes")
        for value, record in zip(values[:-2], records):
            contains(record["value_error"], reasons[value], "the reason")
        equal(
            [("a", None), (None, None)],
            [(r.get("value_decoded"), r.get("value_error")) for r in records[-2:]],
            "the others",
        )

        result = dohle.shell(f"dohle topic consume {topic} | base64")
        printed = b"".join(value + b"\n" for value in [*values[:-2], b'"a"', b"plain"])
        equal(printed, base64.b64decode(result.out), "the output")
        equal(len(reasons), result.err.count(" as bytes: "), result.err)
        check("\x1b" not in result.err, "the registry controls the terminal")
        check("value_decoded" not in consume(dohle, topic, "--schema-registry", "none")[-2], "none decodes")

        page = Page(dohle)
        equal(400, page.request(f"/api/records?topic={topic}&registry={url}").status, "the browser's choice")

        paths.clear()
        produce(dohle, topic, [framed(1000 + n, b"") for n in range(1000)])
        consume(dohle, topic, "--offset", len(values))
        check(len(paths) < 500, f"1000 unknown ids have caused {len(paths)} requests")


def test_a_silent_registry_costs_one_timeout(dohle, new_topic):
    topic = new_topic(1)
    produce(dohle, topic, [framed(n, b"\2a") for n in range(200)])
    with socket.create_server(("127.0.0.1", 0)) as silent, serving(lambda _: (200, STRING)) as other:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        records = consume(dohle, topic, "--schema-registry", url, "--timeout", "2s")
        equal(200, sum("did not respond in time" in r["value_error"] for r in records), "the reasons")
        records = consume(dohle, topic, "--schema-registry", f"{url},{other}", "--timeout", "2s")
        equal(["a"] * 200, [record.get("value_decoded") for record in records], "the values with two URLs")
        silent.setblocking(False)
        for _ in range(2):
            silent.accept()[0].close()
        with pytest.raises(BlockingIOError):
            silent.accept()


def test_tls_and_basic_authentication(dohle, new_topic, tmp_path):
    def respond(request):
        logins.append(request.headers["Authorization"])
        return (200, STRING) if logins[-1] == f"Basic {base64.b64encode(b'ann:p@ss').decode()}" else (401, {})

    def outcome(*flags):
        (record,) = consume(dohle, topic, *flags)
        return record.get("value_decoded") or record["value_error"]

    topic, logins, authority = new_topic(1), [], Authority(tmp_path / "ca")
    produce(dohle, topic, [framed(1, b"\2a")])
    with (
        serving(respond, authority.issue("registry")) as url,
        serving(respond, authority.issue("impostor", hosts=["DNS:impostor.invalid"])) as impostor,
        serving(respond) as plain,
    ):
        properties = {
            f"schema.registry.{key}": value for key, value in authority.issue("ann").stores().items()
        }
        properties |= {"schema.registry.url": url, "basic.auth.user.info": "ann:p@ss"}
        file = tmp_path / "client.properties"
        file.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
        config = ["--command-config", file]
        equal("a", outcome(*config), "the value with the client's properties")
        equal("a", outcome("--schema-registry", file), "the value with the registry's own file")
        equal("a", outcome("--schema-registry", plain.replace("//", "//ann:p%40ss@")), "the value with a URL")
        contains(outcome(*config, "-X", "basic.auth.user.info=ann:x"), "refused the login", "the reason")

        logins.clear()
        contains(outcome("--schema-registry", url), "cannot reach", "the reason without a trust store")
        contains(outcome(*config, "-X", f"schema.registry.url={impostor}"), "cannot reach", "the reason")
        contains(outcome(*config, "--schema-registry", plain), "refused the login", "the reason")
        equal([None], logins, "the credentials that other servers have received")

        script = "exec -a kafka-console-consumer dohle --max-messages 1 --from-beginning"
        equal(
            "\0\0\0\0\1\2a\n", dohle.shell(f"{script} --topic {topic} --consumer.config {file}").out, script
        )
    error = dohle.run("topic", "consume", topic, "--schema-registry", "ftp://ann:secret@host", code=2).err
    check("http[s]://" in error and "secret" not in error, error)
