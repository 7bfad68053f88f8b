"""Lists what the image dohle-kafka adds to the broker, so that it can replace Apache Kafka's images."""

import pathlib

import architectures
import sysroot

SOURCES = pathlib.Path(__file__).resolve().parent / "dohle-kafka"
USER = 1000  # The volumes of apache/kafka and confluentinc/cp-kafka belong to this user.
COMMAND = "/etc/kafka/docker/run"
PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/bin:/opt/kafka/bin"
CONFIG_FILES = [
    "/opt/kafka/config/server.properties",
    "/opt/kafka/config/kraft/server.properties",
    "/opt/bitnami/kafka/config/server.properties",
    "/etc/kafka/docker/server.properties",
    "/etc/kafka/kafka.properties",
    "/etc/kafka/server.properties",
]
# Maps each utility to its name in Debian. The nc of Debian's BusyBox lacks the option -z, and its timeout
# would run that nc instead of the one in the PATH.
UTILITIES = {"bash": "bash", "busybox": "busybox", "nc": "nc.openbsd", "timeout": "timeout"}
# A new named volume inherits the permissions of its directory in the image. Every user may write to these,
# because containers also run as Bitnami's user or as the owner of a directory of the host.
DATA_DIRECTORIES = [
    "/bitnami/kafka",
    "/bitnami/kafka/data",
    "/data",
    "/kafka",
    "/opt/kafka/data",
    "/opt/kafka/logs",
    "/tmp/kafka-logs",
    "/tmp/kraft-broker-logs",
    "/tmp/kraft-combined-logs",
    "/tmp/kraft-controller-logs",
    "/var/lib/dohle",
    "/var/lib/kafka",
    "/var/lib/kafka/data",
    "/var/log/kafka",
]
USER_DIRECTORIES = ["/etc/kafka/secrets", "/home/appuser", "/mnt/shared/config", "/opt/kafka"]
STEPS = {
    "run": "run",
    "launch": "launch",
    **dict.fromkeys(["bash-config", "configure", "configureDefaults", "ensure"], "empty-step"),
}
# Maps paths in the image to files in SOURCES.
SCRIPTS = {
    **{f"/etc/{top}/docker/{step}": file for top in ("kafka", "confluent") for step, file in STEPS.items()},
    "/__cacert_entrypoint.sh": "entrypoint",
    "/opt/bitnami/scripts/kafka/entrypoint.sh": "entrypoint",
    "/opt/bitnami/scripts/kafka/setup.sh": "empty-step",
    "/opt/bitnami/scripts/kafka/run.sh": "launch",
}
SERVER_COMMANDS = ["kafka-server-start", "kafka-storage", "zookeeper-server-start"]


def programs(broker):
    """Maps the path of each further program in the image to its file, for the architecture of `broker`."""
    root = architectures.of(broker).root
    found = {"/usr/bin/dohle": pathlib.Path(broker).with_name("dohle")}
    for name, file in UTILITIES.items():
        merged = root / "usr/bin" / file
        found[f"/usr/bin/{name}"] = merged if merged.exists() else root / "bin" / file
    for file in found.values():
        if not file.exists():
            raise SystemExit(f"Cannot package dohle-kafka, because {file} is missing. Run `make image`.")
    return found


def files(broker):
    """Returns the scripts, links and directories in the form that image.make_tar() takes."""

    def names(program, option):
        return sysroot.output(*architectures.of(broker).emulator, programs(broker)[program], option).split()

    def link(target):
        return (0o777, 0, pathlib.PurePath(target))

    result = {f"/usr/bin/{name}": link("busybox") for name in names("/usr/bin/busybox", "--list")}
    result |= {"/bin": link("usr/bin"), "/usr/bin/sh": link("bash"), "/usr/sbin": (0o755, 0, None)}
    result["/usr/bin/dohle-broker"] = link("/dohle-broker")
    result["/usr/bin/cub"] = (0o755, 0, (SOURCES / "cub").read_bytes())
    commands = {
        name.removesuffix(".sh"): link("/usr/bin/dohle")
        for name in names("/usr/bin/dohle", "--list-kafka-scripts")
    }
    commands |= {name: (0o755, 0, (SOURCES / name).read_bytes()) for name in SERVER_COMMANDS}
    for name, entry in commands.items():
        for path in (f"/opt/kafka/bin/{name}.sh", f"/opt/bitnami/kafka/bin/{name}.sh", f"/usr/bin/{name}"):
            result[path] = entry
    # Testcontainers and users' start scripts edit these files with `sed -i`, which writes to the directory.
    edited = {path: (0o755, USER, (SOURCES / file).read_bytes()) for path, file in SCRIPTS.items()}
    edited |= dict.fromkeys(CONFIG_FILES, (0o644, USER, (SOURCES / "server.properties").read_bytes()))
    parents = {path.rpartition("/")[0] for path in edited} - {""}
    result |= dict.fromkeys([*parents, *USER_DIRECTORIES], (0o755, USER, None))
    return result | edited | dict.fromkeys(DATA_DIRECTORIES, (0o1777, USER, None))
