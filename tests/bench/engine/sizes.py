"""Defines the amounts and durations of the loads."""

GB = 10**9
MIB = 2**20
MAX_SAMPLES = 9


class Sizes:
    """Holds the amounts and durations, which are smaller with `quick`.

    `seconds` replaces the rounds with a single one, whose window has that length in the timed loads.
    A noisy figure is measured again until it has `max_samples`, except with `quick` or `seconds`.
    """

    def __init__(self, quick=False, seconds=None, max_samples=MAX_SAMPLES):
        self.quick = quick
        self.max_samples = 1 if quick or seconds else max_samples
        self.rounds = 1 if quick or seconds else 3
        # The single-node rows and the thread curve need more rounds, because they compare differences that
        # are smaller than the noise of one round.
        self.noisy_rounds = 1 if quick or seconds else 7
        self.window_s = seconds or (1 if quick else 2)  # The window of a load on a single node.
        self.cluster_window_s = seconds or (2 if quick else 8)
        self.backup_window_s = seconds or (5 if quick else 20)
        self.busy_window_s = seconds or (5 if quick else 30)  # It is long enough to fill the page cache.
        self.window_bytes = GB // 4 if quick else 3 * GB // 2
        # The longest warm-ups of Apache Kafka. The first load on a new node or cluster needs the most time.
        self.first_warmup_s = 4 if quick else 600
        self.cluster_warmup_s = 4 if quick else 180
        self.node_warmup_s = 2 if quick else 60
        self.fetch_data = GB // 4 if quick else GB
        self.big_load = GB // 2 if quick else 5 * GB
        self.many_partitions = 1000 if quick else 10_000
        self.many_connections = 1000 if quick else 10_000
        self.printed_records = 200_000 if quick else 2_000_000
        self.round_trips = 2000 if quick else 20_000
        self.clusters = 4 if quick else 20
        self.broker_counts = (3, 10) if quick else (3, 10, 30, 60)
        self.grown_brokers = 6 if quick else 30  # The growth of a larger cluster overloads two cores.
        # With 2,500 small logs, a window can miss the scrubber, which runs for 20 s every five minutes.
        self.idle_window_s = seconds or (10 if quick else 50)
        self.scaled_bytes = GB // 2 if quick else 10 * GB
        self.restored_bytes = GB // 4 if quick else 2 * GB
        self.refilled_bytes = GB // 4 if quick else GB
        self.linked_bytes = GB // 20 if quick else GB  # The uncompressed size of a topic that is copied.
        self.linked_topics = 300 if quick else 3000
        self.recovery_partitions = 100 if quick else 1000
        self.failovers = 1 if quick else 3
        self.rolling_rate = 100 if quick else 500
        self.starts = 1 if quick else 7
