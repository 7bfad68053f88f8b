"""Builds the three kinds of panels that the dashboards use: stats, graphs and tables.

Widths are in Grafana's grid of 24 columns. Stats and tables run instant queries, so that they never present
an old value as the current one.

A panel shows its text `missing` whenever its queries return nothing, which also happens if a scrape or a rule
is missing. That text must therefore never be good news. Good news must come from a series that proves it.
"""

import dataclasses
import string

from grafana_foundation_sdk.builders import common as options
from grafana_foundation_sdk.builders import dashboard, prometheus, timeseries
from grafana_foundation_sdk.builders import stat as stat_panel
from grafana_foundation_sdk.builders import table as table_panel
from grafana_foundation_sdk.models import common
from grafana_foundation_sdk.models import dashboard as model
from grafana_foundation_sdk.models.prometheus import PromQueryFormat

from .styles import NEUTRAL, Style, states

DATASOURCE = common.DataSourceRef("prometheus", "${datasource}")
# Maps a label to its column title, and to the dashboard and the variable that show one of its values.
DRILL_DOWNS = {
    "dohle_broker": ("Broker", "dohle-broker", "broker"),
    "topic": ("Topic", "dohle-topics", "topic"),
    "consumergroup": ("Consumer group", "dohle-consumer-lag", "group"),
}
_OTHER_TITLES = {"alertname": "Alert"}
_MIN_WIDTHS_PX = {"topic": 140, "consumergroup": 140, "alertname": 300, "reason": 220}


@dataclasses.dataclass
class Series:
    """Describes one query of a graph or a stat."""

    query: str
    legend: str
    dashed: bool = False  # Targets and limits are dashed.
    color: str | None = None  # Only graphs use this colour.
    style: Style | None = None  # Only stats use this style, whose thresholds replace those of the panel.


@dataclasses.dataclass
class Column:
    """Describes one column of values in a table."""

    title: str
    query: str
    style: Style
    bar: bool = False
    # The label in DRILL_DOWNS for which the value stands, such as dohle_broker for a leader.
    link: str | None = None


def _link(title, uid, selection=""):
    """Returns a link to a dashboard that keeps the cluster and the time range."""
    kept = "${datasource:queryparam}&${namespace:queryparam}&${cluster:queryparam}&${__url_time_range}"
    return (
        dashboard.DashboardLink(title).type(model.DashboardLinkType.LINK).url(f"/d/{uid}?{kept}{selection}")
    )


def _drill_down(label, source):
    """Returns a link to the dashboard for `label`.

    `source` is the variable of Grafana that holds the value.
    """
    title, uid, variable = DRILL_DOWNS[label]
    return _link(f"Open this {title.lower()}", uid, f"&var-{variable}=${{{source}:percentencode}}")


def _target(index, query):
    return prometheus.Dataquery().ref_id(string.ascii_uppercase[index]).datasource(DATASOURCE).expr(query)


def _properties(values):
    return [model.DynamicConfigValue(name, value) for name, value in values.items() if value is not None]


def _describe(panel, title, description, style, width, height):
    thresholds = style.thresholds()
    panel.title(title).description(description).datasource(DATASOURCE).span(width).height(height).unit(
        style.unit
    )
    panel.thresholds(dashboard.ThresholdsConfig().mode(thresholds.mode).steps(thresholds.steps))
    if style.maximum is not None:
        panel.max(style.maximum)
    return panel


def stat(title, description, style, *queries, label=None, missing="Unknown", opens=None, width=3, height=3):
    """Returns a panel with current values.

    `queries` is one query, or several Series that appear side by side.

    With `label`, the panel shows the value of that label instead of the number. `missing` replaces an absent
    value. `opens` is the uid of the dashboard that a click opens.
    """
    panel = _describe(stat_panel.Panel(), title, description, style, width, height).mappings(
        style.mappings(missing)
    )
    for index, query in enumerate(queries):
        series = query if isinstance(query, Series) else Series(query, title)
        target = _target(index, series.query).instant()
        panel.with_target(
            target.format(PromQueryFormat.TABLE) if label else target.legend_format(series.legend)
        )
        if series.style:
            panel.override_by_query(
                target.build().ref_id, _properties({"thresholds": series.style.thresholds()})
            )
    if style.decimals is not None:
        panel.decimals(style.decimals)
    if opens:
        panel.data_links([_link("Show the details", opens)])
    named = len(queries) > 1
    return (
        panel.reduce_options(
            options.ReduceDataOptions().calcs(["lastNotNull"]).fields(f"/^{label}$/" if label else "")
        )
        .color_scheme(dashboard.FieldColor().mode(model.FieldColorModeId.THRESHOLDS))
        .color_mode(common.BigValueColorMode.VALUE)
        .text_mode(common.BigValueTextMode.VALUE_AND_NAME if named else common.BigValueTextMode.VALUE)
        .text(options.VizTextDisplayOptions().title_size(12).value_size(26))
        .graph_mode(common.BigValueGraphMode.NONE)
        .justify_mode(common.BigValueJustifyMode.CENTER)
        .orientation(common.VizOrientation.VERTICAL)
        .wide_layout(False)
    )


