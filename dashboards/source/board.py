"""Assembles a dashboard from its panels, and adds the variables, links and annotations that all dashboards
share.
"""

from grafana_foundation_sdk.builders import dashboard
from grafana_foundation_sdk.models import dashboard as model

from .panels import DATASOURCE
from .queries import CLUSTER, NOT_INTERNAL

COLUMNS = 24
# These metrics find the clusters that the operator runs, those that it only measures, and those without an
# operator.
_ANY_CLUSTER = '__name__=~"dohle_cluster_brokers|dohle_cluster_measurement_complete|kafka_brokers"'


def _variable(name, title, series, label):
    return (
        dashboard.QueryVariable(name)
        .label(title)
        .datasource(DATASOURCE)
        .query(f"label_values({series}, {label})")
        .refresh(model.VariableRefresh.ON_TIME_RANGE_CHANGED)
        .sort(model.VariableSort.NATURAL_ASC)
    )


def _filter(name, title, series, label, everything):
    return (
        _variable(name, title, series, label)
        .multi(True)
        .include_all(True)
        .all_value(everything)
        .current(model.VariableOption(text="All", value="$__all"))
    )


# Unlike Grafana's default for "All", ".*" also matches series without the label.
BROKERS = _filter("broker", "Broker", f"process_start_time_seconds{{{CLUSTER}}}", "dohle_broker", ".*")
TOPICS = _filter("topic", "Topic", f"kafka_topic_partitions{{{CLUSTER}}}", "topic", NOT_INTERNAL).description(
    "All excludes the internal topics. Select them by name."
)
GROUPS = _filter(
    "group", "Consumer group", f"kafka_consumergroup_members{{{CLUSTER}}}", "consumergroup", ".*"
)


def _annotation(name, color, rule, labels, text, where):
    # The rule's series exists for a minute after the event, and only its first step gets a mark.
    # max_over_time() finds the series if the steps are longer than that minute.
    def exists(offset):
        return (
            f"max by ({labels}) ({rule}{{{where}}}{offset} or "
            f"max_over_time({rule}{{{where}}}[$__interval]{offset}))"
        )

    query = f"{exists('')} unless {exists(' offset $__interval')}"
    return (
        dashboard.AnnotationQuery()
        .name(name)
        .datasource(DATASOURCE)
        .enable(True)
        .icon_color(color)
        .expr(query)
        .step("15s")
        .title_format(text)
    )


def _annotations(filters):
    brokers = CLUSTER + (', dohle_broker=~"$broker"' if BROKERS in filters else "")
    topics = CLUSTER + (', topic=~"$topic"' if TOPICS in filters else "")
    return [
        _annotation(
            "Restarts",
            "orange",
            "dohle_broker:restarted:recent",
            "dohle_broker",
            "Broker {{dohle_broker}} restarted",
            brokers,
        ),
        _annotation(
            "Scaling",
            "blue",
            "dohle_cluster:scaled:recent",
            "brokers",
            "Scaled to {{brokers}} brokers",
            CLUSTER,
        ),
        _annotation(
            "Partition growth",
            "purple",
            "dohle_topic:grown:recent",
            "topic, partitions",
            "Topic {{topic}} grew to {{partitions}} partitions",
            topics,
        ),
    ]


def _place(position, bottoms):
    """Moves a panel to the highest and then leftmost free place.

    `bottoms` has the used height of each column.
    """
    position.y, position.x = min(
        (max(bottoms[x : x + position.w]), x) for x in range(COLUMNS - position.w + 1)
    )
    bottoms[position.x : position.x + position.w] = [position.y + position.h] * position.w


def board(uid, title, description, filters, *sections):
    """Returns a dashboard for one cluster. A section is a list of panels, which may start with a heading.

    `filters` lists the variables that follow the cluster in the dashboard's header: BROKERS, TOPICS or
    GROUPS.
    """
    # A link that included all variables would carry a filter, such as one topic, to dashboards that the
    # reader expects to be unfiltered. These links therefore keep only the cluster.
    kept = "${datasource:queryparam}&${namespace:queryparam}&${cluster:queryparam}"
    links = [
        dashboard.DashboardLink(name)
        .type(model.DashboardLinkType.LINK)
        .icon("dashboard")
        .url(f"/d/{other}?{kept}")
        .keep_time(True)
        for name, other in (
            ("Overview", "dohle-overview"),
            ("Brokers", "dohle-broker"),
            ("Topics", "dohle-topics"),
            ("Consumer groups", "dohle-consumer-lag"),
            ("Operator", "dohle-operator"),
        )
        if other != uid
    ]
    # Without a current value, Grafana selects the first data source by name instead of its default one.
    default = model.VariableOption(text="default", value="default")
    variables = [
        dashboard.DatasourceVariable("datasource").label("Data source").type("prometheus").current(default),
        _variable("namespace", "Namespace", f"{{{_ANY_CLUSTER}}}", "namespace"),
        _variable("cluster", "Cluster", f'{{{_ANY_CLUSTER}, namespace="$namespace"}}', "dohle_cluster"),
        *filters,
    ]
    result = (
        dashboard.Dashboard(f"Dohle / {title}")
        .uid(uid)
        .description(description)
        .tags(["dohle"])
        .refresh("30s")
        .time("now-1h", "now")
        .tooltip(model.DashboardCursorSync.CROSSHAIR)
        .links(links)
        .variables(variables)
        .annotations(_annotations(filters))
        .build()
    )
    # The SDK's own layout cannot stack small panels beside a tall one.
    result.panels, bottoms = [], [0] * COLUMNS
    for item in (item for section in sections for item in section):
        panel = (
            (dashboard.Row(item).grid_pos(model.GridPos(h=1, w=COLUMNS)) if isinstance(item, str) else item)
            .id(len(result.panels) + 1)
            .build()
        )
        _place(panel.grid_pos, bottoms)
        result.panels.append(panel)
    return result
