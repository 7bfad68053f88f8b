"""Runs a local cluster under a sample load, with Prometheus and, if it is installed, Grafana.

`make demo` starts it from the command line. Other programs use it as follows:

    with Demo(directory) as demo:
        demo.run(seconds=300)
        rows = demo.query("dohle_cluster_brokers_ready")

The package needs only Python's standard library and the programs kcat, prometheus and setpriv.
"""

from .processes import DemoError
from .runner import Demo

__all__ = ["Demo", "DemoError"]
