"""Checks how a real API server, kubectl and Helm treat unquoted YAML values and omitted fields.

The Clusters are paused, so the operator reports their status but starts no brokers."""

import json
import re
import textwrap

from e2e.examples import NAME, as_cluster
from e2e.world import CLUSTER_CHART, ROOT
from harness.scenario import check, contains, equal
from harness.world import condition

PLACE = "manifests"
HEAD = "apiVersion: dohle.dev/v1alpha1\nkind: Cluster\nmetadata: {{name: {name}}}\nspec:\n  paused: true\n"
LARGE = """\
  brokers: 5
  controllers: {mode: Dedicated, replicas: 5, storage: {size: 50Gi}}
  storage: {volumes: [{name: data, size: 100Gi, storageClassName: fast}]}
  config: {log.retention.hours: 720}
"""
UNQUOTED = """\
  config: {auto.create.topics.enable: false, log.cleaner.min.cleanable.ratio: 0.1, num.partitions: 3}
  roll: {maxUnavailable: 1}
  listeners: [{name: internal, advertisedPort: 443}]
  storage: {volumes: [{name: data, size: 1000000000}], autoGrow: {maxSize: 2e9}}
  podTemplate: {metadata: {labels: {shard: 1}, annotations: {prometheus.io/scrape: true}}}
  resources: {limits: {cpu: 0.5}}
"""
MODES = {"client-side": [], "server-side": ["--server-side"]}


def _apply(world, name, spec, *options):
    code, out, err = world.kubectl(
        "apply", *options, "-f", "-", stdin=HEAD.format(name=name) + spec, check=False
    )
    return code, out + err


def _observed(world, name):
    """Returns the Cluster once the operator has reported on its present spec."""

    def observed(cluster):
        return cluster.get("status", {}).get("observedGeneration") == cluster["metadata"]["generation"]

    cluster = world.until("Cluster", name, observed, "the operator has observed the spec")
    equal("Paused", cluster["status"]["phase"], f"the phase ({condition(cluster, 'Degraded')})")
    return cluster


def _applied(world, name, spec, *options):
    code, output = _apply(world, name, spec, *options)
    equal(0, code, f"the exit code of kubectl apply ({output})")
    return _observed(world, name)


def _scale_of(world, name):
    """Reads the scale subresource, as a HorizontalPodAutoscaler does."""
    path = f"/apis/dohle.dev/v1alpha1/namespaces/{PLACE}/clusters/{name}/scale"
    return json.loads(world.kubectl("get", "--raw", path)[1])["spec"]["replicas"]


def test_spec_unquoted_values_are_accepted(world):
    for mode, options in MODES.items():
        for balance in ("{mode: Auto, throttle: Disabled}", "{mode: Disabled, throttle: 50000000}"):
            _applied(world, f"unquoted-{mode}", f"{UNQUOTED}  balance: {balance}\n", *options)
        topic = (
            "apiVersion: dohle.dev/v1alpha1\nkind: Topic\nmetadata: {name: unquoted}\nspec:\n"
            "  cluster: none\n"
            "  config: {preallocate: true, min.cleanable.dirty.ratio: 0.1}\n"
            "  autoscaling: {maxPartitions: 4, targetBytesPerSecondPerPartition: 1000000}\n"
        )
        world.kubectl("apply", *options, "--dry-run=server", "-f", "-", stdin=topic)


def test_spec_invalid_values_are_refused(world):
    for spec, message in (
        ("config: {log.dirs: /x}", "Use spec.storage.volumes instead."),
        ("config: {node.id: 7}", "node.id must not be set"),
        ("storage: {volumes: [{name: data, size: 10GB}]}", "must be a size such as 10Gi"),
        ("storage: {volumes: [{name: data, size: 0}]}", "size"),
        ("balance: {mode: Off}", "Disabled"),
        ("resources: {limts: {memory: 1Gi}}", "spec.resources.limts"),
        ("resources: {limits: {memory: lots}}", "spec.resources.limits.memory"),
        ("podTemplate: {spec: {tolerations: [{efect: NoSchedule}]}}", "tolerations[0].efect"),
        ("controllers: {resources: {}}", "set mode to Dedicated"),
        ("balance: {throttle: On}", "throttle"),
        ("balance: {throttle: fast}", "throttle"),
        ("roll: {maxUnavailable: 0}", "maxUnavailable"),
        ("listeners: [{name: a, advertisedPort: 70000}]", "advertisedPort"),
    ):
        code, output = _apply(world, "invalid", f"  {spec}\n", "--dry-run=server")
        check(code != 0, f"the API server accepted {spec}")
        contains(output, message, f"the error for {spec}")


def test_spec_listeners_are_merged_by_name(world):
    _applied(world, "keyed", "", "--server-side")
    _applied(world, "keyed", "  listeners: [{name: apps, type: internal}]\n", "--server-side")
    merged = _applied(
        world,
        "keyed",
        "  listeners: [{name: outside, port: 9094, type: NodePort}]\n",
        "--server-side",
        "--field-manager=edge",
    )
    equal(
        ["apps", "outside"],
        [listener["name"] for listener in merged["spec"]["listeners"]],
        "the listeners of both managers",
    )


def _differences(path, ours, theirs, types):
    """Yields everything that Kubernetes' schema `theirs` accepts and that the CRD's schema `ours` refuses."""
    if reference := theirs.get("allOf", [theirs])[0].get("$ref"):
        theirs = types[reference.rpartition("/")[2]]
    if ours.get("x-kubernetes-preserve-unknown-fields"):
        return
    if ours.get("type") != theirs.get("type") or not set(ours.get("required", [])) <= set(
        theirs.get("required", [])
    ):
        yield f"{path} has another type or more required fields"
    if "enum" in ours and not set(theirs.get("enum", [])) <= set(ours["enum"]):
        yield f"{path} lacks some of {theirs['enum']}"
    for key in {"items", "additionalProperties"} & ours.keys() & theirs.keys():
        yield from _differences(f"{path}[]", ours[key], theirs[key], types)
    for name, field in theirs.get("properties", {}).items():
        if name in ours["properties"]:
            yield from _differences(f"{path}.{name}", ours["properties"][name], field, types)
        else:
            yield f"{path}.{name} is missing"


