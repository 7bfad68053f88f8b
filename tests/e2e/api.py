"""Reads objects directly from the API server, because starting kubectl for every poll is too expensive."""

import http.client
import json
import re
import select
import ssl
import time
import urllib.parse

from e2e import deadlines
from harness.process import Failure

CORE = ("pods", "services", "persistentvolumeclaims", "configmaps", "serviceaccounts", "nodes", "namespaces")
GROUPS = {
    "clusters": "apis/dohle.dev/v1alpha1",
    "topics": "apis/dohle.dev/v1alpha1",
    "deployments": "apis/apps/v1",
    "leases": "apis/coordination.k8s.io/v1",
    "events": "apis/events.k8s.io/v1",
    "poddisruptionbudgets": "apis/policy/v1",
    "customresourcedefinitions": "apis/apiextensions.k8s.io/v1",
    "roles": "apis/rbac.authorization.k8s.io/v1",
    "rolebindings": "apis/rbac.authorization.k8s.io/v1",
    "clusterroles": "apis/rbac.authorization.k8s.io/v1",
    "clusterrolebindings": "apis/rbac.authorization.k8s.io/v1",
    "endpointslices": "apis/discovery.k8s.io/v1",
    "horizontalpodautoscalers": "apis/autoscaling/v2",
    "networkpolicies": "apis/networking.k8s.io/v1",
    **{kind: "api/v1" for kind in CORE},
    "users": "apis/dohle.dev/v1alpha1",
    "secrets": "api/v1",
    "persistentvolumes": "api/v1",
}


_MAX_IDLE_S = 30  # The API server closes an idle connection after 90 s, which could race with a request.
_WITHOUT_NAMESPACE = ("nodes", "namespaces", "persistentvolumes", "customresourcedefinitions")


def plural(kind):
    """Returns the name of the resource for a kind such as "Cluster"."""
    return re.sub("y$", "ie", kind.lower()) + "s"


class Api:
    """Reads from a lab's API server as the administrator.

    It must be used inside the lab's network namespace.
    """

    def __init__(self, pki):
        self._context = ssl.create_default_context(cafile=pki / "ca.crt")
        self._context.load_cert_chain(pki / "admin.crt", pki / "admin.key")
        self._idle = []  # Connections are reused, because a handshake costs more than a request.

    def get(self, kind, name, namespace=None):
        """Returns the object, or None if it does not exist."""
        return self._ask(self._path(kind, namespace) + "/" + name)

    def list(self, kind, namespace=None, selector=""):
        """Returns the matching objects of one namespace or of all. Returns [] if the kind is not served."""
        path = self._path(kind, namespace) + (
            f"?labelSelector={urllib.parse.quote(selector)}" if selector else ""
        )
        found = self._ask(path)
        return found["items"] if found else []

    def is_up(self):
        try:
            return self._ask("/readyz", parse=False) is not None
        except Failure:
            return False

    @staticmethod
    def _path(kind, namespace):
        scope = f"/namespaces/{namespace}" if namespace and kind not in _WITHOUT_NAMESPACE else ""
        return f"/{GROUPS[kind]}{scope}/{kind}"

    def _ask(self, path, parse=True):
        """Sends a GET request and returns the body, or None for status 404.

        Other errors raise Failure, so that eventually() retries them. A loaded server can time out or briefly
        reject requests.
        """
        connection = self._take_connection()
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            raise Failure(f"GET {path}: {error!r}") from None
        if not response.will_close:
            self._idle.append((connection, time.monotonic()))
        if response.status == 404:
            return None
        if response.status != 200:
            raise Failure(f"GET {path}: {response.status} {body[:300]!r}")
        return json.loads(body) if parse else body

    def _take_connection(self):
        """Returns a connection that no other thread uses."""
        while True:
            try:
                connection, idle_since = self._idle.pop()
            except IndexError:
                return http.client.HTTPSConnection(
                    "127.0.0.1", 6443, context=self._context, timeout=deadlines.REQUEST
                )
            closed_by_server = select.select([connection.sock], [], [], 0)[0]
            if not closed_by_server and time.monotonic() - idle_since < _MAX_IDLE_S:
                return connection
            connection.close()
