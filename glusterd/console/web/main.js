// Chooses the page by the URL's fragment, polls the API, and keeps the page current.
//
// A page has these members:
//   subjectOf(report)                 its part of the health report, or undefined; `missing` then says so
//   historyOf(subject)                the resource with its history
//   detailsOf(subject)                optional: a further resource that it shows
//   loadsOf(subject)                  the loads that add up to its present load
//   render(report, subject, details)  its elements
import {allowActions, confirmAction} from './actions.js';
import {get, post} from './api.js';
import {addLiveSample, discardCharts, drawCharts, forgetSamples, setHistory} from './charts.js';
import {element, expanded, link, pill, update} from './elements.js';
import {clock} from './format.js';
import {nodePage} from './node.js';
import {overviewPage} from './overview.js';
import {volumePage} from './volume.js';

const POLL_MS = 2000;
const SLOW_POLL_MS = 10000;  // for the history and the details
const byId = (id) => document.getElementById(id);
const main = document.querySelector('main');

let session;
let report;
let view;  // the open page, and what has been fetched for it
const failures = new Map();  // by the function that fetches

function show() {
  const [failure] = failures.values();
  byId('failure').textContent = `This page is out of date: ${failure}. Retrying.`;
  byId('failure').hidden = failure === undefined;
  if (!report) return;
  const subject = view.page.subjectOf(report);
  document.title = `${subject?.name ?? 'Ashlar'}: ${failure === undefined ? subject?.state ?? report.verdict : 'no report'}`;
  update(byId('verdict'), [pill(report.verdict)]);
  byId('updated').textContent = `Seen from ${report.nodes.find((node) => node.is_local).name} at ${clock(report.time)}`;
  update(main, subject ? view.page.render(report, subject, view.details) :
      [element('p', 'card', `${view.page.missing} `, link('#/', 'Show the pool'))]);
  drawCharts();
}

async function attempt(fetcher) {
  try {
    await fetcher();
    failures.delete(fetcher);
  } catch (error) {
    failures.set(fetcher, error.message);
  }
  show();
}

function sampleLoad() {
  const subject = report && view.page.subjectOf(report);
  if (subject) addLiveSample(report.time, view.page.loadsOf(subject));
}

async function fetchReport() {
  if (!session) {
    session = await get('session');
    if (session.role === 'operator') allowActions();
    byId('user').textContent = session.name === session.role ? session.name : `${session.name} (${session.role})`;
    byId('logout').hidden = !session.has_login;
  }
  report = await get('health');
  sampleLoad();
}

// The user can open another page before the replies arrive.
async function fetchDetails() {
  const asked = view;
  const subject = report && asked.page.subjectOf(report);
  if (!subject) return;
  asked.due = Infinity;
  try {
    const [history, details] =
      await Promise.all([get(asked.page.historyOf(subject)), asked.page.detailsOf && get(asked.page.detailsOf(subject))]);
    asked.details = details;
    if (asked === view) setHistory(history);
  } finally {
    asked.due = performance.now() + SLOW_POLL_MS;
  }
}

async function poll() {
  const began = performance.now();
  if (!document.hidden || !report) {
    await attempt(fetchReport);
    if (performance.now() >= view.due) attempt(fetchDetails);
  }
  setTimeout(poll, Math.max(POLL_MS - (performance.now() - began), 200));
}

function openPage() {
  // Only the colons of an IPv6 address are escaped in the name of a volume or node.
  const [, kind, name] = location.hash.replace(/%3A/gi, ':').split('/');
  view = {page: kind === 'volumes' ? volumePage(name) : kind === 'nodes' ? nodePage(name) : overviewPage, due: 0};
  document.querySelector('dialog').close();
  expanded.clear();
  forgetSamples();
  main.replaceChildren();
  scrollTo(0, 0);
  sampleLoad();
  show();
  attempt(fetchDetails);
}

main.addEventListener('click', ({target}) => {
  const {action, expand} = target.dataset;
  if (action) confirmAction(target, () => [fetchReport, fetchDetails].forEach(attempt));
  if (!expand) return;
  expanded.delete(expand) || expanded.add(expand);
  show();
});
async function logOut() {
  await post('logout', {});
  location.reload();
}
byId('logout').addEventListener('click', () => attempt(logOut));
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => {
  discardCharts();
  drawCharts();
});
addEventListener('hashchange', openPage);
openPage();
poll();
