"""Deletes the CRDs of Clusters and Users, which affects all namespaces.

The name of this module sorts before those of the modules that create the shared quickstart.
"""

from e2e import deadlines, disaster
from e2e.test_disaster_restore import FirstCredentials, as_restored, create
from harness.scenario import check, eventually

CRDS = ("users.dohle.dev", "clusters.dohle.dev")


def test_deleted_crds_erase_neither_data_nor_credentials(world, all_nodes):
    storage = {**world.cluster()["spec"]["storage"], "deletionPolicy": "Delete"}
    clients = FirstCredentials(
        world, storage=storage, podTemplate={"spec": {"terminationGracePeriodSeconds": 10}}
    )
    crds = [as_restored(world.get("CustomResourceDefinition", name)) for name in CRDS]
    world.kubectl("delete", "crd", CRDS[0])
    clients.expect("refused")
    world.kubectl("delete", "crd", CRDS[1])
    create(world, crds)
    for name in CRDS:
        world.await_established(name)
    eventually(lambda: not world.objects("Pod"), "the Pods are deleted", deadlines.GONE)
    disaster.stop_load(world)
    world.change()
    world.apply(*clients.users)
    disaster.recovered(world)
    clients.await_users("Ready")
    clients.expect("ok")

    world.kubectl("delete", "clusters.dohle.dev", "main", "--cascade=orphan")
    claim = world.get("PersistentVolumeClaim", "data-main-0")
    check("deletionTimestamp" not in claim["metadata"], "an orphaned claim was deleted")
    world.change()
    world.healthy()
    world.kubectl("delete", "clusters.dohle.dev", "main")
    world.gone("Secret", "main-authorities")
    world.gone("PersistentVolumeClaim", "data-main-0")
