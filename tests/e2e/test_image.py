"""Tests the broker's image without the operator, as a non-root user with a read-only root and a claim."""

from e2e.world import VERSION, incarnation, pod_ready
from harness.scenario import equal

NAME = "bare"  # The name of the claim and of the Pod.
CLAIM = {
    "apiVersion": "v1",
    "kind": "PersistentVolumeClaim",
    "metadata": {"name": NAME},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "100Mi"}}},
}


def pod():
    probe = {"httpGet": {"path": "/readyz", "port": 9404}, "periodSeconds": 1}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": NAME},
        "spec": {
            "automountServiceAccountToken": False,
            "terminationGracePeriodSeconds": 10,
            "securityContext": {
                "runAsNonRoot": True,
                "fsGroup": 65532,
                "seccompProfile": {"type": "RuntimeDefault"},
            },
            "containers": [
                {
                    "name": "broker",
                    "image": f"localhost/dohle-broker:{VERSION}",
                    "imagePullPolicy": "Never",
                    "args": [
                        "/etc/dohle/server.properties",
                        "--override",
                        "log.dirs=/var/lib/dohle/data",
                        "--override",
                        "advertised.listeners=PLAINTEXT://$(POD_IP):9092",
                    ],
                    "env": [{"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}}],
                    "readinessProbe": probe,
                    "livenessProbe": {**probe, "httpGet": {"path": "/healthz", "port": 9404}},
                    "securityContext": {
                        "allowPrivilegeEscalation": False,
                        "readOnlyRootFilesystem": True,
                        "capabilities": {"drop": ["ALL"]},
                    },
                    "volumeMounts": [{"name": "data", "mountPath": "/var/lib/dohle/data"}],
                }
            ],
            "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": NAME}}],
        },
    }


def test_image_of_the_broker(world):
    world.apply(CLAIM, pod())
    first = world.until("Pod", NAME, pod_ready, "Ready")
    address = first["status"]["podIP"] + ":9092"
    world.produce("letters", range(1000), address=address)
    world.signal(first, "broker")
    world.until(
        "Pod",
        NAME,
        lambda p: pod_ready(p) and incarnation(p) != incarnation(first),
        "the Cluster is Ready after SIGKILL",
    )
    out = world.consume("letters", address=address)
    equal(sorted(map(str, range(1000))), sorted(out), "the records after SIGKILL")
