#!/usr/bin/env bash
# Usage: run.sh <kafka_vectors_test> <directory for the vectors> [seed]
#
# Apache Kafka's classes write random messages and batches. Dohle decodes and encodes them again, and Apache
# Kafka then reads Dohle's batches. The script needs a JDK, and its first run needs Maven.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
program=$1 directory=$2 seed=${3:-${DOHLE_SEED:-${DOHLE_FIRST_SEED:-1}}}
echo "seed $seed (to repeat: DOHLE_SEED=$seed)"
class_path=$("$root/tests/support/kafka_jars.sh")
rm -rf "$directory"
mkdir -p "$directory"
java -cp "$class_path" "$root/tests/conformance/codec/Vectors.java" make "$directory" "$seed"
DOHLE_VECTORS=$directory "$program"
java -cp "$class_path" "$root/tests/conformance/codec/Vectors.java" check "$directory"
rm -rf "$directory"
