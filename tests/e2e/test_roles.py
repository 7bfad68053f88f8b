"""Follows docs/how-to/grant-access.md with users who have the built-in roles in one namespace."""

import json

from e2e import deadlines
from e2e.examples import NAME, example
from e2e.world import CHART, RELEASE
from harness.scenario import check, contains, equal, eventually
from harness.world import topic

PLACE = "payments"
USERS = {"view": "victor", "edit": "alice", "admin": "adam"}


def kinds_in_report(world, role):
    """Runs `kubectl dohle report` with a built-in role."""
    path = world.kubeconfig_with_role(f"report-{role}", role)
    report = json.loads(world.dohle("report", NAME, "--kubeconfig", str(path)))
    return " ".join(thing["kind"] for thing in report["items"])


def test_roles_are_aggregated(world):
    def allowed(user, *words, namespace=PLACE, stdin=None):
        code, _, err = world.kubectl(*words, "--as", user, "-n", namespace, stdin=stdin, check=False)
        check(code == 0 or "forbidden" in err, f"{words} failed for another reason than permissions: {err}")
        return code == 0

    def create(user, thing, **options):
        return allowed(user, "create", "-f", "-", stdin=json.dumps(thing), **options)

    binding = example("grant-access", "Grant a role")
    for role, user in USERS.items():
        world.apply(
            binding.replace("name: edit}", f"name: {role}}}").replace("alice", user).replace("editors", role)
        )
    # The Cluster is paused, because the test needs no brokers.
    eventually(
        lambda: create("alice", world.cluster(NAME, paused=True)),
        "the editor may create a Cluster",
        deadlines.CHANGE_SEEN,
    )
    for role, user in USERS.items():
        check(
            allowed(user, "get", "clusters.dohle.dev,topics.dohle.dev,users.dohle.dev"),
            f"{role} may not read",
        )
        writes = [
            create(user, topic(f"of-{role}", NAME)),
            allowed(user, "scale", f"clusters.dohle.dev/{NAME}", "--replicas=2"),
            allowed(user, "annotate", f"clusters.dohle.dev/{NAME}", f"by-{role}=yes"),
            allowed(user, "delete", f"clusters.dohle.dev/{NAME}", "--dry-run=server"),
        ]
        equal([role != "view"] * 4, writes, f"whether {role} may create, scale, change and delete")
        check(
            not allowed(
                user,
                "patch",
                f"clusters.dohle.dev/{NAME}",
                "--subresource=status",
                "--type=merge",
                "-p",
                "{}",
            ),
            f"{role} may write a status",
        )
        check(
            not allowed(user, "get", "topics.dohle.dev", namespace="default"),
            f"{role} may read another namespace",
        )
        contains(kinds_in_report(world, role), "Cluster", f"the kinds in the report for the role {role}")


def test_roles_are_optional(world):
    def rendered(*values):
        return world.helm(
            "template", RELEASE, CHART, *[word for value in values for word in ("--set", value)]
        )

    for value in ("rbac.aggregatedRoles=false", "rbac.create=false", "watch.namespaced=true"):
        check("aggregate-to-" not in rendered(value), f"the chart has aggregated roles with {value}")
    contains(
        rendered("watch.namespaced=true", "rbac.aggregatedRoles=true"),
        "aggregate-to-edit",
        "a namespaced release that asks for the roles",
    )
    check(
        "resources: [tcproutes]" not in rendered("rbac.gatewayRoutes=false"),
        "the operator may manage routes although that is disabled",
    )
