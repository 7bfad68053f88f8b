"""Checks with promtool that one failure pages once, and that no outage is hidden.

Each test starts from the series of a healthy cluster, changes those that the failure changes, and compares
all alerts that page in every minute. The cluster has six brokers in three zones. Brokers 0, 1 and 2 are the
voters, and broker 0 is the active controller. The failure begins in minute 5.
"""

import json
import re

import pytest

from harness import prometheus as promtool
from harness.packages import ROOT

RULES = [ROOT / "dashboards/rules" / f"{name}.yaml" for name in ("recording", "estimates", "alerts")]
START, END = 5, 40
BROKERS, VOTERS = range(6), range(3)
ZONES = {"a": (0, 3), "b": (1, 4), "c": (2, 5)}
CAPACITY = 100 * 2**30
CLUSTER = {"namespace": "n", "dohle_cluster": "c"}
VOLUME = {"logDirectory": "/var/lib/dohle/data/log"}
PARTITION = {"topic": "t", "partition": "0"}
CONTROLLER = "kafka_controller_kafkacontroller_"
UNDER_REPLICATED = "kafka_server_replicamanager_underreplicatedpartitions"
UNDER_MIN_ISR = "kafka_server_replicamanager_underminisrpartitioncount"

# The operator runs, fails together with the brokers, or is not installed.
each_operator = pytest.mark.parametrize("operator", ["running", "failed", "none"])


