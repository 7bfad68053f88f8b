#!/usr/bin/env python3
"""Writes a Debian package and a relocatable archive of the programs that are already built.

Both contain the same files. debhelper turns them into the Debian package, which depends on the shared
libraries of the distribution that it is built on. The archive includes those libraries instead, except for
the C library. The directory `inventory` beside the output directory records which libraries each package
contains, for the bills of materials that sign.py writes.

The variables DEBFULLNAME and DEBEMAIL name the maintainer of the Debian package. Without them, it has no
address.
"""

import argparse
import datetime
import email.utils
import hashlib
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True
import architectures  # noqa: E402
import help_text  # noqa: E402
import image  # noqa: E402

ROOT = image.ROOT
PACKAGING = ROOT / "packaging"
PROGRAMS = ["dohle-broker", "dohle-operator", "dohle"]
KUBECTL_LINKS = ["kubectl-dohle", "kubectl_complete-dohle"]
AUTHORS = "The Dohle authors"
MAN_PAGE_FILES = {
    "dohle-broker": {
        "/etc/dohle/server.properties": "The systemd unit dohle-broker.service reads this configuration.",
        "/var/lib/dohle": (
            "The service keeps its data in this directory. Removing the package does not delete it."
        ),
    }
}
# The archive takes glibc from the user's system, because glibc must match the system's dynamic loader.
GLIBC = re.compile(r"(ld-linux.*|lib(c|m|dl|rt|pthread|resolv))\.so")


def run(*command, **options):
    """Runs a command and returns its standard output. If the command fails, exits with all of its output."""
    result = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    if result.returncode != 0:
        raise SystemExit(
            f"{result.stdout}{result.stderr}{command[0]} failed with exit code {result.returncode}."
        )
    return result.stdout


def write(path, content, mode=0o644):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    path.chmod(mode)


def source_date():
    """Returns the timestamp for all packaged files, so that packaging the same programs twice gives the same
    bytes.
    """
    seconds = os.environ.get("SOURCE_DATE_EPOCH")
    if not seconds and (ROOT / ".git").exists():
        seconds = run("git", "-C", ROOT, "log", "-1", "--format=%ct")
    return datetime.datetime.fromtimestamp(
        int(seconds or (ROOT / "CHANGELOG.md").stat().st_mtime), datetime.timezone.utc
    )


def stage(binaries, architecture, tree, date):
    """Writes the files that both packages contain to `tree`."""
    for program in PROGRAMS:
        write(tree / "bin" / program, architecture.stripped(binaries / program), 0o755)
        text = (help_text.ToolHelp if program == "dohle" else help_text.Help)(binaries / program)
        related = [other for other in PROGRAMS if other != program]
        write(
            tree / f"share/man/man1/{program}.1",
            help_text.man_page(text, image.version(), date.date(), MAN_PAGE_FILES.get(program), related),
        )
        for shell, path in {
            "bash": f"share/bash-completion/completions/{program}",
            "zsh": f"share/zsh/site-functions/_{program}",
            "fish": f"share/fish/vendor_completions.d/{program}.fish",
        }.items():
            if program == "dohle":
                write(tree / path, help_text.output(binaries / program, "completion", shell))
            else:
                write(tree / path, help_text.completion(text, shell))
    for link in KUBECTL_LINKS:
        (tree / "bin" / link).symlink_to("dohle")
        write(tree / f"share/man/man1/{link}.1", ".so man1/dohle.1\n")
    for path, source in {
        "etc/dohle/server.properties": "packaging/systemd/server.properties",
        "lib/systemd/system/dohle-broker.service": "packaging/systemd/dohle-broker.service",
        "lib/sysusers.d/dohle.conf": "packaging/systemd/dohle.sysusers",
        "share/doc/dohle/CHANGELOG.md": "CHANGELOG.md",
        "share/doc/dohle/installation.md": "docs/installation.md",
        "share/doc/dohle/examples/quickstart.yaml": "manifests/samples/quickstart.yaml",
    }.items():
        write(tree / path, (ROOT / source).read_bytes())


