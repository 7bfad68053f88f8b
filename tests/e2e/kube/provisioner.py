"""Provisions a directory for each claim of the storage classes in manifests/storage.yaml.

    provisioner.py API-URL PKI-DIRECTORY VOLUME-DIRECTORY

It follows the protocol of Kubernetes' external provisioners: it creates a PersistentVolume that is reserved
for the claim, and it deletes the volume and its directory once Kubernetes has released the volume.

All nodes share one file system, so only its node affinity ties a volume to the selected node. A volume of the
class `movable` has no such affinity.
"""

import http.client
import json
import pathlib
import shutil
import ssl
import sys
import threading
import time
import urllib.error
import urllib.request

NAME = "kubelab.local/hostpath"  # manifests/storage.yaml uses the same name.
MOVABLE_CLASS = "movable"
PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"
API, PKI, VOLUMES = sys.argv[1], pathlib.Path(sys.argv[2]), pathlib.Path(sys.argv[3])
TLS = ssl.create_default_context(cafile=PKI / "ca.crt")
TLS.load_cert_chain(PKI / "admin.crt", PKI / "admin.key")
OPENER = urllib.request.build_opener(
    urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=TLS)
)


def request(method, path, body=None):
    data = None if body is None else json.dumps(body).encode()
    return OPENER.open(
        urllib.request.Request(
            f"{API}/api/v1/{path}", data, {"Content-Type": "application/json"}, method=method
        )
    )


def write(method, path, body=None):
    """Creates or deletes an object. Succeeds if an earlier call has already done so."""
    try:
        request(method, path, body).close()
    except urllib.error.HTTPError as error:
        if error.code not in (http.HTTPStatus.CONFLICT, http.HTTPStatus.NOT_FOUND):
            raise


def provision(claim):
    metadata, spec = claim["metadata"], claim["spec"]
    annotations = metadata.get("annotations", {})
    node = annotations.get("volume.kubernetes.io/selected-node")
    if (
        annotations.get("volume.kubernetes.io/storage-provisioner") != NAME
        or not node
        or spec.get("volumeName")
    ):
        return
    name = f"pvc-{metadata['uid']}"
    directory = VOLUMES / f"{metadata['namespace']}_{metadata['name']}_{name}"
    directory.mkdir(exist_ok=True)
    directory.chmod(0o777)
    on_node = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
    affinity = {"nodeAffinity": {"required": {"nodeSelectorTerms": [on_node]}}}
    write(
        "POST",
        "persistentvolumes",
        {
            "metadata": {"name": name, "annotations": {PROVISIONED_BY: NAME}},
            "spec": {
                "claimRef": {
                    "apiVersion": "v1",
                    "kind": "PersistentVolumeClaim",
                    **{key: metadata[key] for key in ("namespace", "name", "uid")},
                },
                "storageClassName": spec["storageClassName"],
                "accessModes": spec["accessModes"],
                "volumeMode": spec["volumeMode"],
                "capacity": {"storage": spec["resources"]["requests"]["storage"]},
                "persistentVolumeReclaimPolicy": "Delete",
                "hostPath": {"path": str(directory), "type": "Directory"},
                **({} if spec["storageClassName"] == MOVABLE_CLASS else affinity),
            },
        },
    )


def reclaim(volume):
    metadata, spec = volume["metadata"], volume["spec"]
    if (
        metadata.get("annotations", {}).get(PROVISIONED_BY) == NAME
        and volume["status"].get("phase") == "Released"
        and spec["persistentVolumeReclaimPolicy"] == "Delete"
    ):
        shutil.rmtree(VOLUMES / pathlib.Path(spec["hostPath"]["path"]).name, ignore_errors=True)
        write("DELETE", f"persistentvolumes/{metadata['name']}")


def watch(kind, handle):
    """Calls handle(object) for every change. A new watch replays all objects, which retries failed work."""
    while True:
        try:
            with request("GET", f"{kind}?watch=true&resourceVersion=0") as events:
                for event in map(json.loads, events):
                    if event["type"] in ("ADDED", "MODIFIED"):
                        handle(event["object"])
        except (OSError, ValueError, http.client.HTTPException) as error:
            print(f"The watch of {kind} failed and will be restarted: {error!r}", flush=True)
            time.sleep(0.5)


threading.Thread(target=watch, args=("persistentvolumes", reclaim), daemon=True).start()
watch("persistentvolumeclaims", provision)
