"""Tests the HTTP client with untrusted certificates, misbehaving servers and a slow disk."""

import contextlib

import pytest

from harness.certificates import Authority, replace_file
from harness.scenario import eventually
from object_stores.cloud import KEYS, Cloud


@pytest.fixture
def driver(cloud, new_driver):
    return new_driver(KEYS, url="gs://bucket", endpoint=cloud.url)


@pytest.mark.quick
def test_certificate_needs_the_authority_and_the_host(new_driver, tmp_path):
    authority, other, trusted = Authority(tmp_path / "a"), Authority(tmp_path / "b", "Other"), tmp_path / "ca"
    with contextlib.closing(Cloud(authority.issue("store", hosts=["IP:127.0.0.1"]))) as cloud:

        def client(variables=KEYS, endpoint=cloud.url, **settings):
            return new_driver(variables, url="gs://bucket", endpoint=endpoint, **settings)

        assert "the system's authorities" in client()("get hello")
        misnamed = client(endpoint=cloud.url.replace("127.0.0.1", "localhost"), ca_file=authority.certificate)
        assert misnamed("get hello").startswith("FAILED_PRECONDITION")
        system = KEYS | {"SSL_CERT_FILE": authority.certificate}
        driver = client(system, ca_file=trusted)
        assert str(trusted) in driver("get hello")
        replace_file(trusted, other.certificate)
        assert driver("get hello").startswith("FAILED_PRECONDITION")
        assert not cloud.requests
        replace_file(trusted, other.certificate, authority.certificate)
        assert driver("get hello") == "world"
        assert client(system)("get hello") == "world"


@pytest.mark.quick
def test_connection_is_reused(driver, cloud):
    assert [driver("create key value"), driver("get key"), driver("get hello")] == ["OK", "value", "world"]
    assert len(set(cloud.requests)) == 1


@pytest.mark.quick
@pytest.mark.parametrize(
    ("response", "expected"),
    [
        ((307, "", {"Location": "/bucket/hello"}), "responded with 307"),
        ((200, "x" * 1_000_000), "too large"),
        ((200, "", {f"Header-{n}": "x" * 1000 for n in range(100)}), "too large"),
        ((206, "wor", {"Content-Length": 5, "Content-Range": "bytes 0-4/5"}), "UNAVAILABLE"),
    ],
    ids=["redirect", "large_body", "large_headers", "truncated"],
)
def test_bad_response_fails_only_its_request(driver, cloud, response, expected):
    cloud.faults.append(lambda request: request.respond(*response))
    assert expected in driver("get hello")
    assert len(cloud.requests) == 1
    assert driver("get hello") == "world"


@pytest.mark.quick
def test_upload_is_repeated_on_a_new_connection(driver, cloud):
    assert driver("get hello") == "world"
    cloud.faults.append(lambda request: None)
    assert driver("create key value") == "OK"
    assert cloud.objects["key"] == b"value"


@pytest.mark.quick
def test_lost_response_is_not_reported_as_a_conflict(driver, cloud):
    def lose_response(request):
        cloud.execute(request)

    assert driver("get hello") == "world"
    cloud.faults.append(lose_response)
    assert driver("create key value").startswith("UNAVAILABLE")
    assert driver("create key value").startswith("ALREADY_EXISTS")


@pytest.mark.quick
def test_slow_disk_delays_no_other_transfer(driver):
    assert driver("slow late value") == "blocked"
    assert [driver("get hello"), driver("create early value")] == ["world", "OK"]
    assert [driver("release"), driver.result(), driver("get late")] == ["OK", "OK", "value"]


@pytest.mark.quick
def test_stop_waits_for_neither_the_server_nor_the_disk(driver, cloud):
    cloud.faults.append(cloud.hang)
    driver.send("get hello")
    eventually(lambda: not cloud.faults, "the request has arrived")
    assert driver("slow key value") == "blocked"
    driver("stop")
    assert driver.result().startswith("CANCELLED") and driver.result().startswith("CANCELLED")
    driver("release")
    driver.process.stdin.close()
    assert driver.finish() == 0


def test_silent_server_and_hanging_disk_time_out(driver, cloud):
    cloud.faults.append(cloud.hang)
    assert driver("slow key value") == "blocked"
    # The deadline of this upload exceeds the driver's patience, so only the stall detection can end it.
    assert "Timeout" in driver("create large " + "x" * 40_000_000)
    assert "Timeout" in driver.result()
    assert [driver("release"), driver("get hello")] == ["OK", "world"]
