#!/usr/bin/env python3
"""Writes an OCI image of a program. It needs neither a container engine nor a network.

The image has one layer, which holds the stripped program, its shared libraries with their licences and
package records, and a few files in /etc. The operator's image also holds the time zone database, for
maintenance windows. Binaries for several architectures make a multi-platform image. The output is both an OCI
layout and a Docker archive, so `ctr images import`, `podman load` and `docker load` all accept it. The same
input always produces the same bytes.

The image dohle-kafka holds the broker too, and adds the programs and scripts that kafka_layout.py lists.
It takes `dohle` from the directory of the broker.

  packaging/image.py --program dohle-broker --binary build/bin/dohle-broker --output dohle-broker.tar
"""

import argparse
import dataclasses
import gzip
import hashlib
import io
import json
import pathlib
import re
import tarfile

import architectures
import kafka_layout

ROOT = pathlib.Path(__file__).resolve().parents[1]
USER = 65532  # Distroless images use this ID for their unprivileged user. The operator expects it.
EPOCH = "1970-01-01T00:00:00Z"
CONFIG = "application/vnd.oci.image.config.v1+json"
INDEX = "application/vnd.oci.image.index.v1+json"
LAYER = "application/vnd.oci.image.layer.v1.tar+gzip"
MANIFEST = "application/vnd.oci.image.manifest.v1+json"
CERTIFICATES = pathlib.Path("/etc/ssl/certs/ca-certificates.crt")
DEBIAN_VERSION = pathlib.Path("/etc/debian_version")
OS_RELEASE = pathlib.Path("/etc/os-release")
# The broker reads the files in this directory. broker/container/adapter.h describes them.
DESCRIPTION = "/usr/share/dohle-image"
TIME_ZONES = pathlib.Path("/usr/share/zoneinfo")


@dataclasses.dataclass(frozen=True)
class Program:
    """Holds the settings of one image.

    The Containerfile repeats them, and tests/install checks that both agree.
    """

    name: str
    max_bytes: int  # The limit applies to each platform.
    ports: tuple
    arguments: tuple = ()  # The default arguments of the program.
    data: str = "/"  # The working directory. Any directory other than / is also a volume.
    # Maps paths in the image to files in the repository.
    files: dict = dataclasses.field(default_factory=dict)
    time_zones: bool = False  # If true, the image contains the time zone database.
    user: int = USER
    replaces_kafka: bool = False  # If true, `arguments` is the whole command, and there is no entry point.

    @property
    def path(self):
        return "/dohle-broker" if self.replaces_kafka else f"/{self.name}"


PROGRAMS = {
    program.name: program
    for program in [
        Program(
            "dohle-broker",
            40 * 10**6,
            (9092, 9404),
            ("/etc/dohle/server.properties",),
            "/var/lib/dohle",
            {
                f"{top}/server.properties": "packaging/server.properties"
                for top in ("/etc/dohle", DESCRIPTION)
            },
        ),
        # This image declares no volume, which would hide a user's volume at a parent directory.
        Program(
            "dohle-kafka",
            60 * 10**6,
            (9092,),
            (kafka_layout.COMMAND,),
            files={f"{DESCRIPTION}/server.properties": "packaging/dohle-kafka/server.properties"},
            user=kafka_layout.USER,
            replaces_kafka=True,
        ),
        Program("dohle-operator", 60 * 10**6, (9404,), time_zones=True),
    ]
}


