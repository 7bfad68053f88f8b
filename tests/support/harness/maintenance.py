"""Builds maintenance windows relative to the present time."""

import datetime
import zoneinfo

# The offset of this zone is not a whole number of hours, and it has no daylight saving time that could move a
# window.
ZONE = "Asia/Kathmandu"
HOUR_S = 3600


def timestamp(unix_s):
    """Formats a time as the status does."""
    return datetime.datetime.fromtimestamp(unix_s, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def minute_after(unix_s):
    """Returns the first full minute after a time."""
    return (int(unix_s) // 60 + 1) * 60


def weekly_window(opens_s, **fields):
    """Returns a spec.maintenance with one window that opens at the full minute `opens_s` and lasts
    an hour.
    """
    start, end = (
        datetime.datetime.fromtimestamp(at, zoneinfo.ZoneInfo(ZONE)) for at in (opens_s, opens_s + HOUR_S)
    )
    day = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")[start.weekday()]
    return {
        "timeZone": ZONE,
        "windows": [{"days": day, "start": f"{start:%H:%M}", "end": f"{end:%H:%M}", **fields}],
    }
