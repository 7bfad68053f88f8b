"""Enforces the ingress rules of NetworkPolicies in the lab, whose network plugin ignores them.

It translates the policies into iptables rules for forwarded packets. As Kubernetes specifies, replies and
connections from a Pod's own Node always pass. It supports only TCP, port numbers and matchLabels, and it
fails on other selectors. It is this project's reading of the specification, and not a real network plugin.
"""

import contextlib
import threading

from harness.process import run
from harness.scenario import check

CHAIN = "NETWORK-POLICIES"


def _selects(selector, thing):
    check(set(selector) <= {"matchLabels"}, f"the enforcer does not support the selector {selector}")
    return selector.get("matchLabels", {}).items() <= thing["metadata"].get("labels", {}).items()


def _sources(rule, namespace, pods, namespaces):
    if not rule.get("from"):
        return ["0.0.0.0/0"]
    sources = []
    for peer in rule["from"]:
        check("ipBlock" not in peer, "the enforcer does not support ipBlock")
        places = (
            [n["metadata"]["name"] for n in namespaces if _selects(peer["namespaceSelector"], n)]
            if "namespaceSelector" in peer
            else [namespace]
        )
        sources += [
            pod["status"]["podIP"]
            for pod in pods
            if pod["metadata"]["namespace"] in places and _selects(peer.get("podSelector", {}), pod)
        ]
    return sources


def _port_ranges(rule):
    ports = [port for port in rule.get("ports") or [{"protocol": "TCP"}] if port["protocol"] == "TCP"]
    return [f"{port.get('port', 1)}:{port.get('endPort', port.get('port', 65535))}" for port in ports]


def _rules(api):
    pods = [pod for pod in api.list("pods") if pod["status"].get("podIP")]
    namespaces = api.list("namespaces")
    admitted, dropped = ["-m conntrack --ctstate ESTABLISHED,RELATED -j RETURN"], []
    for policy in api.list("networkpolicies"):
        namespace, spec = policy["metadata"]["namespace"], policy["spec"]
        for pod in pods:
            if (
                pod["metadata"]["namespace"] != namespace
                or "Ingress" not in spec["policyTypes"]
                or not _selects(spec["podSelector"], pod)
            ):
                continue
            address = pod["status"]["podIP"]
            dropped.append(f"-d {address} -j DROP")
            admitted += [
                f"-s {source} -d {address} -p tcp --dport {ports} -j RETURN"
                for rule in spec.get("ingress", [])
                for source in _sources(rule, namespace, pods, namespaces)
                for ports in _port_ranges(rule)
            ]
    return admitted + dropped


@contextlib.contextmanager
def enforced(api):
    """Enforces all NetworkPolicies until the context ends. The caller must be in the lab's network."""
    stop, failures = threading.Event(), []

    def follow():
        applied = None
        while not stop.wait(0.5):
            try:
                if (rules := _rules(api)) != applied:
                    lines = [
                        "*filter",
                        f":{CHAIN} - [0:0]",
                        *(f"-A {CHAIN} {rule}" for rule in rules),
                        "COMMIT",
                    ]
                    run(["iptables-restore", "-w", "--noflush"], stdin="\n".join(lines) + "\n")
                    applied = rules
                failures.clear()
            # A loaded API server can fail a request, so only a lasting error counts.
            except Exception as error:
                failures.append(error)

    run(["iptables", "-w", "-N", CHAIN])
    run(["iptables", "-w", "-I", "FORWARD", "-j", CHAIN])
    thread = threading.Thread(target=follow)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
        for words in (["-D", "FORWARD", "-j", CHAIN], ["-F", CHAIN], ["-X", CHAIN]):
            run(["iptables", "-w", *words])
    check(not failures, f"the enforcer has failed: {failures[-1:]}")
