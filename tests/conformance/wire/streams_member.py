"""Provides a member of a streams group (KIP-1071), which sends its requests through a Transcript."""

from harness.scenario import eventually

_ROLES = ("activeTasks", "standbyTasks", "warmupTasks")


def subtopology(name, sources=(), **fields):
    return {"subtopologyId": name, "sourceTopics": list(sources), **fields}


def topology(*subtopologies, epoch=0):
    return {"epoch": epoch, "subtopologies": list(subtopologies)}


class StreamsMember:
    """Remembers the epoch and the tasks of the last successful response.

    In every method, `fields` replace fields of the request. The heartbeat interval is never compared, because
    Dohle shortens it while a member waits.
    """

    def __init__(self, t, group, name, own_topology):
        self.t, self.group, self.id, self.topology = t, group, f"member-{name}", own_topology
        self.epoch, self.tasks = 0, dict.fromkeys(_ROLES, ())

    def heartbeat(self, version=1, quiet=False, hide=(), **fields):
        body = {"groupId": self.group, "memberId": self.id, "memberEpoch": self.epoch, **fields}
        hidden = ("heartbeatIntervalMs", *hide)
        response = self.t.ask(
            "StreamsGroupHeartbeat", version, quiet=quiet, hide=hidden, hide_request=hide, body=body
        )
        if response["errorCode"] == 0:
            self.epoch = response["memberEpoch"]
            if response["activeTasks"] is not None:
                self.tasks = {role: response[role] for role in _ROLES}
        return response

    def acknowledge(self, **fields):
        return self.heartbeat(**{role: list(tasks) for role, tasks in self.tasks.items()} | fields)

    def join(self, **fields):
        first = {
            "memberEpoch": 0,
            "rebalanceTimeoutMs": 60_000,
            "processId": self.id,
            "topology": self.topology,
        }
        return self.heartbeat(**first | {role: [] for role in _ROLES} | fields)

    def leave(self, **fields):
        return self.heartbeat(memberEpoch=-1, **fields)

    def await_tasks(self, active, standby=0, others=()):
        """Sends unrecorded heartbeats, also for `others`, until the member has these numbers of tasks."""

        def assigned():
            for member in (*others, self):
                member.acknowledge(quiet=True)
            counts = [sum(len(ids["partitions"]) for ids in self.tasks[role]) for role in _ROLES]
            return counts == [active, standby, 0]

        eventually(assigned, f"{self.id} has {active} active and {standby} standby tasks", interval_s=0.02)
        self.acknowledge(quiet=True)
        return self
