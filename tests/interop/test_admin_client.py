"""Runs tests/topics/live_test.cc, which tests the operator's admin client (lib/kafka/client/admin.h), against a broker."""

import os

from harness import packages
from harness.process import run
from harness.scenario import check


def test_live(broker):
    program = packages.ROOT / "build/bin/kafka_admin_live_test"
    check(os.access(program, os.X_OK), f"{program} does not exist. Build it with `make build`.")
    run([program], env={**os.environ, "DOHLE_TEST_BOOTSTRAP": broker.bootstrap})
