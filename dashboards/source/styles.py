"""Defines how values look: their units, their thresholds, and the words that replace special values.

Green, orange and red always judge a value. A value that is neither good nor bad has the colour of the text.
Where an alert watches a value, the first threshold that is not green is that of the alert.
"""

import dataclasses

from grafana_foundation_sdk.models import dashboard as model

from .queries import NEVER_SECONDS

GOOD, WARNING, CRITICAL, BUSY, NEUTRAL = "green", "orange", "red", "blue", "text"
HOUR = 3600
SAFE_FORECAST_SECONDS = 24 * HOUR


@dataclasses.dataclass(frozen=True)
class Style:
    unit: str  # The id of a unit in Grafana.
    base: str = NEUTRAL  # The colour below the first step.
    steps: tuple = ()  # Pairs of a value and the colour that applies from that value upwards.
    words: dict = dataclasses.field(default_factory=dict)  # Maps a value to a pair of a text and a colour.
    decimals: int | None = None
    maximum: float | None = None

    def thresholds(self):
        steps = [
            model.Threshold(None, self.base),
            *(model.Threshold(value, color) for value, color in self.steps),
        ]
        return model.ThresholdsConfig(model.ThresholdsMode.ABSOLUTE, steps)

    def mappings(self, missing):
        """Returns the value mappings.

        Without the one for `missing`, an absent value would have the base colour.
        """
        words = {
            str(value): model.ValueMappingResult(text, color) for value, (text, color) in self.words.items()
        }
        absent = model.DashboardSpecialValueMapOptions(
            model.SpecialValueMatch.NULL_AND_NAN, model.ValueMappingResult(missing, NEUTRAL)
        )
        return [*([model.ValueMap(words)] if words else []), model.SpecialValueMap(absent)]


def states(words):
    """Returns the style of a value that names a state."""
    return Style("string", words=words)


COUNT = Style("none", decimals=0)
RECORDS = Style("short")
BYTES = Style("bytes")
BYTE_RATE = Style("binBps")
RECORD_RATE = Style("recps")
REQUEST_RATE = Style("reqps")
OPERATION_RATE = Style("ops")
SECONDS = Style("s")
MILLISECONDS = Style("ms")
RATIO = Style("percentunit")
CORES = Style("suffix:cores", decimals=2)

WARN_IF_ANY = Style("none", GOOD, ((1, WARNING),), decimals=0)
CRITICAL_IF_ANY = Style("none", GOOD, ((1, CRITICAL),), decimals=0)
EXACTLY_ONE = Style("none", CRITICAL, ((1, GOOD), (2, CRITICAL)), {0: ("None", CRITICAL)}, decimals=0)
UTILIZATION = Style("percentunit", GOOD, ((0.85, WARNING), (0.95, CRITICAL)), decimals=0, maximum=1)
PROGRESS = Style("percentunit", BUSY, decimals=0, maximum=1)
# The autoscalers tolerate inputs of up to 110% of their targets.
SHARE_OF_TARGET = Style("percentunit", GOOD, ((1.1, WARNING),), decimals=0)

LAG = Style("s", GOOD, ((300, WARNING), (HOUR, CRITICAL)))
RESTORE_POINT = Style("dateTimeAsIso", words={0: ("None", CRITICAL)})
RESTORE_POINT_AGE = Style("s", GOOD, ((300, CRITICAL),))
LOST = Style("short", GOOD, ((1, CRITICAL),))
TIME_TO_CATCH_UP = Style(
    "s", BUSY, ((HOUR, WARNING),), {0: ("Caught up", GOOD), NEVER_SECONDS: ("Not gaining", WARNING)}
)
TIME_TO_LOSS = Style(
    "s",
    CRITICAL,
    ((4 * HOUR, WARNING), (SAFE_FORECAST_SECONDS, GOOD)),
    {0: ("Now", CRITICAL), NEVER_SECONDS: ("Not at risk", GOOD)},
)
TIME_TO_FULL = dataclasses.replace(
    TIME_TO_LOSS, words={0: ("Full", CRITICAL), NEVER_SECONDS: ("Not growing", GOOD)}
)
