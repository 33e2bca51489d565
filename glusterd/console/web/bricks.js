// The table of bricks on the pages of a volume and of a node.
import {element, empty, headingButtons, pill, section, shortened, spaceBar, table, usedText} from './elements.js';

// `firstColumns` returns the cells under `headings` for a brick. `button` stands beside the title.
export function brickTable(bricks, headings, firstColumns, button) {
  const [shown, more] = shortened('bricks', bricks, 24);
  const cells = (one) => [
    ...firstColumns(one),
    [one.name.slice(one.name.indexOf(':/') + 1), one.is_arbiter && element('span', 'muted', ' (arbiter)')],
    pill(one.state),
    [usedText(one), one.size_bytes > 0 && spaceBar(one)],
    one.heal_pending.toLocaleString(),
  ];
  return section('bricks', 'Bricks', headingButtons(more, button), bricks.length === 0 ? empty('There are no bricks.') :
      table([...headings, 'Directory', 'State', 'Used', 'To heal'], shown.map(cells)));
}
