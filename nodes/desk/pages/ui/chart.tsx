// A line, step or bar chart, drawn by uPlot. Keyboard and screen reader users get the same values as a table.
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { defineMessages } from '../i18n.ts';
import { formatNumber } from './format.ts';
import { common } from './messages.ts';

export interface ChartSeries {
  label: string;
  /** One value for each label of the chart. `undefined` leaves a gap. */
  values: readonly (number | undefined)[];
  /** The name of a colour variable. */
  color: 'accent' | 'info' | 'success' | 'warning' | 'danger' | 'muted';
  /** A line pattern, which tells series apart without colour. */
  dash?: 'dashed' | 'dotted';
  /** Draws a thin, pale line, as for a comparison period. */
  faded?: boolean;
  /** Draws a line without points, as for a goal. */
  isReference?: boolean;
  /** In a step chart, fills the area from `from`, or from zero, up to the values. Its text is its height, or both ends if `isRange` is set. */
  area?: { from?: readonly (number | undefined)[], isRange?: boolean };
}

interface ChartProps {
  title: string;
  /** Replaces the visible title, for example with a choice of what to show. */
  heading?: ComponentChildren;
  /** The labels of the horizontal axis, which are evenly spaced. */
  labels: readonly string[];
  /** Replaces the automatic ticks of the horizontal axis, for example with the starts of days. */
  ticks?: readonly (readonly [index: number, label: string])[];
  series: readonly ChartSeries[];
  /** Bars are drawn over each other, so list a total before its parts. */
  type?: 'line' | 'step' | 'bar';
  /** The height in pixels. */
  height?: number;
  formatValue?: (value: number) => string;
  /** The end of the vertical axis, such as 100 for percentages. If unset, it follows the data. */
  max?: number;
  /** Replaces the text of the control that shows the table, where there is little room. */
  tableLabel?: string;
}

const t = defineMessages({ showTable: ['Show the chart as a table', 'Diagramm als Tabelle anzeigen', 'Показать график в виде таблицы', 'Mostrar el gráfico como tabla'] });

const DASHES = { dashed: [8, 5], dotted: [2, 4] };
/** A chart with more values draws smaller dots. */
const MANY_DOTS = 100;
const FONT = '12px system-ui, sans-serif';
/** The approximate width of a character of `FONT` in pixels. */
const CHARACTER_WIDTH = 7;
/** The steps between axis ticks, for data that consists of whole numbers. */
const WHOLE_STEPS = Array.from({ length: 12 }, (_, power) => [1, 2, 5].map((digit) => digit * 10 ** power)).flat();

export function Chart(props: ChartProps): VNode {
  const { title, heading = title, labels, series, type = 'line', height = 220, formatValue = formatNumber, max } = props;
  const container = useRef<HTMLDivElement>(null);
  const latestProps = useRef(props);
  latestProps.current = props;
  const [hovered, setHovered] = useState<number>();
  const [isTableOpen, setTableOpen] = useState(false);
  // Callers build new arrays on each render, so the chart compares their content.
  const content = JSON.stringify([labels, props.ticks, series, type, height, max]);
  useLayoutEffect(() => (container.current ? drawChart(container.current, latestProps.current, setHovered) : undefined), [content]);
  function cell({ values, area }: Pick<ChartSeries, 'values' | 'area'>, index: number): string {
    const [from = 0, value] = [area?.from?.[index], values[index]];
    if (value === undefined) return '–';
    return area?.isRange ? `${formatValue(from)}–${formatValue(value)}` : formatValue(value - from);
  }
  return (
    <figure class="chart">
      <figcaption>
        <b>{heading}</b>
        {hovered !== undefined && <span aria-hidden="true">{labels[hovered]}</span>}
        {series.map(({ label, values, color, dash, faded, area }) => (
          <span key={label} class="chart-key" aria-hidden="true">
            <i data-color={color} data-style={type === 'bar' || area ? 'bar' : dash} data-faded={faded || undefined} />
            {label}{hovered !== undefined && <b>{cell({ values, area }, hovered)}</b>}
          </span>
        ))}
      </figcaption>
      <div ref={container} class="chart-plot" role="img" aria-label={`${title}: ${series.map(({ label }) => label).join(', ')}. ${labels[0]} – ${labels.at(-1)}`} />
      <details onToggle={(event) => setTableOpen(event.currentTarget.open)}>
        <summary>{props.tableLabel ?? t.showTable}</summary>
        {isTableOpen && (
          <div class="scroll" role="group" aria-label={title} tabIndex={0}>
            <table>
              <thead><tr><th scope="col">{common.time}</th>{series.map(({ label }) => <th key={label} scope="col" class="numeric">{label}</th>)}</tr></thead>
              <tbody>
                {labels.map((label, index) => (
                  <tr key={index}><th scope="row">{label}</th>{series.map((one) => <td key={one.label} class="numeric">{cell(one, index)}</td>)}</tr>
                ))}
              </tbody>
            </table>
          </div>
        )}
      </details>
    </figure>
  );
}

