// The charts of the load. glusterd keeps the last hour, and the page adds the newest values from the health report.
import {element, having, section} from './elements.js';
import {byteRate, count, latency} from './format.js';

const WINDOWS_MIN = [2, 4, 10, 20, 40, 60];  // the time axis grows with the history
const GAP_S = 35;  // a line is interrupted where points are further apart
const KINDS = ['read', 'write', 'other'];
const PLOTS = [
  {id: 'throughput', title: 'Throughput', kinds: ['read', 'write'], format: byteRate, base: 1024, least: 2048,
    value: (load) => load.bytes},
  {id: 'iops', title: 'IOPS', kinds: KINDS, format: count, least: 10, value: (load) => load.requests},
  {id: 'latency', title: 'Mean latency', kinds: KINDS, format: latency, least: 1e-4,
    value: (load) => load.requests > 0 ? load.seconds / load.requests : null},
];

// A sample has a `time`, and `loads` that add up to the load of the page's subject.
let recorded = [];
let live = [];
let missingNodes = [];

const color = (name) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();

// The smallest round number that is at least `value`, in a unit that is a power of `base`.
function roundUp(value, base = 1000) {
  const unit = base ** Math.floor(Math.log(value) / Math.log(base));
  return unit * ([1, 2, 4, 6, 10, 20, 40, 60, 100, 200, 400, 600].find((step) => step * unit >= value) ?? base);
}

function makeChart(canvas, {kinds, format}) {
  const dataset = (kind) => ({label: kind, data: [], borderColor: color(kind), backgroundColor: color(kind)});
  const axis = (callback) => ({
    grid: {color: color('line'), drawBorder: false},
    ticks: {color: color('muted'), count: 3, maxRotation: 0, callback},
  });
  return new window.Chart(canvas, {
    type: 'line',
    data: {datasets: kinds.map(dataset)},
    options: {
      animation: false,
      maintainAspectRatio: false,
      interaction: {mode: 'index', intersect: false},
      elements: {point: {radius: 0}, line: {borderWidth: 1.5, cubicInterpolationMode: 'monotone'}},
      scales: {
        x: {type: 'linear', max: 0, ...axis((minutes) => minutes === 0 ? 'now' : `${minutes} min`)},
        y: {min: 0, ...axis((value) => format(value))},
      },
      plugins: {
        legend: {position: 'bottom', labels: {color: color('muted'), boxWidth: 10, boxHeight: 2}},
        tooltip: {callbacks: {
          title: ([point]) => new Date(point.raw.time * 1000).toLocaleTimeString(),
          label: (point) => `${point.dataset.label}: ${format(point.parsed.y ?? 0)}`,
        }},
      },
    },
  });
}

// Returns null if the sample has none of these kinds of requests.
function valueOf(plot, sample, kinds) {
  const loads = sample.loads.flatMap((load) => kinds.map((kind) => load[kind])).filter(Boolean);
  const sum = (member) => loads.reduce((all, load) => all + load[member], 0);
  return loads.length > 0 ? plot.value({requests: sum('requests'), bytes: sum('bytes'), seconds: sum('seconds')}) : null;
}

export function setHistory({points, missing_nodes: missing}) {
  recorded = points.map(({time, load}) => ({time, loads: [load]}));
  missingNodes = missing;
}

// The first report after a pause has no load yet.
export function addLiveSample(time, loads) {
  if (live.length === 0 && !loads.some((load) => 'read' in load)) return;
  live = [...live.filter((sample) => sample.time < time && sample.time > time - 60), {time, loads}];
}

// A chart keeps the colors that it was made with. After this, drawCharts() makes new charts.
export function discardCharts() {
  for (const plot of PLOTS) {
    plot.chart?.destroy();
    plot.chart = null;
  }
}

export function forgetSamples() {
  discardCharts();
  [recorded, live, missingNodes] = [[], [], []];
}

// Returns the section in which drawCharts() draws.
export function loadCharts() {
  const card = (plot) => {
    const now = live.length > 0 ? valueOf(plot, live.at(-1), plot.kinds) : null;
    return element('div', 'card',
        element('h3', '', plot.title, having({id: `${plot.id}-now`}, element('b', '', now === null ? '–' : plot.format(now)))),
        element('div', 'plot', window.Chart ? having({id: plot.id}, element('canvas', '')) :
            'Install libjs-chart.js on this node to see the chart.'));
  };
  const caveat = missingNodes.length > 0 && element('span', 'muted', `without ${missingNodes.join(', ')}`);
  return section('charts', 'Load at the bricks', caveat, element('div', 'cards', ...PLOTS.map(card)));
}

export function drawCharts() {
  const samples = [...recorded, ...live.filter(({time}) => time > (recorded.at(-1)?.time ?? 0))]
      .flatMap((sample, i, all) => sample.time - all[i - 1]?.time > GAP_S ? [{time: sample.time - 1, loads: []}, sample] : [sample]);
  if (samples.length === 0) return;
  const minutesAgo = ({time}) => (samples.at(-1).time - time) / 60;
  for (const plot of PLOTS) {
    const canvas = document.getElementById(plot.id);
    if (!canvas) continue;
    if (plot.chart?.canvas !== canvas) {
      plot.chart?.destroy();
      plot.chart = makeChart(canvas, plot);
    }
    const {data: {datasets}, options: {scales: {x, y}}} = plot.chart;
    for (const dataset of datasets) {
      dataset.data = samples.map((sample) => ({x: -minutesAgo(sample), y: valueOf(plot, sample, [dataset.label]), time: sample.time}));
    }
    x.min = -(WINDOWS_MIN.find((minutes) => minutes >= minutesAgo(samples[0])) ?? WINDOWS_MIN.at(-1));
    y.max = roundUp(Math.max(plot.least, ...datasets.flatMap(({data}) => data.map((point) => point.y))), plot.base);
    plot.chart.update();
  }
}
