"""Runs a real Kubernetes cluster on one machine. See README.md.

The lab has its own network, mount and PID namespaces. Its ports, addresses, packet filters and mounts
therefore do not affect the machine, and killing one process stops all of it. Only its state directory and its
control groups are visible outside.
"""

import contextlib
import fcntl
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile

from harness import packages
from harness.process import Failure, die_with_parent, run
from harness.scenario import eventually

sys.path.append(str(packages.ROOT / "packaging"))
import architectures
import image

HERE = pathlib.Path(__file__).resolve().parent
RUN = "/run/kubelab"  # This path is inside the lab's mount namespace.

# The kubelet changes these kernel settings, which are not namespaced. The lab mounts files over them. The
# files already hold the values that the kubelet wants, because one kubelet would fail to read a file that
# another is rewriting.
_SETTINGS = [
    "vm/overcommit_memory=1",
    "vm/panic_on_oom=0",
    "kernel/panic=10",
    "kernel/panic_on_oops=1",
    "kernel/keys/root_maxkeys=1000000",
    "kernel/keys/root_maxbytes=25000000",
]

_NAMESPACE_SCRIPT = r"""
set -e
pause=$1; state=$2; shift 2
mount --make-rprivate /
mount -t proc proc /proc
for assignment in "$@"; do
  setting=${assignment%=*}
  echo "${assignment#*=}" >"$state/settings/${setting//\//.}"
  mount --bind "$state/settings/${setting//\//.}" "/proc/sys/$setting"
done
for directory in /run /var/log; do mount -t tmpfs tmpfs "$directory"; done
for directory in /var/lib/cni /var/lib/kubelet; do
  mkdir -p "$directory" && mount -t tmpfs tmpfs "$directory"
done
mount --make-rshared /
# Each node mounts its own directories here. See start_on_node in up.sh.
for directory in /var/lib/kubelet /var/log; do mount --make-private "$directory"; done
exec "$pause"
"""


def programs(version=None):
    """Returns the directory that holds the Kubernetes programs, helm, pause and the base images.

    `version` is a release of Kubernetes, such as "1.29.4", that replaces the one in packages.txt. The first
    call for a version installs it, and so does the first call after a change to packages.txt or images/.
    """
    pins = (HERE / "packages.txt").read_text()
    if version:
        pins = re.sub(r"(?m)^(kubernetes-(?:server|client))=.*", rf"\1={version}", pins)
    key = pins + "".join(source.read_text() for source in sorted((HERE / "images").glob("*.*")))
    return packages.made_once("kubelab", key, lambda directory: _install(directory, pins)) / "conda/bin"


def _install(directory, pins):
    if not shutil.which("micromamba"):
        raise Failure(
            "Cannot install Kubernetes and Helm, because micromamba is missing: download that single "
            "program as the chapter "
            '"Micromamba Installation" of the Mamba documentation describes, and put it on the PATH.'
        )
    print("Installing Kubernetes and Helm from conda-forge.", file=sys.stderr, flush=True)
    (directory / "packages.txt").write_text(pins)
    # The package cache is temporary, so that deleting Dohle's cache directory frees all the space.
    with tempfile.TemporaryDirectory(dir=directory) as cache:
        run(
            [
                "micromamba",
                "create",
                "--yes",
                "--quiet",
                "--root-prefix",
                cache,
                "--prefix",
                directory / "conda",
                "--override-channels",
                "--channel",
                "conda-forge",
                "--file",
                directory / "packages.txt",
            ],
            timeout_s=1800,
            env={**os.environ, "CONDA_PKGS_DIRS": f"{cache}/pkgs", "MAMBA_REGISTER_ENVS": "false"},
        )
    _make_base_images(directory / "conda/bin")


def _make_base_images(directory):
    run(["musl-gcc", "-static", "-Os", "-s", "-o", directory / "pause", HERE / "images/pause.c"])
    write_image(
        directory / "pause.tar", "localhost/kubelab/pause:1", {"/pause": directory / "pause"}, "/pause"
    )
    write_image(directory / "busybox.tar", "localhost/kubelab/busybox:1", {})


def write_image(tar, reference, executables, command="/bin/sh", user=None):
    """Writes an image with BusyBox and `executables`, which maps paths in the image to local files."""
    busybox = packages.command("busybox", "busybox-static")
    files = {
        "/etc/passwd": (
            0o644,
            0,
            b"root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/:/bin/false\n",
        ),
        "/etc/group": (0o644, 0, b"root:x:0:\nnogroup:x:65534:\n"),
        "/tmp": (0o1777, 0, None),
        **dict.fromkeys(["/dev", "/proc", "/root", "/sys", "/var"], (0o755, 0, None)),
    }
    for name in run([busybox, "--list"])[1].split():
        files[f"/bin/{name}"] = (0o777, 0, pathlib.PurePath("/bin/busybox"))
    for path, file in {"/bin/busybox": busybox, **executables}.items():
        files[path] = (0o755, 0, pathlib.Path(file).read_bytes())
    settings = {"Env": ["PATH=/usr/bin:/bin"], "WorkingDir": "/", "Cmd": [command]}
    if user is not None:
        settings["User"] = str(user)
    # The archive never leaves the machine, and every node would have to decompress it.
    tar.write_bytes(image.make_archive(reference, settings, {architectures.native(): files}, gzip_level=0))


