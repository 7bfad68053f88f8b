"""Deletes the CRDs of Clusters and Users, which affects all namespaces.

The name of this module sorts before those of the modules that create the shared quickstart.
"""

from e2e import deadlines
from e2e.test_disaster_restore import Clients, as_restored, create
from harness.scenario import check, eventually

CRDS = ("users.dohle.dev", "clusters.dohle.dev")


def test_deleted_crds_erase_neither_data_nor_credentials(site, world):
    storage = {**site.cluster_manifest["spec"].get("storage", {}), "deletionPolicy": "Delete"}
    clients = Clients(site, storage=storage, podTemplate={"spec": {"terminationGracePeriodSeconds": 10}})
    crds = [as_restored(world.api.get("customresourcedefinitions", name)) for name in CRDS]
    site.kubectl("delete", "crd", CRDS[0])
    clients.expect("refused")
    site.kubectl("delete", "crd", CRDS[1])
    create(site, crds)
    site.kubectl("wait", "--for=condition=Established", "crd", *CRDS)
    eventually(lambda: not world.api.list("pods", site.namespace), "the Pods are deleted", deadlines.GONE)
    site.stop_load()
    site.apply(site.cluster_manifest, *clients.users)
    site.recovered()
    clients.await_users("Ready")
    clients.expect("ok")

    site.kubectl("delete", "clusters.dohle.dev", "main", "--cascade=orphan")
    claim = site.get("persistentvolumeclaims", "data-main-0")
    check("deletionTimestamp" not in claim["metadata"], "an orphaned claim was deleted")
    site.apply(site.cluster_manifest)
    site.healthy()
    site.kubectl("delete", "clusters.dohle.dev", "main")
    world.gone("secrets", "main-authorities", site.namespace)
    world.gone("persistentvolumeclaims", "data-main-0", site.namespace)
