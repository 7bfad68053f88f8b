#!/usr/bin/env python3
"""Writes bills of materials with syft, and signs the images, the charts and the packages with cosign.

`make sign` runs this script after `make package` and `make push`. Without a key, cosign signs with the
identity of the workflow that runs it, and records the signatures in Sigstore's public transparency log.
SECURITY.md explains how to verify the result.
"""

import argparse
import hashlib
import json
import pathlib
import sys
import tempfile

sys.dont_write_bytecode = True
import image  # noqa: E402
import push  # noqa: E402

sys.path.insert(0, str(image.ROOT / "tests/support"))
from harness import packages  # noqa: E402
from harness.process import Failure, run  # noqa: E402

VERSIONS = {"cosign": "3.0.4", "syft": "1.44.0"}
CHECKSUMS = image.ROOT / "build/package/SHA256SUMS"
INVENTORY = image.ROOT / "build/inventory"
BILL = ".spdx.json"


def program(name):
    """Returns the path of cosign or syft. The first call installs the program."""
    return packages.conda_program(name, VERSIONS[name])


def read_checksums(path, target):
    """Maps each name in a file of sha256sum to its digest. The make target `target` writes the file."""
    if not path.exists():
        raise SystemExit(
            f"Cannot sign, because {path} is missing. Run `make {target}` first, without ENGINE."
        )
    return {name: digest for digest, name in map(str.split, path.read_text().splitlines())}


def write_bill(source, name, output, options):
    """Writes the bill of materials of `source`, which is in syft's syntax."""
    push.run(
        "env",
        "SYFT_CHECK_FOR_APP_UPDATE=false",
        *["SYFT_REGISTRY_INSECURE_USE_HTTP=true"] * options.plain_http,
        program("syft"),
        "scan",
        source,
        f"--source-name={name}",
        f"--source-version={image.version()}",
        f"--output=spdx-json={output}",
        advice=f"Check that {source} can be read.",
    )
    if not any(entry["name"].startswith("lib") for entry in json.loads(output.read_text())["packages"]):
        raise SystemExit(
            f"Cannot sign {name}, because syft found no library in it. Build it on a system with dpkg."
        )


def cosign(command, options, *arguments):
    signer = (
        ["--key", options.key, "--use-signing-config=false", "--tlog-upload=false"] if options.key else []
    )
    push.run(
        program("cosign"),
        command,
        "--yes",
        *signer,
        *arguments,
        advice="Check the login to the registry, and KEY and COSIGN_PASSWORD if you sign with a key.",
    )


def platforms(repository, digest, options):
    """Returns the digest of the image of each platform."""
    insecure = ["--tls-verify=false"] * options.plain_http
    manifest = run(
        ["skopeo", "inspect", "--raw", *insecure, f"docker://{repository}@{digest}"], timeout_s=600
    )[1]
    return [entry["digest"] for entry in json.loads(manifest).get("manifests", [])] or [digest]


def sign_published(repository, digest, options):
    """Signs an image or a chart by its digest, because a tag may have moved since the push."""
    subject = [*["--allow-http-registry"] * options.plain_http, f"{repository}@{digest}"]
    if repository.rpartition("/")[2] in image.PROGRAMS:
        for platform in platforms(repository, digest, options):
            with tempfile.TemporaryDirectory() as directory:
                bill = pathlib.Path(directory, f"image{BILL}")
                write_bill(f"registry:{repository}@{platform}", repository, bill, options)
                cosign("attest", options, "--type=spdxjson", f"--predicate={bill}", *subject)
    cosign("sign", options, "--recursive", *subject)


def sign_packages(checksums, options):
    """Adds a bill of materials for each package to the checksums, and signs the checksums."""
    lines = []
    for name, digest in checksums.items():
        if not name.endswith(BILL):
            bill = CHECKSUMS.with_name(name + BILL)
            write_bill(f"dir:{INVENTORY / name}", name, bill, options)
            lines += [
                f"{digest}  {name}\n",
                f"{hashlib.sha256(bill.read_bytes()).hexdigest()}  {bill.name}\n",
            ]
    CHECKSUMS.write_text("".join(lines))
    cosign("sign-blob", options, f"--bundle={CHECKSUMS}.sigstore.json", CHECKSUMS)


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--key", help="sign with this key of cosign, and use no transparency log")
    parser.add_argument("--plain-http", action="store_true", help="connect to the registry without TLS")
    options = parser.parse_args()
    published, checksums = read_checksums(push.PUBLISHED, "push"), read_checksums(CHECKSUMS, "package")
    for repository, digest in published.items():
        sign_published(repository, f"sha256:{digest}", options)
    sign_packages(checksums, options)
    print("The images, the charts and the packages are signed. SECURITY.md explains how to verify them.")


if __name__ == "__main__":
    try:
        main()
    except Failure as error:
        sys.exit(f"Cannot sign: {error}\nCheck that micromamba is installed, and the login to the registry.")
