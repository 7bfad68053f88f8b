"""Turns the operator's events, the autoscalers' decisions and the verdicts on groups into sentences."""

VERDICTS = {
    "KeepsUp": "keeps up",
    "CatchesUp": "catches up",
    "FallsBehind": "falls behind",
    "Stuck": "is stuck",
    "Stopped": "is stopped",
}
# The value is the number of consumers that the group needs, or 0 if that is unknown.
VERDICT_QUERY = (
    "dohle_consumergroup:verdict:info * on (consumergroup) group_left "
    "dohle_consumergroup:consumers_needed:max or 0 * dohle_consumergroup:verdict:info"
)


class Narrator:
    """Returns a sentence for each change since its previous call. `events` have happened before the story."""

    def __init__(self, events):
        self._events = {event["metadata"]["name"] for event in events}
        self._states = {}

    def describe_objects(self, objects):
        """Yields the new events of Clusters and Topics, and the outcomes of their autoscalers' changes.

        An event already quotes an autoscaler's explanation of a change or of a refusal.
        """
        for event in (thing for thing in objects if thing["kind"] == "Event"):
            name, regarding = event["metadata"]["name"], event["regarding"]
            if regarding["kind"] in ("Cluster", "Topic") and name not in self._events:
                self._events.add(name)
                yield f"{regarding['kind']} {regarding['name']}, {event['reason']}: {event['note']}"
        for thing in (thing for thing in objects if thing["kind"] in ("Cluster", "Topic")):
            subject = f"{thing['kind']} {thing['metadata']['name']}"
            change = (thing.get("status", {}).get("autoscaling") or {}).get("lastChange") or {}
            outcome = change.get("outcome", "Pending")
            if self._changes(subject, outcome) and outcome != "Pending":
                yield f"{subject}, {outcome}: {change['message']}"

    def describe_verdicts(self, rows):
        """Yields the verdicts that have changed. `rows` is the result of VERDICT_QUERY."""
        for labels, needed in rows:
            group, verdict = labels["consumergroup"], labels["verdict"]
            if verdict in VERDICTS and self._changes(f"Group {group}", verdict):
                advice = (
                    f", and needs {needed:.0f} consumers"
                    if labels["bottleneck"] == "Consumers" and needed > 1
                    else ""
                )
                yield f"Group {group} {VERDICTS[verdict]}{advice}."

    def _changes(self, key, state):
        before, self._states[key] = self._states.get(key), state
        return before != state
