"""Checks with real consumers that the tool, the metrics, the status and the page agree on each verdict."""

import json
import re

import pytest

from demo.clients import Client
from harness.browser import Browser
from harness.scenario import check, contains, equal, eventually
from harness.world import topic
from local.test_page import ADDRESS
from local.world import LONG

pytestmark = pytest.mark.story

WRITE_RATE = 100
# Each group reads the topic of the same name with one consumer, at this many records per second.
READ_RATES = {"healthy": 1000, "slow": 40, "stuck": 1000}
VERDICTS = {"healthy": "KeepsUp", "slow": "FallsBehind", "stuck": "Stuck", "stopped": "Stopped"}


@pytest.fixture(scope="module")
def world(module_world):
    world = module_world
    topics = [topic(name, partitions=6 if name == "slow" else 1) for name in VERDICTS]
    world.write("all.yaml", world.cluster(brokers=2, internalTls=False), *topics)
    world.start("--ui")
    world.await_up(*topics)
    world.command("group", "reset", "stopped", "--topic", "stopped", "--to", "end")
    for name in VERDICTS:
        world.cleanup.callback(Client.producer(world.bootstrap, name, WRITE_RATE, world.scratch).stop)
    for name, rate in READ_RATES.items():
        consumer = Client.consumer(world.bootstrap, name, name, rate, world.scratch)
        world.cleanup.callback(consumer.stop)
    # One poll may take five minutes if the speed is unknown, so the last consumer works before it hangs.
    eventually(lambda: in_tool(world, "stuck")[0] == "KeepsUp", "the group works at first", LONG, 2)
    consumer.rate = 0
    return world


def in_tool(world, group):
    described = json.loads(world.command("group", "describe", group, "-o", "json"))
    return described["verdict"], described["bottleneck"], described["consumers_needed"]


def in_status(world, group):
    lag = world.get("Topic", group)["status"].get("largestLag", {})
    return lag.get("verdict"), lag.get("bottleneck"), lag.get("consumersNeeded")


def test_every_part_gives_the_same_verdict(world):
    def listed():
        return {
            row["group"]: row["verdict"] for row in json.loads(world.command("group", "list", "-o", "json"))
        }

    eventually(lambda: equal(VERDICTS, listed(), "the listed verdicts") or True, "all are judged", LONG, 2)
    for group, verdict in VERDICTS.items():

        def agree(group=group, verdict=verdict):
            _, bottleneck, needed = shown = in_tool(world, group)
            equal(shown, in_status(world, group), f"the status of the Topic {group}")
            labels = {"consumergroup": group, "verdict": verdict, "bottleneck": bottleneck or "None"}
            equal(1, world.broker_total("dohle_consumergroup_verdict", **labels), f"the series with {labels}")
            published = world.broker_total("dohle_consumergroup_consumers_needed", consumergroup=group)
            equal(needed, published, f"the consumers that {group} needs in the metrics")
            return True

        eventually(agree, f"all parts agree on the group {group}", LONG, 1)
    _, bottleneck, needed = in_tool(world, "slow")
    check(bottleneck == "Consumers" and needed >= 3, f"the slow group needs {needed} ({bottleneck})")
    contains(world.command("group", "describe", "stuck"), "stuck on stuck-0", "the description")


def test_the_page_tells_a_stuck_group_from_a_slow_one(world):
    with Browser() as browser:
        browser.open(re.search(ADDRESS, world.wait_for_log(ADDRESS, LONG))[0])
        browser.wait_for_text("#groups tr.unavailable", "stuck on stuck-0")
        browser.wait_for_text("#groups tr.degraded", "falls behind")
        browser.wait_for_text("#groups tr.healthy", "keeps up")
        browser.click("#groups tr.unavailable")
        browser.wait_for_text("#group", "more consumers would not help")
        contains(browser.text("#group tr.named"), "rdkafka at 127.", "the stuck partition")
        browser.click("#records-close")
        browser.click("#groups tr.degraded")
        browser.wait_for_text("#group", "slow-5")
        equal([], browser.errors, "the errors in the console")
