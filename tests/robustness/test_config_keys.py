"""Checks that the tables of configuration keys agree with the code about which keys take effect.

The broker reports every key that the tables do not mark kHonoured as ignored. This test follows each key from the code
that parses it to the code that uses the parsed field, so a key cannot be accepted and then silently dropped.
"""

import re

import pytest

from harness.packages import ROOT
from harness.scenario import check

CONFIG = ROOT / "broker/server/config"
KEY = r'"([a-z][a-z0-9]*(?:\.[a-z0-9]+)*)"'
# The code reads these keys, but they do not have the effect that Apache Kafka documents.
READ_BUT_IGNORED = {"log.cleaner.threads"}
# These keys take effect in a way that this test cannot follow.
INDIRECT = {
    "broker.id",  # It is the default of node.id.
    "config.providers",  # The providers are applied before the other keys are parsed.
}

pytestmark = pytest.mark.quick


def code(path):
    return re.sub(r"//.*", "", path.read_text())


def honoured(*tables):
    """Maps each key in the tables to whether it is marked as taking effect."""
    lines = [line for table in tables for line in table.read_text().splitlines() if line.startswith('{"')]
    return {re.match(r'\{"([^"]+)"', line)[1]: "kHonoured" in line for line in lines}


@pytest.fixture(scope="module")
def users():
    """The source code of the broker, without its tests and without the code that parses the configuration."""
    paths = [path for path in (ROOT / "broker").rglob("*") if path.suffix in (".cc", ".h") and "test" not in path.name]
    # The migration check names settings of Apache Kafka only to report them.
    paths = [path for path in paths if path.parent != ROOT / "broker/migrate"]
    return "\n".join(code(path) for path in paths if path.parent != CONFIG or path.name == "cordoned_log_dirs.h")


def used_topic_keys(users):
    fields = re.findall(KEY + r", &config(?:->|\.)(\w+)", code(CONFIG / "topic_config.cc")) + [("cleanup.policy", "cleanup_delete")]
    used = {key for key, field in fields if re.search(rf"\b(topic|topic_defaults)\.{field}\b", users)}
    return used | {key for key in re.findall(KEY, users) if key.endswith(".throttled.replicas")}


def used_consumer_group_keys():
    """Returns the keys of the consumer protocol, both those of brokers and those of single groups."""
    text = code(CONFIG / "consumer_group_config.cc")
    bounded = re.findall(r"ReadBounded\(values, " + KEY, text)
    return {key for key in re.findall(KEY, text) if "consumer." in key or key.startswith("group.")} | {
        f"group.consumer.{bound}{setting}" for setting in bounded for bound in ("", "min.", "max.")}


def used_broker_keys(users):
    members = dict(re.findall(r"^  (\w+Config) (\w+);", code(CONFIG / "broker_config.h").split("struct BrokerConfig")[1], re.MULTILINE))
    used = set(re.findall(KEY, users)) | set(re.findall(r"(?:values\.\w+\(|kKey = |values, )" + KEY, code(CONFIG / "listener_config.cc")))
    for name in ("ssl_config.cc", "authorizer_config.cc", "oauth_keys.h"):
        used |= set(re.findall(KEY, code(CONFIG / name)))
    for struct, body in re.findall(r"^(\w+Config) Read\w+\(.*?\) \{\n(.*?)^\}", code(CONFIG / "broker_config_read.cc"), re.MULTILINE | re.DOTALL):
        names = "|".join([members[struct], *re.findall(rf"\b{struct}& (\w+)", users)])
        # A key belongs to the first field that follows the start of its statement.
        for statement in re.finditer(r"[^;]+", body):
            field = re.search(r"\bc\.(\w+)", body[statement.start():])
            if field and re.search(rf"\b({names})\.{field[1]}\b", users):
                used.update(re.findall(KEY, statement[0]))
    for field, key in re.findall(r"config\.(\w+) = (?:\w+\()?values\.\w+\(" + KEY, code(CONFIG / "broker_config.cc")):
        if re.search(rf"\bconfig(\(\))?\.{field}\b", users):
            used.add(key)
    # The Java classes are read only to be refused.
    used |= {key for key in re.findall(KEY, code(CONFIG / "sasl_config.cc")) if not key.endswith(".class")}
    if ".max_connections_per_ip_overrides" in users:
        used.add("max.connections.per.ip.overrides")
    topic_code = code(CONFIG / "topic_config.cc")
    defaults = re.findall(r"\{" + KEY + ", " + KEY + r"\},", topic_code)
    for topic_key, keys in re.findall("topic_key == " + KEY + r"\)\s+return \{(.*?)\}", topic_code):
        defaults += [(topic_key, key) for key in re.findall(KEY, keys)]
    topic_keys = used_topic_keys(users)
    return used | {key for topic_key, key in defaults if topic_key in topic_keys} | INDIRECT


def compare(table, used):
    unused = [key for key, effective in table.items() if effective and key not in used]
    unmarked = [key for key, effective in table.items() if not effective and key in used - READ_BUT_IGNORED]
    check(not unused and not unmarked, f"Marked kHonoured but not used: {unused}. Used but not marked kHonoured: {unmarked}.")


def test_every_topic_key_takes_effect_or_is_reported(users):
    compare(honoured(CONFIG / "keys_topic.inc"), used_topic_keys(users))


def test_every_broker_key_takes_effect_or_is_reported(users):
    others = ("keys_topic.inc", "keys_groupconfig.inc", "keys_clientmetrics.inc")
    table = honoured(*(path for path in CONFIG.glob("keys_*.inc") if path.name not in others))
    check(len(table) > 300, f"Only {len(table)} keys were found.")
    compare(table, used_broker_keys(users) | used_consumer_group_keys())


def test_every_group_key_takes_effect_or_is_reported(users):
    used = {key for key in re.findall(KEY, users) if "." in key} | used_consumer_group_keys()
    compare(honoured(CONFIG / "keys_groupconfig.inc", CONFIG / "keys_clientmetrics.inc"), used)