def graph(
    title,
    description,
    style,
    *series,
    link=None,
    missing="No data",
    stacked=False,
    names=None,
    bridged=False,
    width=8,
    height=7,
):
    """Returns a time series panel, in which the thresholds of `style` are dashed lines.

    `link` is the label in DRILL_DOWNS whose dashboard a click on a series opens. `names` maps a legend, such
    as cpu_ratio, to the text that replaces it. `bridged` joins gaps of up to a minute, which a series has
    when another broker starts to report it. `missing` is the text of a panel without series.
    """
    panel = _describe(timeseries.Panel(), title, description, style, width, height).no_value(missing)
    for index, one in enumerate(series):
        target = _target(index, one.query).range().legend_format(one.legend)
        panel.with_target(target)
        look = {"color": model.FieldColor(model.FieldColorModeId.FIXED, one.color) if one.color else None}
        if one.dashed:
            look |= {"custom.lineStyle": common.LineStyle("dash", [8, 6]), "custom.fillOpacity": 0}
        if _properties(look):
            panel.override_by_query(target.build().ref_id, _properties(look))
    for legend, name in (names or {}).items():
        panel.override_by_name(legend, _properties({"displayName": name}))
    if bridged:
        panel.span_nulls(60_000)
    if link:
        panel.data_links([_drill_down(link, f"__field.labels.{link}")])
    if style.steps and style.unit != "none":
        panel.thresholds_style(
            options.GraphThresholdsStyleConfig().mode(common.GraphThresholdsStyleMode.DASHED)
        )
    if style.unit == "none":  # A count changes in whole steps.
        panel.line_interpolation(common.LineInterpolation.STEP_AFTER).decimals(0)
    # The soft maximum keeps Grafana from drawing an axis from 0 to 100 for a series that is always 0.
    if style.unit in ("none", "short", "reqps", "ops"):
        panel.axis_soft_max(2 if style.unit == "none" else 1)
    # The areas below many overlapping lines would blend into one colour. A stack has no lines, because that
    # of an empty series would hide the colour of the series below it.
    fill = 70 if stacked else 0 if any("{{" in one.legend for one in series) else 10
    return (
        panel.min(0)
        .line_width(0 if stacked else 2)
        .fill_opacity(fill)
        .show_points(common.VisibilityMode.NEVER)
        .color_scheme(dashboard.FieldColor().mode(model.FieldColorModeId.PALETTE_CLASSIC))
        .stacking(
            options.StackingConfig().mode(common.StackingMode.NORMAL if stacked else common.StackingMode.NONE)
        )
        .legend(
            options.VizLegendOptions()
            .show_legend(True)
            .display_mode(common.LegendDisplayMode.LIST)
            .placement(common.LegendPlacement.BOTTOM)
        )
        .tooltip(
            options.VizTooltipOptions()
            .mode(common.TooltipDisplayMode.MULTI)
            .sort(common.SortOrder.DESCENDING)
        )
    )


def _column_properties(column):
    style = column.style
    cell = None
    if column.bar:
        cell = common.TableBarGaugeCellOptions(
            common.BarGaugeDisplayMode.BASIC, common.BarGaugeValueMode.TEXT
        )
    elif style.steps or style.words:
        cell = common.TableColorTextCellOptions()
    return _properties(
        {
            "unit": style.unit,
            "decimals": style.decimals,
            "min": 0 if column.bar else None,
            "max": style.maximum,
            "thresholds": style.thresholds(),
            "mappings": style.mappings("–"),
            "custom.cellOptions": cell,
            "custom.minWidth": 190 if column.bar else None,
            "fieldMinMax": column.bar or None,
            "links": [_drill_down(column.link, "__value.raw").build()] if column.link else None,
        }
    )


def table(
    title,
    description,
    labels,
    *columns,
    sort_by=None,
    limit=None,
    words=None,
    missing="No data",
    width=24,
    height=7,
):
    """Returns a table with one row for each combination of `labels`, by which every column's query must
    group.

    `labels` is a list of labels, and those in DRILL_DOWNS become links. `sort_by` is the title of the column
    whose largest values come first. With `limit`, only that many rows are queried, which needs `sort_by`.
    `words` maps a label to the texts and colours of its values.
    """
    panel = _describe(
        table_panel.Panel(), title, description, Style("string", NEUTRAL), width, height
    ).no_value(missing)
    names = {
        label: DRILL_DOWNS[label][0] if label in DRILL_DOWNS else _OTHER_TITLES.get(label, label.capitalize())
        for label in labels
    }
    for label in labels:
        look = {"custom.minWidth": _MIN_WIDTHS_PX.get(label)}
        if label in DRILL_DOWNS:
            look["links"] = [_drill_down(label, "__value.raw").build()]
        if label in (words or {}):
            look |= {
                "mappings": states(words[label]).mappings("–"),
                "custom.cellOptions": common.TableColorTextCellOptions(),
            }
        if _properties(look):
            panel.override_by_name(names[label], _properties(look))
    for index, column in enumerate(columns):
        query = column.query
        if limit:
            ranking = next(other.query for other in columns if other.title == sort_by)
            query = (
                f"topk({limit}, {query})"
                if query == ranking
                else f"({query}) and on ({', '.join(labels)}) topk({limit}, {ranking})"
            )
        target = _target(index, query).instant().format(PromQueryFormat.TABLE)
        panel.with_target(target)
        # Grafana names the column "Value" for a single query, and "Value #A" and so on for several queries.
        field = f"Value #{target.build().ref_id}" if len(columns) > 1 else "Value"
        names[field] = column.title
        panel.override_by_name(column.title, _column_properties(column))
    order = options.TableSortByFieldState().display_name(sort_by or names[labels[0]]).desc(bool(sort_by))
    organize = {
        "excludeByName": {"Time": True},
        "renameByName": names,
        "indexByName": {name: index for index, name in enumerate(names)},
    }
    return (
        panel.with_transformation(model.DataTransformerConfig("merge", options={}))
        .with_transformation(model.DataTransformerConfig("organize", options=organize))
        .color_scheme(dashboard.FieldColor().mode(model.FieldColorModeId.THRESHOLDS))
        .sort_by([order])
        .cell_height(common.TableCellHeight.SM)
        .min_width(90)
        .align(common.FieldTextAlignment.LEFT)
    )
