"""Runs, strips and inspects programs, whether they were built for this machine or cross-compiled."""

import dataclasses
import pathlib
import platform
import re
import shutil
import subprocess
import tempfile

import sysroot

# The broker loads this library on demand, so its ELF header does not list it.
LIBCURL = "libcurl.so.4"

# Maps each pattern of packages to the programs that contain code from them, but load none of their files.
COMPILED_IN = {
    "libabsl-dev": {"dohle-broker", "dohle-operator", "dohle"},
    "libboost[0-9]*[0-9]-dev": {"dohle-operator", "dohle"},  # The headers of cpprest use Boost.
    "libcli11-dev": {"dohle-broker", "dohle-operator", "dohle"},
    "libjs-chart.js": {"dohle"},
    "libprotozero-dev": {"dohle-broker", "dohle"},
    "libxxhash-dev": {"dohle-broker", "dohle"},
    "nlohmann-json3-dev": {"dohle-broker", "dohle-operator", "dohle"},
}


@dataclasses.dataclass(frozen=True)
class Architecture:
    """Describes a kind of processor. A foreign one needs its sysroot, its binutils and qemu."""

    name: str  # Debian and OCI use this name.
    machine: str  # The kernel, binutils and qemu use this name.

    @property
    def foreign(self):
        return self.machine != platform.machine()

    @property
    def root(self):
        """Returns the directory below which the libraries and their packages are installed."""
        return sysroot.location(self.name) if self.foreign else pathlib.Path("/")

    @property
    def emulator(self):
        """Returns the words that must precede a program to run it."""
        return [f"qemu-{self.machine}-static", "-L", self.root] if self.foreign else []

    def stripped(self, path):
        """Returns the content of a program or library without its symbols and debug information."""
        strip = f"{self.machine}-linux-gnu-strip" if self.foreign else "strip"
        with tempfile.TemporaryDirectory() as directory:
            out = pathlib.Path(directory, "stripped")
            sysroot.output(strip, "--strip-unneeded", "--remove-section=.comment", "-o", out, path)
            return out.read_bytes()

    def libraries(self, binary):
        """Maps the paths from which `binary` loads its libraries and its loader to files on this machine."""
        if "INTERP" not in sysroot.output("readelf", "--program-headers", binary):
            return {}  # The program is linked statically.
        preload = LIBCURL if LIBCURL.encode() in pathlib.Path(binary).read_bytes() else ""
        variables = ["LD_TRACE_LOADED_OBJECTS=1", f"LD_PRELOAD={preload}"]
        ldd = [*self.emulator, "-E", ",".join(variables)] if self.foreign else ["env", variables[1], "ldd"]
        found = {}
        for line in sysroot.output(*ldd, binary).splitlines():
            if "not found" in line:
                raise SystemExit(f"Cannot package {binary}, because a library is missing: {line.strip()}")
            if match := re.search(r"(?:=> )?(/\S+) \(0x", line):
                found[match[1]] = (self.root / match[1].lstrip("/")).resolve()
        if preload and not any(path.endswith(preload) for path in found):
            raise SystemExit(f"Cannot package {binary}, because a library is missing: {preload}")
        return found

    def packages(self, libraries):
        """Returns the names of the Debian packages that provide the files. Without dpkg, there are none."""
        # dpkg may have recorded a path with or without /usr.
        owners = self._query("--search", *(f"*/{file.parent.name}/{file.name}" for file in libraries))
        return sorted(set(re.findall(r"^([^\s:]+):", owners, re.MULTILINE)))

    def status(self, package):
        """Returns dpkg's record of a package, or an empty string if it is not installed."""
        return self._query("--status", f"{package}:{self.name}") or self._query("--status", package)

    def compiled_in(self, programs):
        """Returns the names of the Debian packages whose code is part of one of the named programs."""
        patterns = [pattern for pattern, users in COMPILED_IN.items() if users & set(programs)]
        listed = self._query("--show", "--showformat=${db:Status-Status} ${Package}\n", *patterns)
        return sorted(set(re.findall(r"^installed (\S+)", listed, re.MULTILINE)))

    def licenses(self, packages):
        """Maps the name of each package to its copyright notice."""
        files = {package: self.root / "usr/share/doc" / package / "copyright" for package in packages}
        return {package: file.read_bytes() for package, file in files.items() if file.exists()}

    def _query(self, *arguments):
        if not shutil.which("dpkg-query"):
            return ""
        command = ["dpkg-query", f"--admindir={self.root / 'var/lib/dpkg'}", *arguments]
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout


_BY_ELF_MACHINE = {62: Architecture("amd64", "x86_64"), 183: Architecture("arm64", "aarch64")}


def of(binary):
    """Returns the Architecture that a program was built for."""
    with open(binary, "rb") as file:
        machine = int.from_bytes(file.read(20)[18:], "little")
    if machine not in _BY_ELF_MACHINE:
        raise SystemExit(f"Cannot package {binary}, because it is not a program for amd64 or arm64.")
    return _BY_ELF_MACHINE[machine]


def native():
    return of("/proc/self/exe")
