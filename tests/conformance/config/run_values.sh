#!/usr/bin/env bash
# Checks that Dohle accepts the same configuration values as Apache Kafka, with the same meaning, for every key in
# Apache's jars. Usage: run_values.sh <config_values>. The first run needs Maven.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
class_path=$("$here/../../support/kafka_jars.sh")
java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dorg.slf4j.simpleLogger.defaultLogLevel=off -cp "$class_path" \
  "$here/ConfigValues.java" | "$1"
