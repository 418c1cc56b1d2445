/** Builds the JSON models of the two kinds of Grafana panel that the dashboard uses. */

export interface Panel {
  /** In grid units. */
  readonly height: number;
  readonly model: Readonly<Record<string, unknown>>;
}

interface StatOptions {
  readonly unit?: string;
  /** The base color, followed by the colors that apply from a value upward. */
  readonly colors: readonly [string, ...(readonly [number, string])[]];
  /** The text to show for the values 0, 1, 2 and so on. */
  readonly names?: readonly string[];
  readonly noValue?: string;
}

/** A single current value. The query is instant, so the panel never shows an old value as the current one. */
export function stat(title: string, expr: string, options: StatOptions): Panel {
  const { unit = 'none', colors, names, noValue = 'Unknown' } = options;
  const [base, ...higher] = colors;
  const steps = [{ value: null, color: base }, ...higher.map(([value, color]) => ({ value, color }))];
  const texts = Object.fromEntries((names ?? []).map((text, value) => [value, { text }]));
  return {
    height: 4,
    model: {
      type: 'stat',
      title,
      targets: [{ refId: 'A', expr, instant: true }],
      fieldConfig: {
        defaults: {
          unit,
          noValue,
          thresholds: { mode: 'absolute', steps },
          mappings: names === undefined ? [] : [{ type: 'value', options: texts }],
        },
        overrides: [],
      },
      options: { graphMode: 'none', reduceOptions: { calcs: ['lastNotNull'] } },
    },
  };
}

/** A time series graph. `queries` maps each legend format to its expression. */
export function graph(title: string, unit: string, queries: Readonly<Record<string, string>>): Panel {
  return {
    height: 8,
    model: {
      type: 'timeseries',
      title,
      // Keeps `$__rate_interval` long enough to contain several scrapes.
      interval: '15s',
      targets: Object.entries(queries).map(([legendFormat, expr], index) => ({
        refId: String.fromCharCode(65 + index),
        expr,
        legendFormat,
      })),
      fieldConfig: { defaults: { unit, min: 0, custom: { showPoints: 'never' } }, overrides: [] },
      options: { legend: { displayMode: 'list', placement: 'bottom' }, tooltip: { mode: 'multi' } },
    },
  };
}
