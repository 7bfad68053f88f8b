"""Defines the resources of the demo, and the changes of the load that make the operator act."""

from .clients import Client, OrderCheck, partitions_led_by
from .processes import DemoError

# These rates are in records of 1 KiB per second. Producers and consumers together cause about 310 KiB/s at
# first, and over 950 KiB/s while the orders are high. At 270 KiB/s for each broker, that needs a fourth
# broker.
QUIET_ORDERS, BUSY_ORDERS, CLICKS, PAYMENTS, AUDIT = 30, 380, 60, 40, 10
SLOW_FRAUD = 23  # The rate of each consumer of the group fraud, once they have become slow.
BROKER_TARGET, PARTITION_TARGET = "270Ki", "80Ki"
SHIPPING_STOPS_S = 25


def _resource(kind, name, spec):
    return {"apiVersion": "dohle.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def _topic(name, partitions, retention_minutes, tiered=False, **spec):
    config = {"retention.ms": str(retention_minutes * 60_000), "segment.ms": "60000"}
    if tiered:
        config |= {"remote.storage.enable": "true", "local.retention.ms": "60000"}
    return _resource("Topic", name, {"cluster": "demo", "partitions": partitions, "config": config, **spec})


def resources(port, bucket):
    """Returns the Cluster, followed by its Topics. The short retention keeps the data below 1 GB.

    `bucket` is the directory that serves as the object store.
    """
    cluster = _resource(
        "Cluster",
        "demo",
        {
            "listeners": [{"name": "internal", "port": port, "type": "Internal"}],
            "rack": {"topologyKey": "topology.kubernetes.io/zone", "zones": ["zone-a", "zone-b", "zone-c"]},
            "config": {"log.retention.check.interval.ms": "10000"},
            "objectStorage": {"url": f"file://{bucket}"},
            # The spec omits `brokers`, so the cluster starts with minBrokers and the autoscaler owns the
            # number. The target and the short windows let a small load show within minutes what a saturated
            # cluster does.
            "autoscaling": {
                "minBrokers": 3,
                "maxBrokers": 4,
                "targetBytesPerSecondPerBroker": BROKER_TARGET,
                "scaleOutStabilizationSeconds": 10,
                "scaleInStabilizationSeconds": 30,
            },
            # The throttle makes the copies slow enough to watch.
            "balance": {"throttle": "1Mi"},
        },
    )
    growth = {
        "maxPartitions": 6,
        "targetBytesPerSecondPerPartition": PARTITION_TARGET,
        "targetLagSeconds": 60,
    }
    return [
        cluster,
        _topic("orders", 3, 5, autoscaling=growth, preserveKeyOrder={}),
        _topic("clicks", 6, 5),
        _topic("payments", 6, 5, autoscaling={"maxPartitions": 12, "targetLagSeconds": 15}),
        _topic("audit", 3, 10, tiered=True),
    ]


class Story:
    """Controls the clients.

    `steps` lists (seconds since the start, description, action) in chronological order. An action may return
    a further sentence. Without `abandons_group`, the group archiver keeps reading, and the story ends with a
    healthy cluster.
    """

    def __init__(self, cluster, port, bucket, logs, abandons_group=True):
        self._cluster, self._port, self._bucket, self._logs = cluster, port, bucket, logs
        self._bootstrap = f"localhost:{port}"
        self.clients = {}
        self._checks = {"billing": OrderCheck(), "shipping": OrderCheck()}
        abandonment = (
            45,
            "The group archiver stops permanently. Watch its time until retention deletes unread records.",
            lambda: self._stop("archiver"),
        )
        self.steps = [
            (
                0,
                "The load starts. One broker receives all clicks, so the operator will move leaders.",
                self._start,
            ),
            (
                SHIPPING_STOPS_S,
                "The group shipping, which reads the keyed topic orders, stops.",
                self._await_shipping,
            ),
            (
                30,
                "Orders rise more than tenfold. The operator will add partitions, add a fourth broker and "
                "move replicas to it.",
                lambda: self._set_orders(BUSY_ORDERS),
            ),
            *([abandonment] if abandons_group else []),
            (
                70,
                "The only consumer of the group fraud becomes too slow. The operator will decline to "
                "add partitions to payments.",
                self._slow_down_fraud,
            ),
            (
                90,
                "The group shipping returns. It gets a new partition only after its keys' older records.",
                lambda: self._start_checked("shipping"),
            ),
            (
                130,
                "Orders return to their first level. The operator will remove the fourth broker.",
                lambda: self._set_orders(QUIET_ORDERS),
            ),
            (140, "The demo checks the order of each customer's orders.", self._report_order),
            (160, "The group fraud gets two more consumers.", self._enlarge_fraud),
            (280, "The group auditor reads old records from the object store.", self._start_auditor),
            (300, "A rolling restart begins. The clients keep working.", self._restart),
        ]

    def check_order(self):
        """Raises DemoError if a group has received a key out of order."""
        for group, check in self._checks.items():
            if check.violation:
                raise DemoError(f"The group {group} has received {check.violation}. Please report this bug.")

    def stop(self):
        for name in list(self.clients):
            self._stop(name)

    def _start(self):
        self.clients["orders"] = Client.producer(
            self._bootstrap, "orders", QUIET_ORDERS, self._logs, keyed=True
        )
        self.clients["audit"] = Client.producer(self._bootstrap, "audit", AUDIT, self._logs)
        self.clients["payments"] = Client.producer(
            self._bootstrap, "payments", PAYMENTS, self._logs, keyed=True
        )
        hot = partitions_led_by(self._bootstrap, "clicks", 0) or [0]
        for partition in hot:
            self.clients[f"clicks-{partition}"] = Client.producer(
                self._bootstrap, "clicks", CLICKS / len(hot), self._logs, partition
            )
        self._start_checked("billing")
        self._start_checked("shipping", limit=(SHIPPING_STOPS_S - 1) * QUIET_ORDERS)
        self.clients["archiver"] = Client.consumer(
            self._bootstrap, "archiver", "audit", 10 * AUDIT, self._logs
        )
        self.clients["analytics"] = Client.consumer(
            self._bootstrap, "analytics", "clicks", 3 * CLICKS, self._logs
        )
        self._start_fraud("fraud", 3 * PAYMENTS)

    def _start_checked(self, group, limit=None):
        self.clients[group] = Client.consumer(
            self._bootstrap, group, "orders", 3 * BUSY_ORDERS, self._logs, self._checks[group].add, limit
        )

    def _await_shipping(self):
        process = self.clients["shipping"].process
        process.wait_until(lambda: process.popen.poll() == 0, "the end of the group shipping")
        self._stop("shipping")

    def _report_order(self):
        self.check_order()
        counts = " and ".join(f"{check.records:,} by {group}" for group, check in self._checks.items())
        return f"Every key was in order, in the records that were read so far: {counts}."

    def _start_fraud(self, name, rate):
        self.clients[name] = Client.consumer(self._bootstrap, "fraud", "payments", rate, self._logs)

    def _slow_down_fraud(self):
        self.clients["fraud"].rate = SLOW_FRAUD

    def _enlarge_fraud(self):
        for name in ("fraud-2", "fraud-3"):
            self._start_fraud(name, SLOW_FRAUD)

    def _start_auditor(self):
        self.clients["auditor"] = Client.consumer(self._bootstrap, "auditor", "audit", 10 * AUDIT, self._logs)

    def _set_orders(self, rate):
        self.clients["orders"].rate = rate

    def _stop(self, name):
        self.clients.pop(name).stop()

    def _restart(self):
        changed = resources(self._port, self._bucket)
        changed[0]["metadata"]["annotations"] = {"dohle.dev/roll": "demo"}
        self._cluster.apply(changed)
