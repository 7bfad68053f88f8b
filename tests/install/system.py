"""Provides minimal Debian systems, which debootstrap creates and bubblewrap enters."""

import contextlib
import os
import pathlib
import platform
import re
import shutil
import signal
import subprocess

from harness import packages
from harness.process import Failure, die_with_parent, run
from harness.scenario import eventually

RELEASES = {"12": "bookworm", "13": "trixie"}
LOGS = packages.ROOT / "build/install-logs"
# Timeouts only detect a hang. Commands that compile the tree get the longer one.
TIMEOUT_S = 3600
BUILD_TIMEOUT_S = 6 * 3600

_APT_SETTING = re.compile(
    r"Acquire::(https?::(?!Proxy-?Auto-?Detect)|Check-Valid-Until |Check-Date |Retries |Languages)",
    re.IGNORECASE,
)
_HOST_FILES = [
    "/etc/hosts",
    "/etc/resolv.conf",
    "/etc/apt/auth.conf",
    "/etc/apt/auth.conf.d",
    "/usr/local/share/ca-certificates",
    "/etc/pip.conf",
    "~/.config/pip",
    "~/.pip",
    "~/.m2/settings.xml",
]
_HOST_VARIABLE = re.compile(
    r"(?i:(https?|no)_proxy)|PIP_\w+|MAVEN_(OPTS|ARGS)|JOBS|DOHLE_(PATIENCE|FIRST_SEED)"
)
_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


def host_release():
    """Returns the Debian release whose libraries the programs in build/bin use, or None on another
    distribution.
    """
    system = platform.freedesktop_os_release()
    return (
        system.get("VERSION_ID")
        if system["ID"] == "debian" and system.get("VERSION_ID") in RELEASES
        else None
    )


def host_ccache():
    """Returns the directory of the host's compiler cache."""
    directory = pathlib.Path(run(["ccache", "--get-config", "cache_dir"])[1].strip())
    directory.mkdir(parents=True, exist_ok=True)
    return directory


def _mirror():
    """Returns a list with the host's Debian mirror.

    It is empty if the host has none, and debootstrap then chooses.
    """
    return run(["apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"])[1].split()[:1]


def _apt_settings():
    return "".join(
        f"{line}\n" for line in run(["apt-config", "dump"])[1].splitlines() if _APT_SETTING.match(line)
    )


def _bootstrap(release):
    """Returns the cached root directory of a system that holds only the essential packages, apt, git and
    make.
    """
    arguments = ["--variant=minbase", "--include=git,make", RELEASES[release]]
    mirror = _mirror()

    def create(directory):
        proxies = re.findall(
            r'^Acquire::(https?)::Proxy "(http[^"]+)";', _apt_settings(), re.MULTILINE | re.IGNORECASE
        )
        environment = {**os.environ, **{f"{scheme.lower()}_proxy": url for scheme, url in proxies}}
        # The mounts of debootstrap disappear with the namespace, even if the test is interrupted.
        run(
            [
                "unshare",
                "--mount",
                "--pid",
                "--kill-child",
                "debootstrap",
                *arguments,
                directory / "root",
                *mirror,
            ],
            timeout_s=TIMEOUT_S,
            env=environment,
        )
        for archive in directory.glob("root/var/cache/apt/archives/*.deb"):
            archive.unlink()

    return packages.made_once(f"debian-{release}", " ".join(arguments + mirror), create) / "root"


def _copy(source, target):
    target.parent.mkdir(parents=True, exist_ok=True)
    if source.is_dir():
        shutil.copytree(source, target, dirs_exist_ok=True)
    else:
        shutil.copy(source, target)


class Process:
    """Represents a command that runs in a System. `pid` is its process id on the host."""

    def __init__(self, sandbox, log):
        self._sandbox, self._log = sandbox, log

    @property
    def pid(self):
        """Returns the process id of the command, which is the child of bubblewrap's init process."""

        def first_child(pid):
            self.check_running()
            return pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().partition(" ")[0]

        init = eventually(lambda: first_child(self._sandbox.pid), "bubblewrap starts", TIMEOUT_S)
        return int(eventually(lambda: first_child(init), "the command starts", TIMEOUT_S))

    def output(self):
        """Returns the end of the system's log."""
        return self._log.read_text(errors="replace")[-6000:]

    def check_running(self):
        # This is an assertion and not a Failure, so that eventually() stops waiting.
        assert self._sandbox.poll() is None, (
            f"The command exited with code {self._sandbox.returncode}:\n{self.output()}"
        )

    def wait(self, timeout_s=TIMEOUT_S):
        """Waits until the command exits and returns its exit code."""
        return self._sandbox.wait(timeout_s)

    def stop(self):
        """Sends SIGTERM to the command and returns its exit code."""
        os.kill(self.pid, signal.SIGTERM)
        return self.wait()


