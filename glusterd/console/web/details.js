// The sections that the pages of a volume and a node fill from their details; see docs/reference/console-api.md.
import {code, empty, muted, pill, section, table} from './elements.js';
import {dateAndTime, period} from './format.js';

// `show` gets the section's data. It returns what stands beside the heading, and then the section's content.
export function detailSection(details, id, title, show) {
  const data = details?.[id];
  if (!data) return section(id, title, null, empty('Loading…'));
  return section(id, title, ...data.error ? [null, empty(`This is not available: ${data.error}`)] : show(data));
}

// In both tables, the page supplies the first column.
export const sessionTable = (sessions, heading, firstCell) =>
  table([heading, 'Secondary', 'State', 'Synced up to', 'Lag', 'Failures'], sessions.map((one) => [
    firstCell(one),
    one.secondary,
    [pill({Active: 'online', Faulty: 'critical'}[one.state] ?? 'stopped', one.state), one.fault && muted(one.fault)],
    one.last_synced ? dateAndTime(one.last_synced) : '–',
    one.lag === undefined ? '–' : period(one.lag),
    `${one.failures ?? 0}`,
  ]));

export const gatewayTable = (gateways, heading, firstCell) =>
  table([heading, 'Endpoint', 'State'], gateways.map((one) => [
    firstCell(one),
    code(one.url),
    [pill(one.failure ? 'offline' : 'online'), one.failure && muted(one.failure)],
  ]));
