// The page of one volume. `details` is described in docs/reference/console-api.md.
import {actionButton, canHeal} from './actions.js';
import {clientList, eventList, taskList} from './activity.js';
import {brickTable} from './bricks.js';
import {loadCharts} from './charts.js';
import {detailSection, gatewayTable, sessionTable} from './details.js';
import {
  bar, code, columns, element, empty, headingButtons, item, list, muted, nodeLink, pageTitle, pill, row, shortened,
  spaceBar, spaceTile, table, tile, tiles, usedText,
} from './elements.js';
import {bytes, count, dateAndTime, period, plural} from './format.js';
import {problemList} from './problems.js';

const note = (text) => element('p', 'muted note', text);

function snapshots({list: all, limit, schedule}) {
  const [shown, more] = shortened('snapshots', [...all].reverse(), 5);
  const keeps = schedule?.keep.map((rule) => `${rule.rule} ${rule.count}`).join(', ');
  const cells = (one) => [one.name, dateAndTime(one.created), one.is_active ? pill('online', 'active') : pill('stopped', 'inactive'),
    one.description || '–'];
  return [more, all.length === 0 ? empty('There are no snapshots.') : table(['Name', 'Taken', 'State', 'Description'], shown.map(cells)),
    note(`${all.length} of at most ${limit}. ` +
        (schedule ? `One is taken every ${period(schedule.interval)}, keeping ${keeps}.` : 'None is scheduled.'))];
}

function quotas({is_enabled: isEnabled, limits, warnings}, volume) {
  if (!isEnabled) return [null, empty(`Quota is off. 'gluster volume quota ${volume} enable' switches it on.`)];
  const [shown, more] = shortened('quotas', [...limits].sort((a, b) => b.used / b.hard - a.used / a.hard), 5);
  const cells = ({kind, name, unit, used, soft, hard}) => {
    const amount = unit === 'bytes' ? bytes : (value) => plural(value, 'object');
    const state = used >= hard ? 'critical' : used > soft ? 'warning' : '';
    return [name, kind, [`${amount(used)} of ${amount(hard)}`, bar(used / hard, state)], amount(soft),
      unit === 'bytes' && actionButton('set-quota', 'Change', {volume, kind, name}, 'small')];
  };
  return [headingButtons(more, actionButton('set-quota', 'Set quota', {volume}, 'small')),
    limits.length === 0 ? empty('There are no limits.') : table(['Name', 'Kind', 'Used', 'Soft limit', ''], shown.map(cells)),
    ...warnings.map((warning) => note(`The usage is inexact: ${warning}.`))];
}

function geoReplication({sessions, is_secondary: isSecondary}) {
  const role = isSecondary ? 'This volume is a secondary.' : 'There are no sessions.';
  return [null, sessions.length === 0 ? empty(role) : sessionTable(sessions, 'Node', (one) => one.node)];
}

function storageClasses({classes, directories, rules}) {
  const pathOf = (one) => one.path + (one.is_removed ? ' (removed)' : '');
  const conditions = (rule) => [
    'path' in rule && `below ${pathOf(rule)}`,
    'pattern' in rule && `named ${rule.pattern}`,
    'older_than_s' in rule && `older than ${period(rule.older_than_s)}`,
    'larger_than_bytes' in rule && `larger than ${bytes(rule.larger_than_bytes)}`,
  ].filter(Boolean).join(', ');
  const placements = (name) => [
    ...directories.filter((one) => one.class === name).map((one) => `Directory ${pathOf(one)}`),
    ...rules.filter((rule) => rule.class === name).map((rule) => `Rule ${rule.name}: files ${conditions(rule)}`),
  ].map((text) => element('p', '', text));
  const cells = (one) => [one.name, one.geometry, `${one.bricks.length}`, [usedText(one), one.size_bytes > 0 && spaceBar(one)],
    placements(one.name).length > 0 ? placements(one.name) : '–'];
  return [null, table(['Class', 'Geometry', 'Bricks', 'Used', 'Directories and rules'], classes.map(cells))];
}

function s3({is_enabled: isEnabled, gateways, keys}, volume) {
  if (!isEnabled) return [null, empty(`The S3 gateway is off. 'gluster volume s3 ${volume} enable' starts it.`)];
  const names = keys.map((key) => key.name + (key.read_only ? ' (read-only)' : ''));
  return [null, gatewayTable(gateways, 'Node', (one) => nodeLink(one.node)),
    note(keys.length === 0 ? 'There are no keys.' : `${plural(keys.length, 'key')}: ${names.slice(0, 20).join(', ')}${keys.length > 20 ? ', …' : ''}`)];
}

const options = ({changed}) => [null, list(changed.map((one) => item(element('p', '', one.name),
    row(code(one.value), muted(one.default && `default: ${one.default}`)))), 'All options have their defaults.')];

function render(report, volume, details) {
  const {name, redundancy_left: left} = volume;
  const isStarted = volume.state !== 'stopped';
  const detail = (id, title, show) => detailSection(details, id, title, (data) => show(data, name));
  const bricks = volume.sets.flatMap((set, number) => set.bricks.map((brick) => ({...brick, set: number})));
  return [
    pageTitle(`${volume.type} volume`, name, [pill(volume.state)], ...!isStarted ? [] : [
      canHeal(volume) && actionButton('heal', 'Heal now', {volume: name}),
      actionButton('snapshot', 'Take snapshot', {volume: name}),
    ]),
    tiles(
        tile('Bricks online', `${volume.bricks_online} / ${volume.bricks}`,
            isStarted && volume.bricks_online < volume.bricks && 'degraded', `in ${plural(volume.sets.length, 'set')}`),
        spaceTile(volume),
        tile('Bricks that may fail', left < 0 ? 'No quorum' : `${left ?? '–'}`, left < 0 && 'critical', 'in the weakest set'),
        tile('Files to heal', count(volume.heal_files), volume.split_brain_files > 0 ? 'critical' : volume.heal_files > 0 && 'degraded',
            `${volume.split_brain_files} in split brain`)),
    problemList(report, (problem) => problem.volume === name),
    columns([
      loadCharts(),
      brickTable(bricks, ['Node', 'Set'], (brick) => [nodeLink(brick.node), `${brick.set}`],
          bricks.some(({state}) => state === 'offline') && actionButton('start-bricks', 'Start bricks', {volume: name}, 'small primary')),
      detail('snapshots', 'Snapshots', snapshots),
      detail('quotas', 'Quotas', quotas),
      detail('geo_replication', 'Geo-replication', geoReplication),
      detail('classes', 'Storage classes', storageClasses),
      detail('s3', 'S3', s3),
    ], [
      taskList([volume]),
      clientList(report.clients.filter((client) => client.volume === name)),
      eventList(report.events.filter((event) => event.fields.volume === name)),
      detail('options', 'Changed options', options),
    ]),
  ];
}

export const volumePage = (name) => ({
  missing: `There is no volume named ${name}.`,
  subjectOf: (report) => report.volumes.find((volume) => volume.name === name),
  historyOf: () => `volumes/${name}/history`,
  detailsOf: () => `volumes/${name}`,
  loadsOf: (volume) => [volume.load],
  render,
});
