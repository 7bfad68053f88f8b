#!/usr/bin/env python3
"""Writes an OCI image of a program. It needs neither a container engine nor a network.

The image has one layer, which holds the stripped program, its shared libraries with their licences, and a few files
in /etc. The operator's image also holds the time zone database, for maintenance windows. The output is both an OCI
layout and a Docker archive, so `ctr images import`, `podman load` and `docker load` all accept it. The same input always
produces the same bytes.

  packaging/image.py --program dohle-broker --binary build/bin/dohle-broker --output build/image/dohle-broker.tar
"""

import argparse
import dataclasses
import gzip
import hashlib
import io
import json
import pathlib
import platform
import re
import shutil
import subprocess
import tarfile
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[1]
USER = 65532  # Distroless images use this ID for their unprivileged user. The operator expects it.
EPOCH = "1970-01-01T00:00:00Z"
CERTIFICATES = pathlib.Path("/etc/ssl/certs/ca-certificates.crt")
TIME_ZONES = pathlib.Path("/usr/share/zoneinfo")


@dataclasses.dataclass(frozen=True)
class Program:
    """Holds the settings of one image.

    The Containerfile repeats them, and tests/install checks that both agree.
    """
    name: str
    max_bytes: int
    ports: tuple
    arguments: tuple = ()  # The default arguments of the program.
    data: str = "/"  # The working directory. Any directory other than / is also a volume.
    files: dict = dataclasses.field(default_factory=dict)  # Maps paths in the image to files in the repository.
    time_zones: bool = False  # If true, the image contains the time zone database.

    @property
    def path(self):
        return f"/{self.name}"


PROGRAMS = {program.name: program for program in [
    Program("dohle-broker", 40 * 10**6, (9092, 9404), ("/etc/dohle/server.properties",), "/var/lib/dohle",
            {"/etc/dohle/server.properties": "packaging/server.properties"}),
    Program("dohle-operator", 60 * 10**6, (9404,), time_zones=True),
]}

PASSWD = f"root:x:0:0:root:/:/sbin/nologin\nnonroot:x:{USER}:{USER}:nonroot:/:/sbin/nologin\n"
GROUP = f"root:x:0:\nnonroot:x:{USER}:\n"