class System:
    """Provides a private copy of a minimal system. It reaches the package registries as the host does.

    Each command gets its own mount and process namespaces, so no mount and no process outlives the command.
    The output of start() and call() goes to build/install-logs/NAME.log.
    """

    def __init__(self, release, root, name):
        self.root = root
        self.mounts = {}  # Maps directories in the system to directories of the host.
        self.environment = {"PATH": _PATH, "HOME": "/root", "LANG": "C.UTF-8"}
        LOGS.mkdir(parents=True, exist_ok=True)
        self.log = LOGS / f"{name}.log"
        self.log.write_text(f"Creating a Debian {release} system in {root}.\n")
        run(["cp", "--archive", "--reflink=auto", _bootstrap(release), root], timeout_s=TIMEOUT_S)
        self._copy_host_settings()
        self.write("/etc/dpkg/dpkg.cfg.d/no-fsync", "force-unsafe-io\n")
        # Packages must not start their services, because the system shares the host's network.
        self.write("/usr/sbin/policy-rc.d", "#!/bin/sh\nexit 101\n").chmod(0o755)

    def _copy_host_settings(self):
        self.write("/etc/apt/apt.conf.d/90host", _apt_settings())
        for name in _HOST_FILES:
            if (source := pathlib.Path(name).expanduser()).exists():
                _copy(source, self.path(name.replace("~", self.environment["HOME"])))
        for name, value in os.environ.items():
            if not _HOST_VARIABLE.fullmatch(name):
                continue
            self.environment[name] = value
            if value.startswith("/") and os.path.isdir(value):
                self.mounts[value] = value
            elif value.startswith("/") and os.path.isfile(value):
                _copy(pathlib.Path(value), self.path(value))
        # If ca-certificates is not installed yet, its later installation activates the host's certificates.
        if self.path("/usr/sbin/update-ca-certificates").exists():
            self.call("update-ca-certificates")

    def path(self, path):
        """Returns the host's path for an absolute path in the system."""
        return self.root / path.lstrip("/")

    def write(self, path, text):
        self.path(path).parent.mkdir(parents=True, exist_ok=True)
        self.path(path).write_text(text)
        return self.path(path)

    def _command(self, argv, cwd="/", private_network=False):
        return [
            "bwrap",
            "--bind",
            self.root,
            "/",
            "--proc",
            "/proc",
            "--dev",
            "/dev",
            "--perms",
            "1777",
            "--tmpfs",
            "/dev/shm",
            "--ro-bind",
            "/sys",
            "/sys",
            "--cap-add",
            "ALL",
            "--unshare-pid",
            "--die-with-parent",
            "--new-session",
            *["--unshare-net"] * private_network,
            "--chdir",
            cwd,
            *(word for target, source in self.mounts.items() for word in ("--bind", source, target)),
            "--",
            *argv,
        ]

    def run(self, *argv, check=True):
        """Runs a short command and returns its standard output."""
        return run(self._command(argv), timeout_s=TIMEOUT_S, env=self.environment, check=check)[1]

    @contextlib.contextmanager
    def start(self, *argv, **options):
        """Starts a command and yields its Process. Leaving the block kills all processes of the command."""
        with open(self.log, "a") as log:
            print("$", *argv, file=log, flush=True)
            sandbox = subprocess.Popen(
                self._command(argv, **options),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=self.environment,
                preexec_fn=die_with_parent,
            )
        try:
            yield Process(sandbox, self.log)
        finally:
            sandbox.kill()
            sandbox.wait()

    def call(self, *argv, timeout_s=TIMEOUT_S, **options):
        """Runs a long command, which must succeed."""
        with self.start(*argv, **options) as process:
            if code := process.wait(timeout_s):
                raise Failure(
                    f"`{' '.join(argv)}` failed with exit code {code}. {self.log} ends with:\n"
                    f"{process.output()}"
                )

    def apt(self, *arguments):
        self.call(
            "env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "--yes", "--no-install-recommends", *arguments
        )

    def installed_packages(self):
        lines = self.run("dpkg-query", "--show", "--showformat=${Package} ${db:Status-Status}\n").splitlines()
        return {line.split()[0] for line in lines if line.endswith(" installed")}
