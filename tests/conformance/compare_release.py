#!/usr/bin/env python3
"""Lists what a release of Apache Kafka has that Dohle lacks, and exits with 1 unless all of it is documented.

`make kafka-diff` runs this script, and CONTRIBUTING.md explains how to follow a release. The script reads
Dohle's tables from the sources, so that it also works while the tree does not compile.
"""

import argparse
import pathlib
import re
import sys

sys.dont_write_bytecode = True
HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path[:0] = [str(HERE / "schema"), str(ROOT / "tests/support")]

import compare_schemas  # noqa: E402

from harness import java, packages  # noqa: E402
from harness.process import Failure, run  # noqa: E402

ERRORS = "Error codes"
LEVELS = "Feature levels and metadata levels"
SETTINGS = "Settings"
RESTART_PAGE = "docs/how-to/fix-configuration.md"
# Maps the tables of lib/kafka/settings to their resources. All other tables hold keys of the broker.
RESOURCES = {"keys_topic": "topic", "keys_groupconfig": "group", "keys_clientmetrics": "client_metrics"}
MODES = {
    "ReadOnly": "read-only",
    "PerBroker": "per-broker",
    "ClusterWide": "cluster-wide",
    "Dynamic": "dynamic",
}
ROW = re.compile(
    r'\s*(?P<name>\w+),\s+k(?P<type>\w+),\s+(?P<default>"[^"]*"|\w+),\s+k\w+,\s+k(?P<mode>\w+),'
    r".*?\sk(?:Honoured|Accepted|Refused),\s+(?P<traits>[^,]+),",
    re.S,
)


def source(path):
    return (ROOT / path).read_text()


def default_facts(by_metadata_level):
    """Describes a feature's defaults, which map levels of metadata.version to levels of the feature."""
    steps, previous = [], 0
    for metadata_level, level in sorted(by_metadata_level.items()):
        if level != previous:
            steps.append(f"{level} from metadata level {metadata_level}")
        previous = level
    return {"default": " and ".join(steps) or "0"}


# --- Apache Kafka's tables


def parse_dumps(text):
    """Converts the output of ConfigDump.java and LevelDump.java to a table for each section."""
    tables, defaults = {ERRORS: {}, LEVELS: {}, SETTINGS: {}}, {}
    for kind, name, *columns in (line.split("\t") for line in text.splitlines()):
        if kind == "ERROR":
            tables[ERRORS][name] = {"code": int(columns[0]), "retriable": columns[1]}
        elif kind == "FEATURE":
            tables[LEVELS][name] = {"range": (int(columns[0]), int(columns[1]))}
        elif kind == "LEVEL":
            tables[LEVELS][name] = {"level": int(columns[0]), "changes_metadata": columns[1]}
        elif kind == "DEFAULT":
            defaults.setdefault(name, {})[int(columns[0])] = int(columns[1])
        elif kind != "SYNONYMS":
            facts = {"type": columns[0], "default": columns[1], "mode": columns[3]}
            tables[SETTINGS][f"{kind.lower()} {name}"] = facts
    # In both programs, the kind of quorum decides the level of kraft.version.
    defaults.pop("kraft.version", None)
    for name, levels in defaults.items():
        tables[LEVELS][name] |= default_facts(levels)
    return tables


def kafka_tables(jars):
    dumps = [HERE / "config/ConfigDump.java", HERE / "config/LevelDump.java"]
    return parse_dumps("".join(run([*java.with_jars(jars), dump], timeout_s=600)[1] for dump in dumps))


# --- Dohle's tables


def dohle_errors():
    rows = re.findall(r'\(k\w+,\s+(-?\d+),\s+"(\w+)",\s+(\w+)\)', source("lib/kafka/error_codes.inc"))
    return {name: {"code": int(code), "retriable": retriable} for code, name, retriable in rows}


def dohle_levels():
    files = ["image.h", "format.h", "format.cc", "metadata_version.cc"]
    text = "".join(source(f"broker/metadata/{file}") for file in files)
    constants = dict(re.findall(r'constexpr \S+ (k\w+) = "?([\w.]+)"?;', text))

    def number(word):
        return int(constants.get(word, word))

    table = {}
    for feature, low, high in re.findall(r"\{std::string\((k\w+)\), \{(\w+), (\w+)\}\}", text):
        steps = re.findall(
            rf"metadata_version >= (\w+)\)\s+levels\[std::string\({feature}\)\] = (\d+);", text
        )
        defaults = default_facts({number(since): int(level) for since, level in steps})
        table[constants[feature]] = {"range": (number(low), number(high)), **defaults}
    levels = re.findall(r'\{"(\d+\.\d+-IV\d+)", (true|false)\}', text)
    for level, (name, changes) in enumerate(levels, number("kMinMetadataVersion")):
        table[name] = {"level": level, "changes_metadata": changes}
    return table


