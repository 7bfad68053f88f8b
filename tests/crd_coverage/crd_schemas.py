"""Reads the schemas of the CRDs.

It parses only the YAML that dohle-crd writes, so that it needs no library.
"""

import gzip
import json
import pathlib
import re

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
CURRENT = ROOT / "manifests/crds"
_ENTRY = re.compile(r'([\w./-]+|"[\w./-]+"):(?: (.*))?')


def _scalar(text):
    try:
        return json.loads(text)
    except ValueError:
        return text


def _parse(lines):
    """Returns the value of a block whose first line is not indented."""
    if not lines[0].startswith("- ") and not _ENTRY.fullmatch(lines[0]):
        return _scalar(lines[0])
    starts = [i for i, line in enumerate(lines) if not line.startswith(" ")]
    blocks = [
        (lines[start], [line[2:] for line in lines[start + 1 : end]])
        for start, end in zip(starts, [*starts[1:], None])
    ]
    if lines[0].startswith("- "):
        return [_parse([head[2:], *body]) for head, body in blocks]
    entries = [(_ENTRY.fullmatch(head), body) for head, body in blocks]
    return {entry[1].strip('"'): _parse(body) if body else _scalar(entry[2]) for entry, body in entries}


def read_schemas(directory):
    """Returns the schema of each kind whose CRD is in `directory`. The files may be compressed with gzip."""
    schemas = {}
    for path in directory.glob("*.dohle.dev.yaml*"):
        text = gzip.decompress(path.read_bytes()).decode() if path.suffix == ".gz" else path.read_text()
        spec = _parse([line for line in text.splitlines() if line and not line.startswith("#")])["spec"]
        schemas[spec["names"]["kind"]] = spec["versions"][0]["schema"]["openAPIV3Schema"]
    return schemas


def nodes(schema, path=""):
    """Yields (path, schema) for `schema` and everything within it.

    A path looks like "spec.listeners[].port".
    """
    yield path, schema
    for name, field in schema.get("properties", {}).items():
        yield from nodes(field, f"{path}.{name}" if path else name)
    for keyword, suffix in (("items", "[]"), ("additionalProperties", "{}")):
        if keyword in schema:
            yield from nodes(schema[keyword], path + suffix)