def image_with(program, reference):
    """Returns the cached archive of an image with BusyBox and a program of this machine in /usr/bin."""
    files = {f"/usr/bin/{os.path.basename(program)}": program, **architectures.native().libraries(program)}
    key = reference + "".join(f"{file} {os.stat(file).st_mtime}" for file in files.values())

    def make(directory):
        write_image(directory / "image.tar", reference, files)

    return packages.made_once("kubelab-image", key, make) / "image.tar"


class Lab:
    """Controls one named cluster.

    Labs with different names can run at the same time. Errors raise Failure. Unless the lab is `lasting`, the
    kernel ends its processes when the thread that has started it ends.
    """

    def __init__(self, name="default", lasting=True):
        self.name, self._lasting = name, lasting
        self.state = packages.CACHE / "kubelab" / name
        self.kubeconfig = self.state / "conf/admin.kubeconfig"
        self.control_group = f"kubelab-{name}"

    @property
    def nodes(self):
        return [d.name for d in sorted((self.state / "data").glob("n[1-9]"))]

    @property
    def programs(self):
        """Returns the directory of the programs with which the lab was started."""
        return (self.state / "bin").resolve()

    def up(self, nodes=1, mode="all", images=(), version=None):
        """Starts a new cluster and imports `images` on every node.

        Stops a running lab of the same name first. `version` is the argument of programs().
        """
        if os.geteuid() != 0:
            raise Failure("running Kubernetes with kubelets requires root")
        binaries = programs(version)
        self.down()
        for part in ("images", "logs", "settings"):
            (self.state / part).mkdir(parents=True)
        self.state.chmod(0o700)  # The directory holds private keys.
        (self.state / "bin").symlink_to(binaries)
        for i, archive in enumerate(images):
            _link_or_copy(archive, self.state / f"images/{i}.tar")
        self._enter_namespaces(binaries)
        environment = {
            **os.environ,
            "BIN": str(binaries),
            "STATE": str(self.state),
            "RUN": RUN,
            "NODES": str(nodes),
            "CGROUP": self.control_group,
            "PYTHON": sys.executable,
        }
        done = subprocess.run(
            self._inside("mnp") + [str(HERE / "up.sh"), mode],
            env=environment,
            stdin=subprocess.DEVNULL,
            check=False,
        )
        if done.returncode != 0:
            raise Failure(f"the lab did not come up; logs are in {self.state}/logs")

    def _enter_namespaces(self, binaries):
        with open(self.state / "logs/namespaces.log", "w") as log:
            holder = subprocess.Popen(
                [
                    "unshare",
                    "--net",
                    "--mount",
                    "--pid",
                    "--fork",
                    "--kill-child",
                    "bash",
                    "-c",
                    _NAMESPACE_SCRIPT,
                    "kubelab",
                    binaries / "pause",
                    self.state,
                    *_SETTINGS,
                ],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                preexec_fn=None if self._lasting else die_with_parent,
            )

        def first_process():
            if holder.poll() is not None:
                return "none"
            children = pathlib.Path(f"/proc/{holder.pid}/task/{holder.pid}/children").read_text().split()
            return children and _is(children[0], str(binaries / "pause")) and children[0]

        pid = eventually(first_process, "the lab's namespaces are created", timeout_s=120, interval_s=0.01)
        if pid == "none":
            raise Failure(f"no namespaces for the lab: {(self.state / 'logs/namespaces.log').read_text()}")
        (self.state / "pid").write_text(pid)

    def is_up(self):
        return self._pid() is not None

    def _pid(self):
        try:
            pid = (self.state / "pid").read_text()
        except FileNotFoundError:
            return None
        return pid if _is(pid, "/pause") else None

    def first_pid(self):
        """Returns the pid of the lab's init process, as seen from outside.

        Raises Failure if the lab is down.
        """
        pid = self._pid()
        if pid is None:
            raise Failure(f"the lab {self.name!r} is not up")
        return pid

    def _inside(self, namespaces):
        return ["nsenter", "-t", self.first_pid(), *[f"-{n}" for n in namespaces]]

    def argv(self, *command):
        """Returns a command line that runs `command` in the lab's network namespace, with KUBECONFIG set.

        The command sees the machine's file system, not the lab's mounts.
        """
        return [
            *self._inside("n"),
            "env",
            f"KUBECONFIG={self.kubeconfig}",
            f"PATH={self.programs}:{os.environ['PATH']}",
            *[str(c) for c in command],
        ]

    def run(self, *command, **options):
        """Runs a command in the lab's network and returns (exit code, stdout, stderr).

        See harness.process.run.
        """
        return run(self.argv(*command), **options)

    def shell(self, script, **options):
        """Runs a script in all of the lab's namespaces, after sourcing component.sh, and returns
        its output.
        """
        prefix = f"set -euo pipefail; STATE={self.state} RUN={RUN}; . {HERE}/component.sh; "
        return run([*self._inside("mnp"), "bash", "-c", prefix + script], **options)[1]

    def restart(self, component, signal_name="TERM"):
        """Restarts a component, such as etcd, kube-apiserver or kubelet-n1, with the same command line."""
        self.shell(f"stop {component} {signal_name}; restart {component}")

    def cut_off(self, node):
        """Kills the node's kubelet and drops all packets to and from its Pods. The Pods keep running."""
        self.shell(f"stop kubelet-{node} KILL; " + self._packets("-I", node))

    def stop_pods(self, node):
        """Kills all containers of a node that is cut off."""
        for task in self.ctr(node, "tasks", "list", "--quiet").split():
            self.ctr(node, "tasks", "kill", "--all", "-s", "SIGKILL", task)

    def power_on(self, node):
        """Undoes cut_off(), whether or not stop_pods() was called."""
        self.shell(self._packets("-D", node) + f"; restart kubelet-{node}")

    @staticmethod
    def _packets(verb, node):
        bridge = "kubelab" + node.removeprefix("n")
        return "; ".join(
            f"iptables -w {verb} {chain} {direction} {bridge} -j DROP"
            for chain, direction in (("FORWARD", "-i"), ("FORWARD", "-o"), ("INPUT", "-i"), ("OUTPUT", "-o"))
        )

    def tag_image(self, reference, other):
        """Gives an imported image a further name on every node."""
        for node in self.nodes:
            self.ctr(node, "images", "tag", "--force", reference, other)

    def import_image(self, archive):
        for node in self.nodes:
            self.ctr(node, "images", "import", archive)

    def ctr(self, node, *arguments):
        """Runs containerd's ctr on a node, in the k8s.io namespace, and returns its output."""
        return run(
            [
                *self._inside("mnp"),
                "ctr",
                "--address",
                f"{RUN}/{node}/containerd.sock",
                "-n",
                "k8s.io",
                *arguments,
            ]
        )[1]

    def signal_container(self, node, container, name):
        """Sends a signal such as "SIGKILL" to a container's main process, without going through the
        kubelet.
        """
        self.ctr(node, "tasks", "kill", "-s", name, container)

    def network_of(self, node, container):
        """Returns the path of a running container's network namespace, as seen from outside of the lab."""
        pids = dict(line.split()[:2] for line in self.ctr(node, "tasks", "list").splitlines())
        return f"/proc/{self.first_pid()}/root/proc/{pids[container]}/ns/net"

    def down(self):
        """Stops the lab and removes its state. Safe to call more than once."""
        pid = self._pid()
        if pid is not None:
            # Killing the init process of a PID namespace kills all other processes in it.
            os.kill(int(pid), signal.SIGKILL)
            eventually(
                lambda: not pathlib.Path(f"/proc/{pid}").exists() or _is_zombie(pid),
                "the lab's init process exits",
                timeout_s=120,
            )
        eventually(self._without_control_groups, "the lab's control groups are empty", timeout_s=120)
        shutil.rmtree(self.state, ignore_errors=True)

    def _without_control_groups(self):
        roots = [
            r
            for r in (
                pathlib.Path("/sys/fs/cgroup") / self.control_group,
                *pathlib.Path("/sys/fs/cgroup").glob(f"*/{self.control_group}"),
            )
            if r.is_dir()
        ]
        for root in roots:
            for directory, _, _ in os.walk(root, topdown=False):
                try:
                    os.rmdir(directory)
                except OSError as error:
                    raise Failure(str(error)) from None
        return True

    @contextlib.contextmanager
    def reserved(self):
        """Holds an exclusive lock on the lab's name for the duration of the context."""
        self.state.parent.mkdir(parents=True, exist_ok=True)
        with open(self.state.parent / f"{self.name}.lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield


def _link_or_copy(source, target):
    try:
        os.link(source, target)
    except OSError:  # A hard link cannot cross mounts, even if they are on the same device.
        shutil.copy(source, target)


def _is(pid, program_end):
    try:
        return (
            pathlib.Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")[0].endswith(program_end.encode())
        )
    except (FileNotFoundError, ProcessLookupError):
        return False


def _is_zombie(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "Z"
    except (FileNotFoundError, ProcessLookupError):
        return True