def test_embedded_types_match_kubernetes(world):
    types = json.loads(world.kubectl("get", "--raw", "/openapi/v3/api/v1")[1])["components"]["schemas"]
    schema = json.loads(world.kubectl("get", "crd", "clusters.dohle.dev", "-o", "json")[1])["spec"][
        "versions"
    ][0]["schema"]["openAPIV3Schema"]
    for name in ("spec", "podTemplate", "spec"):
        schema = schema["properties"][name]
    pod = types["io.k8s.api.core.v1.PodSpec"]["properties"]
    found = [
        text
        for name, field in schema["properties"].items()
        for text in _differences(name, field, pod[name], types)
    ]
    check(not found, "Update operator/api/kubernetes_types.cc:\n" + "\n".join(found))


def test_spec_omitted_fields_keep_their_values(world):
    for mode, options in MODES.items():
        name = f"omitted-{mode}"
        effective = _applied(world, name, LARGE, *options)["status"]["effective"]
        for spec in ("  controllers: {mode: Dedicated}\n  storage: {volumes: [{name: data}]}\n", ""):
            equal(
                effective,
                _applied(world, name, spec, *options)["status"]["effective"],
                f"the settings after a {mode} apply",
            )
            equal(5, _scale_of(world, name), "the replicas of the scale subresource")
        # The operator has written spec.brokers, but that must not cause a conflict with a later apply.
        equal(
            6,
            _applied(world, name, "  brokers: 6\n", *options)["spec"]["brokers"],
            "spec.brokers after the manifest sets it again",
        )
        _applied(world, name, "", *options)
        world.kubectl("scale", f"clusters.dohle.dev/{name}", "--current-replicas=6", "--replicas=7")
        equal(
            7,
            _applied(world, name, "", *options)["spec"]["brokers"],
            "spec.brokers after kubectl scale and another apply",
        )


def test_spec_omitted_values_of_the_chart(world):
    values = world.scratch / "cluster-values.yaml"

    def upgrade(spec):
        values.write_text(f"spec:\n  paused: true\n{spec}")
        world.helm("upgrade", "--install", "charted", CLUSTER_CHART, "-f", values)
        return _observed(world, "charted")["status"]["effective"]

    equal(upgrade(LARGE), upgrade(""), "the settings after the values were removed")
    equal(5, _scale_of(world, "charted"), "the replicas of the scale subresource")
    upgrade(f"{UNQUOTED}  balance: {{mode: Disabled}}\n")
    # Helm rounds this number, because it reads all numbers as doubles.
    effective = upgrade("  config: {log.retention.ms: 9223372036854775807}\n")
    equal({"log.retention.ms": "9223372036854775807"}, effective["config"], "the largest integer")


def _examples(world):
    """Returns every Cluster, Topic and User of the samples and the documentation, each with a unique name.

    YAML that begins with `spec:` becomes an object of the first kind that has its fields.
    """
    texts = [path.read_text() for path in sorted(ROOT.glob("manifests/samples/*.yaml"))]
    for page in (ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md"))):
        texts += map(textwrap.dedent, re.findall(r"^ *```yaml\n(.*?)^ *```", page.read_text(), re.M | re.S))
    documents = [document for text in texts for document in re.split(r"^---\n", text, flags=re.M)]
    whole = [text for text in documents if re.search(r"^kind: (Cluster|Topic|User)$", text, re.M)]
    fragments = [
        as_cluster(text) for text in documents if re.match(r"spec:", text) and "\ntopics:" not in text
    ]
    things = world.parse("---\n".join(whole))
    required = {
        "Cluster": {},
        "Topic": {"cluster": NAME},
        "User": {"cluster": NAME, "authentication": {"type": "TLS"}},
    }
    fields = {}
    for kind in required:
        crd = json.loads(world.kubectl("get", "crd", f"{kind.lower()}s.dohle.dev", "-o", "json")[1])
        schema = crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
        fields[kind] = schema["properties"]["spec"]["properties"].keys()
    for thing in world.parse("---\n".join(fragments)):
        kinds = [kind for kind in required if thing["spec"].keys() <= fields[kind]]
        things += [{**thing, "kind": kind, "spec": required[kind] | thing["spec"]} for kind in kinds[:1]]
    for number, thing in enumerate(things):
        thing["metadata"]["name"] = f"example-{number}"
    return things


def test_spec_a_second_apply_of_every_example_changes_nothing(world):
    examples = world.neighbor("examples")
    things = _examples(world)
    check(len(things) > 50, f"only {len(things)} examples were found")
    text = "".join(f"---\n{json.dumps(thing)}\n" for thing in things)

    def apply(*options):
        return examples.kubectl("apply", *options, "-f", "-", stdin=text)[1].splitlines()

    world.scale_operator(0)  # It would start the brokers of all examples.
    try:
        apply()
        equal(
            [], [line for line in apply() if not line.endswith(" unchanged")], "the changes of a second apply"
        )
        for manager in ("one", "another"):
            equal(
                len(things), len(apply("--server-side", f"--field-manager={manager}")), "the applied objects"
            )
    finally:
        examples.kubectl("delete", "dohle-all", "--all", "--wait=false")
        world.scale_operator(2)
