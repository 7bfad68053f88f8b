"""Tests how `dohle topic consume` selects its records."""

import json

from harness.scenario import equal


def test_several_topics_up_to_an_offset_or_a_time(dohle, new_topic):
    topics = [new_topic(1, configs={"retention.ms": "-1"}) for _ in range(2)]
    text = "".join(json.dumps({"value": str(n), "timestamp": n * 1000}) + "\n" for n in range(4))
    for topic in topics:
        dohle("topic", "produce", topic, "--from-json", "--keep-timestamps", stdin=text)
    for flags, values in {
        "": "0123",
        "--offset 1 --until-offset 3": "12",
        "--until-offset 9": "0123",
        "--until-offset 2 --follow": "01",
        "--time 1000 --until-time 3000": "12",
        "--until-time 0": "",
        "--until-time 9000": "0123",
    }.items():
        printed = dohle("topic", "consume", *topics, topics[0], "--format", "%t:%s ", *flags.split())
        equal(sorted(f"{topic}:{n}" for topic in topics for n in values), sorted(printed.split()), flags)
    equal("", dohle("topic", "consume", topics[0], "missing", code=5), "the output if a topic is missing")
