"""Builds the images and the chart of the first release, from which Dohle must be able to upgrade.

The first use compiles that release from the history of this repository, and keeps the results in the cache
directory. This command does only that:

    cd tests && PYTHONPATH=support python3 -m upgrade.previous
"""

import os
import shutil
import subprocess
import sys

from harness import packages
from harness.process import Failure, run

VERSION = "0.1.0"
TAG = f"v{VERSION}"
PROGRAMS = ("dohle-broker", "dohle-operator")
REPOSITORY = "localhost/previous"
# Unoptimised programs compile much faster, and exceed the size that the command line of image.py allows.
_CMAKE_OPTIONS = ("-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_CXX_FLAGS_DEBUG=-O0", "-DDOHLE_TESTS=OFF")
_WRITE_IMAGE = """
import image, pathlib, sys
program, binary, name, output = sys.argv[1:]
pathlib.Path(output).write_bytes(image.build(image.PROGRAMS[program], [binary], name))
"""


def is_tagged():
    """Returns whether this clone has the tag of the release."""
    tags = subprocess.run(["git", "tag", "--list", TAG], cwd=packages.ROOT, capture_output=True, check=False)
    return bool(tags.stdout)


def _compile(directory):
    source, build, archive = directory / "source", directory / "source/build", directory / "source.tar"
    try:
        run(["git", "archive", f"--output={archive}", TAG], cwd=packages.ROOT)
    except Failure as error:
        raise Failure(f"The upgrade tests need a clone with the tag {TAG}: {error}") from None
    source.mkdir()
    run(["tar", "--extract", "--file", archive, "--directory", source])
    archive.unlink()
    run(["cmake", "-G", "Ninja", "-S", source, "-B", build, "-Wno-dev", *_CMAKE_OPTIONS], timeout_s=600)
    run(["ninja", "-C", build, "-j", os.environ.get("JOBS", os.cpu_count()), *PROGRAMS], timeout_s=7200)
    (build / "bin").rename(directory / "bin")
    shutil.rmtree(build)


def _compiled():
    return packages.made_once("previous-programs", TAG, _compile)


def chart():
    return _compiled() / "source/charts/dohle"


def images():
    """Returns the archives of the images REPOSITORY/PROGRAM."""
    compiled = _compiled()

    def make(directory):
        for program in PROGRAMS:
            words = [
                program,
                compiled / "bin" / program,
                f"{REPOSITORY}/{program}",
                directory / f"{program}.tar",
            ]
            run([sys.executable, "-B", "-c", _WRITE_IMAGE, *words], 600, cwd=compiled / "source/packaging")

    return sorted(packages.made_once("previous-images", TAG, make).glob("*.tar"))


if __name__ == "__main__":
    print(*images(), sep="\n")
