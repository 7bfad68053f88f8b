#!/usr/bin/env python3
"""Unpacks Debian's libraries for another architecture into the cache directory, and prints their root.

  packaging/sysroot.py arm64

The packages come from this machine's apt sources. The script needs no privileges, and it changes neither
apt's nor dpkg's state. It downloads the packages again after this machine's own copy of one of them was
upgraded, so that a security update reaches the images of all architectures.
"""

import fcntl
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

DEPENDENCIES = pathlib.Path(__file__).resolve().parents[1] / "cmake/dependencies.txt"
CACHE = pathlib.Path(os.environ.get("DOHLE_CACHE") or pathlib.Path.home() / ".cache/dohle").resolve()
APT_SETTINGS = """
#clear APT::Architectures;
#clear APT::Update;
APT::Architecture "{architecture}";
APT::Install-Recommends "false";
Acquire::Languages "none";
Dir::Cache "{directory}";
Dir::State "{directory}";
Dir::State::status "{directory}/status";
"""


def output(*command, check=True):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=check).stdout


def location(architecture):
    """Returns the root directory for `architecture`, which may not exist yet."""
    return CACHE / f"sysroot-{architecture}"


def required_packages():
    """Returns the libraries of the build, Clang's C++ library, and the utilities of dohle-kafka."""
    compiler_dependencies = output("dpkg-query", "--show", "--showformat=${Depends}", "clang-19")
    libraries = re.findall(r"^build +(\S+-dev|libjs-\S+) ", DEPENDENCIES.read_text(), re.MULTILINE)
    utilities = re.findall(r"^image +(\S+) ", DEPENDENCIES.read_text(), re.MULTILINE)
    return ["libc6-dev", *re.findall(r"libstdc\+\+-\d+-dev", compiler_dependencies), *libraries, *utilities]


def download(packages, architecture, directory):
    """Downloads the packages with their dependencies, and returns the files."""
    directory.chmod(0o755)  # apt downloads as its own user.
    for name in ("lists/partial", "archives/partial"):
        (directory / name).mkdir(parents=True)
    (directory / "status").touch()
    settings = directory / "apt.conf"
    settings.write_text(APT_SETTINGS.format(architecture=architecture, directory=directory))
    output("apt-get", "-qq", "--config-file", settings, "update")
    output("apt-get", "-qq", "--config-file", settings, "install", "--download-only", *packages)
    return sorted(directory.glob("archives/*.deb"))


def unpack(deb, root):
    """Unpacks a package, and records it in a database that dpkg-query and dpkg-shlibdeps can read."""
    # The files get the current time, so that Ninja notices an upgrade.
    extract = 'dpkg-deb --fsys-tarfile "$0" | tar -xv --touch --keep-directory-symlink -C "$1"'
    names = output("bash", "-o", "pipefail", "-c", extract, deb, root).splitlines()
    paths = [root / re.sub(r"^\./lib/", "usr/lib/", name) for name in names if not name.endswith("/")]
    for path in paths:
        if path.is_symlink() and (target := path.readlink()).is_absolute():
            path.unlink()
            path.symlink_to(os.path.relpath(root / target.relative_to("/"), path.parent))

    database, control = root / "var/lib/dpkg", deb.with_suffix(".control")
    output("dpkg-deb", "--control", deb, control)
    record = (control / "control").read_text()
    with open(database / "status", "a") as status:
        status.write(f"Status: install ok installed\n{record}\n")
    package, _, architecture = deb.stem.split("_")
    name = f"{package}:{architecture}" if "\nMulti-Arch: same" in record else package
    (database / f"info/{name}.list").write_text("".join(f"{path}\n" for path in paths))
    for file in (control / "shlibs", control / "symbols"):
        if file.exists():
            shutil.copy(file, database / f"info/{name}.{file.name}")


def prepare(architecture):
    """Creates the sysroot unless it is up to date, and returns its directory."""
    root, packages = location(architecture), required_packages()
    versions = output("dpkg-query", "--show", *packages, check=False)
    stamp = root / "host-versions"
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(root.with_suffix(".lock"), "w") as lock, tempfile.TemporaryDirectory() as directory:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if stamp.exists() and stamp.read_text() == versions:
            return root
        print(f"Unpacking Debian's {architecture} libraries into {root}.", file=sys.stderr)
        debs = download(packages, architecture, pathlib.Path(directory))
        shutil.rmtree(root, ignore_errors=True)
        for name in ("usr/lib", "var/lib/dpkg/info"):
            (root / name).mkdir(parents=True)
        (root / "lib").symlink_to("usr/lib")
        (root / "var/lib/dpkg/info/format").write_text("1\n")
        for deb in debs:
            unpack(deb, root)
        stamp.write_text(versions)
    return root


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    try:
        print(prepare(sys.argv[1]))
    except subprocess.CalledProcessError as error:
        sys.exit(
            f"Cannot create the sysroot, because {error.cmd[0]} failed. "
            f"Check that this machine's apt sources offer packages for {sys.argv[1]}."
        )
