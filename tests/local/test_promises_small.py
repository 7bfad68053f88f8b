"""Tests the behavior in docs/crd-reference.md that needs only two brokers and a dedicated controller."""

import re
import time

import pytest

from harness.scenario import check, contains, equal
from local.edits import check_time, cluster_ready, cluster_until, edit_cluster, planned_step, start_editable
from local.world import LONG, topic

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def world(module_world):
    # Even an idle broker uses more than 1 % of this CPU request. The old release leaves feature levels to
    # raise.
    return start_editable(
        module_world,
        brokers=1,
        resources={"requests": {"cpu": "1m"}},
        config={"dohle.release.version": "4.2"},
        storage={"volumes": [{"name": "data", "size": "16Mi"}]},
        controllers={
            "mode": "Dedicated",
            "replicas": 1,
            "storage": {"size": "1Gi", "storageClassName": "metadata"},
        },
    )


def test_promises_controller_status_is_reported(world):
    status = cluster_until(
        world,
        lambda c: c["status"]["controllers"][0].get("version") and c["status"]["brokers"][0].get("version"),
        "the versions are known",
    )["status"]
    version = re.search(r"\d+\.\d+\.\d+\S*", world.command("--version"))[0]
    pod = world.get("Pod", "main-controller-1000")
    equal(
        [
            {
                "id": 1000,
                "pod": "main-controller-1000",
                "node": pod["spec"]["nodeName"],
                "version": version,
                "ready": True,
                "votes": True,
                "active": True,
            }
        ],
        status["controllers"],
        "status.controllers",
    )
    equal(version, status["brokers"][0]["version"], "the version of the broker")
    equal(
        "metadata",
        world.get("PersistentVolumeClaim", "data-main-controller-1000")["spec"]["storageClassName"],
        "the controller's storage class",
    )


def test_promises_features_wait_for_approval(world):
    edit_cluster(world, upgrade={"features": "Approve", "soakSeconds": 0})
    planned_step(world, "RaiseFeatureLevel", "approv")
    upgrade = world.get("Cluster", "main")["status"]["upgrade"]
    highest = upgrade["images"][-1]["levels"]["metadata.version"]
    check(
        int(upgrade["levels"]["metadata.version"]) < int(highest),
        f"the levels were raised without approval: {upgrade}",
    )
    edit_cluster(
        world, {"dohle.dev/approve": upgrade["plan"]}, upgrade={"features": "Approve", "soakSeconds": 0}
    )
    cluster_until(
        world,
        lambda c: (
            c["status"]["upgrade"]["levels"]["metadata.version"] == highest
            and c["status"]["upgrade"].get("finalizedVersion") == upgrade["version"]
        ),
        "the levels are raised",
    )


def test_promises_default_image_is_kept_or_followed(world):
    """When the operator's default image changes, Keep stays on the old image and Follow moves to
    the new one.
    """

    def pod_image():
        return world.get("Pod", "main-broker-0")["spec"]["containers"][0]["image"]

    old, new = pod_image(), "dohle-broker:next"
    world.stop()
    world.start("--broker-image", new)
    cluster_until(
        world,
        lambda c: c["status"]["upgrade"].get("availableImage") == new and c["status"]["phase"] == "Ready",
        "the new image is offered",
    )
    equal(old, pod_image(), "the image with the default policy Keep")
    followed = time.time()
    edit_cluster(world, upgrade={"defaultImage": "Follow"})
    status = cluster_until(
        world, lambda c: c["status"]["upgrade"]["image"] == new, "all brokers run the new image"
    )["status"]
    equal(
        (new, None),
        (pod_image(), status["upgrade"].get("availableImage")),
        "the Pod's image and the available image",
    )
    version = status["brokers"][0]["version"]
    equal(
        [(old, version), (new, version)],
        [(i["image"], i["version"]) for i in status["upgrade"]["images"]],
        "the images that ran",
    )
    equal(version, status["upgrade"]["version"], "the version")
    check_time(status["upgrade"]["since"], followed, "status.upgrade.since")
    cluster_ready(world)


