"""Defines the timeouts of the end-to-end tests, in seconds.

A timeout only detects a hang, so it is long enough for a heavily loaded machine. docs/performance.md has the
real durations.
"""

HELM = 480  # Helm installs, upgrades, tests or uninstalls a release and waits for its Pods.
CLUSTER_READY = 240  # A Cluster becomes Ready after it was applied.
TOPIC_READY = 80
CHANGE_SEEN = 80  # A change to a resource reaches the broker.
DRIFT_MENDED = 160  # The operator's periodic check finds and reverts a change that was made on the broker.
POD_BACK = 240  # A killed Pod is Ready again. This includes the kubelet's back-off.
GONE = 240  # A deleted object and its dependents have disappeared.
METRICS_AGREE = 160  # The operator's periodic scrape brings the status up to date.
REQUEST = 40  # A server responds to one request.
KCAT = 120
TAKE_OVER = 120  # Another replica of the operator becomes the leader.
LED_AGAIN = 120  # Every partition of a lost broker has another leader.
SCALED = 480  # Brokers are added, or are drained and removed.
ROLLED = 480  # Three brokers restart, one after another.
# A broker is recreated on another node. Kubernetes alone needs up to 40 s to give up the old Pod.
NODE_LOST = 480