/** Draws the chart and keeps its size and colours up to date, until the returned function is called. */
function drawChart(container: HTMLElement, props: ChartProps, onHover: (index: number | undefined) => void): () => void {
  const data: uPlot.AlignedData = [props.labels.map((_, index) => index), ...props.series.map(({ values }) => values.map((value) => value ?? null))];
  const create = (): uPlot => new uPlot(plotOptions(container, props, onHover), data, container);
  let plot = create();
  const recreate = (): void => {
    plot.destroy();
    plot = create();
  };
  const resizes = new ResizeObserver(() => plot.setSize({ width: container.clientWidth, height: plot.height }));
  resizes.observe(container);
  // The theme follows either the system or the user's choice, which is a style of the root element.
  const [themeChoice, systemTheme] = [new MutationObserver(recreate), matchMedia('(prefers-color-scheme: dark)')];
  themeChoice.observe(document.documentElement, { attributeFilter: ['style'] });
  systemTheme.addEventListener('change', recreate);
  return () => {
    systemTheme.removeEventListener('change', recreate);
    themeChoice.disconnect();
    resizes.disconnect();
    plot.destroy();
  };
}

function plotOptions(container: HTMLElement, props: ChartProps, onHover: (index: number | undefined) => void): uPlot.Options {
  const { labels, series, type, height = 220, formatValue = formatNumber, max } = props;
  // A canvas does not understand CSS variables, so the container resolves them.
  const resolveColor = (name: string): string => {
    container.style.color = `var(--${name})`;
    return getComputedStyle(container).color;
  };
  const values = series.flatMap((one) => one.values.filter((value) => value !== undefined));
  const top = max ?? (values.reduce((most, value) => Math.max(most, value), 0) * 1.08 || 1);
  const axisLabels = props.ticks?.map(([, label]) => label) ?? labels;
  const labelWidth = CHARACTER_WIDTH * axisLabels.reduce((most, label) => Math.max(most, label.length), 0);
  const axis = { stroke: resolveColor('muted'), font: FONT, ticks: { show: false } };
  const margin = type === 'bar' || type === 'step' || labels.length < 2 ? 0.5 : 0;
  return {
    width: container.clientWidth,
    height,
    padding: [10, props.ticks ? 0 : labelWidth / 2, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { show: false } },
    hooks: { setCursor: [(plot) => onHover(plot.cursor.idx ?? undefined)] },
    scales: { x: { time: false, range: [-margin, labels.length - 1 + margin] }, y: { range: [0, top] } },
    axes: [
      { ...axis, size: 32, gap: 10, space: labelWidth + 16, incrs: [1, 2, 3, 4, 7, 12, 14, 24, 28, 56, 112, 224, ...WHOLE_STEPS.slice(8)], grid: { show: false },
        values: (_, ticks) => ticks.map((index) => labels[index] ?? ''), ...(props.ticks && fixedTicks(props.ticks, labelWidth, resolveColor('line'))) },
      { ...axis, size: Math.max(labelWidth / 2, 14 + CHARACTER_WIDTH * formatValue(Math.ceil(top)).length), grid: { stroke: resolveColor('line'), width: 1 },
        values: (_, ticks) => ticks.map(formatValue), ...(!max && values.every(Number.isInteger) && { incrs: WHOLE_STEPS }) },
    ],
    series: [{}, ...series.map((one): uPlot.Series => {
      const { color, dash, faded, area } = one;
      const stroke = resolveColor(color);
      const alpha = faded ? 0.45 : 1;
      if (type === 'bar') return { alpha, fill: stroke, width: 0, paths: uPlot.paths.bars?.({ size: [0.72, 48] }), points: { show: false } };
      const line = { alpha, stroke, width: faded ? 1.5 : 2, dash: dash && DASHES[dash].map((length) => length * devicePixelRatio) };
      if (type !== 'step') return { ...line, points: one.isReference ? { show: false } : { size: 5, fill: stroke } };
      // A dotted line with many steps is illegible, so each value gets one dot.
      if (dash === 'dotted') return { stroke, paths: () => null, points: { show: true, size: labels.length > MANY_DOTS ? 4 : 7, fill: stroke } };
      return { ...area ? { alpha: faded ? 0.25 : 1, fill: stroke, width: 0 } : line, paths: (plot) => stepPaths(plot, one), points: { show: false } };
    })],
  };
}

/** Draws a grid line at each tick, and as many of the labels as fit. */
function fixedTicks(ticks: NonNullable<ChartProps['ticks']>, labelWidth: number, gridColor: string): uPlot.Axis {
  return {
    align: 1,
    grid: { stroke: gridColor, width: 1 },
    splits: () => ticks.map(([index]) => index - 0.5),
    values: (plot) => {
      const step = Math.ceil(ticks.length * (labelWidth + 16) / plot.width);
      return ticks.map(([, label], position) => (position % step || position + step > ticks.length ? '' : label));
    },
  };
}

/** Draws each value across the whole width of its label, so that even a single interval is visible. */
function stepPaths(plot: uPlot, { values, area }: ChartSeries): uPlot.Series.Paths {
  const path = new Path2D();
  const pixel = (value: number, scale: string): number => Math.round(plot.valToPos(value, scale, true));
  for (const [index, value] of values.entries()) {
    if (value === undefined) continue;
    const [left, right, top] = [pixel(index - 0.5, 'x'), pixel(index + 0.5, 'x'), pixel(value, 'y')];
    if (area) {
      path.rect(left, top, right - left, pixel(area.from?.[index] ?? 0, 'y') - top);
    } else {
      path[values[index - 1] === undefined ? 'moveTo' : 'lineTo'](left, top);
      path.lineTo(right, top);
    }
  }
  return area ? { fill: path } : { stroke: path };
}