def version():
    return re.search(r"project\(dohle VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text()).group(1)


def architecture():
    return {"x86_64": "amd64", "aarch64": "arm64"}.get(platform.machine(), platform.machine())


def libraries(binary):
    """Maps the path of the dynamic loader and of each shared library that `binary` loads to the file behind it."""
    found = {}
    for line in subprocess.run(["ldd", binary], check=True, capture_output=True, text=True).stdout.splitlines():
        if "not found" in line:
            raise SystemExit(f"Cannot package {binary}, because a shared library is missing: {line.strip()}")
        match = re.search(r"(?:=> )?(/\S+) \(0x", line)
        if match:
            found[match.group(1)] = pathlib.Path(match.group(1)).resolve()
    return found


def legacy_provider(found):
    """Returns OpenSSL's module for the ciphers of old PKCS12 files, or None. `found` is a result of libraries().

    OpenSSL loads the module at run time, so ldd does not list it.
    """
    modules = (file.parent / "ossl-modules/legacy.so" for file in found.values() if file.name.startswith("libcrypto."))
    return next((module for module in modules if module.exists()), None)


def library_license(library):
    """Returns the copyright file of the Debian package that provides `library`, or None if no package provides it."""
    if not shutil.which("dpkg-query"):
        return None
    # dpkg may have recorded the path with or without /usr.
    pattern = f"*/{library.parent.name}/{library.name}"
    search = subprocess.run(["dpkg-query", "--search", pattern], capture_output=True, text=True, check=False)
    path = pathlib.Path("/usr/share/doc", search.stdout.partition(":")[0], "copyright")
    return path if path.exists() else None


def stripped(path):
    """Returns the content of a program or library without its symbols and debug information."""
    with tempfile.TemporaryDirectory() as directory:
        out = pathlib.Path(directory, "stripped")
        subprocess.run(["strip", "--strip-unneeded", "--remove-section=.comment", "-o", out, path], check=True)
        return out.read_bytes()


def time_zones():
    """Maps the path of each zone in this machine's time zone database to its content."""
    # Names that begin with a lower-case letter are tables, other variants of the database, or the machine's own zone.
    files = {str(path): path.read_bytes() for top in TIME_ZONES.glob("[A-Z]*") for path in [top, *top.rglob("*")] if path.is_file()}
    if not files:
        raise SystemExit(f"Cannot package the time zones, because {TIME_ZONES} is empty. Install the package tzdata.")
    return files


def root_file_system(program, binary):
    """Maps each path in the image to (mode, owner, content). The content of a directory is None."""
    files = {
        "/etc/passwd": (0o644, 0, PASSWD.encode()),
        "/etc/group": (0o644, 0, GROUP.encode()),
        "/etc/nsswitch.conf": (0o644, 0, b"hosts: files dns\n"),
        "/usr/share/doc/dohle/LICENSE": (0o644, 0, (ROOT / "LICENSE").read_bytes()),
        program.path: (0o755, 0, stripped(binary)),
        "/tmp": (0o1777, 0, None),
    }
    if program.data != "/":
        # Every user may enter the directory, because Pods with other user ids mount their volumes below it.
        files[program.data] = (0o755, USER, None)
    for path, file in program.files.items():
        files[path] = (0o644, 0, (ROOT / file).read_bytes())
    found = libraries(binary)
    for path, file in found.items():
        files[path] = (0o755, 0, stripped(file))
        if notice := library_license(file):
            files[f"/usr/share/doc/dohle/licenses/{notice.parent.name}"] = (0o644, 0, notice.read_bytes())
    if provider := legacy_provider(found):
        files[str(provider)] = (0o755, 0, stripped(provider))
    if CERTIFICATES.exists():
        files[str(CERTIFICATES)] = (0o644, 0, CERTIFICATES.read_bytes())
    if program.time_zones:
        files.update({path: (0o644, 0, content) for path, content in time_zones().items()})
    for path in list(files):
        for parent in pathlib.PurePosixPath(path).parents:
            files.setdefault(str(parent), (0o755, 0, None))
    del files["/"]
    return files


def add(tar, name, mode, owner, content):
    entry = tarfile.TarInfo(name)
    entry.mode, entry.uid, entry.gid, entry.mtime = mode, owner, owner, 0
    if content is None:
        entry.type = tarfile.DIRTYPE
        tar.addfile(entry)
    else:
        entry.size = len(content)
        tar.addfile(entry, io.BytesIO(content))


def make_tar(files):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for name, (mode, owner, content) in sorted(files.items()):
            add(tar, name.lstrip("/"), mode, owner, content)
    return out.getvalue()


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def to_json(value):
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def configuration(program, layer):
    labels = {"org.opencontainers.image.title": program.name, "org.opencontainers.image.version": version(),
              "org.opencontainers.image.licenses": "Apache-2.0"}
    return {
        "created": EPOCH, "architecture": architecture(), "os": "linux",
        "config": {
            "User": f"{USER}:{USER}", "WorkingDir": program.data, "Env": ["PATH=/"], "Labels": labels,
            "Entrypoint": [program.path], "Cmd": list(program.arguments), "StopSignal": "SIGTERM",
            "ExposedPorts": {f"{port}/tcp": {} for port in program.ports},
            "Volumes": {} if program.data == "/" else {program.data: {}},
        },
        "rootfs": {"type": "layers", "diff_ids": [digest(layer)]},
        "history": [{"created": EPOCH, "created_by": "packaging/image.py"}],
    }


def build(program, binary, name):
    """Returns the image archive as bytes. `name` is the name of the image without a tag."""
    layer = make_tar(root_file_system(program, binary))
    packed = gzip.compress(layer, compresslevel=6, mtime=0)
    config = to_json(configuration(program, layer))
    manifest = to_json({
        "schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
        "config": {"mediaType": "application/vnd.oci.image.config.v1+json", "digest": digest(config),
                   "size": len(config)},
        "layers": [{"mediaType": "application/vnd.oci.image.layer.v1.tar+gzip", "digest": digest(packed),
                    "size": len(packed)}],
    })
    reference = f"{name}:{version()}"
    index = to_json({
        "schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json",
        "manifests": [{
            "mediaType": "application/vnd.oci.image.manifest.v1+json", "digest": digest(manifest),
            "size": len(manifest),
            "annotations": {"io.containerd.image.name": reference, "org.opencontainers.image.ref.name": version()},
        }],
    })
    blob = {data: "blobs/" + digest(data).replace(":", "/") for data in (packed, config, manifest)}
    files = {path: (0o644, 0, data) for data, path in blob.items()}
    files["blobs"] = files["blobs/sha256"] = (0o755, 0, None)
    files["oci-layout"] = (0o644, 0, to_json({"imageLayoutVersion": "1.0.0"}))
    files["index.json"] = (0o644, 0, index)
    files["manifest.json"] = (0o644, 0, to_json(
        [{"Config": blob[config], "Layers": [blob[packed]], "RepoTags": [reference]}]))
    return make_tar(files)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", choices=sorted(PROGRAMS), required=True)
    parser.add_argument("--binary", required=True, help="the path of the built program")
    parser.add_argument("--output", required=True, help="the tar file to write")
    parser.add_argument("--name", help="the name of the image (default: localhost/PROGRAM)")
    parser.add_argument("--layer-only", action="store_true", help="write only the root file system, for the Containerfile")
    options = parser.parse_args()
    program = PROGRAMS[options.program]
    output = pathlib.Path(options.output)
    output.parent.mkdir(parents=True, exist_ok=True)
    if options.layer_only:
        output.write_bytes(make_tar(root_file_system(program, options.binary)))
        return
    name = options.name or f"localhost/{program.name}"
    archive = build(program, options.binary, name)
    if len(archive) > program.max_bytes:
        raise SystemExit(f"The image of {program.name} has {len(archive)} bytes, which exceeds its limit of "
                         f"{program.max_bytes}. Check for new shared libraries, or raise the limit in packaging/image.py.")
    output.write_bytes(archive)
    print(f"{output}: {name}:{version()}, {len(archive) / 1e6:.1f} MB")


if __name__ == "__main__":
    main()