def parse_settings(tables):
    """Returns the keys that Dohle shares with Apache Kafka. `tables` maps the name of each table to its text.

    lib/kafka/settings/config_def.h explains the rows and their synonyms.
    """
    keys, synonyms = {}, {}
    for table, text in tables.items():
        for entry in re.split(r"^DOHLE_(?:KEY|SETTING)\(", text, flags=re.M)[1:]:
            if not (row := ROW.match(entry)):
                raise Failure(f"Cannot read this row of {table}. Correct it or ROW in {__file__}: {entry}")
            if table == "keys_dohle" or "kDohleOnly" in row["traits"]:
                continue
            facts = {
                "type": row["type"].upper(),
                "default": {"kNull": "<null>", "kRequired": "<required>"}.get(
                    row["default"], row["default"].strip('"')
                ),
                "mode": MODES[row["mode"]],
                "static": "kStaticOnly" in row["traits"],
            }
            keys[f"{RESOURCES.get(table, 'broker')} {row['name'].replace('_', '.')}"] = facts
            for names in re.findall(r'\.synonyms =\s+"([^"]+)"', entry):
                synonyms |= {f"broker {name}": {**facts, "mode": "cluster-wide"} for name in names.split(",")}
    return synonyms | keys


def dohle_tables():
    settings = {path.stem: path.read_text() for path in sorted(ROOT.glob("lib/kafka/settings/keys_*.inc"))}
    return {ERRORS: dohle_errors(), LEVELS: dohle_levels(), SETTINGS: parse_settings(settings)}


# --- The comparison


def refused_changes(theirs, ours, page):
    """Yields (line, documented) for each broker setting whose dynamic value Dohle restricts.

    The rules are in listener_changes.h and config_providers.h of broker/server/config. `page` is the
    text of RESTART_PAGE.
    """
    for key, facts in theirs.items():
        resource, name = key.split()
        if resource != "broker" or facts["mode"] == "read-only" or key not in ours:
            continue
        if ours[key]["static"]:
            line = f"{key}: mode is {facts['mode']} in Kafka, but Dohle refuses some of its values"
            yield line, f"`{name}`" in page


def section_of(message):
    kind = message.head["kind"]
    if kind in ("request", "response", "header"):
        return "APIs, their versions and their fields"
    if kind == "metadata_record":
        return "Metadata records"
    return "Coordinator records" if kind.endswith(("_key", "_value")) else "Other records and files"


def message_differences(theirs, ours):
    """Maps the title of each section to the differences between its messages."""
    sections = {}
    for name, message in sorted((ours | theirs).items()):
        pair = ({name: side[name]} if name in side else {} for side in (theirs, ours))
        sections.setdefault(section_of(message), []).extend(compare_schemas.differences(*pair))
    return dict(sorted(sections.items()))


def print_section(title, lines):
    if lines:
        print(title, *(f"  {line}" for line in lines), "", sep="\n")


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("version", nargs="?", default=packages.KAFKA_VERSION, help="default: %(default)s")
    version = parser.parse_args().version
    if not re.fullmatch(r"\d+\.\d+\.\d+", version):
        parser.error(
            f"{version} is not a release of Apache Kafka. Name one such as {packages.KAFKA_VERSION}."
        )
    jars = packages.kafka_jars(version)
    theirs, ours = kafka_tables(jars), dohle_tables()
    sections = message_differences(
        compare_schemas.read_kafka(jars), compare_schemas.read_ours(ROOT / "lib/kafka/schema")
    )
    sections |= {title: list(compare_schemas.compare(theirs[title], ours[title])) for title in theirs}
    refused = list(refused_changes(theirs[SETTINGS], ours[SETTINGS], source(RESTART_PAGE)))
    sections[SETTINGS] += [line for line, documented in refused if not documented]
    known = [line for line, documented in refused if documented]
    for title, lines in sections.items():
        print_section(title, lines)
    print_section(f"Known differences, which {RESTART_PAGE} describes", known)
    count = sum(map(len, sections.values()))
    print(f"Apache Kafka {version} has {count} new and {len(known)} known differences from Dohle.")
    return 1 if count else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Failure as error:
        sys.exit(str(error))
