"""Checks that the metrics of the operator's work follow their resources. test_demo.py checks them
under load.
"""

import re

from harness.scenario import equal, eventually
from harness.world import topic
from local.world import SOON


def test_series_appear_and_disappear_with_their_resources(world):
    def families(pattern):
        return set(re.findall(rf"^({pattern}\w*)\{{", world.page("/metrics"), re.MULTILINE))

    scaling = {
        "minBrokers": 2,
        "maxBrokers": 3,
        "targetBytesPerSecondPerBroker": "1Mi",
        "targetCpuPercent": 900,
    }
    world.up(
        topic(
            "grows",
            autoscaling={
                "maxPartitions": 7,
                "targetBytesPerSecondPerPartition": "2Mi",
                "targetLagSeconds": 60,
            },
        ),
        autoscaling=scaling,
    )
    eventually(
        lambda: (
            len(families(r"dohle_\w+_autoscaler_")) == 11
            and world.metric("dohle_cluster_autoscaler_target", metric="bytes_per_second")
        ),
        "both autoscalers publish all of their families",
        SOON,
    )
    for name, labels, value in [
        ("cluster_autoscaler_target", {"metric": "bytes_per_second"}, 1 << 20),
        ("cluster_autoscaler_target", {"metric": "cpu_ratio"}, 9),
        ("cluster_autoscaler_target", {"metric": "processor_busy_ratio"}, 0.7),
        ("cluster_autoscaler_min_brokers", {}, 2),
        ("cluster_autoscaler_max_brokers", {}, 3),
        ("topic_autoscaler_target", {"topic": "grows", "metric": "lag_seconds"}, 60),
        ("topic_autoscaler_max_partitions", {"topic": "grows"}, 7),
        ("cluster_volume_info", {"dohle_broker": "1", "persistentvolumeclaim": "data-main-1"}, 1),
    ]:
        equal(
            value,
            world.metric(f"dohle_{name}", namespace="default", dohle_cluster="main", **labels),
            f"{name} {labels}",
        )

    world.write("cluster.yaml", world.cluster(autoscaling=scaling, paused=True))
    eventually(
        lambda: (
            world.metric("dohle_cluster_phase", phase="Paused") and not families("dohle_cluster_autoscaler_")
        ),
        "a paused Cluster has no series of the autoscaler",
        SOON,
    )
    world.delete("topics.yaml")
    eventually(lambda: not families("dohle_topic_autoscaler_"), "the series of the Topic disappear", SOON)
    world.delete("cluster.yaml")
    eventually(lambda: not families("dohle_cluster_"), "the series of the Cluster disappear", SOON)
