"""Reads objects directly from the API server, because starting kubectl for every poll is too expensive."""

import http.client
import json
import re
import ssl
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
        try:
            try:
                status, body = self._get(self._idle.pop(), path)
            except (IndexError, OSError, http.client.HTTPException):
                # No connection is idle, or the server has closed it.
                connection = http.client.HTTPSConnection(
                    "127.0.0.1", 6443, context=self._context, timeout=deadlines.REQUEST
                )
                status, body = self._get(connection, path)
        except (OSError, http.client.HTTPException) as error:
            raise Failure(f"GET {path}: {error!r}") from None
        if status == 404:
            return None
        if status != 200:
            raise Failure(f"GET {path}: {status} {body[:300]!r}")
        return json.loads(body) if parse else body

    def _get(self, connection, path):
        """Returns the status and the body, and keeps the connection for the next request."""
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            body = response.read()
        except BaseException:
            connection.close()
            raise
        self._idle.append(connection)
        return response.status, body
