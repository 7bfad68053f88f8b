"""Combines accidents with ordinary edits and restarts of the operator at random, and checks three properties.

1. No last copy is destroyed. The load's topic has three replicas, and a second topic has only one.
2. The status does not claim health while a client cannot write.
3. After the mistakes are reverted or the documented command is run, the Cluster converges and can scale.

`--accident-rounds` sets the length of the run. The seed fixes the choices, but not the timing.
"""

import json
import random
import time

from e2e import deadlines
from e2e.disaster import CLUSTER, TOPIC
from e2e.world import OPERATOR_NAMESPACE, condition, topic
from harness import packages
from harness.process import run
from harness.scenario import equal, eventually

SINGLE, REPLICATED = "single", "replicated"
TRUTH_WITHIN_S = 45  # The status may lag behind an outage for this long.
MAX_PAUSE_S = 15  # The longest time for which the operator reacts to a step before the next step follows.


class Probe:
    """Writes to two topics with a new client each time, and remembers the acknowledged values."""

    def __init__(self, site):
        self._site = site
        self._acknowledged = {SINGLE: set(), REPLICATED: set()}
        self._attempts = 0
        self.manifests = [
            topic(SINGLE, CLUSTER, partitions=1, replicas=1, config={"min.insync.replicas": "1"}),
            topic(REPLICATED, CLUSTER, partitions=1, replicas=3),
        ]

    def _write(self, address, name):
        self._attempts += 1
        code, _, _ = run(
            [
                packages.command("kcat", "kcat"),
                "-b",
                address,
                "-P",
                "-t",
                name,
                "-X",
                "acks=all",
                "-X",
                "message.timeout.ms=3000",
            ],
            stdin=f"{self._attempts}\n",
            check=False,
        )
        if code == 0:
            self._acknowledged[name].add(str(self._attempts))
        return code == 0

    def _status_is_true(self):
        found = self._site.get("clusters", CLUSTER) or {}
        claims = [(condition(found, kind) or {}).get("status") for kind in ("Ready", "Degraded")]
        if claims != ["True", "False"]:
            return True
        address = next(
            one.get("bootstrap") for one in found["status"]["listeners"] if one["name"] == "external"
        )
        return address and all(self._write(address, name) for name in self._acknowledged)

    def check_status(self, duration_s=0):
        """Compares the status with a client's experience at least once, and repeatedly for `duration_s`."""
        end = time.monotonic() + duration_s
        while True:
            eventually(
                self._status_is_true, "a client can write, or the status reports a problem", TRUTH_WITHIN_S
            )
            if time.monotonic() >= end:
                return
            time.sleep(1)

    def check_records(self):
        def complete():
            for name, values in self._acknowledged.items():
                stored = self._site.kcat("-C", "-t", name, "-o", "beginning", "-e", "-q").split()
                equal(set(), values - set(stored), f"the acknowledged records that {name} has lost")
            return True

        eventually(complete, "no acknowledged record is missing", deadlines.REQUEST, 1)