def build_deb(architecture, tree, date):
    """Builds the Debian package from the staged files.

    Returns its path, and the names of the Debian packages whose code it contains.
    """
    debian = tree / "debian"
    shutil.copytree(PACKAGING / "debian", debian)
    # debhelper chooses the directories for these files, which differ between distributions.
    shutil.copy(tree / "lib/systemd/system/dohle-broker.service", debian / "dohle.dohle-broker.service")
    shutil.copy(tree / "lib/sysusers.d/dohle.conf", debian / "dohle.sysusers")
    system = platform.freedesktop_os_release()
    version = f"{image.version()}+{system['ID']}{system.get('VERSION_ID', '')}"
    maintainer = f"{os.environ.get('DEBFULLNAME') or AUTHORS} <{os.environ.get('DEBEMAIL', '')}>"
    # The syntax of the changelog requires the brackets even if there is no address.
    write(
        debian / "control", (debian / "control").read_text().replace(AUTHORS, maintainer.removesuffix(" <>"))
    )
    write(
        debian / "changelog",
        f"dohle ({version}) {system.get('VERSION_CODENAME', 'unstable')}; urgency=medium\n\n"
        f"  * Release {image.version()}. See /usr/share/doc/dohle/CHANGELOG.md.gz.\n\n"
        f" -- {maintainer}  {email.utils.format_datetime(date)}\n",
    )
    run(
        "dpkg-buildpackage",
        "--build=binary",
        "--no-sign",
        "--no-pre-clean",
        f"--host-arch={architecture.name}",
        cwd=tree,
        env={**os.environ, "SYSROOT": str(architecture.root) if architecture.foreign else ""},
    )
    return next(tree.parent.glob(f"*_{architecture.name}.deb")), architecture.compiled_in(PROGRAMS)


def build_archive(architecture, tree, date):
    """Adds the shared libraries to the staged files, and packs them. Returns the same as build_deb()."""
    libraries = {}
    for program in PROGRAMS:
        binary = tree / "bin" / program
        libraries.update(
            {os.path.basename(path): file for path, file in architecture.libraries(binary).items()}
        )
        # Unlike DT_RUNPATH, DT_RPATH also applies to the libraries that other libraries load.
        run("patchelf", "--force-rpath", "--set-rpath", "$ORIGIN/../lib/dohle", binary)
    bundled = {name: file for name, file in libraries.items() if not GLIBC.match(name)}
    for name, file in bundled.items():
        write(tree / "lib/dohle" / name, file.read_bytes())
    packages = architecture.packages(bundled.values()) + architecture.compiled_in(PROGRAMS)
    for package, notice in architecture.licenses(packages).items():
        write(tree / "share/doc/dohle/licenses" / package, notice)
    if provider := image.legacy_provider(libraries):
        write(tree / "lib/dohle/ossl-modules" / provider.name, provider.read_bytes())
    write(tree / "share/doc/dohle/LICENSE", (ROOT / "LICENSE").read_bytes())
    archive = tree.parent / f"{tree.name}.tar.gz"
    run(
        "tar",
        "--create",
        "--gzip",
        "--sort=name",
        "--owner=0",
        "--group=0",
        "--numeric-owner",
        f"--mtime=@{date.timestamp():.0f}",
        "--file",
        archive,
        "--directory",
        tree.parent,
        tree.name,
    )
    return archive, packages


def write_inventory(directory, architecture, packages):
    shutil.rmtree(directory, ignore_errors=True)
    for path, content in image.inventory({name: architecture.status(name) for name in packages}).items():
        write(directory / path.lstrip("/"), content)


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--binaries",
        type=pathlib.Path,
        nargs="+",
        required=True,
        help="the directory of the programs, once for each architecture",
    )
    parser.add_argument(
        "--output", type=pathlib.Path, default=ROOT / "build/package", help="the directory for the packages"
    )
    options = parser.parse_args()
    os.umask(0o022)
    date = source_date()
    with tempfile.TemporaryDirectory() as directory:
        results = []
        for binaries in options.binaries:
            architecture = architectures.of(binaries / PROGRAMS[0])
            tree = pathlib.Path(directory, f"dohle-{image.version()}-linux-{architecture.name}")
            stage(binaries, architecture, tree, date)
            copy = shutil.copytree(tree, tree.with_name(f"deb-{architecture.name}"), symlinks=True)
            for result, packages in (
                build_deb(architecture, copy, date),
                build_archive(architecture, tree, date),
            ):
                write_inventory(options.output.parent / "inventory" / result.name, architecture, packages)
                results.append(result)
        for outdated in [*options.output.glob("dohle[-_][0-9]*"), *options.output.glob("SHA256SUMS.*")]:
            outdated.unlink()
        checksums = ""
        for result in results:
            content = result.read_bytes()
            write(options.output / result.name, content)
            checksums += f"{hashlib.sha256(content).hexdigest()}  {result.name}\n"
            print(f"{os.path.relpath(options.output / result.name)}: {len(content) / 1e6:.1f} MB")
        write(options.output / "SHA256SUMS", checksums)


if __name__ == "__main__":
    main()
