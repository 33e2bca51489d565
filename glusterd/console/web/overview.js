// Turns a health report (docs/reference/health-report.md) into elements. Strings become text nodes and are never
// parsed as HTML, because names come from users.
import {sentence} from './events.js';
import {bytes, byteRate, count, dateAndTime, duration, plural} from './format.js';

function element(tag, className, ...children) {
  const made = document.createElement(tag);
  made.className = className;
  made.append(...children);
  return made;
}

const muted = (...children) => element('p', 'muted', ...children);
const row = (...children) => element('div', 'row', ...children);
const item = (...children) => element('li', '', ...children);
const strong = (text) => element('b', '', text);
const pill = (state) => element('span', `pill ${state}`, state);
const sum = (list, member) => list.reduce((total, one) => total + one[member], 0);
const orElse = (items, text) => items.length > 0 ? items : [element('li', 'muted', text)];
const usedShare = (of) => of.size_bytes > 0 ? 1 - of.free_bytes / of.size_bytes : 0;
const usedText = (of) => of.size_bytes > 0 ? `${bytes(of.size_bytes - of.free_bytes)} of ${bytes(of.size_bytes)}` : '–';

function bar(share, className = '') {
  const filled = element('div', '');
  filled.style.width = `${Math.round(100 * share)}%`;
  return element('div', `bar ${className}`, filled);
}

const spaceBar = (of) => bar(usedShare(of), usedShare(of) > 0.9 ? 'full' : '');

function summary(report) {
  const tile = (title, figure, state, note) =>
    element('div', 'card', muted(title), element('span', `figure ${state || 'plain'}`, figure), muted(note));
  const started = report.volumes.filter((volume) => volume.state !== 'stopped');
  const nodes = report.nodes.filter((node) => node.state === 'online').length;
  const [online, bricks, heals, splits] =
    ['bricks_online', 'bricks', 'heal_files', 'split_brain_files'].map((member) => sum(started, member));
  const [weakest] = [...started].sort((a, b) => a.redundancy_left - b.redundancy_left);
  const left = weakest?.redundancy_left;
  return [
    tile('Nodes online', `${nodes} / ${report.nodes.length}`, nodes < report.nodes.length && 'critical',
        report.has_majority ? 'Quorum is met' : 'Quorum is lost'),
    tile('Bricks online', `${online} / ${bricks}`, online < bricks && 'degraded', `in ${plural(started.length, 'volume')}`),
    tile('Space used', `${Math.round(100 * usedShare(report))}%`, usedShare(report) > 0.9 && 'critical', usedText(report)),
    tile('Bricks that may fail', left < 0 ? 'No quorum' : `${left ?? '–'}`, left < 0 && 'critical',
        weakest ? `weakest volume: ${weakest.name}` : 'no started volume'),
    tile('Files to heal', count(heals), splits > 0 ? 'critical' : heals > 0 && 'degraded', `${splits} in split brain`),
  ];
}

// A remedy has its commands in single quotes.
function problem(one) {
  const remedy = one.remedy.split(/(?<!\w)'(.+?)'(?!\w)/).map((part, i) => i % 2 ? element('code', '', part) : part);
  const isNamed = one.nodes.every((node) => one.text.includes(node));
  const text = isNamed ? one.text : `on ${one.nodes.join(', ')}: ${one.text}`;
  return element('div', `card problem ${one.severity}`, row(strong(text), pill(one.severity)), muted(...remedy));
}

function brick(one) {
  const hasSpace = one.state === 'online' && one.size_bytes > 0;
  const note = !hasSpace ? one.state : one.is_arbiter ? 'arbiter' : `${Math.round(100 * usedShare(one))}% used`;
  const made = element('div', `brick ${one.state}`, strong(one.node), element('span', '', note));
  made.title = one.name;
  return made;
}

function volume(one) {
  const left = one.redundancy_left;
  const redundancy =
    left === null ? '' : left < 0 ? 'no quorum' : left === 0 ? 'no brick may fail' : `${plural(left, 'brick')} may fail`;
  return element('div', 'card volume',
      row(strong(one.name), pill(one.state)),
      muted([one.type, redundancy].filter(Boolean).join(' · ')),
      spaceBar(one), muted(usedText(one)),
      element('div', 'sets', ...one.sets.map((set) => element('div', 'set', ...set.bricks.map(brick)))));
}

const STATE_ORDER = ['critical', 'degraded', 'warning', 'healthy', 'stopped'];
const worstFirst = (volumes) => [...volumes].sort((a, b) => STATE_ORDER.indexOf(a.state) - STATE_ORDER.indexOf(b.state));

const node = (one) => item(row(strong(one.name), pill(one.state)), spaceBar(one),
    row(muted(usedText(one)), muted(`${one.bricks_online} / ${plural(one.bricks, 'brick')}`)));

const timeLeft = (seconds) => muted(seconds > 0 ? `${duration(seconds)} left` : '');

function tasks(one) {
  const items = [];
  if (one.heal_files > 0) {
    const progress = one.heal_progress;
    items.push(item(row(strong(`Heal of ${one.name}`), timeLeft(progress?.seconds_left)),
        muted(plural(one.heal_files, 'file'),
            progress ? `, ${bytes(progress.bytes)} · ${byteRate(progress.bytes_per_s)} · ${progress.at_risk} at risk` : '')));
  }
  if (one.task) {
    const {kind, scanned, files, time_left_s: seconds} = one.task;
    items.push(item(row(strong(`${kind === 'rebalance' ? 'Rebalance' : 'Brick removal'} of ${one.name}`), timeLeft(seconds)),
        muted(`${plural(scanned, 'file')} scanned, ${files.toLocaleString()} moved (${bytes(one.task.bytes)})`)));
  }
  return items;
}

const client = (one) => item(row(strong(one.name), element('span', '', byteRate(one.bytes))),
    row(muted(one.volume), muted(`${count(one.requests)} requests/s`)));

const event = (one) => item(element('p', '', sentence(one)), row(muted(one.node), muted(dateAndTime(one.time))));

// Returns the children of each container, by its id.
export function views(report) {
  return {
    verdict: [pill(report.verdict)],
    summary: summary(report),
    problems: report.problems.map(problem),
    volumes: report.volumes.length > 0 ? worstFirst(report.volumes).map(volume) : [muted('There are no volumes.')],
    nodes: report.nodes.map(node),
    tasks: orElse(report.volumes.flatMap(tasks), 'Nothing is running.'),
    clients: orElse(report.clients.map(client), 'No client is active.'),
    events: orElse(report.events.map(event), 'No events since glusterd started.'),
    scope: [new Option('All volumes', ''), ...report.volumes.map(({name}) => new Option(name, name))],
  };
}
