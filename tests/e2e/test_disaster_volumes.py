"""Tests that mistaken storage changes, deleted claims and bad images lose no record on Kubernetes."""

from e2e import deadlines
from e2e.world import cluster, pod_ready, topic
from harness.scenario import contains, equal, eventually

CLAIMS = "persistentvolumeclaims"
OURS = "app.kubernetes.io/component=broker"
RECORDS = [f"{number:02}" for number in range(30)]


def _storage(**more):
    return {"volumes": [{"name": "data", "size": "1Gi", **more}]}


def _list(site, kind):
    return site.world.api.list(kind, site.namespace, OURS)


def _uids(site, kind):
    return {found["metadata"]["name"]: found["metadata"]["uid"] for found in _list(site, kind)}


def _replaced(site, kind, before, *names):
    for name in names:
        site.world.until(
            kind,
            name,
            lambda found, old=before[name]: found["metadata"]["uid"] != old,
            f"{name} is replaced",
            deadlines.POD_BACK,
            site.namespace,
        )


def _write_only_copies(site):
    site.apply(topic("single", "main", partitions=3, replicas=1))
    site.world.ready("topics", "single", deadlines.TOPIC_READY, site.namespace)
    for partition in range(3):
        site.kcat("-P", "-t", "single", "-p", str(partition), stdin="\n".join(RECORDS[partition::3]) + "\n")


def _recovered_with_only_copies(site):
    site.recovered()
    equal(RECORDS, sorted(site.kcat("-C", "-t", "single", "-e", "-q").split()), "the unreplicated records")


def _await_retained(site, count):
    selector = f"dohle.dev/retained-for=cluster.{site.get('clusters', 'main')['status']['clusterId']}.id"
    eventually(
        lambda: len(site.world.api.list("persistentvolumes", None, selector)) == count,
        f"{count} volumes are retained",
        deadlines.CHANGE_SEEN,
    )


def test_storage_mistakes_cost_no_claim(site):
    site.world.namespace(site.namespace)
    site.apply(cluster("main", brokers=3, storage=_storage(storageClassName="fsat")))
    site.degraded("StorageClassNotFound")
    site.start()
    before = _uids(site, CLAIMS), _uids(site, "pods")
    for name in ("dead", "rationed"):
        site.apply(
            {
                "apiVersion": "storage.k8s.io/v1",
                "kind": "StorageClass",
                "metadata": {"name": name},
                "provisioner": "example.com/absent",
            }
        )
    site.kubectl(
        "create", "quota", "none", "--hard=rationed.storageclass.storage.k8s.io/persistentvolumeclaims=0"
    )
    added = {"volumes": _storage()["volumes"] + _storage(name="more", storageClassName="fsat")["volumes"]}
    for storage, reason, text in (
        (_storage(storageClassName="fsat"), "StorageClassNotFound", "fsat"),
        (added, "StorageClassNotFound", "volume more"),
        (_storage(storageClassName="dead"), "VolumeNotProvisioned", "describe pvc"),
        (_storage(storageClassName="rationed"), "StepFailed", "quota"),
    ):
        site.edit(storage=storage)
        contains(site.degraded(reason), text, "the message")
        site.edit(storage=_storage())
        site.healthy()
    site.edit(storage=_storage(size="1000Ti"))
    site.world.event("main", "GrowVolume", site.namespace)
    site.edit(storage=_storage())
    site.recovered()
    equal(before, (_uids(site, CLAIMS), _uids(site, "pods")), "the claims and Pods")


def test_deleted_claims_lose_no_only_copy(site):
    site.start()
    _write_only_copies(site)
    before = _uids(site, CLAIMS)
    site.kubectl("delete", "pvc", "-l", OURS, "--wait=false")
    equal("Warning", site.world.event("main", "ClaimDeleted", site.namespace)["type"], "the event's type")
    site.world.until(
        "poddisruptionbudgets",
        "main",
        lambda budget: budget["spec"]["minAvailable"] == 3,
        "no eviction is allowed",
        deadlines.CHANGE_SEEN,
        site.namespace,
    )
    _replaced(site, CLAIMS, before, *before)
    _recovered_with_only_copies(site)
    _await_retained(site, 0)

    # This time the Pods are deleted too, before any data has moved.
    site.start_load()
    before = _uids(site, CLAIMS)
    site.kubectl("delete", "pvc", "-l", OURS, "--wait=false")
    _await_retained(site, 3)
    site.kubectl("delete", "pod", "-l", OURS, "--wait=false")
    _replaced(site, CLAIMS, before, *before)
    _recovered_with_only_copies(site)
    _await_retained(site, 0)


def test_pods_and_claims_deleted_together_lose_no_only_copy(site):
    """The first deletion races with the operator. During the second one, the operator does nothing."""
    site.start()
    _write_only_copies(site)
    for paused in (False, True):
        site.start_load()
        before = _uids(site, CLAIMS)
        if paused:
            site.edit(paused=True)
            site.until(lambda found: found["status"]["phase"] == "Paused", "the Cluster is paused")
        site.kubectl("delete", "pod,pvc", "-l", OURS, "--wait=false")
        if paused:
            eventually(lambda: not _list(site, "pods"), "the Pods are gone", deadlines.POD_BACK)
            equal(before, _uids(site, CLAIMS), "the claims")
            site.edit(paused=False)
        _replaced(site, CLAIMS, before, *before)
        _recovered_with_only_copies(site)
        _await_retained(site, 0)

    # The finalizers do not outlive the Cluster.
    site.kubectl("delete", "clusters.dohle.dev", "main")
    site.kubectl("delete", "pvc", "-l", OURS, "--wait=false")
    eventually(lambda: not _list(site, CLAIMS), "the claims are gone", deadlines.GONE)


def test_bad_image_stays_on_one_broker_and_commands_act_on_one(site):
    site.start()
    _write_only_copies(site)
    site.edit(image="localhost/no-such-image:1")
    site.degraded("ImageUnavailable")
    second = next(pod["metadata"]["name"] for pod in _list(site, "pods") if pod_ready(pod))
    for victims in ([second], list(_uids(site, "pods"))):
        before = _uids(site, "pods")
        site.kubectl("delete", "pod", *victims, "--wait=false")
        _replaced(site, "pods", before, *victims)
        eventually(
            lambda: len(list(filter(pod_ready, _list(site, "pods")))) >= 2,
            "two brokers are ready",
            deadlines.POD_BACK,
        )
        site.start_load()
    site.edit(image=None)
    site.healthy()
    for verb, kind, name in (
        ("restart", "pods", "main-broker-1"),
        ("replace-volumes", CLAIMS, "data-main-1"),
    ):
        before = _uids(site, kind)
        site.kubectl("dohle", verb, "main", "1")
        _replaced(site, kind, before, name)
        site.healthy()
        equal([name], [key for key, _ in before.items() - _uids(site, kind).items()], "the replaced objects")
    _recovered_with_only_copies(site)
