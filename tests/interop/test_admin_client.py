"""Runs tests/topics/live_test.cc against a broker, to test the operator's admin client."""

import os

from harness import packages
from harness.process import run
from harness.scenario import check


def test_live_broker_serves_the_admin_client(broker):
    program = packages.ROOT / "build/bin/kafka_admin_live_test"
    check(os.access(program, os.X_OK), f"{program} does not exist. Build it with `make build`.")
    run([program], env={**os.environ, "DOHLE_TEST_BOOTSTRAP": broker.bootstrap})
