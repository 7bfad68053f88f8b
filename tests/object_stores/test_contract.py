"""Runs lib/object_store/contract_test.cc against each server, and checks what needs control of the server."""

import base64
import contextlib

import pytest

from harness import packages
from harness.certificates import Authority
from harness.object_stores import Azurite, Directory, Minio, SeaweedFs
from harness.process import run
from object_stores.cloud import KEYS, Cloud


def check_contract(variables):
    program = packages.ROOT / "build/bin/object_store_test"
    code, out, err = run(
        [program, "--gtest_filter=ObjectStoreContractTest.*"], 900, env=variables, check=False
    )
    print(out, err)
    assert code == 0


@pytest.fixture(scope="module", params=[pytest.param(Minio, marks=pytest.mark.ci), SeaweedFs, Azurite])
def server(request, tmp_path_factory):
    with request.param(tmp_path_factory.mktemp("store")) as server:
        yield server


def test_server_keeps_the_contract(server):
    check_contract(server.properties())
    assert sum("/many/" in key for key in server.objects()) == 1010


def test_wrong_credentials_are_named(server, new_driver, tmp_path):
    for name, value in server.credentials.items():
        (tmp_path / name).write_text("AAAA" + value)
    driver = new_driver(server.properties(), credentials_dir=tmp_path)
    for result in driver("get key"), driver("create key " + "x" * 2_000_000):
        assert result.startswith("PERMISSION_DENIED") and server.url in result and str(tmp_path) in result
        assert "AAAA" not in result


def test_missing_bucket_is_not_a_missing_object(server, new_driver):
    driver = new_driver(server.properties(), url=server.url.replace("dohle", "missing"))
    assert driver("get key").startswith("FAILED_PRECONDITION")


def test_client_survives_an_outage(server, new_driver):
    driver = new_driver(server.properties())
    assert driver("create outage kept") == "OK"
    server.stop()
    assert driver("get outage").startswith("UNAVAILABLE")
    server.start()
    assert driver("get outage") == "kept"


@pytest.mark.ci
def test_minio_encrypts_with_the_kms_key(new_driver, tmp_path):
    minio = Minio(tmp_path)
    minio.variables = {"MINIO_KMS_SECRET_KEY": "my-key:" + base64.b64encode(bytes(32)).decode()}
    with minio:
        assert new_driver(minio.properties())("create plain visible-text") == "OK"
        driver = new_driver(minio.properties(), kms_key="my-key")
        assert driver("create encrypted hidden-text") == "OK"
        assert driver("get encrypted") == "hidden-text"
    stored = b"".join(file.read_bytes() for file in (tmp_path / "data").rglob("*") if file.is_file())
    assert b"visible-text" in stored and b"hidden-text" not in stored


@pytest.mark.quick
def test_imitated_google_store_keeps_the_contract_over_tls(tmp_path):
    authority = Authority(tmp_path)
    with contextlib.closing(Cloud(authority.issue("store"))) as cloud:
        settings = {"url": "gs://bucket", "endpoint": cloud.url, "ca.file": authority.certificate}
        check_contract(KEYS | {f"dohle.object.storage.{name}": value for name, value in settings.items()})
        assert len(cloud.objects) > 1010


@pytest.mark.quick
def test_one_process_wins_a_race_in_a_directory(new_driver, tmp_path):
    store = Directory(tmp_path)
    drivers = [new_driver(store.properties()) for _ in range(4)]
    for key in range(25):
        for number, driver in enumerate(drivers):
            driver.send(f"create race/{key} {number}")
        codes = [driver.result().partition(":")[0] for driver in drivers]
        assert sorted(codes) == ["ALREADY_EXISTS"] * 3 + ["OK"]
        assert drivers[0](f"get race/{key}") == str(codes.index("OK"))
    assert len(store.objects()) == 25 and not list(store.path.rglob("*.tmp"))
