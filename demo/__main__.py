"""Runs three local brokers under a sample load, with Prometheus and, if it is installed, Grafana."""

import argparse
import contextlib
import functools
import pathlib
import signal
import sys
import tempfile
import urllib.parse

from .processes import DemoError
from .runner import PROGRAMS, Demo

GRAPHS = [
    "dohle_broker:bytes_in:rate2m",
    "dohle_topic:partitions:max",
    "dohle_consumergroup:lag_seconds:max",
    "dohle_consumergroup:time_to_loss:seconds < Inf",
]
NO_GRAFANA = "They need Grafana, which is not installed or is turned off. See docs/how-to/demo.md."
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
say = functools.partial(print, flush=True)


def parse_arguments():
    parser = argparse.ArgumentParser(
        prog="python3 -m demo", description=__doc__, epilog="The port 0 means any free port."
    )
    # The usual ports of Prometheus and Grafana are avoided, because their packages start servers on them.
    for name, port in (("kafka", 9092), ("prometheus", 19090), ("grafana", 13000)):
        parser.add_argument(
            f"--{name}-port",
            type=int,
            default=port,
            metavar="PORT",
            help=f"The port for {name.title()} (default: {port}).",
        )
    parser.add_argument(
        "--no-grafana",
        dest="grafana_port",
        action="store_const",
        const=None,
        help="Does not start Grafana, even if it is installed.",
    )
    parser.add_argument(
        "--directory",
        type=pathlib.Path,
        help="Keeps the data and the logs in this empty directory, instead of a temporary one.",
    )
    parser.add_argument(
        "--programs",
        type=pathlib.Path,
        default=PROGRAMS,
        help="The directory of dohle, dohle-operator and dohle-broker (default: build/bin).",
    )
    arguments = parser.parse_args()
    if arguments.directory and (arguments.directory.is_file() or any(arguments.directory.glob("*"))):
        parser.error(f"{arguments.directory} is not an empty directory. Remove it, or name another one.")
    return arguments


def introduce(demo):
    graphs = urllib.parse.urlencode(
        {
            f"g{i}.{key}": value
            for i, query in enumerate(GRAPHS)
            for key, value in (("expr", query), ("tab", 0), ("range_input", "10m"))
        },
        safe=":",
    )
    say(f"""
Cluster     {demo.page_url}
Dashboards  {demo.grafana_url or NO_GRAFANA}
Graphs      {demo.prometheus_url}/graph?{graphs}
Alerts      {demo.alerts_url}
Kafka       {demo.bootstrap}
Status      build/bin/dohle status --local {demo.cluster.directory}

The story takes six minutes, and the load then continues. The indented lines are Dohle's reactions.
Press Ctrl-C to stop everything.
""")


def interrupt(*_):
    # Another signal must not interrupt the shutdown, which would leave processes or files behind.
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    raise KeyboardInterrupt


def main():
    arguments = parse_arguments()
    for number in STOP_SIGNALS:
        signal.signal(number, interrupt)
    say("Starting three brokers and Prometheus.")
    place = (
        contextlib.nullcontext(arguments.directory)
        if arguments.directory
        else tempfile.TemporaryDirectory(prefix="dohle-demo-")
    )
    try:
        with (
            place as directory,
            Demo(
                directory,
                arguments.programs,
                arguments.kafka_port,
                arguments.prometheus_port,
                arguments.grafana_port,
                say,
            ) as demo,
        ):
            introduce(demo)
            try:
                demo.run()
            finally:
                say("\nStopping the clients and the servers.")
    except KeyboardInterrupt:
        say("The demo has stopped.")
    except DemoError as error:
        sys.exit(str(error))
    except OSError as error:
        sys.exit(
            f"The demo cannot continue: {error}. Check that its directory is writable and has free space, or "
            "choose another one with `make demo ARGS=--directory=DIR`."
        )


if __name__ == "__main__":
    main()
