"""Runs object stores for the tests. All of them have the same interface.

with Minio(tmp_path / "store") as store:    # Or Directory, SeaweedFs or Azurite.
    broker.overrides |= store.properties()
    sizes = store.objects("chunks/")
    store.stop()                            # An outage, after which start() keeps the data and the address.
"""

import base64
import email.utils
import hashlib
import hmac
import http.client
import os
import time
import urllib.parse
from xml.etree import ElementTree

from . import packages
from .broker import free_port
from .process import PATIENCE, Child, Failure
from .scenario import check, eventually

BUCKET, PREFIX = "dohle", "cluster"
ACCESS_KEY, SECRET_KEY = "testkey", "testsecret"
MINIO_VERSION, SEAWEEDFS_VERSION = "2025.01.20", "4.18"


def minio_program():
    return packages.conda_program("minio-server", MINIO_VERSION).with_name("minio")


def v4_signature(secret, scope, method, target, headers):
    """Returns the version 4 signature of Amazon or Google. `headers` has the signed headers in lower case."""
    name, vendor = ("GOOG4", "goog") if scope.endswith("/goog4_request") else ("AWS4", "amz")
    path, _, query = target.partition("?")
    names = sorted(headers)
    lines = [method, path, "&".join(sorted(query.split("&"))), *(f"{n}:{headers[n]}" for n in names), ""]
    lines += [";".join(names), headers[f"x-{vendor}-content-sha256"]]
    digest = hashlib.sha256("\n".join(lines).encode()).hexdigest()
    key = (name + secret).encode()
    for text in [*scope.split("/"), f"{name}-HMAC-SHA256\n{headers[f'x-{vendor}-date']}\n{scope}\n{digest}"]:
        key = hmac.digest(key, text.encode(), "sha256")
    return key.hex()


class _Store:
    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.close()


class Directory(_Store):
    """Represents a file:// store. The object KEY is the file `path`/KEY."""

    def __init__(self, directory):
        self.path, self._hidden = directory / BUCKET, directory / "stopped"
        self.url = f"file://{self.path}"
        self.path.mkdir(parents=True, exist_ok=True)

    def properties(self):
        """Returns the properties that every node of a cluster needs."""
        return {"dohle.object.storage.url": self.url}

    def objects(self, prefix=""):
        """Maps each key that starts with `prefix` to the size of its object."""
        sizes = {}
        for parent, _, names in os.walk(self.path):
            for key in (os.path.relpath(f"{parent}/{name}", self.path) for name in names):
                if key.startswith(prefix) and not key.startswith("~uploads/"):
                    try:
                        sizes[key] = (self.path / key).stat().st_size
                    except FileNotFoundError:
                        continue
        return sizes

    def start(self):
        if self._hidden.exists():
            self.path.unlink()
            self._hidden.rename(self.path)
        return self

    def stop(self):
        """Replaces the directory with a file, so that every request fails."""
        if not self._hidden.exists():
            self.path.rename(self._hidden)
            self.path.touch()

    def close(self):
        pass


class _Server(_Store):
    """Runs a server on `host`. `credentials` maps the files in `credentials_dir` to their content."""

    def __init__(self, directory, host="127.0.0.1"):
        self.directory, self.host, self.port, self.child = directory, host, free_port(), None
        self.endpoint = f"http://{host}:{self.port}{self._root}"
        self.credentials_dir, self._data = directory / "credentials", directory / "data"
        for path in (self.credentials_dir, self._data):
            path.mkdir(parents=True, exist_ok=True)
        for name, value in self.credentials.items():
            (self.credentials_dir / name).write_text(value + "\n")

    def properties(self):
        """Returns the properties that every node of a cluster needs."""
        return {
            "dohle.object.storage.url": self.url,
            "dohle.object.storage.endpoint": self.endpoint,
            "dohle.object.storage.credentials.dir": str(self.credentials_dir),
        }

    def objects(self, prefix=""):
        """Maps each key that starts with `prefix` to the size of its object."""
        sizes, token = {}, None
        while token != "":
            page, token = self._list(f"{PREFIX}/{prefix}", token)
            sizes |= {key.removeprefix(f"{PREFIX}/"): int(size) for key, size in page}
        return sizes

    def start(self):
        """Starts the server unless it is running, and waits until its bucket accepts an object."""
        if self.child:
            return self
        argv, variables = self._command()
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.directory), **variables}
        self.child = child = Child(argv, self.directory / "server.log", environment, self.directory)
        try:
            eventually(
                lambda: child.process.poll() is not None or self._prepare(), f"{argv[0]} is ready", 180
            )
            check(
                child.process.poll() is None, f"{argv[0]} exited:\n{child.output_tail()}\n{child.log_tail()}"
            )
        except Failure:
            self.close()
            raise
        return self

    def stop(self):
        """Stops the server gracefully, because some servers write their metadata lazily."""
        if self.child:
            self.child.terminate(120)
        self.child = None

    def close(self):
        if self.child:
            self.child.kill()
        self.child = None

    def _prepare(self):
        self._request("PUT", "", self._bucket_query, accepted=(409,))
        self._request("PUT", "/ready", {}, b"x")
        return True

    def _request(self, method, key, query, body=b"", accepted=()):
        path = f"{self._root}/{BUCKET}{key}"
        query = {name: value for name, value in sorted(query.items()) if value}
        target = f"{path}?{urllib.parse.urlencode(query, quote_via=urllib.parse.quote)}".rstrip("?")
        connection = http.client.HTTPConnection(self.host, self.port, timeout=60 * PATIENCE)
        try:
            connection.request(method, target, body, self._headers(method, target, body))
            response = connection.getresponse()
            content = response.read()
        except (OSError, http.client.HTTPException) as error:
            raise Failure(f"{method} {target} failed: {error}") from None
        finally:
            connection.close()
        check(response.status in (200, 201, *accepted), f"{method} {target}: {response.status} {content}")
        return content


