"""Imitates the part of OpenShift's "restricted-v2" SecurityContextConstraint that concerns user ids.

An admission webhook rejects every Pod that asks for another id than that of its namespace, and assigns that
id to all other Pods. As on OpenShift, the processes run with the group 0, and their user is not in
/etc/passwd.
"""

import base64
import contextlib
import http.server
import json
import ssl
import threading

from harness.process import run

USER_ID = 1000680000
NAME = "assign-user-ids.example.com"


def _review(pod):
    spec = pod["spec"]
    contexts = [
        owner.get("securityContext", {})
        for owner in (spec, *spec["containers"], *spec.get("initContainers", []))
    ]
    for context in contexts:
        for key in ("runAsUser", "fsGroup"):
            if context.get(key, USER_ID) != USER_ID:
                return {
                    "allowed": False,
                    "status": {
                        "code": 403,
                        "message": f"{key} {context[key]} is not in the range of the namespace",
                    },
                }
    return setting("/spec/securityContext", {**contexts[0], "runAsUser": USER_ID, "fsGroup": USER_ID})


def setting(path, value):
    """Returns the response of a webhook that sets the field at the JSON pointer `path`."""
    patch = [{"op": "add", "path": path, "value": value}]
    return {
        "allowed": True,
        "patchType": "JSONPatch",
        "patch": base64.b64encode(json.dumps(patch).encode()).decode(),
    }


class _Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        response = self.server.review(request["object"])
        if response["allowed"]:
            self.server.admitted.append(
                request["object"]["metadata"].get("name") or request["object"]["metadata"]["generateName"]
            )
        body = json.dumps({**review, "response": {"uid": request["uid"], **response}}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def assigned_user_ids(world, namespaces):
    """Applies the webhook to new Pods in `namespaces`.

    Yields a list that receives the names of the admitted Pods.
    """
    return webhook(world, namespaces, "pods", _review)


@contextlib.contextmanager
def webhook(world, namespaces, resource, review):
    """Lets the function `review` respond to each new object of `resource`, and yields the admitted names."""
    key, certificate = world.scratch / "webhook.key", world.scratch / "webhook.crt"
    run(
        [
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-nodes",
            "-subj",
            "/CN=webhook",
            "-addext",
            "subjectAltName=IP:127.0.0.1",
            "-keyout",
            key,
            "-out",
            certificate,
        ]
    )
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), _Handler) as server:
        server.socket, server.admitted = tls.wrap_socket(server.socket, server_side=True), []
        server.review = review
        threading.Thread(target=server.serve_forever, daemon=True).start()
        world.apply(
            {
                "apiVersion": "admissionregistration.k8s.io/v1",
                "kind": "MutatingWebhookConfiguration",
                "metadata": {"name": NAME},
                "webhooks": [
                    {
                        "name": NAME,
                        "admissionReviewVersions": ["v1"],
                        "sideEffects": "None",
                        "timeoutSeconds": 30,
                        "clientConfig": {
                            "url": f"https://127.0.0.1:{server.server_port}",
                            "caBundle": base64.b64encode(certificate.read_bytes()).decode(),
                        },
                        "namespaceSelector": {
                            "matchExpressions": [
                                {"key": "kubernetes.io/metadata.name", "operator": "In", "values": namespaces}
                            ]
                        },
                        "rules": [
                            {
                                "operations": ["CREATE"],
                                "apiGroups": [""],
                                "apiVersions": ["v1"],
                                "resources": [resource],
                            }
                        ],
                    }
                ],
            }
        )
        try:
            yield server.admitted
        finally:
            world.kubectl("delete", "mutatingwebhookconfiguration", NAME)
            server.shutdown()
