// Shows the dashboard that the URL /d/UID names, laid out on Grafana's grid. main.mjs provides window.settings.
import '@fontsource/inter/latin-400.css';
import '@fontsource/inter/latin-500.css';
import 'uplot/dist/uPlot.min.css';
import { ThemeContext, createTheme, dateTime, dateTimeFormat, getFieldDisplayName } from '@grafana/data';
import { GlobalStyles, Icon, InlineLabel, LinkButton, Stack, Text } from '@grafana/ui';
import { flushSync } from 'react-dom';
import { createRoot } from 'react-dom/client';
import { DataSource } from './datasource.js';
import { linkExpander, prepare } from './fields.js';
import { Panel } from './panels.jsx';

const [COLUMNS, ROW_HEIGHT, GAP, MARGIN] = [24, 30, 8, 16];
const theme = createTheme({ colors: { mode: 'dark' } });

function box({ x, y, w, h }) {
  const column = (window.innerWidth - 2 * MARGIN + GAP) / COLUMNS;
  const row = ROW_HEIGHT + GAP;
  return { left: Math.round(x * column), top: y * row, width: Math.round(w * column) - GAP, height: h * row - GAP };
}

function Header({ dashboard, source, timeRange }) {
  const time = (moment) => dateTimeFormat(moment, { format: 'HH:mm:ss', timeZone: 'utc' });
  return (
    <Stack direction="column">
      <Stack justifyContent="space-between">
        <Text variant="h4">{dashboard.title}</Text>
        <Text color="secondary">{time(timeRange.from)} to {time(timeRange.to)} UTC</Text>
      </Stack>
      <Stack alignItems="center" wrap="wrap">
        {dashboard.templating.list.filter(({ type }) => type === 'query').map(({ name, label }) => (
          <InlineLabel key={name} width="auto">{label}:&nbsp;<Text color="link">{source.variables[name].text}</Text></InlineLabel>
        ))}
        {dashboard.annotations.list.map(({ name, iconColor }) => (
          <InlineLabel key={name} width="auto"><span style={{ color: theme.visualization.getColorByName(iconColor) }}>{name}</span></InlineLabel>
        ))}
        <div style={{ flexGrow: 1 }} />
        {dashboard.links.map(({ title, url }) => (
          <LinkButton key={title} variant="secondary" fill="outline" icon="apps" href={linkExpander(source)(url)}>{title}</LinkButton>
        ))}
      </Stack>
    </Stack>
  );
}

function Page({ dashboard, source, contents, events }) {
  const range = { from: dateTime(source.from * 1000), to: dateTime(source.to * 1000) };
  const timeRange = { ...range, raw: range };
  const height = Math.max(...dashboard.panels.map(({ gridPos }) => box(gridPos).top + box(gridPos).height));
  return (
    <ThemeContext.Provider value={theme}>
      <GlobalStyles />
      <div id="page" style={{ padding: MARGIN, background: theme.colors.background.canvas }}>
        <Header dashboard={dashboard} source={source} timeRange={timeRange} />
        <div style={{ position: 'relative', height, marginTop: MARGIN }}>
          {dashboard.panels.map((panel, i) => (
            <div key={panel.id} style={{ position: 'absolute', ...box(panel.gridPos) }}>
              {panel.type === 'row' ? <Text variant="h5"><Icon name="angle-down" /> {panel.title}</Text>
                : <Panel panel={panel} {...contents[i]} {...box(panel.gridPos)} timeRange={timeRange} events={events} />}
            </div>
          ))}
        </div>
      </div>
    </ThemeContext.Provider>
  );
}

async function load(panel, source) {
  const content = await prepare(panel, source, theme);
  const legends = content.frames.map((frame) => getFieldDisplayName(frame.fields.at(-1), frame, content.frames));
  if (new Set(legends).size < legends.length) throw new Error(`The panel "${panel.title}" repeats a legend: ${legends}`);
  return content;
}

async function show() {
  const { dashboards, prometheus, ends } = window.settings;
  const dashboard = dashboards.find(({ uid }) => location.pathname === `/d/${uid}`);
  const source = new DataSource({ ...prometheus, to: ends[dashboard.uid] ?? prometheus.to });
  await source.chooseVariables(dashboard.templating.list, new URLSearchParams(location.search));
  const events = (await Promise.all(dashboard.annotations.list.map((annotation) => source.events(annotation)))).flat();
  const contents = await Promise.all(dashboard.panels.map((panel) => (panel.type === 'row' ? null : load(panel, source))));
  // The components measure their text, so the fonts must be loaded first.
  await Promise.all(['400', '500'].map((weight) => document.fonts.load(`${weight} 14px Inter`)));
  flushSync(() => createRoot(document.getElementById('root')).render(<Page {...{ dashboard, source, contents, events }} />));
  return { graphs: dashboard.panels.filter((panel, i) => panel.type === 'timeseries' && contents[i].frames.length).length };
}

window.shown = show();