class _S3Server(_Server):
    url = f"s3://{BUCKET}/{PREFIX}"
    credentials = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY}
    _root, _bucket_query = "", {}

    def _headers(self, method, target, _body):
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        scope = f"{now[:8]}/us-east-1/s3/aws4_request"
        signed = {
            "host": f"{self.host}:{self.port}",
            "x-amz-content-sha256": "UNSIGNED-PAYLOAD",
            "x-amz-date": now,
        }
        return signed | {
            "authorization": f"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/{scope}, SignedHeaders="
            f"{';'.join(signed)}, Signature={v4_signature(SECRET_KEY, scope, method, target, signed)}"
        }

    def _list(self, prefix, token):
        query = {"list-type": "2", "prefix": prefix, "continuation-token": token}
        page = ElementTree.fromstring(self._request("GET", "", query))
        found = [(item.findtext("{*}Key"), item.findtext("{*}Size")) for item in page.findall("{*}Contents")]
        return found, page.findtext("{*}NextContinuationToken", "")


class Minio(_S3Server):
    def _command(self):
        options = ["--quiet", f"--address={self.host}:{self.port}", f"--certs-dir={self.directory}/certs"]
        return [minio_program(), "server", *options, self._data], {
            "MINIO_ROOT_USER": ACCESS_KEY,
            "MINIO_ROOT_PASSWORD": SECRET_KEY,
            "MINIO_UPDATE": "off",
            "MINIO_BROWSER": "off",
            "MINIO_CALLHOME_ENABLE": "off",
            **self.variables,
        }

    variables = {}  # Further settings of the server.


class SeaweedFs(_S3Server):
    def __init__(self, directory, host="127.0.0.1"):
        super().__init__(directory, host)
        names = [f"{part}.port{kind}" for part in ("master", "volume", "filer") for kind in ("", ".grpc")]
        self._ports = [f"-{name}={free_port()}" for name in [*names, "s3.port.grpc"]]

    def _command(self):
        return [
            packages.conda_program("seaweedfs", SEAWEEDFS_VERSION).with_name("weed"),
            f"-logdir={self.directory}",
            "server",
            f"-dir={self._data}",
            f"-ip={self.host}",
            f"-ip.bind={self.host}",
            "-master.telemetry=false",
            "-master.peers=none",
            "-master.volumeSizeLimitMB=256",
            "-volume.max=100",
            "-volume.preStopSeconds=0",
            "-s3",
            f"-s3.port={self.port}",
            "-s3.port.iceberg=0",
            *self._ports,
        ], self.credentials


class Azurite(_Server):
    url = f"azure://test/{BUCKET}/{PREFIX}"
    credentials = {"AZURE_STORAGE_KEY": base64.b64encode(SECRET_KEY.encode()).decode()}
    _root, _bucket_query = "/test", {"restype": "container"}

    def _command(self):
        return [
            packages.command("node", "nodejs"),
            packages.node_modules(packages.ROOT / "tests/support/azurite") / "node_modules/.bin/azurite-blob",
            *("--blobHost", self.host, "--blobPort", self.port, "--location", self._data),
            *("--disableTelemetry", "--silent"),
        ], {"AZURITE_ACCOUNTS": f"test:{self.credentials['AZURE_STORAGE_KEY']}"}

    def _headers(self, method, target, body):
        path, _, query = target.partition("?")
        signed = {"x-ms-blob-type": "BlockBlob"} if body else {}
        signed |= {"x-ms-date": email.utils.formatdate(usegmt=True), "x-ms-version": "2021-08-06"}
        lines = [method, "", "", str(len(body) or ""), *[""] * 8, *map(":".join, signed.items())]
        lines += [f"/test{path}", *map(":".join, urllib.parse.parse_qsl(query))]
        signature = hmac.digest(SECRET_KEY.encode(), "\n".join(lines).encode(), "sha256")
        return signed | {"authorization": f"SharedKey test:{base64.b64encode(signature).decode()}"}

    def _list(self, prefix, token):
        query = {"restype": "container", "comp": "list", "prefix": prefix, "marker": token}
        page = ElementTree.fromstring(self._request("GET", "", query))
        found = [(blob.findtext("Name"), blob.findtext("*/Content-Length")) for blob in page.iter("Blob")]
        return found, page.findtext("NextMarker", "")
