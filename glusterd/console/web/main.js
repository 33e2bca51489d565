// Polls the health report and keeps the page current.
import {discardCharts, draw, record} from './charts.js';
import {clock} from './format.js';
import {views} from './views.js';

const POLL_MS = 2000;
const TIMEOUT_MS = 8000;
const byId = (id) => document.getElementById(id);

// Unchanged elements stay in place, so that a selected command or an open tooltip survives.
function update(container, children) {
  children.forEach((child, i) => {
    const old = container.children[i];
    if (!old) container.append(child);
    else if (!old.isEqualNode(child)) old.replaceWith(child);
  });
  while (container.children.length > children.length) container.lastElementChild.remove();
}

async function fetchReport() {
  // fetch() refuses a URL with a password, which a relative one would inherit from the page.
  const url = new URL('api/health', location.origin + location.pathname);
  const response = await fetch(url, {signal: AbortSignal.timeout(TIMEOUT_MS)});
  if (!response.ok) throw new Error((await response.text()).trim());
  return response.json();
}

function show(report) {
  const scope = byId('scope').value;
  for (const [id, children] of Object.entries(views(report))) update(byId(id), children);
  byId('scope').value = report.volumes.some(({name}) => name === scope) ? scope : '';
  byId('updated').textContent = `Seen from ${report.nodes.find((node) => node.is_local).name} at ${clock(report.time)}`;
  document.title = `Ashlar: ${report.verdict}`;
  record(report);
  draw(byId('scope').value);
}

async function poll() {
  const began = performance.now();
  try {
    show(await fetchReport());
    byId('failure').hidden = true;
  } catch (error) {
    byId('failure').textContent = `This page is out of date: ${error.message}. Retrying.`;
    byId('failure').hidden = false;
    document.title = 'Ashlar: no report';
  }
  setTimeout(poll, Math.max(POLL_MS - (performance.now() - began), 200));
}

byId('scope').addEventListener('change', () => draw(byId('scope').value));
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => {
  discardCharts();
  draw(byId('scope').value);
});
poll();
