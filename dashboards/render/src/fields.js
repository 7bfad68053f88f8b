// Applies a panel's transformations and field configuration to its data frames with the code of @grafana/data.
import {
  FieldConfigOptionsRegistry, applyFieldOverrides, getValueFormatterIndex, locationUtil, standardTransformers,
  standardTransformersRegistry, transformDataFrame,
} from '@grafana/data';
import { lastValueFrom } from 'rxjs';

// The Grafana application fills these registries, and the libraries leave them empty.
standardTransformersRegistry.setInit(() =>
  [...new Set(Object.values(standardTransformers))].map((transformation) => ({ id: transformation.id, name: transformation.name, transformation })));
locationUtil.initialize({ config: { appSubUrl: '' }, getTimeRangeForUrl: () => ({}), getVariablesUrlParams: () => ({}) });

const STANDARD = ['displayName', 'unit', 'decimals', 'min', 'max', 'fieldMinMax', 'noValue', 'color', 'thresholds', 'mappings', 'links'];

function checked(path, value) {
  if (path === 'unit' && value && !value.startsWith('suffix:') && !(value in getValueFormatterIndex())) {
    throw new Error(`Grafana has no unit "${value}".`);
  }
  if (path === 'thresholds' && value) {
    return { ...value, steps: value.steps.map((step) => ({ ...step, value: step.value ?? -Infinity })) };
  }
  return value;
}

function propertyRegistry({ defaults, overrides = [] }) {
  const overridden = overrides.flatMap((override) => override.properties.map((property) => property.id));
  const ids = new Set([...STANDARD, ...Object.keys(defaults.custom ?? {}).map((name) => `custom.${name}`),
    ...overridden.filter((id) => id.startsWith('custom.'))]);
  const unknown = overridden.find((id) => !ids.has(id));
  if (unknown) throw new Error(`The renderer does not know the property "${unknown}".`);
  return new FieldConfigOptionsRegistry(() => [...ids].map((id) => {
    const path = id.replace(/^custom\./, '');
    return { id, name: id, path, isCustom: path !== id, process: (value) => checked(id, value), shouldApply: (field) => field.type !== 'time' };
  }));
}

// Returns a function that replaces the variables in a link, and that throws if one of them is unknown.
export function linkExpander(source) {
  return (text, scope) => text.replace(/\$\{([\w.]+)(?::(\w+))?\}/g, (_, name, format) => {
    if (name === '__url_time_range') return `from=${source.from * 1000}&to=${source.to * 1000}`;
    if (format === 'queryparam') return `var-${name}=${encodeURIComponent(source.variables[name].value)}`;
    const { field, rowIndex } = scope.__dataContext.value;
    if (name === '__value.raw') return encodeURIComponent(field.values[rowIndex]);
    return encodeURIComponent(field.labels[name.match(/^__field\.labels\.(\w+)$/)[1]]);
  });
}

// Returns the panel's frames as its visualization receives them, and its field configuration as Grafana loads it.
export async function prepare(panel, source, theme) {
  const data = await lastValueFrom(transformDataFrame(panel.transformations ?? [], await source.frames(panel)));
  const defaults = { ...panel.fieldConfig.defaults, thresholds: checked('thresholds', panel.fieldConfig.defaults.thresholds) };
  const fieldConfig = { overrides: [], ...panel.fieldConfig, defaults };
  const frames = applyFieldOverrides({
    data, fieldConfig, theme, timeZone: 'utc', fieldConfigRegistry: propertyRegistry(fieldConfig), replaceVariables: linkExpander(source),
  });
  return { frames, fieldConfig };
}
