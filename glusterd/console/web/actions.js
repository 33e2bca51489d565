// The operator's actions: their buttons, and the dialog that asks for details and for confirmation.
import {post} from './api.js';
import {element, having, muted, withCommands} from './elements.js';

const text = (name, label, attributes = {}) =>
  element('label', '', label, having({name, autocomplete: 'off', ...attributes}, element('input', '')));
const choice = (name, label, options, chosen) => element('label', '', label, having({name},
    element('select', '', ...options.map(([value, title]) => new Option(title, value, false, value === chosen)))));

const timeStamp = () => new Date().toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '-');

// Each function gets the members that the button has preset. The fields of the form add to them or replace them.
const ACTIONS = {
  'start-bricks': ({volume}) => ({
    question: `Start the offline bricks of ${volume}?`,
    effect: 'Bricks that already run are not disturbed. A brick whose disk is not mounted is not started.',
    verb: 'Start bricks',
    done: `The bricks of ${volume} are online.`,
  }),
  'heal': ({volume}) => ({
    question: `Heal ${volume} now?`,
    effect: 'Self-heal begins at once with the files that are known to need it. Files in split brain stay as they are.',
    verb: 'Heal now',
    done: `The heal of ${volume} has begun.`,
  }),
  'snapshot': ({volume}) => ({
    question: `Take a snapshot of ${volume}?`,
    effect: 'Writes pause briefly. Unless the bricks’ file system has reflinks, the snapshot copies their data.',
    fields: [
      text('name', 'Name', {required: '', value: `${volume}-${timeStamp()}`}),
      text('description', 'Description (optional)'),
    ],
    verb: 'Take snapshot',
    done: 'The snapshot is complete.',
  }),
  'set-quota': ({volume, kind, name = ''}) => ({
    question: `Set a quota on ${volume}?`,
    effect: 'Writes fail once the usage reaches the limit. No file is removed.',
    fields: [
      choice('kind', 'For', [['directory', 'A directory'], ['user', 'A user'], ['group', 'A group']], kind),
      text('name', 'Path, name or number', {required: '', value: name, placeholder: '/projects'}),
      text('limit', 'Limit', {required: '', placeholder: '500GB'}),
      text('soft_limit', 'Soft limit (optional)', {placeholder: '80%'}),
    ],
    verb: 'Set quota',
    done: 'The quota is set.',
  }),
  'enter-maintenance': ({node}) => ({
    question: `Put ${node} into maintenance?`,
    effect: 'Nothing is stopped. An outage of this node raises no alert, and no spare replaces its bricks.',
    verb: 'Enter maintenance',
    done: `${node} is in maintenance.`,
  }),
  'leave-maintenance': ({node}) => ({
    question: `End the maintenance of ${node}?`,
    effect: 'Its problems count again, and spares may replace its offline bricks.',
    verb: 'Leave maintenance',
    done: `${node} has left maintenance.`,
  }),
  'mute': ({code, volume}) => ({
    question: `Mute ${code}?`,
    effect: 'Problems with this code, including new ones, then do not affect the verdict and raise no alert.',
    fields: [
      choice('duration', 'For', [['1h', '1 hour'], ['8h', '8 hours'], ['1d', '1 day'], ['1w', '1 week'], ['30d', '30 days']]),
      volume && choice('volume', 'Where', [[volume, `On volume ${volume}`], ['', 'In the whole pool']]),
    ].filter(Boolean),
    verb: 'Mute',
    done: `${code} is muted.`,
  }),
  'unmute': ({code}) => ({
    question: `Unmute ${code}?`,
    effect: 'Problems with this code count again.',
    verb: 'Unmute',
    done: `${code} is no longer muted.`,
  }),
};

let isOperator = false;
export const allowActions = () => isOperator = true;

// Returns null for the read-only role.
export const actionButton = (action, label, preset, className = '') => !isOperator ? null :
  having({'data-action': action, 'data-preset': JSON.stringify(preset)}, element('button', className, label));

// glusterd refuses the heal of a volume with a brick that is not online.
export const canHeal = (volume) => /Replicate|Disperse|Mixed/.test(volume.type) && volume.bricks_online === volume.bricks;

let noticeTimer;
function showNotice(message, isLasting) {
  const notice = document.getElementById('notice');
  notice.textContent = message;
  notice.hidden = false;
  notice.onclick = () => notice.hidden = true;
  clearTimeout(noticeTimer);
  if (!isLasting) noticeTimer = setTimeout(() => notice.hidden = true, 6000);
}

// Opens the dialog for a button of actionButton(). Calls `changed` after the action has succeeded.
export function confirmAction(button, changed) {
  const {action} = button.dataset;
  const preset = JSON.parse(button.dataset.preset);
  const {question, effect, fields = [], verb, done} = ACTIONS[action](preset);
  const dialog = document.querySelector('dialog');
  const error = having({role: 'alert'}, element('p', 'error'));
  const cancel = having({type: 'button'}, element('button', '', 'Cancel'));
  const confirm = element('button', 'primary', verb);
  const form = element('form', '', having({id: 'question'}, element('h2', '', question)), muted(effect), ...fields, error,
      element('div', 'buttons', cancel, confirm));
  cancel.onclick = () => dialog.close();
  dialog.oncancel = (event) => confirm.disabled && event.preventDefault();
  form.onsubmit = async (event) => {
    event.preventDefault();
    confirm.disabled = cancel.disabled = true;
    confirm.textContent = 'Working…';
    error.replaceChildren();
    try {
      const result = await post(`actions/${action}`, {...preset, ...Object.fromEntries(new FormData(form))});
      const warnings = result.warnings.map((warning) => ` Warning: ${warning}.`).join('');
      dialog.close();
      showNotice((result.is_done ? done : 'It continues in the background.') + warnings, warnings !== '');
      changed();
    } catch (failure) {
      // fetch() throws a TypeError if the connection fails.
      error.append(...failure instanceof TypeError ?
          ['The node did not answer, so the action may or may not have run.'] : withCommands(failure.message));
      if (!dialog.open) showNotice(error.textContent, true);
      confirm.disabled = cancel.disabled = false;
      confirm.textContent = verb;
    }
  };
  dialog.replaceChildren(form);
  dialog.showModal();
}
