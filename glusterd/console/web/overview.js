// The page of the whole pool. `report` is described in docs/reference/health-report.md.
import {clientList, eventList, taskList} from './activity.js';
import {loadCharts} from './charts.js';
import {
  columns, element, empty, having, item, list, muted, nodeLink, pill, row, section, spaceBar, spaceTile, strong, sum, tile,
  tiles, usedShare, usedText, volumeLink,
} from './elements.js';
import {count, plural} from './format.js';
import {problemList} from './problems.js';

function summary(report) {
  const started = report.volumes.filter((volume) => volume.state !== 'stopped');
  const nodes = report.nodes.filter((node) => node.state === 'online').length;
  const [online, bricks, heals, splits] =
    ['bricks_online', 'bricks', 'heal_files', 'split_brain_files'].map((member) => sum(started, member));
  const [weakest] = [...started].sort((a, b) => a.redundancy_left - b.redundancy_left);
  const left = weakest?.redundancy_left;
  return tiles(
      tile('Nodes online', `${nodes} / ${report.nodes.length}`, nodes < report.nodes.length && 'critical',
          report.has_majority ? 'Quorum is met' : 'Quorum is lost'),
      tile('Bricks online', `${online} / ${bricks}`, online < bricks && 'degraded', `in ${plural(started.length, 'volume')}`),
      spaceTile(report),
      tile('Bricks that may fail', left < 0 ? 'No quorum' : `${left ?? '–'}`, left < 0 && 'critical',
          weakest ? `weakest volume: ${weakest.name}` : 'no started volume'),
      tile('Files to heal', count(heals), splits > 0 ? 'critical' : heals > 0 && 'degraded', `${splits} in split brain`));
}

function brick(one) {
  const hasSpace = one.state === 'online' && one.size_bytes > 0;
  const note = !hasSpace ? one.state : one.is_arbiter ? 'arbiter' : `${Math.round(100 * usedShare(one))}% used`;
  return having({title: one.name}, element('div', `brick ${one.state}`, strong(one.node), element('span', '', note)));
}

function volume(one) {
  const left = one.redundancy_left;
  const redundancy =
    left === null ? '' : left < 0 ? 'no quorum' : left === 0 ? 'no brick may fail' : `${plural(left, 'brick')} may fail`;
  return element('div', 'card volume',
      row(strong(volumeLink(one.name)), pill(one.state)),
      muted([one.type, redundancy].filter(Boolean).join(' · ')),
      spaceBar(one), muted(usedText(one)),
      element('div', 'sets', ...one.sets.map((set) => element('div', 'set', ...set.bricks.map(brick)))));
}

const STATE_ORDER = ['critical', 'degraded', 'warning', 'healthy', 'stopped'];
const worstFirst = (volumes) => [...volumes].sort((a, b) => STATE_ORDER.indexOf(a.state) - STATE_ORDER.indexOf(b.state));

const node = (one) => item(row(strong(nodeLink(one.name)), pill(one.is_in_maintenance ? 'maintenance' : one.state)),
    spaceBar(one), row(muted(usedText(one)), muted(`${one.bricks_online} / ${plural(one.bricks, 'brick')}`)));

export const overviewPage = {
  subjectOf: (report) => report,
  historyOf: () => 'history',
  loadsOf: (report) => report.volumes.map(({load}) => load),
  render: (report) => [
    summary(report),
    problemList(report),
    columns([
      loadCharts(),
      section('volumes', 'Volumes', null, report.volumes.length === 0 ? empty('There are no volumes.') :
          element('div', 'cards', ...worstFirst(report.volumes).map(volume))),
    ], [
      section('nodes', 'Nodes', null, list(report.nodes.map(node))),
      taskList(report.volumes),
      clientList(report.clients),
      eventList(report.events),
    ]),
  ],
};
