"""Follows docs/how-to/customize-pods.md, and checks that a faulty template impairs at most one broker."""

import urllib.request

import pytest

from e2e import deadlines
from e2e.examples import (
    BUSYBOX,
    NAME,
    degraded,
    example,
    node_pods,
    node_port_address,
    pod_uids,
    process_directory,
    round_trip,
    user_of,
)
from e2e.world import cluster, condition, pod_ready, topic
from harness.scenario import check, equal, eventually

pytestmark = [pytest.mark.story, pytest.mark.usefixtures("operator")]

GUIDE, PLACE, TOPIC = "customize-pods", "customized", "orders"


def _set_containers(world, *containers):
    world.patch("cluster", NAME, {"podTemplate": {"spec": {"containers": list(containers)}}}, PLACE)


def test_template_adds_containers(world):
    world.namespace(PLACE)
    secret, main = world.objects(example(GUIDE, "Add containers, volumes and environment variables"))
    main["spec"]["listeners"] = cluster(NAME)["spec"]["listeners"]
    world.apply([secret, main, topic(TOPIC, NAME, partitions=3)], PLACE)
    world.ready("clusters", NAME, deadlines.CLUSTER_READY, PLACE)
    world.ready("topics", TOPIC, deadlines.TOPIC_READY, PLACE)
    for name, pod in node_pods(world, PLACE).items():
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
            f"http://{pod['status']['podIP']}:8080"
        ) as page:
            equal(
                name,
                page.read().decode().strip(),
                "the file that the init container wrote and the sidecar serves",
            )
        equal(
            name,
            world.lab.shell(f"cat {process_directory(world, pod)}/root/shared/index.html").strip(),
            "the file in the broker's mount",
        )
        equal(65532, user_of(world, pod), "the default user")
    address = node_port_address(world, PLACE)
    world.kcat(address, "-P", "-t", "automatic", stdin="x\n")
    check(
        "with 7 partitions" in world.kcat(address, "-L", "-t", "automatic"),
        "the variable from the Secret had no effect",
    )
    round_trip(world, address, TOPIC, range(3))


def test_template_mistakes_restart_nothing(world):
    before = pod_uids(world, PLACE)
    sidecar = {"name": "agent", "image": BUSYBOX}
    for container, reason, text in (
        ({"name": "broker", "command": ["sh"]}, "InvalidSpec", "containers[0].command cannot be set"),
        (
            {**sidecar, "ports": [{"containerPort": 9092}]},
            "InvalidSpec",
            "conflicts with the node's port internal",
        ),
        (
            {"name": "broker", "securityContext": {"capabilities": {"add": ["SYS_ADMIN"]}}},
            "StepFailed",
            "violates PodSecurity",
        ),
        ({**sidecar, "volumeMounts": [{"name": "absent", "mountPath": "/a"}]}, "StepFailed", "absent"),
    ):
        _set_containers(world, container)
        degraded(world, PLACE, reason, text)
        equal(before, pod_uids(world, PLACE), f"the Pods after the mistake {container}")
        check(all(map(pod_ready, node_pods(world, PLACE).values())), "a Pod is not ready")


def test_template_crashing_sidecar_impairs_one_broker(world):
    """The sidecar crashes only after its Pod has become ready, so readiness alone would not stop
    the restart.
    """
    before = pod_uids(world, PLACE)

    def restarted():
        return [name for name, uid in before.items() if pod_uids(world, PLACE).get(name) != uid]

    _set_containers(
        world,
        {
            "name": "agent",
            "image": BUSYBOX,
            "command": ["sh", "-c", "trap exit TERM; timeout 20 tail -f /dev/null & wait; exit 3"],
        },
    )
    world.until(
        "clusters",
        NAME,
        lambda c: "must first stay ready for 30 s" in str(c["status"].get("plan")),
        "the trial has begun",
        deadlines.ROLLED,
        PLACE,
    )
    degraded(world, PLACE, "SidecarCrashLooping", "container agent in Pod")
    (impaired,) = restarted()
    eventually(
        lambda: any(
            c["restartCount"] >= 2 for c in node_pods(world, PLACE)[impaired]["status"]["containerStatuses"]
        ),
        "the sidecar restarts again",
        deadlines.POD_BACK,
    )
    degraded(world, PLACE, "RollHalted", "keeps restarting")
    equal([impaired], restarted(), "the brokers that were restarted")
    equal("True", condition(world.api.get("clusters", NAME, PLACE), "Ready")["status"], "the condition Ready")

    world.patch("cluster", NAME, {"podTemplate": {"trialSeconds": 5, "spec": {"containers": None}}}, PLACE)
    eventually(lambda: len(restarted()) > 1, "the restart continues", deadlines.ROLLED)
    equal(
        ["broker"],
        [c["name"] for c in node_pods(world, PLACE)[impaired]["spec"]["containers"]],
        "the containers of the impaired broker",
    )
    world.ready("clusters", NAME, deadlines.ROLLED, PLACE)
    equal(3, len(restarted()), "the number of brokers with the corrected template")
    equal(6, round_trip(world, node_port_address(world, PLACE), TOPIC, range(3)), "the number of records")
    world.leave(PLACE)
