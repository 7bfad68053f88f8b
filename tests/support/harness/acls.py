"""Builds ACLs for the tests.

Clients without authentication are all User:ANONYMOUS, so the tests tell them apart by their address in
127.0.0.0/8.
"""

TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID = 2, 3, 4, 5
MATCH, LITERAL, PREFIXED = 2, 3, 4
DENY, ALLOW = 2, 3
ANY = 1
OPERATIONS = {
    "ALL": 2,
    "READ": 3,
    "WRITE": 4,
    "CREATE": 5,
    "DELETE": 6,
    "ALTER": 7,
    "DESCRIBE": 8,
    "CLUSTER_ACTION": 9,
    "DESCRIBE_CONFIGS": 10,
    "ALTER_CONFIGS": 11,
    "IDEMPOTENT_WRITE": 12,
}
CLUSTER_NAME = "kafka-cluster"
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}


def acl(kind, name, operation, host="*", permission=ALLOW, pattern=LITERAL, principal="User:ANONYMOUS"):
    """Returns one entry of a CreateAcls request."""
    return {
        "resourceType": kind,
        "resourceName": name,
        "resourcePatternType": pattern,
        "principal": principal,
        "host": host,
        "operation": OPERATIONS[operation],
        "permissionType": permission,
    }


def acl_filter(**fields):
    """Returns a DescribeAcls request or a filter of DeleteAcls.

    It matches all ACLs that have the given fields.
    """
    return {
        "resourceTypeFilter": ANY,
        "resourceNameFilter": None,
        "patternTypeFilter": ANY,
        "principalFilter": None,
        "hostFilter": None,
        "operation": ANY,
        "permissionType": ANY,
        **fields,
    }


def administrator(host="127.0.0.1"):
    """Returns ACLs that allow everything from `host`.

    They cover every resource, so allow.everyone.if.no.acl.found no longer helps any other client.
    """
    return [
        acl(kind, CLUSTER_NAME if kind == CLUSTER else "*", "ALL", host)
        for kind in (TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID)
    ]
