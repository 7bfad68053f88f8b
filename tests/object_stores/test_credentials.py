"""Tests each source of credentials, and its renewal."""

import pytest

from harness.scenario import eventually
from object_stores.cloud import CLIENT, KEYS, LIFETIME_S, ROLE, TENANT

pytestmark = pytest.mark.quick


@pytest.fixture(params=["pod_identity", "irsa", "gke", "aks"])
def workload(request, cloud, new_driver, tmp_path):
    """Returns a Driver with the environment that the platform gives to a Pod."""
    token = tmp_path / "token"
    token.write_text(cloud.account_token)
    url, variables = {
        "pod_identity": (
            "s3://bucket",
            {
                "AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{cloud.url}/v1/credentials",
                "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": token,
            },
        ),
        "irsa": (
            "s3://bucket",
            {"AWS_ENDPOINT_URL_STS": cloud.url, "AWS_ROLE_ARN": ROLE, "AWS_WEB_IDENTITY_TOKEN_FILE": token},
        ),
        "gke": ("gs://bucket", {"GCE_METADATA_HOST": cloud.address}),
        "aks": (
            "azure://account/bucket",
            {
                "AZURE_AUTHORITY_HOST": f"{cloud.url}/",
                "AZURE_TENANT_ID": TENANT,
                "AZURE_CLIENT_ID": CLIENT,
                "AZURE_FEDERATED_TOKEN_FILE": token,
            },
        ),
    }[request.param]
    return new_driver(variables, url=url, endpoint=cloud.url)


def test_identity_is_shared_and_renewed_with_the_rotated_token(workload, cloud, tmp_path):
    workload("advance 0")
    assert not cloud.requests
    for _ in range(8):
        workload.send("get hello")
    assert [workload.result() for _ in range(8)] == ["world"] * 8
    workload(f"advance {LIFETIME_S // 3}")
    assert (workload("get hello"), cloud.issued) == ("world", 1)
    cloud.account_token = "rotated"
    (tmp_path / "token").write_text("rotated\n")
    workload(f"advance {LIFETIME_S // 3}")
    assert (workload("get hello"), cloud.issued) == ("world", 2)


def test_credential_outlasts_an_outage_until_it_expires(workload, cloud):
    assert workload("get hello") == "world"
    cloud.identity_available = False
    workload(f"advance {LIFETIME_S * 2 // 3}")
    assert "Failed to renew" in workload("get hello")  # The log shares the standard output.
    assert workload.result() == "world"
    workload(f"advance {LIFETIME_S // 2}")
    assert workload("get hello").startswith("UNAVAILABLE")
    cloud.identity_available = True
    assert workload("get hello").startswith("UNAVAILABLE"), "The client must back off."
    workload("advance 10")
    assert workload("get hello") == "world"


def test_revoked_credential_is_replaced(workload, cloud):
    assert workload("get hello") == "world"
    cloud.secret = "revoked"
    assert workload("get hello").startswith("PERMISSION_DENIED")
    workload("advance 1")
    assert workload("get hello") == "world"


@pytest.mark.parametrize("workload", ["gke"], indirect=True)
def test_hanging_renewal_delays_only_one_request(workload, cloud):
    assert workload("get hello") == "world"
    workload(f"advance {LIFETIME_S * 2 // 3}")
    cloud.faults.append(cloud.hang)
    workload.send("get missing")
    eventually(lambda: not cloud.faults, "the renewal has begun")
    assert workload("get hello") == "world"


@pytest.mark.parametrize("workload", ["aks"], indirect=True)
def test_refusal_names_the_identity_but_not_its_token(workload, tmp_path):
    (tmp_path / "token").write_text("confidential")
    result = workload("get hello")
    assert result.startswith("PERMISSION_DENIED") and CLIENT in result and "invalid_client" in result
    assert "confidential" not in result


@pytest.mark.parametrize(
    ("url", "name", "form"),
    [
        ("s3://bucket", "AWS_SECRET_ACCESS_KEY", "{}\n"),
        ("azure://account/bucket", "AZURE_STORAGE_SAS_TOKEN", "?sp=r&sig={}"),
    ],
    ids=["key", "sas"],
)
def test_files_may_appear_and_change_later(cloud, new_driver, tmp_path, url, name, form):
    directory = tmp_path / "credentials"
    # The valid keys in the environment must not replace the missing files.
    driver = new_driver(KEYS, url=url, endpoint=cloud.url, credentials_dir=directory)
    result = driver("get hello")
    assert result.startswith("PERMISSION_DENIED") and str(directory) in result and name in result
    directory.mkdir()
    (directory / "AWS_ACCESS_KEY_ID").write_text(KEYS["AWS_ACCESS_KEY_ID"])
    for secret in ("first", "second"):
        cloud.secret = secret
        (directory / name).write_text(form.format(secret))
        driver("advance 10")
        assert driver("get hello") == "world"


@pytest.mark.parametrize(
    "variables", [{}, KEYS | {"AWS_SESSION_TOKEN": "a\r\nb:c"}], ids=["none", "malformed"]
)
def test_nothing_is_sent_without_valid_credentials(cloud, new_driver, variables):
    driver = new_driver(variables, url="s3://bucket", endpoint=cloud.url)
    assert driver("get hello").startswith("PERMISSION_DENIED") and not cloud.requests
