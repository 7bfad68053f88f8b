#!/usr/bin/env bash
# Compares Dohle's schemas with those in Apache Kafka's jars. The first run needs Maven.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
jars=$("$root/tests/support/kafka_jars.sh" --dir)
exec python3 "$root/tests/conformance/schema/compare_schemas.py" "$jars" "$root/lib/kafka/schema"
