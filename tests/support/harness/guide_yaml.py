"""Reads the YAML examples of the how-to guides, so that the tests apply exactly what the guides show."""

import re

from .packages import ROOT
from .scenario import check


def guide_yaml(guide, heading):
    """Returns the text of the first YAML block below `heading` in docs/how-to/GUIDE.md."""
    text = (ROOT / f"docs/how-to/{guide}.md").read_text()
    section = re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^##|\Z)", text, re.M | re.S)
    block = section and re.search(r"^```yaml\n(.*?)^```", section.group(1), re.M | re.S)
    check(block, f"docs/how-to/{guide}.md has no YAML below the heading '{heading}'")
    return block.group(1)
