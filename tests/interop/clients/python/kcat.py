"""Implements the test driver for kcat, which cannot create or delete topics. See ../README.md."""

import ctypes
import re
import signal
import subprocess
import sys
import threading

import common

KCAT = [
    "kcat",
    "-b",
    common.BOOTSTRAP,
    *(word for item in common.librdkafka_connection().items() for word in ("-X", "=".join(item))),
]


def produce(topic, codec, first, end):
    lines = b"".join(common.key(i) + b":" + common.value(i) + b"\n" for i in range(first, end))
    subprocess.run(
        [*KCAT, "-P", "-t", topic, "-K:", "-z", codec, "-X", "acks=all", "-X", "enable.idempotence=true"],
        input=lines,
        check=True,
    )


def _report_assignments(stream):
    """Prints an `assigned` line for each rebalance that kcat reports on its standard error.

    kcat's line has the form `% Group g rebalanced (memberid …): assigned: topic [0], topic [1]`.
    """
    for line in stream:
        print(line, end="", file=sys.stderr)
        match = re.search(r"rebalanced .*: assigned:(.*)", line)
        if match:
            common.say("assigned", ",".join(re.findall(r"\[(\d+)\]", match.group(1))))


def _die_with_parent():
    ctypes.CDLL(None).prctl(1, signal.SIGKILL)  # PR_SET_PDEATHSIG makes kcat exit when the driver is killed.


def member(topic, group):
    # stdbuf makes kcat write whole lines, because the `assigned` lines go to the same pipe. `kcat -u` would
    # write each line in pieces.
    process = subprocess.Popen(
        [
            "stdbuf",
            "-oL",
            *KCAT,
            "-G",
            group,
            "-X",
            "auto.offset.reset=earliest",
            "-X",
            "session.timeout.ms=6000",
            "-X",
            "heartbeat.interval.ms=200",
            "-X",
            "topic.metadata.refresh.interval.ms=1000",
            "-f",
            "record %p %o %k %s\n",
            topic,
        ],
        stderr=subprocess.PIPE,
        text=True,
        preexec_fn=_die_with_parent,
    )
    reporter = threading.Thread(target=_report_assignments, args=[process.stderr])
    reporter.start()
    sys.stdin.read()
    process.send_signal(signal.SIGTERM)
    process.wait()
    reporter.join()  # Python aborts if it shuts down while another thread writes to standard error.


def _absent(*_):
    sys.exit("kcat makes no topics")


common.main(_absent, _absent, produce, member)