class Metrics:
    """Holds one sample per minute for each series of the cluster. A sample of None is absent."""

    def __init__(self, operator):
        self._operator = operator
        self._samples = {}
        for broker in BROKERS:
            self._add_broker(broker)
        self.set_operator("dohle_operator_leader", 1, since=0)
        for name, value in {"brokers": 6, "brokers_ready": 6, "hanging_transactions": 0}.items():
            self.set_status(name, value, since=0)
        for name in ("offline_partitions", "under_replicated_partitions", "topics_at_risk"):
            self.set_status(name, 0, since=0)
        self.set_status("plan_stalled_seconds", 0, since=0)
        self.set_status("phase", 1, since=0, phase="Ready")
        self.set_conditions(since=0, Ready=1, Degraded=0, FaultTolerant=1, CertificatesReady=1)
        self.set_operator("dohle_topic_condition", 1, since=0, **CLUSTER, topic="t", condition="Ready")
        for zone in ZONES:
            for name, value in {"brokers": 2, "brokers_ready": 2, "loss_survivable": 1}.items():
                self.set_status(f"zone_{name}", value, since=0, zone=zone)

    def _add_broker(self, broker):
        values = {
            "up": 1,
            "kafka_brokers": 6,
            UNDER_REPLICATED: 0,
            UNDER_MIN_ISR: 0,
            "kafka_log_logmanager_offlinelogdirectorycount": 0,
            "dohle_storage_errors_total": 0,
            "dohle_log_damaged_replicas": 0,
            "dohle_losses": 0,
            "dohle_backup_pauses_total": lambda minute: 12 * minute,
            "dohle_backup_last_restore_point_timestamp_seconds": lambda minute: 60 * minute + 1,
        }
        if broker in VOTERS:
            values[CONTROLLER + "activecontrollercount"] = int(broker == 0)
            values[CONTROLLER + "offlinepartitionscount"] = 0
            values[CONTROLLER + "fencedbrokercount"] = 0
        for name, value in values.items():
            self.set_brokers([broker], name, value, since=0)
        self.set_brokers([broker], "dohle_log_dir_capacity_bytes", CAPACITY, since=0, **VOLUME)
        self.set_brokers([broker], "dohle_log_dir_available_bytes", CAPACITY // 2, since=0, **VOLUME)

    def _set(self, name, labels, value, since):
        samples = self._samples.setdefault((name, tuple(sorted(labels.items()))), [None] * (END + 1))
        for minute in range(since, END + 1):
            samples[minute] = value(minute) if callable(value) else value

    def set_brokers(self, brokers, name, value, since=START, **labels):
        """Sets a series of `brokers` from minute `since` on. `value` may be a function of the minute."""
        for broker in brokers:
            self._set(name, {**CLUSTER, "dohle_broker": str(broker), **labels}, value, since)

    def set_operator(self, name, value, since=START, **labels):
        """Sets a series of the operator for the minutes in which the operator runs."""
        if self._operator != "none":
            self._set(name, {"job": "operator", **labels}, value, since)
        if self._operator == "failed":
            self._set(name, {"job": "operator", **labels}, None, START)

    def set_status(self, name, value, since=START, **labels):
        self.set_operator(f"dohle_cluster_{name}", value, since, **CLUSTER, **labels)

    def set_conditions(self, since=START, **conditions):
        for condition, value in conditions.items():
            self.set_status("condition", value, since, condition=condition)

    def remove_brokers(self, brokers, up, since=START):
        """Ends all series of `brokers`. `up` is 0 if their scrape targets remain, and otherwise None."""
        for name, labels in self._samples:
            if dict(labels).get("dohle_broker") in map(str, brokers):
                self._set(name, dict(labels), up if name == "up" else None, since)

    def check_pages(self, directory, pages, warnings=()):
        """Checks all alerts that page in every minute, and that `warnings` fire at the end.

        `pages` maps a minute to the names of the alerts that page from then on. `warnings` lists values of
        the label `problem`.
        """
        checks, firing = [], []
        for minute in range(END + 1):
            firing = pages.get(minute, firing)
            labels = {**CLUSTER, "alertstate": "firing", "severity": "critical"}
            series = [_series("ALERTS", {"alertname": name, **labels}.items()) for name in firing]
            checks.append(_check('ALERTS{severity="critical", alertstate="firing"}', minute, series))
        for problem in warnings:
            checks.append(_check(f'group(ALERTS{{problem="{problem}", alertstate="firing"}})', END, ["{}"]))
        files = list(RULES)
        if self._operator == "none":
            # Users without the operator remove its group, as docs/how-to/monitor.md describes.
            files[-1] = directory / "alerts.yaml"
            files[-1].write_text(RULES[-1].read_text().split("  - name: dohle-operator\n")[0])
        inputs = [{"series": _series(*key), "values": _values(row)} for key, row in self._samples.items()]
        groups = re.findall(r"^  - name: (.*)", "".join(file.read_text() for file in files), re.MULTILINE)
        test = {
            "rule_files": [str(file) for file in files],
            "group_eval_order": groups,
            "tests": [{"interval": "1m", "input_series": inputs, "promql_expr_test": checks}],
        }
        path = directory / "failure_test.yaml"
        path.write_text(json.dumps(test))
        promtool.test_rules(path)


def _series(name, labels):
    return name + "{" + ", ".join(f'{key}="{value}"' for key, value in labels) + "}"


def _values(samples):
    return " ".join("stale" if sample is None else str(sample) for sample in samples)


def _check(query, minute, series):
    samples = [{"labels": labels, "value": 1} for labels in series]
    return {"expr": query, "eval_time": f"{minute}m", "exp_samples": samples}


def degrade(metrics, leaders):
    """Takes replicas out of sync. `leaders` are the brokers that lead the affected partitions."""
    metrics.set_brokers(leaders, UNDER_REPLICATED, 10)
    metrics.set_status("under_replicated_partitions", 10 * len(leaders))
    metrics.set_status("topics_at_risk", 3)
    metrics.set_conditions(Degraded=1, FaultTolerant=0)
    metrics.set_status("phase", None, phase="Ready")
    metrics.set_status("phase", 1, phase="Degraded")
    for zone in ZONES:
        metrics.set_status("zone_loss_survivable", 0, zone=zone)


def kill(metrics, dead, up=0):
    """Kills the brokers `dead`, which include the active controller. Returns the other brokers."""
    alive = [broker for broker in BROKERS if broker not in dead]
    voters = [broker for broker in alive if broker in VOTERS]
    degrade(metrics, alive)
    metrics.remove_brokers(dead, up)
    metrics.set_brokers(alive, "kafka_brokers", len(alive))
    metrics.set_brokers(voters[:1], CONTROLLER + "activecontrollercount", 1)
    metrics.set_brokers(voters, CONTROLLER + "fencedbrokercount", len(dead))
    metrics.set_status("brokers_ready", len(alive))
    metrics.set_status("plan_stalled_seconds", lambda minute: 60 * (minute - START))
    for zone, brokers in ZONES.items():
        metrics.set_status("zone_brokers_ready", len(set(brokers) - set(dead)), zone=zone)
    return alive


def fill(metrics, brokers, available=0):
    """Fills the volumes of `brokers`, whose appends then fail."""
    metrics.set_brokers(brokers, "dohle_log_dir_available_bytes", available, **VOLUME)
    metrics.set_brokers(brokers, "dohle_storage_errors_total", lambda minute: 100 * (minute - START + 1))
    metrics.set_conditions(Degraded=1)
    metrics.set_status("phase", None, phase="Ready")
    metrics.set_status("phase", 1, phase="Degraded")


def set_not_ready(metrics):
    metrics.set_conditions(Ready=0)
    metrics.set_operator("dohle_topic_condition", 0, **CLUSTER, topic="t", condition="Ready")


def stop_writes(metrics, alive, cause):
    """Adds the consequences of unwritable partitions. `cause` is what the backup reports.

    The backup makes no complete point, and a transaction cannot end. A group cannot commit its offsets in a
    topic that keeps records for an hour.
    """
    set_not_ready(metrics)
    metrics.set_brokers(alive, "dohle_backup_last_restore_point_timestamp_seconds", 60 * START)
    metrics.set_brokers(alive, "dohle_backup_problem", 1, cause=cause)
    leader, group = alive[-1:], {"consumergroup": "g", **PARTITION}
    metrics.set_brokers(leader, "kafka_topic_partition_current_offset", 1000, **PARTITION)
    metrics.set_brokers(leader, "kafka_cluster_partition_laststableoffsetlag", 10, **PARTITION)
    metrics.set_brokers(leader, "dohle_topic_retention_seconds", 3600, topic="t")
    metrics.set_brokers(leader, "dohle_partition_retention_headroom_seconds", 600, **PARTITION)
    metrics.set_brokers(leader, "kafka_consumergroup_lag", 500, **group)
    for name in ("kafka_consumergroup_lag_seconds", "dohle_consumergroup_record_age_seconds"):
        metrics.set_brokers(leader, name, lambda minute: 60 * (minute - START), **group)


@each_operator
def test_a_dead_broker_pages_once(operator, tmp_path):
    metrics = Metrics(operator)
    kill(metrics, [0])
    metrics.check_pages(tmp_path, {20: ["DohleBrokerFailed"]}, ["NodeUnreachable", "UnderReplicated"])


def test_a_dead_broker_without_a_pod_pages_while_the_operator_is_down(tmp_path):
    metrics = Metrics("failed")
    kill(metrics, [0], up=None)
    metrics.check_pages(tmp_path, {20: ["DohleBrokerFailed"]}, ["NoLeader"])


@each_operator
def test_a_dead_broker_with_the_only_replica_pages_once(operator, tmp_path):
    metrics = Metrics(operator)
    alive = kill(metrics, [0])
    metrics.set_brokers([1, 2], CONTROLLER + "offlinepartitionscount", 2)
    metrics.set_status("offline_partitions", 2)
    metrics.set_brokers(alive, UNDER_MIN_ISR, 1)
    stop_writes(metrics, alive, "Offline")
    metrics.check_pages(tmp_path, {6: ["DohleClusterUnavailable"]}, ["NodeUnreachable", "RecordsExpireSoon"])


@each_operator
def test_a_lost_zone_pages_once(operator, tmp_path):
    metrics = Metrics(operator)
    kill(metrics, ZONES["a"])
    warning = "ZoneDown" if operator == "running" else "NodeUnreachable"
    metrics.check_pages(tmp_path, {20: ["DohleBrokerFailed"]}, [warning])


@each_operator
def test_a_lost_zone_with_two_replicas_of_a_partition_pages_once(operator, tmp_path):
    metrics = Metrics(operator)
    alive = kill(metrics, ZONES["a"])
    metrics.set_brokers(alive, UNDER_MIN_ISR, 4)
    stop_writes(metrics, alive, "LeaderChanging")
    metrics.check_pages(tmp_path, {6: ["DohleClusterUnavailable"]})


@each_operator
def test_the_loss_of_the_quorum_pages_once(operator, tmp_path):
    """No broker is fenced, no ISR shrinks, and the operator cannot observe the cluster."""
    metrics = Metrics(operator)
    alive = kill(metrics, ZONES["a"] + ZONES["b"])
    for name in ("activecontrollercount", "fencedbrokercount"):
        metrics.set_brokers([2], CONTROLLER + name, 0)
    metrics.set_brokers(alive, UNDER_REPLICATED, 0)
    metrics.set_brokers(alive, "kafka_brokers", 6)
    for name in ("offline_partitions", "under_replicated_partitions", "topics_at_risk"):
        metrics.set_status(name, None)
    for zone in ZONES:
        metrics.set_status("zone_loss_survivable", -1, zone=zone)
    metrics.set_conditions(FaultTolerant=-1)
    stop_writes(metrics, alive, "NoController")
    metrics.check_pages(tmp_path, {6: ["DohleClusterUnavailable"]})


@each_operator
def test_a_full_volume_pages_once(operator, tmp_path):
    """The broker hands over its partitions, and falls out of sync."""
    metrics = Metrics(operator)
    fill(metrics, [3])
    degrade(metrics, [1, 2, 4, 5])
    metrics.check_pages(tmp_path, {8: ["DohleVolumeFull"]}, ["Full", "UnderReplicated"])


@each_operator
def test_full_volumes_that_stop_writes_page_once(operator, tmp_path):
    """Two followers of a partition fall out of sync."""
    metrics = Metrics(operator)
    fill(metrics, [3, 4])
    degrade(metrics, [0, 1, 2, 5])
    metrics.set_brokers([2, 5], UNDER_MIN_ISR, 4)
    stop_writes(metrics, BROKERS, "LeaderChanging")
    metrics.check_pages(tmp_path, {6: ["DohleClusterUnavailable"]}, ["Full"])


@each_operator
def test_full_leaders_page_with_one_alert_at_a_time(operator, tmp_path):
    """The leaders refuse records, so all replicas stay in sync. Only the operator recognises the outage."""
    metrics = Metrics(operator)
    fill(metrics, BROKERS, available=4096)
    set_not_ready(metrics)
    escalation = {15: ["DohleClusterUnavailable"]} if operator == "running" else {}
    metrics.check_pages(tmp_path, {8: ["DohleVolumeFull"], **escalation}, ["Full"])


def test_a_full_volume_hides_neither_a_dead_broker_nor_an_outage(tmp_path):
    metrics = Metrics("running")
    fill(metrics, [3])
    kill(metrics, [0])
    metrics.set_brokers([1], UNDER_MIN_ISR, 4, since=30)
    pages = {
        8: ["DohleVolumeFull"],
        22: ["DohleVolumeFull", "DohleBrokerFailed"],
        31: ["DohleClusterUnavailable"],
    }
    metrics.check_pages(tmp_path, pages)


def test_an_outage_does_not_hide_a_volume_that_is_filling(tmp_path):
    metrics = Metrics("running")
    metrics.set_brokers(VOTERS, CONTROLLER + "offlinepartitionscount", 1)
    metrics.set_brokers([3], "dohle_log_dir_available_bytes", lambda m: (50 - m) * 2**30, since=0, **VOLUME)
    outage = "DohleClusterUnavailable"
    metrics.check_pages(tmp_path, {6: [outage], 19: [outage, "DohleVolumeFull"]})


def test_a_failed_operator_pages_only_when_the_pods_disappear(tmp_path):
    metrics = Metrics("failed")
    metrics.remove_brokers(BROKERS, up=None, since=20)
    metrics.check_pages(tmp_path, {21: ["DohleClusterUnavailable"]}, ["NoLeader"])
