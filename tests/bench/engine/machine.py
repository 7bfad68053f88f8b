"""Reads the state of processes and of the machine."""

import contextlib
import mmap
import os
import pathlib
import re
import resource
import time

from bench.engine.sizes import MIB


def cpu_s(pids):
    """Returns the CPU time that the processes have used, with a resolution of nanoseconds."""
    # Python lacks clock_getcpuclockid(), which returns this value on Linux.
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def total_cpu_s():
    """Returns the CPU time that all processes and the kernel have used, including ended processes."""
    user, nice, system, _, _, irq, softirq = map(int, pathlib.Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


def accepted_connections():
    """Returns the number of TCP connections that have been accepted in this network namespace."""
    names, values = re.findall(r"^Tcp: (.*)", pathlib.Path("/proc/net/snmp").read_text(), re.MULTILINE)
    return int(values.split()[names.split().index("PassiveOpens")])


def compiler_cpu_s(pids):
    """Returns the CPU time that the JIT compiler threads of the processes have used."""
    ticks = 0
    for path in (path for pid in pids for path in pathlib.Path(f"/proc/{pid}/task").glob("*/stat")):
        with contextlib.suppress(OSError):  # The thread may have ended.
            name, _, fields = path.read_text().rpartition(")")
            if "CompilerThre" in name:
                ticks += sum(int(field) for field in fields.split()[11:13])
    return ticks / os.sysconf("SC_CLK_TCK")


def _field(path, name):
    return int(re.search(rf"^{name}:\s+(\d+)", pathlib.Path(path).read_text(), re.MULTILINE).group(1))


def resident_mib(pids):
    return sum(_field(f"/proc/{pid}/status", "VmRSS") for pid in pids) / 1024


def reset_peak_resident(pid):
    pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")


def peak_resident_mib(pid):
    return _field(f"/proc/{pid}/status", "VmHWM") / 1024


def disk_read_bytes(pid):
    """Returns the bytes that a process has read from disks, as opposed to the page cache."""
    return _field(f"/proc/{pid}/io", "read_bytes")


def evict(paths):
    """Writes the files to the disk and removes them from the page cache."""
    for path in paths:
        with open(path, "rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def warm_free_memory(size_bytes):
    """Keeps about `size_bytes` of the free memory cheap to use while the context is active.

    A virtual machine may return free blocks of 2 MiB to its host after two seconds. The next use of such a
    block can cost more than the server's own work, and would be attributed to the server that fills the page
    cache. This function therefore touches the memory, and releases all of it except for one page in each
    megabyte.
    """
    size_bytes = min(size_bytes, _field("/proc/meminfo", "MemAvailable") * 1024 * 2 // 3)
    with mmap.mmap(-1, size_bytes, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | mmap.MAP_POPULATE) as memory:
        for start in range(0, size_bytes - mmap.PAGESIZE, MIB):
            memory.madvise(mmap.MADV_DONTNEED, start + mmap.PAGESIZE, MIB - mmap.PAGESIZE)
        yield


def raise_file_limit():
    """Raises the limit on open files to the maximum, because 10,000 partitions have 30,000 files."""
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def describe():
    """Returns a phrase that names the processor and the memory."""
    model = re.search(r"^model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    name = f" ({' '.join(model.group(1).split())})" if model else ""
    return (
        f"{len(os.sched_getaffinity(0))} cores{name} and {_field('/proc/meminfo', 'MemTotal') / 2**20:.0f} "
        "GiB of memory"
    )
