// The list of problems, grouped by code, and the problems that are silenced.
import {actionButton, canHeal} from './actions.js';
import {code, element, having, item, muted, pill, row, shortened, strong, volumeLink, withCommands} from './elements.js';
import {dateAndTime, plural} from './format.js';

function remedyButton(report, problemCode, name) {
  const volume = report.volumes.find((one) => one.name === name);
  if (!volume) return null;
  if (problemCode === 'brick-down') return actionButton('start-bricks', 'Start bricks', {volume: name}, 'small');
  return problemCode === 'heal-backlog' && canHeal(volume) && actionButton('heal', 'Heal now', {volume: name}, 'small');
}

function groupedByCode(problems) {
  const groups = new Map();
  for (const problem of problems) groups.get(problem.code)?.push(problem) ?? groups.set(problem.code, [problem]);
  return [...groups.values()];
}

// Every node finds a problem of a quota, but it concerns none of them.
export const nodesOf = (problem) => problem.topic === 'quota' ? [] : problem.nodes;

// A finding of doctor speaks of "this node", so its text needs the names of the nodes.
function textOf(problem) {
  const [text, nodes] = [problem.text, nodesOf(problem)];
  const isNamed = nodes.every((node) => text.includes(node));
  return isNamed ? text : `on ${nodes.join(', ')}: ${text}`;
}

function group(report, problems) {
  const [first] = problems;
  const volume = problems.every((one) => one.volume === first.volume) ? first.volume : '';
  const [shown, more] = shortened(`problems ${first.code}`, problems, 3);
  const remedy = (one) => element('p', 'muted remedy', ...withCommands(one.remedy));
  const entries = shown.map((one, i) => item(element('p', 'sentence', textOf(one)),
      one.remedy !== shown[i + 1]?.remedy && remedy(one),
      !volume && one.volume && element('div', 'foot', volumeLink(one.volume),
          element('div', 'buttons', remedyButton(report, one.code, one.volume)))));
  const heading = problems.length === 1 ? textOf(first) : `${first.title}: ${problems.length}`;
  return having({'data-code': first.code}, element('div', `card problem ${first.severity}`,
      row(element('b', 'sentence', heading), pill(first.severity)),
      problems.length === 1 ? remedy(first) : element('ul', '', ...entries),
      element('div', 'foot', muted(code(first.code), volume && ' on ', volume && volumeLink(volume)), more,
          element('div', 'buttons', remedyButton(report, first.code, volume),
              actionButton('mute', 'Mute', {code: first.code, volume}, 'small')))));
}

function silences(silenced, mutes) {
  const line = (name, reason, problems, button) => {
    const [shown, more] = shortened(`silenced ${name} ${reason}`, problems, 0);
    return item(row(element('p', '', code(name), ` ${reason}: ${plural(problems.length, 'problem')} `, more), button),
        ...shown.map((one) => element('p', 'muted sentence', textOf(one))));
  };
  const covered = (mute) => silenced.filter((one) => one.code === mute.code && [one.volume, ''].includes(mute.volume));
  const lines = [
    ...mutes.map((mute) => line(mute.code, `is muted${mute.volume && ` on ${mute.volume}`} until ${dateAndTime(mute.until)}`,
        covered(mute), actionButton('unmute', 'Unmute', {code: mute.code, volume: mute.volume}, 'small'))),
    ...groupedByCode(silenced.filter((one) => one.silenced_by === 'maintenance'))
        .map((problems) => line(problems[0].code, 'is silenced by maintenance', problems)),
  ];
  return lines.length > 0 && having({id: 'silenced'}, element('ul', 'card', item(strong('Silenced')), ...lines));
}

// `concerns` selects the problems of one volume or node. The overview also lists the mutes that cover no problem.
export function problemList(report, concerns) {
  const silenced = report.silenced.filter(concerns ?? Boolean);
  const mutes = report.mutes.filter((mute) =>
    !concerns || silenced.some((one) => one.code === mute.code && [one.volume, ''].includes(mute.volume)));
  return having({id: 'problems', 'aria-label': 'Problems'}, element('section', '',
      ...groupedByCode(report.problems.filter(concerns ?? Boolean)).map((problems) => group(report, problems)),
      silences(silenced, mutes)));
}
