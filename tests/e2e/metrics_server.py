"""Replaces metrics-server with a fake that reports the same configurable CPU usage for every Pod."""

import contextlib
import datetime
import http.server
import json
import ssl
import threading
import urllib.parse

from e2e import deadlines
from harness.scenario import eventually

_GROUP = "metrics.k8s.io/v1beta1"
_NAME = "metrics-stand-in"
_PLACE = "kube-system"
_HOST = "10.245.0.254"  # The lab's address, which the API server also uses.


class MetricsServer:
    """Serves the metrics.k8s.io API from this process for the duration of a `with` block."""

    def __init__(self, world):
        self.world = world
        self.cpu_m = 0  # The CPU usage of each container in millicores. It may be changed at any time.
        self.found = {}  # Maps each label selector to the names of the Pods that it matched most recently.
        self._exit = contextlib.ExitStack()

    def __enter__(self):
        with self._exit:
            server = http.server.ThreadingHTTPServer((_HOST, 0), self._handler())
            self._exit.callback(server.server_close)
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            pki = self.world.lab.state / "pki"
            context.load_cert_chain(pki / "apiserver.crt", pki / "apiserver.key")
            server.socket = context.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self._exit.callback(server.shutdown)
            self._exit.enter_context(registered(self.world, _GROUP, server.server_port))
            eventually(
                lambda: (
                    self.world.kubectl(
                        "get", "--raw", f"/apis/{_GROUP}/namespaces/{_PLACE}/pods", check=False
                    )[0]
                    == 0
                ),
                "the API server serves metrics",
                deadlines.CHANGE_SEEN,
            )
            self._exit = self._exit.pop_all()
        return self

    def __exit__(self, *_):
        self._exit.close()

    def answer(self, path):
        """Returns the response body for a path with its query string, or None if the path is unknown."""
        url = urllib.parse.urlsplit(path)
        words = url.path.strip("/").split("/")
        if words == ["apis", *_GROUP.split("/")]:
            return {
                "kind": "APIResourceList",
                "apiVersion": "v1",
                "groupVersion": _GROUP,
                "resources": [
                    {
                        "name": "pods",
                        "singularName": "",
                        "namespaced": True,
                        "kind": "PodMetrics",
                        "verbs": ["get", "list"],
                    }
                ],
            }
        if len(words) == 6 and words[3] == "namespaces" and words[5] == "pods":
            selector = urllib.parse.parse_qs(url.query).get("labelSelector", [""])[0]
            pods = self.world.api.list("pods", words[4], selector)
            self.found[selector] = sorted(pod["metadata"]["name"] for pod in pods)
            return {
                "kind": "PodMetricsList",
                "apiVersion": _GROUP,
                "metadata": {},
                "items": [self._usage(pod) for pod in pods],
            }
        return None

    def _usage(self, pod):
        now = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        return {
            "metadata": {key: pod["metadata"].get(key) for key in ("name", "namespace", "labels")},
            "timestamp": now,
            "window": "1s",
            "containers": [
                {"name": c["name"], "usage": {"cpu": f"{self.cpu_m}m", "memory": "1Mi"}}
                for c in pod["spec"]["containers"]
            ],
        }

    def _handler(outer):
        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self):
                body = outer.answer(self.path)
                data = json.dumps(body or {}).encode()
                self.send_response(200 if body else 404)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(data)))
                self.end_headers()
                self.wfile.write(data)

            def log_message(self, *_):
                pass

        return Handler


@contextlib.contextmanager
def registered(world, api, port):
    """Lets the API server forward the API `api` ("GROUP/VERSION") to a port of the lab's address.

    Leave the context before the server stops, because an unavailable API blocks the deletion of namespaces.
    """
    objects = _objects(api, port)
    try:
        world.at(_PLACE).apply(*objects)
        yield
    finally:
        names = [f"{thing['kind']}/{thing['metadata']['name']}" for thing in reversed(objects)]
        world.kubectl("delete", "-n", _PLACE, *names, "--ignore-not-found")


def _objects(api, port):
    service = {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": _NAME},
        "spec": {"ports": [{"name": "https", "port": 443}]},
    }
    slice_ = {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "addressType": "IPv4",
        "metadata": {"name": _NAME, "labels": {"kubernetes.io/service-name": _NAME}},
        "ports": [{"name": "https", "port": port}],
        "endpoints": [{"addresses": [_HOST]}],
    }
    group, version = api.split("/")
    return [
        service,
        slice_,
        {
            "apiVersion": "apiregistration.k8s.io/v1",
            "kind": "APIService",
            "metadata": {"name": f"{version}.{group}"},
            "spec": {
                "group": group,
                "version": version,
                "groupPriorityMinimum": 100,
                "versionPriority": 100,
                "insecureSkipTLSVerify": True,
                "service": {"name": _NAME, "namespace": _PLACE},
            },
        },
    ]
