// Queries Prometheus and converts the responses to data frames, as Grafana's Prometheus data source does.
import { createDataFrame } from '@grafana/data';

const NUMBERS = { '+Inf': Infinity, '-Inf': -Infinity };
const toNumber = (text) => NUMBERS[text] ?? Number(text);
const fillLabels = (format, labels) => format.replace(/\{\{(\w+)\}\}/g, (_, name) => labels[name] ?? '');

function seriesFrame(target, row, stepSeconds) {
  // The points that Prometheus omits become null, so that a gap interrupts the line.
  const samples = new Map(row.values ?? [row.value]);
  const known = [...samples.keys()];
  const times = [];
  for (let time = known[0]; time <= known.at(-1); time += stepSeconds) times.push(time);
  const values = times.map((time) => (samples.has(time) ? toNumber(samples.get(time)) : null));
  const config = { displayNameFromDS: fillLabels(target.legendFormat, row.metric) };
  return createDataFrame({
    refId: target.refId,
    fields: [
      { name: 'Time', type: 'time', values: times.map((time) => time * 1000) },
      { name: 'Value', type: 'number', labels: row.metric, config, values: values.map((v) => (Number.isNaN(v) ? null : v)) },
    ],
  });
}

function tableFrame(target, rows, valueName) {
  const labels = [...new Set(rows.flatMap((row) => Object.keys(row.metric)))].sort();
  return createDataFrame({
    refId: target.refId,
    fields: [
      { name: 'Time', type: 'time', values: rows.map((row) => row.value[0] * 1000) },
      ...labels.map((name) => ({ name, type: 'string', values: rows.map((row) => row.metric[name] ?? '') })),
      { name: valueName, type: 'number', values: rows.map((row) => toNumber(row.value[1])) },
    ],
  });
}

export class DataSource {
  // `from` and `to` are in seconds since the epoch. The scrape interval is also the step of range queries.
  constructor({ url, from, to, scrapeSeconds }) {
    Object.assign(this, { url, from, to, scrapeSeconds });
    this.variables = {}; // Maps a name to the value in queries and to the text in the picker.
  }

  // Gives each variable the value in the URL's `parameters`, or else the default that Grafana would choose.
  async chooseVariables(definitions, parameters) {
    for (const { name, type, query, includeAll, allValue } of definitions) {
      let choices = ['Prometheus'];
      if (type === 'query') {
        const [, series, label] = query.match(/^label_values\((.*), (\w+)\)$/);
        choices = await this.#get(`label/${label}/values`, { 'match[]': this.#expand(series), start: this.from, end: this.to });
      }
      const chosen = parameters.get(`var-${name}`) ?? (includeAll ? undefined : choices[0]);
      if (chosen !== undefined && !choices.includes(chosen)) throw new Error(`The variable ${name} has no choice "${chosen}".`);
      this.variables[name] = { value: chosen ?? allValue, text: chosen ?? 'All' };
    }
  }

  // Returns the data frames of all queries of a panel.
  async frames({ targets }) {
    const perTarget = targets.map(async (target) => {
      const query = this.#expand(target.expr);
      const rows = target.instant ? (await this.#get('query', { query, time: this.to })).result : await this.#range(query, this.scrapeSeconds);
      if (target.format !== 'table') return rows.map((row) => seriesFrame(target, row, this.scrapeSeconds));
      return rows.length ? [tableFrame(target, rows, targets.length > 1 ? `Value #${target.refId}` : 'Value')] : [];
    });
    return (await Promise.all(perTarget)).flat();
  }

  // Returns one event for each point of an annotation query.
  async events({ expr, step, iconColor }) {
    const stepSeconds = parseInt(step, 10);
    const rows = await this.#range(this.#expand(expr, stepSeconds), stepSeconds);
    return rows.flatMap(({ values }) => values.map(([time]) => ({ timeMs: time * 1000, color: iconColor })));
  }

  #expand(text, stepSeconds = this.scrapeSeconds) {
    const builtIn = { __interval: stepSeconds, __rate_interval: 4 * this.scrapeSeconds, __range: this.to - this.from };
    return text.replace(/\$(\w+)/g, (_, name) => (name in builtIn ? `${builtIn[name]}s` : this.variables[name].value));
  }

  async #range(query, step) {
    return (await this.#get('query_range', { query, start: this.from, end: this.to, step })).result;
  }

  async #get(path, parameters) {
    const response = await (await fetch(`${this.url}/api/v1/${path}?${new URLSearchParams(parameters)}`)).json();
    if (response.status !== 'success') throw new Error(`${JSON.stringify(parameters)}: ${response.error}`);
    return response.data;
  }
}