def version():
    return re.search(r"project\(dohle VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text()).group(1)


def legacy_provider(found):
    """Returns OpenSSL's module for the ciphers of old PKCS12 files, or None.

    `found` is a result of Architecture.libraries(). It lacks the module, which OpenSSL loads at run time.
    """
    modules = (
        file.parent / "ossl-modules/legacy.so"
        for file in found.values()
        if file.name.startswith("libcrypto.")
    )
    return next((module for module in modules if module.exists()), None)


def time_zones():
    """Maps the path of each zone in this machine's time zone database to its content."""
    # Names that begin with a lower-case letter are tables, other variants of the database, or the machine's
    # own zone.
    files = {
        str(path): path.read_bytes()
        for top in TIME_ZONES.glob("[A-Z]*")
        for path in [top, *top.rglob("*")]
        if path.is_file()
    }
    if not files:
        raise SystemExit(
            f"Cannot package the time zones, because {TIME_ZONES} is empty. Install the package tzdata."
        )
    return files


def inventory(records):
    """Returns the files from which scanners read the distribution and the packages, as in distroless images.

    `records` maps each package to dpkg's record of it. The result maps each path to its content.
    """
    files = dict.fromkeys(["/etc/os-release", "/usr/lib/os-release"], OS_RELEASE.read_bytes())
    if DEBIAN_VERSION.exists():
        files[str(DEBIAN_VERSION)] = DEBIAN_VERSION.read_bytes()
    for package, record in records.items():
        if record:
            files[f"/var/lib/dpkg/status.d/{package}"] = record.encode()
    return files


def root_file_system(program, binary):
    """Returns the files of the program's image in the form that make_tar() takes."""
    architecture = architectures.of(binary)
    name, login = (
        ("appuser", "/home/appuser:/bin/bash") if program.replaces_kafka else ("nonroot", "/:/sbin/nologin")
    )
    users = f"root:x:0:0:root:/:/sbin/nologin\n{name}:x:{program.user}:{program.user}:{name}:{login}\n"
    files = {
        "/etc/passwd": (0o644, 0, users.encode()),
        "/etc/group": (0o644, 0, f"root:x:0:\n{name}:x:{program.user}:\n".encode()),
        "/etc/nsswitch.conf": (0o644, 0, b"hosts: files dns\n"),
        "/usr/share/doc/dohle/LICENSE": (0o644, 0, (ROOT / "LICENSE").read_bytes()),
        program.path: (0o755, 0, architecture.stripped(binary)),
        "/tmp": (0o1777, 0, None),
    }
    if program.data != "/":
        # Every user may enter the directory, because Pods with other user ids mount their volumes below it.
        files[program.data] = (0o755, USER, None)
    for path, file in program.files.items():
        files[path] = (0o644, 0, (ROOT / file).read_bytes())
    found = architecture.libraries(binary)
    if program.replaces_kafka:
        files |= kafka_layout.files(binary)
        for path, file in kafka_layout.programs(binary).items():
            found |= {path: file, **architecture.libraries(file)}
    if provider := legacy_provider(found):
        found[f"/{provider.relative_to(architecture.root)}"] = provider
    for path, file in found.items():
        files[path] = (0o755, 0, architecture.stripped(file))
    programs = ["dohle-broker", "dohle"] if program.replaces_kafka else [program.name]
    packages = architecture.packages(found.values()) + architecture.compiled_in(programs)
    for package, notice in architecture.licenses(packages).items():
        files[f"/usr/share/doc/dohle/licenses/{package}"] = (0o644, 0, notice)
    records = {package: architecture.status(package) for package in packages}
    if CERTIFICATES.exists():
        files[str(CERTIFICATES)] = (0o644, 0, CERTIFICATES.read_bytes())
        records["ca-certificates"] = architectures.native().status("ca-certificates")
    if program.time_zones:
        files.update({path: (0o644, 0, content) for path, content in time_zones().items()})
        records["tzdata"] = architectures.native().status("tzdata")
    files.update({path: (0o644, 0, content) for path, content in inventory(records).items()})
    if f"{DESCRIPTION}/server.properties" in files:
        directories = sorted(path for path, entry in with_parents(files).items() if entry[2] is None)
        files[f"{DESCRIPTION}/directories"] = (0o644, 0, "\n".join(directories).encode())
    return files


def with_parents(files):
    parents = {str(parent) for path in files for parent in pathlib.PurePath(path).parents if parent.name}
    return {**dict.fromkeys(parents, (0o755, 0, None)), **files}


def add(tar, name, mode, owner, content):
    entry = tarfile.TarInfo(name)
    entry.mode, entry.uid, entry.gid, entry.mtime = mode, owner, owner, 0
    if content is None:
        entry.type = tarfile.DIRTYPE
        tar.addfile(entry)
    elif isinstance(content, pathlib.PurePath):
        entry.type, entry.linkname = tarfile.SYMTYPE, str(content)
        tar.addfile(entry)
    else:
        entry.size = len(content)
        tar.addfile(entry, io.BytesIO(content))


def make_tar(files):
    """Returns a tar archive of `files` and their parent directories.

    `files` maps each path to (mode, owner, content). The content is None for a directory, and a path for a
    link.
    """
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.PAX_FORMAT) as tar:
        for name, (mode, owner, content) in sorted(with_parents(files).items()):
            add(tar, name.lstrip("/"), mode, owner, content)
    return out.getvalue()


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def to_json(value):
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def settings(program):
    labels = {
        "org.opencontainers.image.title": program.name,
        "org.opencontainers.image.version": version(),
        "org.opencontainers.image.licenses": "Apache-2.0",
    }
    return {
        "User": f"{program.user}:{program.user}",
        "WorkingDir": program.data,
        "Env": [f"PATH={kafka_layout.PATH if program.replaces_kafka else '/'}"],
        "Labels": labels,
        "Entrypoint": [] if program.replaces_kafka else [program.path],
        "Cmd": list(program.arguments),
        "StopSignal": "SIGTERM",
        "ExposedPorts": {f"{port}/tcp": {} for port in program.ports},
        "Volumes": {} if program.data == "/" else {program.data: {}},
    }


