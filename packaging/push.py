#!/usr/bin/env python3
"""Publishes the images and the Helm charts to a registry, and prints the command that installs the
operator.

`make push` runs this script. Log in to the registry first. docs/installation.md describes the procedure.
Without --engine, it lists the digests of the images and charts in build/published.sha256, for sign.py.
"""

import argparse
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True
import image  # noqa: E402

CHARTS = ["dohle", "dohle-cluster"]
PUBLISHED = image.ROOT / "build/published.sha256"  # This file has the format of sha256sum.
ENGINES = ["docker", "podman", "buildah"]
# Matches a host with an optional port and path. Docker treats a name without a dot or a port as a path, not a
# host.
REGISTRY = re.compile(r"(localhost|[\w-]+(\.[\w-]+)+|[\w-]+(?=:))(:\d+)?(/[a-z0-9][a-z0-9._-]*)*")


def run(*command, advice, capture=False):
    """Runs a command, and shows its output on standard error. If the command fails, exits with the advice.

    With `capture`, it also returns the output, and shows it only at the end.
    """
    command = [str(word) for word in command]
    if not shutil.which(command[0]):
        raise SystemExit(f"Cannot publish, because {command[0]} is not installed.")
    output = subprocess.PIPE if capture else sys.stderr
    result = subprocess.run(command, stdout=output, stderr=subprocess.STDOUT, text=True, check=False)
    sys.stderr.write(result.stdout or "")
    if result.returncode != 0:
        raise SystemExit(f"`{shlex.join(command)}` failed. {advice}")
    return result.stdout


def find_helm():
    """Returns the user's helm, or else the helm that the Kubernetes tests install."""
    if helm := shutil.which("helm"):
        return helm
    print("helm is not on the PATH. Trying the copy that the Kubernetes tests install.", file=sys.stderr)
    result = subprocess.run(
        [image.ROOT / "tests/e2e/kube/lab", "programs"], stdout=subprocess.PIPE, text=True, check=False
    )
    if result.returncode != 0:
        raise SystemExit(
            "Cannot publish the charts, because helm is not available. Install Helm 3.13 or later."
        )
    return f"{result.stdout.splitlines()[-1]}/helm"


def push_image(program, options):
    """Publishes an image. Returns its digest, or None if a container engine has published it."""
    local = f"localhost/{program}:{image.version()}"
    remote = f"{options.registry}/{program}:{image.version()}"
    advice = (
        f"Check that you have run `{options.engine or 'skopeo'} login {options.registry.partition('/')[0]}`. "
        "If the registry does not use TLS, add PLAIN_HTTP=1."
    )
    if not options.engine:
        with tempfile.NamedTemporaryFile() as digest:
            run(
                "skopeo",
                "copy",
                "--all",
                f"--digestfile={digest.name}",
                *["--dest-tls-verify=false"] * options.plain_http,
                f"oci-archive:{image.ROOT}/build/image/{program}.tar",
                f"docker://{remote}",
                advice=advice,
            )
            return pathlib.Path(digest.name).read_text().strip()
    run(
        options.engine,
        "tag",
        local,
        remote,
        advice=(
            f"Build the image first: {options.engine} build -f Containerfile --target {program} -t {local} ."
        ),
    )
    # Docker has no such option. Its daemon's setting insecure-registries decides instead.
    insecure = options.plain_http and options.engine != "docker"
    run(options.engine, "push", *["--tls-verify=false"] * insecure, remote, advice=advice)
    return None


def push_chart(chart, helm, options):
    """Publishes a copy of the chart whose default values name the published images. Returns its digest."""
    version = image.version()
    with tempfile.TemporaryDirectory() as directory:
        copy = shutil.copytree(image.ROOT / "charts" / chart, pathlib.Path(directory, chart))
        values = copy / "values.yaml"
        values.write_text(
            values.read_text().replace("repository: localhost/", f"repository: {options.registry}/")
        )
        run(
            helm,
            "package",
            copy,
            "--version",
            version,
            "--app-version",
            version,
            "--destination",
            directory,
            advice=f"Check the chart with `helm lint charts/{chart}`.",
        )
        output = run(
            helm,
            "push",
            f"{directory}/{chart}-{version}.tgz",
            f"oci://{options.registry}/charts",
            *["--plain-http"] * options.plain_http,
            advice=f"Check that you have run `helm registry login {options.registry.partition('/')[0]}`.",
            capture=True,
        )
    if not (digest := re.search(r"^Digest: (sha256:\w+)", output, re.MULTILINE)):
        raise SystemExit(f"helm did not print the digest of the chart {chart}. Install Helm 3.13 or later.")
    return digest[1]


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--registry", default="", help="the destination, as HOST[:PORT][/PATH]")
    parser.add_argument(
        "--engine",
        choices=ENGINES,
        help="publish the images that this program built from the Containerfile, instead of build/image/",
    )
    parser.add_argument("--plain-http", action="store_true", help="connect to the registry without TLS")
    options = parser.parse_args()
    options.registry = options.registry.rstrip("/")
    if not REGISTRY.fullmatch(options.registry):
        problem = (
            f"{options.registry!r} is not HOST[:PORT][/PATH] with a lowercase path"
            if options.registry
            else "is not set"
        )
        raise SystemExit(
            f"Cannot publish, because REGISTRY {problem}. Example: make push "
            "REGISTRY=registry.example.com/team"
        )
    helm = find_helm()
    PUBLISHED.unlink(missing_ok=True)
    digests = {program: push_image(program, options) for program in image.PROGRAMS}
    digests |= {f"charts/{chart}": push_chart(chart, helm, options) for chart in CHARTS}
    if not options.engine:
        PUBLISHED.write_text(
            "".join(
                f"{digest.removeprefix('sha256:')}  {options.registry}/{name}\n"
                for name, digest in digests.items()
            )
        )
    print(
        f"\nThe images and the charts are published. Install the operator with:\n\n"
        f"helm install dohle oci://{options.registry}/charts/dohle --version {image.version()} "
        f"--namespace dohle-system --create-namespace{' --plain-http' * options.plain_http}"
    )


if __name__ == "__main__":
    main()