class Round:
    """Holds the steps of one round. A step returns its remedy, or None if the operator needs no help."""

    def __init__(self, site, probe, rng, number):
        self.site, self.probe, self.rng, self.number = site, probe, rng, number
        brokers = [broker["id"] for broker in site.healthy()["status"]["brokers"]]
        self.holder = json.loads(site.kcat("-L", "-J", "-t", SINGLE))["topics"][0]["partitions"][0]["leader"]
        self.others = rng.sample([broker for broker in brokers if broker != self.holder], 2)

    def _change(self, **spec):
        before = {name: self.site.cluster_manifest["spec"].get(name) for name in spec}
        self.site.edit(**spec)
        return lambda: self.site.edit(**before)

    def _delete(self, kind, *names):
        self.site.kubectl("delete", kind, *names, "--wait=false", "--ignore-not-found")

    def _apply_topics(self):
        self.site.apply(self.site.topic_manifest, *self.probe.manifests)

    # --- Losses. They come first in a round, while the other brokers are known to have every record.

    def lose_one_volume(self):
        self.site.lose_volumes(self.others[0])

    def lose_two_volumes(self):
        self.site.lose_volumes(*self.others)
        return self.recover_quorum

    def recover_quorum(self):
        eventually(
            lambda: self.site.kubectl(
                "dohle", "recover-quorum", CLUSTER, "--yes", timeout_s=deadlines.POD_BACK
            ),
            "the command accepts the recovery",
            deadlines.POD_BACK,
            2,
        )

    # --- Accidents

    def mistype_storage_class(self):
        return self._change(
            storage={"volumes": [{"name": "data", "size": "1Gi", "storageClassName": "fsat"}]}
        )

    def mistype_image(self):
        return self._change(image="localhost/dohle-broker:none")

    def mistype_node_selector(self):
        return self._change(podTemplate={"spec": {"nodeSelector": {"disk": "fsat"}}})

    def delete_claim_of_only_copy(self):
        self._delete("pvc", f"data-{CLUSTER}-{self.holder}")

    def delete_pod(self):
        self._delete("pod", f"{CLUSTER}-broker-{self.others[1]}")

    def delete_topics(self):
        self.site.kubectl(
            "delete", "topics.dohle.dev", "--all", f"--timeout={deadlines.GONE}s", timeout_s=deadlines.GONE
        )
        return self._apply_topics

    def recreate_cluster(self):
        self.site.kubectl("delete", "clusters.dohle.dev", CLUSTER)
        self.site.stop_load()
        self.site.apply(self.site.cluster_manifest)

    def restore_cluster(self):
        """Recreates the Cluster without its uid and status. Its objects lose their owner references."""
        saved = self.site.get("clusters", CLUSTER)["metadata"].get("annotations", {})
        self.site.kubectl("delete", "clusters.dohle.dev", CLUSTER, "--cascade=orphan")
        self.site.apply({**self.site.cluster_manifest, "metadata": {"name": CLUSTER, "annotations": saved}})

    # --- Ordinary work

    def add_broker(self):
        return self._change(brokers=4)

    def change_pods(self):
        self.site.edit(resources={"requests": {"cpu": "100m", "memory": f"{129 + self.number}Mi"}})

    def change_setting(self):
        self.site.edit(config={"log.retention.ms": str(10**9 + self.number)})

    def restart_broker(self):
        self.site.kubectl("dohle", "restart", CLUSTER, str(self.holder), check=False)

    def replace_volumes(self):
        self.site.kubectl("dohle", "replace-volumes", CLUSTER, str(self.holder), check=False)

    def restart_operator(self):
        self.site.world.kubectl(
            "delete",
            "pods",
            "-n",
            OPERATOR_NAMESPACE,
            "--wait=false",
            "-l",
            "app.kubernetes.io/name=dohle-operator",
        )

    def _choose(self):
        losses = self.rng.choice([[], [], [self.lose_one_volume], [self.lose_two_volumes]])
        # Together, the last two would make Kubernetes delete the only copy, whatever the operator does.
        accidents = [
            self.mistype_storage_class,
            self.mistype_image,
            self.mistype_node_selector,
            self.delete_pod,
            self.delete_topics,
            self.restore_cluster,
            self.rng.choice([self.delete_claim_of_only_copy, self.recreate_cluster]),
        ]
        edits = [
            self.add_broker,
            self.change_pods,
            self.change_setting,
            self.restart_broker,
            self.replace_volumes,
        ]
        steps = [*self.rng.sample(accidents, 2), self.rng.choice(edits), self.restart_operator]
        self.rng.shuffle(steps)
        return losses + steps

    def play(self):
        steps = self._choose()
        self.site.world.note(f"Round {self.number}: {', '.join(step.__name__ for step in steps)}.")
        remedies = []
        for step in steps:
            if remedy := step():
                remedies.append(remedy)
            self.probe.check_status(self.rng.uniform(0, MAX_PAUSE_S))
        self.rng.shuffle(remedies)
        # The runbook recovers the quorum after the other mistakes are reverted.
        for remedy in sorted(remedies, key=lambda remedy: remedy == self.recover_quorum):
            remedy()
            self.probe.check_status()


def _check_converged(site, probe):
    site.until(
        lambda found: (
            not found.get("status", {}).get("plan")
            and (condition(found, "Degraded") or {}).get("status") == "False"
        ),
        "the Cluster has no problem and no plan",
        deadlines.ROLLED,
    )
    site.recovered()
    for name in (TOPIC, SINGLE, REPLICATED):
        site.world.ready("topics", name, deadlines.TOPIC_READY, site.namespace)
    probe.check_status()
    probe.check_records()
    site.start_load()


def test_random_accidents_lose_nothing_and_can_be_reverted(site, seed, pytestconfig):
    probe = Probe(site.start())
    site.apply(*probe.manifests)
    _check_converged(site, probe)
    for number in range(pytestconfig.getoption("accident_rounds")):
        # A failed round can be repeated alone, with the sum of the seed and its number as the seed.
        Round(site, probe, random.Random(seed + number), number).play()
        _check_converged(site, probe)
    for brokers in (4, 3):
        site.edit(brokers=brokers)
        _check_converged(site, probe)