def test_promises_volume_policy_takes_precedence(world):
    """The autoGrow of a volume takes precedence over storage.autoGrow, and both honour their percentages."""

    def await_size(size):
        world.until(
            "PersistentVolumeClaim",
            "data-main-0",
            lambda c: c["spec"]["resources"]["requests"]["storage"] == size,
            f"the claim grows to {size}",
            LONG,
        )

    world.write("filling.yaml", topic("filling", replicas=1))
    world.ready("Topic", "filling", LONG)
    world.produce("filling", ["x" * 100_000] * 50)  # These 4.8 MiB fill 30 % of the volume.
    volume = world.base_spec["storage"]["volumes"][0]
    for_all = {"maxSize": "1Gi", "whenUsedPercent": 20, "stepPercent": 100}
    edit_cluster(world, storage={"volumes": [volume], "autoGrow": for_all})
    await_size("32Mi")
    edit_cluster(
        world,
        storage={
            "volumes": [{**volume, "autoGrow": {"maxSize": "1Gi", "whenUsedPercent": 12, "stepPercent": 50}}],
            "autoGrow": for_all,
        },
    )
    await_size("48Mi")
    edit_cluster(
        world,
        storage={
            "volumes": [{**volume, "autoGrow": {"maxSize": "50Mi", "whenUsedPercent": 1}}],
            "autoGrow": for_all,
        },
    )
    await_size("50Mi")
    edit_cluster(world)


def _scaling_status(world, reason):
    return cluster_until(
        world,
        lambda c: c["status"].get("autoscaling", {}).get("reason") == reason,
        f"autoscaling reports {reason}",
    )["status"]["autoscaling"]


def test_promises_autoscaling_dry_run(world):
    """The disk and CPU targets call for more brokers after the stabilization time.

    A dry run only reports it.
    """
    started = time.time()
    dry_run = {"maxBrokers": 2, "dryRun": True}
    edit_cluster(world, autoscaling={**dry_run, "targetDiskPercent": 1, "scaleOutStabilizationSeconds": 3600})
    equal(
        1,
        _scaling_status(world, "Stabilizing")["desired"],
        "the desired number of brokers during the stabilization time",
    )
    for reason, target, word in (
        ("Disk", {"targetDiskPercent": 1}, "disk usage"),
        ("Cpu", {"targetCpuPercent": 1}, "CPU"),
    ):
        edit_cluster(world, autoscaling={**dry_run, **target, "scaleOutStabilizationSeconds": 0})
        status = _scaling_status(world, reason)
        equal(
            (2, None),
            (status["desired"], status.get("lastScaleTime")),
            "the desired number of brokers and lastScaleTime",
        )
        contains(status["message"], word, "the message")
        check_time(status["since"], started, "status.autoscaling.since")
    world.event("main", "ScalingAdvised")
    equal(1, world.get("Cluster", "main")["spec"]["brokers"], "spec.brokers after the dry run")


def test_promises_autoscaling_cooldown_delays_the_removal(world):
    """minBrokers adds a broker. It is removed again only after the cooldown and the stabilization time."""
    started = time.time()
    idle = {
        "minBrokers": 1,
        "maxBrokers": 2,
        "targetBytesPerSecondPerBroker": "1G",
        "scaleInStabilizationSeconds": 0,
        "cooldownSeconds": 3600,
    }
    edit_cluster(world, autoscaling={**idle, "minBrokers": 2})
    cluster = cluster_until(
        world,
        lambda c: (
            c["status"]["readyReplicas"] == 2 and c["status"].get("autoscaling", {}).get("lastScaleTime")
        ),
        "a second broker runs",
    )
    check_time(cluster["status"]["autoscaling"]["lastScaleTime"], started, "status.autoscaling.lastScaleTime")
    edit_cluster(world, brokers=2, autoscaling=idle)
    _scaling_status(world, "Cooldown")
    edit_cluster(
        world, brokers=2, autoscaling={**idle, "cooldownSeconds": 0, "scaleInStabilizationSeconds": 3600}
    )
    equal(
        2,
        _scaling_status(world, "WithinTargets")["desired"],
        "the desired number of brokers during the stabilization time",
    )
    edit_cluster(world, brokers=2, autoscaling={**idle, "cooldownSeconds": 0})
    cluster_until(world, lambda c: c["spec"]["brokers"] == 1, "the second broker is removed")