def make_archive(reference, config, file_systems, gzip_level=6):
    """Returns the archive of the image NAME:TAG, whose containers have the settings `config`.

    `file_systems` maps each Architecture to its files. Docker's own format describes only the first one.
    """
    contents = {"oci-layout": to_json({"imageLayoutVersion": "1.0.0"})}

    def path(descriptor):
        return "blobs/" + descriptor["digest"].replace(":", "/")

    def store(media_type, data):
        descriptor = {"mediaType": media_type, "digest": digest(data), "size": len(data)}
        contents[path(descriptor)] = data
        return descriptor

    def document(media_type, **fields):
        return to_json({"schemaVersion": 2, "mediaType": media_type, **fields})

    manifests = []
    for architecture, files in file_systems.items():
        platform = {"architecture": architecture.name, "os": "linux"}
        tar = make_tar(files)
        layer = store(LAYER, gzip.compress(tar, compresslevel=gzip_level, mtime=0))
        configuration = store(
            CONFIG,
            to_json(
                {
                    **platform,
                    "created": EPOCH,
                    "config": config,
                    "rootfs": {"type": "layers", "diff_ids": [digest(tar)]},
                    "history": [{"created": EPOCH, "created_by": "packaging/image.py"}],
                }
            ),
        )
        manifest = store(MANIFEST, document(MANIFEST, config=configuration, layers=[layer]))
        manifests.append({**manifest, "platform": platform})
        docker = {"Config": path(configuration), "Layers": [path(layer)], "RepoTags": [reference]}
        contents.setdefault("manifest.json", to_json([docker]))
    top = manifests[0] if len(manifests) == 1 else store(INDEX, document(INDEX, manifests=manifests))
    tag = reference.rpartition(":")[2]
    names = {"io.containerd.image.name": reference, "org.opencontainers.image.ref.name": tag}
    contents["index.json"] = document(INDEX, manifests=[{**top, "annotations": names}])
    return make_tar({name: (0o644, 0, data) for name, data in contents.items()})


def build(program, binaries, name):
    """Returns the archive of an image with one platform for each binary. `name` has no tag."""
    file_systems = {architectures.of(binary): root_file_system(program, binary) for binary in binaries}
    return make_archive(f"{name}:{version()}", settings(program), file_systems)


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--program", choices=sorted(PROGRAMS), required=True)
    parser.add_argument(
        "--binary", nargs="+", required=True, help="the built program, once for each architecture"
    )
    parser.add_argument("--output", required=True, help="the tar file to write")
    parser.add_argument("--name", help="the name of the image (default: localhost/PROGRAM)")
    parser.add_argument(
        "--layer-only", action="store_true", help="write only the root file system, for the Containerfile"
    )
    options = parser.parse_args()
    program = PROGRAMS[options.program]
    output = pathlib.Path(options.output)
    output.parent.mkdir(parents=True, exist_ok=True)
    if options.layer_only:
        output.write_bytes(make_tar(root_file_system(program, options.binary[0])))
        return
    name = options.name or f"localhost/{program.name}"
    archive = build(program, options.binary, name)
    limit = program.max_bytes * len(options.binary)
    if len(archive) > limit:
        raise SystemExit(
            f"The image of {program.name} has {len(archive)} bytes, which exceeds its limit of "
            f"{limit}. Check for new shared libraries, or raise the limit in packaging/image.py."
        )
    output.write_bytes(archive)
    print(f"{output}: {name}:{version()}, {len(archive) / 1e6:.1f} MB")


if __name__ == "__main__":
    main()
