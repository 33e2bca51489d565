// The lists beside a page: running tasks, the busiest clients and recent events.
import {element, item, list, muted, nodeLink, row, section, shortened, strong, volumeLink} from './elements.js';
import {sentence} from './events.js';
import {bytes, byteRate, count, dateAndTime, duration, plural} from './format.js';

const timeLeft = (seconds, prefix = '') => muted(seconds > 0 ? `${prefix}${duration(seconds)} left` : '');

function tasks(one) {
  const items = [];
  if (one.heal_files > 0) {
    const progress = one.heal_progress;
    const atLeast = progress?.is_lower_bound ? 'at least ' : '';
    items.push(item(row(strong('Heal of ', volumeLink(one.name)), timeLeft(progress?.seconds_left, atLeast)),
        muted(plural(one.heal_files, 'file'),
            progress && `, ${atLeast}${bytes(progress.bytes)} · ${byteRate(progress.bytes_per_s)} · ${atLeast}${progress.at_risk} at risk`)));
  }
  if (one.task) {
    const {kind, scanned, files, time_left_s: seconds} = one.task;
    const title = {'rebalance': 'Rebalance', 'remove-brick': 'Brick removal'}[kind] ?? kind;
    items.push(item(row(strong(`${title} of `, volumeLink(one.name)), timeLeft(seconds)),
        muted(`${plural(scanned, 'file')} scanned, ${files.toLocaleString()} moved (${bytes(one.task.bytes)})`)));
  }
  return items;
}

const client = (one) => item(row(strong(one.name), element('span', '', byteRate(one.bytes))),
    row(muted(volumeLink(one.volume)), muted(`${count(one.requests)} requests/s`)));

const event = (one) => item(element('p', '', sentence(one)), row(muted(nodeLink(one.node)), muted(dateAndTime(one.time))));

export const taskList = (volumes) =>
  section('tasks', 'Heal and rebalance', null, list(volumes.flatMap(tasks), 'Nothing is running.'));
export const clientList = (clients) =>
  section('clients', 'Busiest clients', null, list(clients.map(client), 'No client is active.'));

export function eventList(events) {
  const [shown, more] = shortened('events', events, 6);
  return section('events', 'Recent events', more, list(shown.map(event), 'There are no recent events.'));
}
