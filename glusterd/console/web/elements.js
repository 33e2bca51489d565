// The building blocks of all pages. Strings become text nodes and are never parsed as HTML, because names come from users.
import {bytes} from './format.js';

// Children that are false, null or undefined are left out.
export function element(tag, className, ...children) {
  const made = document.createElement(tag);
  if (className) made.className = className;
  made.append(...children.filter((child) => child !== false && child !== null && child !== undefined));
  return made;
}

export function having(attributes, made) {
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  return made;
}

const hasSameTag = (a, b) => a.nodeName === b.nodeName && a.attributes?.length === b.attributes?.length &&
    [...a.attributes ?? []].every(({name, value}) => b.getAttribute(name) === value);

// Changes only what differs, so that the selection, the focus and scroll positions survive. A chart owns its `.plot`.
export function update(container, children) {
  children.forEach((child, i) => {
    const old = container.childNodes[i];
    if (!old) container.append(child);
    else if (!hasSameTag(old, child)) old.replaceWith(child);
    else if (old.nodeType === Node.TEXT_NODE) old.data === child.data || old.replaceWith(child);
    else if (!old.classList.contains('plot')) update(old, [...child.childNodes]);
  });
  while (container.childNodes.length > children.length) container.lastChild.remove();
}

export const muted = (...children) => element('p', 'muted', ...children);
export const row = (...children) => element('div', 'row', ...children);
export const item = (...children) => element('li', '', ...children);
export const strong = (...children) => element('b', '', ...children);
export const code = (text) => element('code', '', text);
export const pill = (state, text = state) => element('span', `pill ${state}`, text);
export const link = (target, text) => having({href: target}, element('a', '', text));
export const volumeLink = (name) => link(`#/volumes/${encodeURIComponent(name)}`, name);
export const nodeLink = (name) => link(`#/nodes/${encodeURIComponent(name)}`, name);
export const sum = (list, member) => list.reduce((total, one) => total + one[member], 0);

// A text has its commands in single quotes.
export const withCommands = (text) => text.split(/(?<!\w)'(.+?)'(?!\w)/).map((part, i) => i % 2 ? code(part) : part);

export const usedShare = (of) => of.size_bytes > 0 ? 1 - of.free_bytes / of.size_bytes : 0;
export const usedText = (of) => of.size_bytes > 0 ? `${bytes(of.size_bytes - of.free_bytes)} of ${bytes(of.size_bytes)}` : '–';

export function bar(share, state = '') {
  const filled = element('div', '');
  filled.style.width = `${Math.min(100, Math.round(100 * share))}%`;
  return element('div', `bar ${state}`, filled);
}

export const spaceBar = (of) => bar(usedShare(of), usedShare(of) > 0.9 ? 'critical' : '');

export const tile = (title, figure, state, note) =>
  element('div', 'card', muted(title), element('span', `figure ${state || 'plain'}`, figure), muted(note));
export const spaceTile = (of) => tile('Space used', of.size_bytes > 0 ? `${Math.round(100 * usedShare(of))}%` : '–',
    usedShare(of) > 0.9 && 'critical', usedText(of));
export const tiles = (...children) => having({id: 'summary', 'aria-label': 'Summary'}, element('section', '', ...children));

// `extra` stands at the right end of the heading.
export const section = (id, title, extra, ...children) =>
  having({id}, element('section', '', element('h2', '', title, extra), ...children));
export const headingButtons = (...buttons) => element('div', 'buttons', ...buttons);
export const list = (items, otherwise) =>
  element('ul', 'card', ...items.length > 0 ? items : [element('li', 'muted', otherwise)]);
export const empty = (text) => element('p', 'card muted', ...withCommands(text));

// On a narrow screen, each row becomes a block in which the cells have their headings beside them.
export function table(headings, rows) {
  const cell = (content, i) => having({'data-heading': headings[i]}, element('td', '', element('div', '', ...[content].flat())));
  return element('div', 'card table', element('table', '',
      element('thead', '', element('tr', '', ...headings.map((heading) => element('th', '', heading)))),
      element('tbody', '', ...rows.map((cells) => element('tr', '', ...cells.map(cell))))));
}

// The keys of the long lists that the user has expanded.
export const expanded = new Set();

// Returns the first `most` entries, or all if the list is expanded, and the button that switches between the two.
export function shortened(key, entries, most) {
  if (entries.length <= most) return [entries, null];
  const isOpen = expanded.has(key);
  const button = element('button', 'more', isOpen ? 'Show fewer' : `Show all ${entries.length}`);
  return [isOpen ? entries : entries.slice(0, most), having({'data-expand': key}, button)];
}

export const pageTitle = (kind, name, states, ...buttons) => element('div', 'title',
    element('div', '', muted(link('#/', 'Pool'), ` / ${kind}`), element('h1', '', element('span', '', name), ...states)),
    element('div', 'buttons', ...buttons));

export const columns = (main, aside) =>
  element('div', 'columns', element('div', 'stack', ...main), element('aside', 'stack', ...aside));
