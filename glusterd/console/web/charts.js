// The live charts. The page keeps their history, so it starts when the page is opened.
import {byteRate, count, latency} from './format.js';

const WINDOW_S = 180;  // the time axis grows to this in steps of a minute
const KINDS = ['read', 'write', 'other'];
const PLOTS = [
  {id: 'throughput', kinds: ['read', 'write'], format: byteRate, base: 1024, least: 2048, value: (load) => load.bytes},
  {id: 'iops', kinds: KINDS, format: count, least: 10, value: (load) => load.requests},
  {id: 'latency', kinds: KINDS, format: latency, least: 1e-4,
    value: (load) => load.requests > 0 ? load.seconds / load.requests : null},
];

const samples = [];
const color = (name) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();

// The smallest round number that is at least `value`, in a unit that is a power of `base`.
function roundUp(value, base = 1000) {
  const unit = base ** Math.floor(Math.log(value) / Math.log(base));
  return unit * ([1, 2, 4, 6, 10, 20, 40, 60, 100, 200, 400, 600].find((step) => step * unit >= value) ?? base);
}

function makeChart({id, kinds, format}) {
  const dataset = (kind) => ({label: kind, data: [], borderColor: color(kind), backgroundColor: color(kind)});
  const axis = (callback) => ({
    grid: {color: color('line'), drawBorder: false},
    ticks: {color: color('muted'), count: 3, callback},
  });
  return new window.Chart(document.getElementById(id), {
    type: 'line',
    data: {datasets: kinds.map(dataset)},
    options: {
      animation: false,
      maintainAspectRatio: false,
      interaction: {mode: 'index', intersect: false},
      elements: {point: {radius: 0}, line: {borderWidth: 2, cubicInterpolationMode: 'monotone'}},
      scales: {
        x: {type: 'linear', max: 0, ...axis((seconds) => seconds === 0 ? 'now' : `${seconds} s`)},
        y: {min: 0, ...axis((value) => format(value))},
      },
      plugins: {
        legend: {position: 'bottom', labels: {color: color('muted'), boxWidth: 10, boxHeight: 2}},
        tooltip: {callbacks: {title: () => '', label: (point) => `${point.dataset.label}: ${format(point.parsed.y)}`}},
      },
    },
  });
}

// Adds up these kinds of requests for one volume, or for all if `scope` is empty. Returns null if none is known.
function total(sample, scope, kinds) {
  const loads = sample.volumes.filter(({name}) => scope === '' || name === scope)
      .flatMap(({load}) => kinds.map((kind) => load[kind])).filter(Boolean);
  const sum = (member) => loads.reduce((all, load) => all + load[member], 0);
  return loads.length > 0 ? {requests: sum('requests'), bytes: sum('bytes'), seconds: sum('seconds')} : null;
}

export function record(report) {
  const time = Date.now() / 1000;
  samples.push({time, volumes: report.volumes.map(({name, load}) => ({name, load}))});
  while (samples[0].time < time - WINDOW_S) samples.shift();
}

// A chart keeps the colors that it was made with. After this, draw() makes new charts.
export function discardCharts() {
  for (const plot of PLOTS) {
    plot.chart?.destroy();
    plot.chart = null;
  }
}

export function draw(scope) {
  const newest = samples.at(-1);
  if (!newest) return;
  for (const plot of PLOTS) {
    const valueOf = (sample, kinds) => {
      const load = total(sample, scope, kinds);
      return load && plot.value(load);
    };
    const now = valueOf(newest, plot.kinds);
    document.getElementById(`${plot.id}-now`).textContent = now === null ? '–' : plot.format(now);
    if (!window.Chart) {
      document.getElementById(plot.id)?.replaceWith('Install libjs-chart.js on this node to see the chart.');
      continue;
    }
    plot.chart ??= makeChart(plot);
    for (const dataset of plot.chart.data.datasets) {
      dataset.data = samples.map((sample) => ({x: sample.time - newest.time, y: valueOf(sample, [dataset.label])}));
    }
    const values = plot.chart.data.datasets.flatMap(({data}) => data.map(({y}) => y));
    const {x, y} = plot.chart.options.scales;
    x.min = -60 * Math.max(1, Math.ceil((newest.time - samples[0].time) / 60));
    y.max = roundUp(Math.max(plot.least, ...values), plot.base);
    plot.chart.update();
  }
}
