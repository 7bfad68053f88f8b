"""Tests ACLs, quotas, SCRAM credentials and delegation tokens on a PLAINTEXT listener without an
authorizer.
"""

from conformance.wire.scenarios.asking import scenario

ANY_ACL = {
    "resourceTypeFilter": 1,
    "resourceNameFilter": None,
    "patternTypeFilter": 1,
    "principalFilter": None,
    "hostFilter": None,
    "operation": 1,
    "permissionType": 1,
}


@scenario
def acls_without_authorizer(t):
    creation = {
        "resourceType": 2,
        "resourceName": "x",
        "resourcePatternType": 3,
        "principal": "User:u",
        "host": "*",
        "operation": 3,
        "permissionType": 3,
    }
    for version in t.versions("DescribeAcls"):
        t.ask("DescribeAcls", version, body=ANY_ACL)
        t.ask("CreateAcls", version, creations=[creation, creation])
        t.ask("DeleteAcls", version, filters=[ANY_ACL, ANY_ACL])
    t.ask("CreateAcls", 3, creations=[])
    t.ask("DeleteAcls", 3, filters=[])


@scenario
def delegation_tokens_on_a_plaintext_listener(t):
    for version in t.versions("CreateDelegationToken"):
        t.ask(
            "CreateDelegationToken",
            version,
            renewers=[{"principalType": "User", "principalName": "r"}],
            maxLifetimeMs=-1,
        )
        t.ask("DescribeDelegationToken", version, owners=None)
    t.ask(
        "CreateDelegationToken",
        3,
        ownerPrincipalType="User",
        ownerPrincipalName="owner",
        renewers=[],
        maxLifetimeMs=1000,
    )
    for version in t.versions("RenewDelegationToken"):
        t.ask("RenewDelegationToken", version, hmac=b"secret", renewPeriodMs=1000)
        t.ask("ExpireDelegationToken", version, hmac=b"secret", expiryTimePeriodMs=-1)


@scenario
def describe_client_quotas(t):
    def describe(*components, version=1):
        t.ask(
            "DescribeClientQuotas",
            version,
            strict=True,
            components=[
                {"entityType": kind, "matchType": match_type, "match": match}
                for kind, match_type, match in components
            ],
        )

    for version in t.versions("DescribeClientQuotas"):
        describe(("user", 0, "u"), ("client-id", 1, None), version=version)
    describe(("ip", 2, None))
    describe(("", 2, None))
    describe(("user", 2, None), ("user", 2, None))
    describe(("ip", 2, None), ("user", 2, None))
    for match_type, match in ((0, None), (1, "u"), (2, "u"), (3, None)):
        describe(("user", match_type, match))


@scenario
def alter_client_quotas(t):
    def alter(entity, key, value, remove=False, version=1):
        t.ask(
            "AlterClientQuotas",
            version,
            validateOnly=True,
            entries=[
                {
                    "entity": [{"entityType": kind, "entityName": name} for kind, name in entity.items()],
                    "ops": [{"key": key, "value": value, "remove": remove}],
                }
            ],
        )

    for version in t.versions("AlterClientQuotas"):
        alter({"user": None}, "producer_byte_rate", 0.0, remove=True, version=version)
    alter({"planet": "x"}, "producer_byte_rate", 1.0)
    alter({"user": ""}, "producer_byte_rate", 1.0)
    alter({"ip": "127.0.0.1", "user": "u"}, "producer_byte_rate", 1.0)
    alter({"ip": "127.0.0.1"}, "producer_byte_rate", 1.0)
    alter({"ip": "127.0.0.1"}, "connection_creation_rate", 1e10)
    alter({"user": "u"}, "consumer_byte_rate", 1.5)
    alter({"user": "u"}, "consumer_byte_rate", 1e30)
    alter({"user": "u"}, "request_percentage", 0.0)
    alter({"user": "u"}, "request_percentage", float("inf"))


@scenario
def alter_client_quotas_valid(t):
    t.ask(
        "AlterClientQuotas",
        1,
        validateOnly=True,
        entries=[
            {
                "entity": [{"entityType": "user", "entityName": "u"}],
                "ops": [{"key": "request_percentage", "value": 0.5}],
            }
        ],
    )


def _upsertion(name, mechanism=1, iterations=4096):
    return {
        "name": name,
        "mechanism": mechanism,
        "iterations": iterations,
        "salt": b"salt",
        "saltedPassword": b"password",
    }


@scenario
def scram_credential_refusals(t):
    t.ask("DescribeUserScramCredentials", 0, users=[])
    t.ask("DescribeUserScramCredentials", 0, users=[{"name": "a"}, {"name": "b"}, {"name": "a"}])
    t.ask(
        "AlterUserScramCredentials",
        0,
        deletions=[{"name": "", "mechanism": 1}, {"name": "a", "mechanism": 0}],
        upsertions=[
            _upsertion("b", mechanism=3),
            _upsertion("c", iterations=4095),
            _upsertion("d", iterations=16385),
            _upsertion("e"),
            _upsertion("e", mechanism=2),
        ],
    )


@scenario
def scram_credential_valid(t):
    t.ask("AlterUserScramCredentials", 0, deletions=[], upsertions=[_upsertion("u")])
    t.ask(
        "AlterUserScramCredentials", 0, quiet=True, deletions=[{"name": "u", "mechanism": 1}], upsertions=[]
    )
    t.settle("DescribeUserScramCredentials", 0, lambda answer: not answer["results"], users=None)
