// Shows the topics and the groups, with charts of the minutes for which the page has been open.
import { showGroup, toneOf, verdictChip } from "./group.js";
import { showNewestRecords } from "./records.js";
import { $, counted, duration, element, number, size, update } from "./view.js";

const HISTORY_MS = 300_000, MIN_CHART_MS = 60_000, RATE_MS = 8_000, MIN_CHART_LAG_SECONDS = 30;
// A longer pause between two samples is a gap in the chart.
const MAX_PAUSE_MS = 30_000;
const PAGE_ROWS = 10;

// A small chart with the current value beside it.
class Trend {
  constructor(format, leastMaximum) {
    const canvas = element("canvas");
    this.format = format;
    this.value = element("span");
    this.cell = element("td", "", element("div", "trend", element("div", "", canvas), this.value));
    this.create = () =>
      new Chart(canvas, {
        type: "line",
        data: { datasets: [{ data: [], borderWidth: 1.5, pointRadius: 0, fill: true, spanGaps: MAX_PAUSE_MS }] },
        options: {
          animation: false, events: [], maintainAspectRatio: false, parsing: false, layout: { padding: 1 },
          plugins: { legend: { display: false } },
          scales: { x: { type: "linear", display: false }, y: { display: false, min: 0, suggestedMax: leastMaximum } },
        },
      });
  }

  show(samples, field) {
    this.chart ??= this.create();
    const color = getComputedStyle(this.cell).getPropertyValue("--color").trim();
    const data = samples.map((sample) => ({ x: sample.time, y: sample[field] ?? NaN })), end = data.at(-1).x;
    Object.assign(this.chart.data.datasets[0], { data, borderColor: color, backgroundColor: `${color}22` });
    Object.assign(this.chart.options.scales.x, { min: Math.min(data[0].x, end - MIN_CHART_MS), max: end });
    this.chart.update();
    update(this.value, this.format(samples.at(-1)[field]));
  }
}

// Keeps the history of all items, but has rows and charts only for the first ones that match the filter.
class Table {
  // `kind` has the functions that differ between topics and groups.
  constructor(section, kind) {
    Object.assign(this, { kind, items: null, limit: PAGE_ROWS, histories: new Map(), rows: new Map() });
    const parts = { body: "tbody", filter: "input", note: ".note", empty: ".empty", more: ".more" };
    for (const [name, selector] of Object.entries(parts)) this[name] = section.querySelector(selector);
    this.filter.oninput = () => this.draw();
    this.more.onclick = () => {
      this.limit += 5 * PAGE_ROWS;
      this.draw();
    };
  }

  // `items` is missing if they are unknown. Each item gets its `samples`, of which the last is the current one.
  observe(items, time, warning) {
    Object.assign(this, { items, warning });
    if (!items) return;
    for (const item of items) {
      item.samples = (this.histories.get(item.name) ?? []).filter((sample) => sample.time > time - HISTORY_MS);
      if (item.samples.at(-1)?.time !== time) item.samples.push({ time, ...this.kind.sample(item, time) });
    }
    this.histories = new Map(items.map((item) => [item.name, item.samples]));
  }

  draw() {
    const filter = this.filter.value.trim().toLowerCase();
    const all = (this.items ?? []).filter((item) => $("internal").checked || !item.internal);
    const matching = all.filter((item) => item.name.toLowerCase().includes(filter));
    // A short list keeps the order of the names, so that its rows stay in place.
    const ranked = matching.length > PAGE_ROWS;
    if (ranked) matching.sort((a, b) => this.kind.rank(b.samples.at(-1)) - this.kind.rank(a.samples.at(-1)));
    const shown = matching.slice(0, this.limit);
    const rows = new Map(shown.map((item) => [item.name, this.rows.get(item.name) ?? this.createRow()]));
    for (const [name, row] of this.rows) if (!rows.has(name)) row.trends.forEach((trend) => trend.chart?.destroy());
    this.rows = rows;
    const nodes = [...rows.values()].map((row) => row.node);
    if (nodes.length !== this.body.children.length || nodes.some((node, i) => node !== this.body.children[i]))
      this.body.replaceChildren(...nodes);
    for (const item of shown) {
      const row = rows.get(item.name);
      update(row.name, item.name);
      this.kind.show(item, row);
    }
    const order = ranked ? `, ${this.kind.order}` : "";
    update(this.note, this.warning ? `Incomplete: ${this.warning}` : this.items && `${number(all.length)}${order}`);
    const none = this.items && (all.length || !this.warning) ? "There are no" : "Nothing is known about the";
    update(this.empty, !shown.length && `${none} ${all.length ? "matching " : ""}${this.kind.plural}.`);
    this.more.hidden = shown.length === matching.length;
    update(this.more, `Show more of the other ${number(matching.length - shown.length)}`);
  }

  createRow() {
    const name = element("button", "name"), note = element("span", "note");
    const trends = this.kind.trends(), last = trends.length === 1 && element("td");
    const node = element("tr", "", element("td", "", name, note), trends.map((trend) => trend.cell), last);
    return { node, name, note, trends, last };
  }
}

export const topics = new Table($("topics"), {
  plural: "topics",
  order: "the busiest first",
  trends: () => [new Trend(number, 5)],
  rank: (sample) => sample.rate ?? -1,
  sample({ written, samples }, time) {
    const known = samples.filter((sample) => sample.written != null && sample.time > time - MAX_PAUSE_MS);
    const before = known.findLast((sample) => sample.time <= time - RATE_MS) ?? known[0];
    // The offsets go back if a topic is recreated.
    const valid = written != null && before && written >= known.at(-1).written && written >= before.written;
    return { written, rate: valid ? (1000 * (written - before.written)) / (time - before.time) : null };
  },
  show(topic, { node, name, note, trends, last }) {
    node.className = topic.hue;
    node.onclick = () => showNewestRecords(topic.name);
    name.title = "Shows the newest records.";
    update(note, counted(topic.partitions.length, "partition"));
    trends[0].show(topic.samples, "rate");
    update(last, size(topic.bytes));
  },
});

export const groups = new Table($("groups"), {
  plural: "groups",
  order: "the longest lag first",
  trends: () => [new Trend(number, 2000), new Trend(duration, MIN_CHART_LAG_SECONDS)],
  rank: (sample) => sample.seconds ?? -1,
  sample: ({ records, seconds }) => ({ records, seconds }),
  show(group, { node, name, note, trends }) {
    node.className = toneOf(group);
    node.onclick = () => showGroup(group);
    name.title = "Shows the verdict, the partitions and the oldest unread record.";
    const facts = [counted(group.members, "member"), group.topics.slice(0, 5).join(", ")];
    update(note, verdictChip(group), facts.filter(Boolean).join(" · "));
    trends[0].show(group.samples, "records");
    trends[1].show(group.samples, "seconds");
  },
});
