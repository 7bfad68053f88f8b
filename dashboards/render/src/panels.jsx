// Draws stats, graphs and tables with the components of @grafana/ui.
import { getFieldDisplayValues } from '@grafana/data';
import { BigValue, PanelChrome, Table, TimeSeries, useTheme2 } from '@grafana/ui';
import { useLayoutEffect } from 'react';

function Message({ text }) {
  const { colors, typography } = useTheme2();
  return <div style={{ display: 'grid', placeItems: 'center', height: '100%', color: colors.text.secondary, fontSize: typography.h4.fontSize }}>{text}</div>;
}

function Stat({ panel: { options }, frames, fieldConfig, width, height }) {
  const theme = useTheme2();
  const values = getFieldDisplayValues({ data: frames, fieldConfig, reduceOptions: options.reduceOptions, replaceVariables: (text) => text, theme });
  return (
    <div style={{ display: 'flex' }}>
      {values.map(({ display }, i) => (
        <BigValue key={i} value={display} theme={theme} width={width / values.length} height={height} count={values.length}
          colorMode={options.colorMode} graphMode={options.graphMode} justifyMode={options.justifyMode} textMode={options.textMode}
          text={options.text} disableWideLayout={!options.wideLayout} />
      ))}
    </div>
  );
}

// Grafana's own plugin for annotations is not part of @grafana/ui. This one draws similar dashed lines.
function Annotations({ config, events }) {
  const theme = useTheme2();
  useLayoutEffect(() => config.addHook('draw', (plot) => {
    const { ctx, bbox } = plot;
    ctx.save();
    ctx.beginPath();
    ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height);
    ctx.clip();
    ctx.setLineDash([5, 5]);
    ctx.lineWidth = 2;
    for (const event of events) {
      const x = plot.valToPos(event.timeMs, 'x', true);
      ctx.strokeStyle = theme.visualization.getColorByName(event.color);
      ctx.beginPath();
      ctx.moveTo(x, bbox.top);
      ctx.lineTo(x, bbox.top + bbox.height);
      ctx.stroke();
    }
    ctx.restore();
  }), [config]);
  return null;
}

function Graph({ panel: { options }, frames, timeRange, events, width, height }) {
  return (
    <TimeSeries frames={frames} timeRange={timeRange} timeZone="utc" width={width} height={height} legend={options.legend} options={options}>
      {(config) => <Annotations config={config} events={events} />}
    </TimeSeries>
  );
}

function Rows({ panel: { options }, frames, fieldConfig, width, height }) {
  if (frames.length > 1) throw new Error('The queries of a table were not merged.');
  return <Table data={frames[0]} width={width} height={height} initialSortBy={options.sortBy} cellHeight={options.cellHeight} fieldConfig={fieldConfig} />;
}

const VISUALIZATIONS = { stat: Stat, timeseries: Graph, table: Rows };

export function Panel({ width, height, ...content }) {
  const { panel, frames } = content;
  const Visualization = VISUALIZATIONS[panel.type];
  const empty = frames.length === 0 && panel.type !== 'stat';
  return (
    <PanelChrome title={panel.title} description={panel.description} width={width} height={height}>
      {(innerWidth, innerHeight) => (empty ? <Message text={panel.fieldConfig.defaults.noValue} />
        : <Visualization {...content} width={innerWidth} height={innerHeight} />)}
    </PanelChrome>
  );
}
