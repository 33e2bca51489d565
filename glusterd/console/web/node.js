// The page of one node.
import {actionButton} from './actions.js';
import {eventList} from './activity.js';
import {brickTable} from './bricks.js';
import {loadCharts} from './charts.js';
import {detailSection, gatewayTable, sessionTable} from './details.js';
import {columns, empty, item, list, muted, pageTitle, pill, row, section, spaceTile, tile, tiles, volumeLink} from './elements.js';
import {nodesOf, problemList} from './problems.js';

const volumeOf = (one) => volumeLink(one.volume);
const geoReplication = ({sessions}) =>
  [null, sessions.length === 0 ? empty('No session runs on this node.') : sessionTable(sessions, 'Volume', volumeOf)];
const s3 = ({gateways}) =>
  [null, gateways.length === 0 ? empty('No volume has an S3 gateway.') : gatewayTable(gateways, 'Volume', volumeOf)];

function render(report, node, details) {
  const bricks = report.volumes.flatMap((volume) => volume.sets.flatMap((set) => set.bricks)
      .filter((brick) => brick.node === node.name).map((brick) => ({...brick, volume: volume.name})));
  const volumes = new Set(bricks.map(({volume}) => volume));
  const facts = [['Rack', node.rack], ['Zone', node.zone], ['UUID', node.uuid]];
  return [
    pageTitle('Node', node.name, [pill(node.state), node.is_in_maintenance && pill('maintenance')],
        node.is_in_maintenance ? actionButton('leave-maintenance', 'Leave maintenance', {node: node.name}) :
            actionButton('enter-maintenance', 'Enter maintenance', {node: node.name})),
    tiles(
        tile('Bricks online', `${node.bricks_online} / ${node.bricks}`, node.bricks_online < node.bricks && 'degraded',
            'of started volumes'),
        spaceTile(node),
        tile('Volumes', `${volumes.size}`, '', 'with a brick on this node'),
        tile('Release', node.version || '–', '', node.is_local ? 'serves this page' : 'of glusterd')),
    problemList(report, (problem) => nodesOf(problem).includes(node.name)),
    columns([
      loadCharts(),
      brickTable(bricks, ['Volume'], (brick) => [volumeOf(brick)]),
      detailSection(details, 'geo_replication', 'Geo-replication', geoReplication),
      detailSection(details, 's3', 'S3', s3),
    ], [
      section('labels', 'Identity', null, list(facts.map(([name, value]) => item(row(name, muted(value || 'not set')))))),
      eventList(report.events.filter((event) => event.node === node.name || event.fields.peer === node.name)),
    ]),
  ];
}

export const nodePage = (name) => ({
  missing: `The pool has no node named ${name}.`,
  subjectOf: (report) => report.nodes.find((node) => node.name === name),
  historyOf: (node) => `nodes/${node.uuid}/history`,
  detailsOf: (node) => `nodes/${node.uuid}`,
  loadsOf: (node) => [node.load],
  render,
});
