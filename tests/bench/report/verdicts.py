"""Compares Dohle's value in a row with the row's targets and with Apache Kafka's value."""


def number(value):
    """Formats a value with three significant digits, and without an exponent."""
    if value is None:
        return ""
    return f"{value:,.0f}" if value >= 100 else f"{float(f'{value:.3g}'):f}".rstrip("0").rstrip(".")


def with_unit(value, unit):
    return "" if value is None else f"{number(value)} {unit}".strip()


def _limits(row, values):
    """Returns (description, limit) for each target. The limit is None if its server was not measured."""
    relative = ((row.to_apache, "apache", "Apache Kafka"), (row.to_bare, "bare", "the bare loop"))
    limits = [
        (f"{factor:.3g} × {name}", None if values.get(kind) is None else factor * values[kind])
        for factor, kind, name in relative
        if factor
    ]
    return limits + ([] if row.limit is None else [(with_unit(row.limit, row.unit), row.limit)])


def describe_target(row):
    return (" or " if row.either else " and ").join(text for text, _ in _limits(row, {}))


def meets_target(row, values):
    """Returns whether Dohle meets the row's target, given each server's value.

    Returns None if the row has no target, or if the answer depends on a value that is missing.
    """
    limits = [limit for _, limit in _limits(row, values)]
    if values.get("dohle") is None or not limits:
        return None
    sign = -1 if row.higher_is_better else 1
    met = [sign * values["dohle"] <= sign * limit for limit in limits if limit is not None]
    # One met target decides an alternative, and one missed target decides a conjunction.
    if row.either in met:
        return row.either
    return not row.either if len(met) == len(limits) else None


def is_behind(row, values):
    """Returns whether Apache Kafka's value is better than Dohle's."""
    dohle, apache = values.get("dohle"), values.get("apache")
    if dohle is None or apache is None:
        return False
    return dohle < apache if row.higher_is_better else dohle > apache
