"""Checks that the tables of configuration keys agree with the code about which keys take effect.

The broker reports every key that the tables do not mark kHonoured as ignored. This test looks for the code
that reads each key, so a key cannot be accepted and then silently dropped.
"""

import re

import pytest

from harness.packages import ROOT
from harness.scenario import check

TABLES = ROOT / "lib/kafka/settings"
CONFIG = ROOT / "broker/server/config"
KEY = r'"([a-z][a-z0-9]*(?:\.[a-z0-9]+)*)"'
# The code reads these keys, but they do not have the effect that Apache Kafka documents.
READ_BUT_IGNORED = {"log.cleaner.threads"}
# These keys take effect in a way that this test cannot follow.
INDIRECT = {
    "group.streams.max.warmup.replicas",
    "sasl.oauthbearer.allow.unverified.audience",
    "sasl.oauthbearer.allow.unverified.issuer",
    "sasl.oauthbearer.jwt.retriever.class",
    "sasl.oauthbearer.jwt.validator.class",
    "remote.log.storage.system.enable",
    "dohle.restore.source",
}
# The code only validates these keys, or reports a default for them.
ONLY_CHECKED = {
    "num.network.threads",
    "sasl.client.callback.handler.class",
    "sasl.login.callback.handler.class",
    "sasl.login.class",
}

pytestmark = pytest.mark.quick


def code(path):
    return re.sub(r"(?m)(^|\s)//.*", "", path.read_text())


def rows():
    """Returns for each row its key, whether it has a field, and the text of its other columns."""
    text = "\n".join(code(path) for path in TABLES.glob("keys_*.inc"))
    found = re.findall(r"^DOHLE_(SETTING|KEY)\((\w+),(.*?)\)$", text, re.MULTILINE | re.DOTALL)
    check(len(found) > 400, f"Only {len(found)} rows were found.")
    return [(name.replace("_", "."), macro == "SETTING", columns) for macro, name, columns in found]


def used_keys():
    # The migration check names settings of Apache Kafka only to report them.
    paths = [
        path
        for path in (ROOT / "broker").rglob("*")
        if path.suffix in (".cc", ".h") and not re.search("test|bench|migrate", str(path.relative_to(ROOT)))
    ]
    # A field that only the validation reads has no effect.
    users = "\n".join(code(path) for path in paths if path.parent != CONFIG)
    fields = {name.replace("_", ".") for name in re.findall(r"(?:\.|->)(\w+)", users)}
    fields |= {f"dohle.restore.{name}" for name in re.findall(r"RestoreSetting\(config, " + KEY, users)}
    paths.append(TABLES / "settings.cc")
    paths += [ROOT / f"lib/kafka/{name}.h" for name in ("key_order", "link_properties", "restore_properties")]
    everything = "\n".join(code(path) for path in paths)
    names = set(re.findall(KEY, everything)) - ONLY_CHECKED
    # The three kinds of group with member epochs share the code that composes these keys.
    kinds = ("consumer", "share", "streams")
    for kind, setting in re.findall(r'ReadBounded\(values, (?:name|"(\w+)"), ' + KEY, everything):
        prefixes = [
            f"group.{one}.{bound}" for one in ([kind] if kind else kinds) for bound in ("", "min.", "max.")
        ]
        names |= {prefix + setting for prefix in prefixes}
    names |= {f"{kind}.{key}" for key in re.findall(r"overrides, key\(" + KEY, everything) for kind in kinds}
    used = set()
    for key, has_field, columns in rows():
        if key in INDIRECT or key in (fields if has_field else names):
            used.add(key)
            for synonyms in re.findall(r'\.synonyms = "(.*?)"', columns):
                used.update(synonyms.split(","))
    return used


def test_every_honoured_key_is_read():
    used = used_keys()
    unused = [key for key, _, columns in rows() if "kHonoured" in columns and key not in used]
    check(not unused, f"These keys are marked kHonoured, but no code reads them: {unused}.")


def test_every_key_that_is_read_is_honoured():
    used = used_keys() - READ_BUT_IGNORED
    unmarked = [key for key, _, columns in rows() if "kHonoured" not in columns and key in used]
    check(not unmarked, f"The code reads these keys, but they are not marked kHonoured: {unmarked}.")


def test_no_numeric_field_can_be_null():
    nullable = re.compile(r" k(Boolean|Short|Int|Long|Double), k(Null|Required),")
    wrong = [key for key, has_field, columns in rows() if has_field and nullable.match(columns)]
    check(not wrong, f"A field would turn null into zero. Use DOHLE_KEY for these keys: {wrong}.")
