#!/usr/bin/env python3
"""Checks that an image is small, consistent and reproducible, and that it runs unprivileged on a read-only
file system.

  packaging/image_test.py [--program dohle-broker|dohle-operator] [--binary build/bin/dohle-broker]

The binary can be any program that supports --version.
"""

import argparse
import gzip
import hashlib
import io
import json
import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).parent))
import image

program = image.PROGRAMS["dohle-broker"]
binary = str(image.ROOT / "build/bin/dohle-broker")


class Image(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.archive = image.build(program, [binary], f"localhost/{program.name}")
        with tarfile.open(fileobj=io.BytesIO(cls.archive)) as tar:
            cls.files = {m.name: tar.extractfile(m).read() for m in tar.getmembers() if m.isfile()}
        cls.manifest = cls.blob(json.loads(cls.files["index.json"])["manifests"][0])
        cls.config = cls.blob(cls.manifest["config"])
        cls.layer = gzip.decompress(
            cls.files["blobs/" + cls.manifest["layers"][0]["digest"].replace(":", "/")]
        )

    @classmethod
    def blob(cls, descriptor):
        return json.loads(cls.files["blobs/" + descriptor["digest"].replace(":", "/")])

    def test_size_is_below_the_limit(self):
        self.assertLess(len(self.archive), program.max_bytes)

    def test_blob_names_match_their_digests(self):
        blobs = [name for name in self.files if name.startswith("blobs/")]
        self.assertEqual(len(blobs), 3)
        for name in blobs:
            self.assertEqual(name, "blobs/sha256/" + hashlib.sha256(self.files[name]).hexdigest())
        for descriptor in [self.manifest["config"], *self.manifest["layers"]]:
            self.assertEqual(
                len(self.files["blobs/" + descriptor["digest"].replace(":", "/")]), descriptor["size"]
            )

    def test_config_has_the_digest_of_the_uncompressed_layer(self):
        self.assertEqual(
            self.config["rootfs"]["diff_ids"], ["sha256:" + hashlib.sha256(self.layer).hexdigest()]
        )

    def test_docker_manifest_refers_to_the_same_blobs(self):
        docker = json.loads(self.files["manifest.json"])[0]
        self.assertEqual(docker["Config"], "blobs/" + self.manifest["config"]["digest"].replace(":", "/"))
        self.assertEqual(
            docker["Layers"], ["blobs/" + self.manifest["layers"][0]["digest"].replace(":", "/")]
        )

    def test_second_build_has_the_same_bytes(self):
        self.assertEqual(self.archive, image.build(program, [binary], f"localhost/{program.name}"))

    def test_user_entry_point_ports_and_volumes(self):
        config = self.config["config"]
        self.assertEqual(config["User"], "65532:65532")
        self.assertEqual(set(config["ExposedPorts"]), {f"{port}/tcp" for port in program.ports})
        self.assertEqual(config["Entrypoint"], [f"/{program.name}"])
        with tarfile.open(fileobj=io.BytesIO(self.layer)) as tar:
            entry_point = tar.getmember(config["Entrypoint"][0].lstrip("/"))
            volumes = [tar.getmember(path.lstrip("/")) for path in config["Volumes"]]
            for path in config["Cmd"]:
                tar.getmember(path.lstrip("/"))
            names = tar.getnames()
        self.assertEqual((entry_point.mode & 0o111, entry_point.uid), (0o111, 0))
        self.assertEqual([(v.isdir(), v.uid, v.gid) for v in volumes], [(True, 65532, 65532)] * len(volumes))
        self.assertEqual(names, sorted(names))

    def test_has_the_legacy_provider_where_openssl_looks_for_it(self):
        directory = subprocess.run(
            ["openssl", "info", "-modulesdir"], capture_output=True, text=True, check=True
        ).stdout.strip()
        with tarfile.open(fileobj=io.BytesIO(self.layer)) as tar:
            self.assertIn(f"{directory}/legacy.so".lstrip("/"), tar.getnames())
            self.assertIn(
                "usr/share/doc/dohle/licenses/libssl3", {name.removesuffix("t64") for name in tar.getnames()}
            )

    def test_only_the_broker_has_libcurl_and_loads_it_on_demand(self):
        with tarfile.open(fileobj=io.BytesIO(self.layer)) as tar:
            names = {os.path.basename(name) for name in tar.getnames()}
        self.assertEqual({"libcurl.so.4", "libnghttp2.so.14"} <= names, program.name == "dohle-broker")
        self.assertIn("ca-certificates.crt", names)
        self.assertNotIn(b"libcurl", subprocess.check_output(["ldd", binary]))

    def test_lists_openssl_and_the_distribution_for_scanners(self):
        with tarfile.open(fileobj=io.BytesIO(self.layer)) as tar:
            (name,) = (name for name in tar.getnames() if name.startswith("var/lib/dpkg/status.d/libssl3"))
            record = tar.extractfile(name).read().decode()
            self.assertIn(b"VERSION_ID=", tar.extractfile("etc/os-release").read())
        self.assertIn("\nSource: openssl", record)
        self.assertIn("\nVersion: 3.", record)

    def test_no_file_is_setuid_or_writable_by_others(self):
        with tarfile.open(fileobj=io.BytesIO(self.layer)) as tar:
            for member in tar.getmembers():
                self.assertFalse(member.mode & 0o6000, member.name)
                self.assertTrue(not member.mode & 0o022 or member.name == "tmp", member.name)

    def test_runs_unprivileged_on_a_read_only_file_system(self):
        with tempfile.TemporaryDirectory() as root:
            os.chmod(root, 0o755)
            with tarfile.open(fileobj=io.BytesIO(self.layer)) as tar:
                tar.extractall(root, filter="fully_trusted") if hasattr(
                    tarfile, "data_filter"
                ) else tar.extractall(root)
            script = (
                'mount --bind "$1" "$1" && mount -o remount,ro,bind "$1" && '
                '{ touch "$1/written" 2>/dev/null && exit 77; }; '
                'exec chroot $3 "$1" "$2" --version'
            )
            if os.getuid() == 0:
                unshare, user = ["unshare", "--mount"], "--userspec=65532:65532"
            else:
                unshare, user = ["unshare", "--mount", "--map-root-user"], ""
                if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode != 0:
                    self.skipTest("This test needs root or user namespaces.")
            done = subprocess.run(
                [*unshare, "sh", "-c", script, "sh", root, program.path, user],
                capture_output=True,
                text=True,
                check=False,
            )
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.assertRegex(done.stdout, r"\d+\.\d+")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--program", choices=["dohle-broker", "dohle-operator"], default=program.name)
    parser.add_argument("--binary")
    options, rest = parser.parse_known_args()
    program = image.PROGRAMS[options.program]
    binary = options.binary or str(image.ROOT / "build/bin" / program.name)
    unittest.main(argv=[sys.argv[0], *rest])
