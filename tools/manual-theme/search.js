// Searches the manual while the reader types. A browser lets a page that it has opened from a file neither fetch
// data nor start a worker, so the index is a script. tools/manual writes it, as rows of [location, title, text].
'use strict';

const RESULTS_MAX = 30;
const FILLERS = new Set(['a', 'an', 'the', 'how', 'do', 'i', 'to', 'of', 'in', 'is', 'my']);
// The manual's own terms for what readers may type. The names server1, server2 and so on in examples do not count.
// Nor does "address" count for "add".
const SYNONYMS = new Map([['server', 'server(?!\\d)|node'], ['disk', 'disk|file system'], ['add', 'add(?!ress)']]);
const root = new URL('.', document.currentScript.src);
const [query, results, article] = ['#query', '#results', 'article'].map((name) => document.querySelector(name));
let entries;

function element(tag, properties) {
  return Object.assign(document.createElement(tag), properties);
}

function plainText(html) {
  return html.replace(/&(lt|gt|quot|amp);/g, (_, name) => ({lt: '<', gt: '>', quot: '"', amp: '&'})[name]);
}

function loadIndex() {
  return new Promise((resolve, reject) => {
    document.head.append(element('script', {src: new URL('search-index.js', root), onload: resolve, onerror: reject}));
  }).then(() => {
    let page;  // the row of a page precedes the rows of its sections
    return window.searchIndex.map(([location, title, text]) => {
      const isPage = !location.includes('#');
      if (isPage) page = plainText(title);
      return {location, isPage, page, title: plainText(title), text: plainText(text)};
    }).filter((entry) => entry.isPage || entry.title !== entry.page);
  });
}

// A word matches at the start of a word and without its ending, so that "replace" finds "Replacing".
function pattern(word) {
  const stem = word.replace(/(?<=^[a-z]{4,})(ing|ed|es|e|s)$/, '');
  const forms = SYNONYMS.get(stem) ?? stem.replace(/[^\w]/g, '\\$&').replaceAll('\\-', '[- ]');
  return new RegExp(`(?<![a-z])(?:${forms})`, 'gi');
}

// Returns 0 unless every word occurs. Titles count most, and the guide comes before the internals.
function score(entry, patterns) {
  let sum = 0;
  for (const word of patterns) {
    const [inTitle, inPage, inText] = [entry.title, entry.page, entry.text].map((text) => text.match(word)?.length ?? 0);
    if (inTitle + inPage + inText === 0) return 0;
    sum += (inTitle ? 10 : 0) + (inPage ? 5 : 0) + (entry.isPage ? 0.5 + (inTitle ? 5 : 0) : Math.min(inText, 4));
  }
  return /^(internals|source)\//.test(entry.location) ? sum / 2 : sum;
}

function describe(entry, patterns) {
  const start = entry.text.lastIndexOf(' ', Math.max(0, entry.text.search(patterns[0]) - 60)) + 1;
  const title = entry.isPage ? entry.page : `${entry.page}: ${entry.title}`;
  return [
    element('a', {href: new URL(entry.location, root), textContent: title}),
    element('p', {textContent: `${entry.location.split('/')[0]} · ${entry.text.slice(start, start + 220)}…`}),
  ];
}

async function search() {
  const index = await (entries ??= loadIndex().catch(() => {
    entries = undefined;
  }));
  const words = query.value.toLowerCase().split(/\s+/).filter((word) => word && !FILLERS.has(word));
  const patterns = words.map(pattern);
  const found = (index ?? []).map((entry) => [score(entry, patterns), entry]).filter(([points]) => points > 0);
  found.sort(([left], [right]) => right - left);
  results.replaceChildren(...found.slice(0, RESULTS_MAX).flatMap(([, entry]) => describe(entry, patterns)));
  const excuse = index ? 'No page has all of these words.' : 'The index could not be loaded. Reload the page.';
  if (!found.length) results.append(element('p', {textContent: excuse}));
  show(words.length > 0);
  if (words.length) scrollTo(0, 0);
}

function show(hasResults) {
  results.hidden = !hasResults;
  article.hidden = hasResults;
}

query.addEventListener('input', search);
query.addEventListener('keydown', ({key}) => key === 'Enter' && !results.hidden && results.querySelector('a')?.click());
// A link may lead to a heading of this page, which must be visible before the browser scrolls to it.
addEventListener('click', ({target}) => target.closest('a') && show(false));
