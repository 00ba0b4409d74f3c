// SPDX-License-Identifier: MPL-2.0
// The keyboard shortcuts dialog.

import type { JSX } from 'preact';
import { Dialog } from '../design/index.ts';
import { frameStrings as strings } from '../strings/frame.ts';
import type { PageEntry } from './page.ts';

/** Dialog that lists all keyboard shortcuts. */
export function ShortcutsDialog(props: {
  readonly pages: readonly PageEntry[];
  readonly onClose: () => void;
}): JSX.Element {
  const goes = props.pages.flatMap(({ title, menu }) =>
    menu?.key === undefined ? [] : [[`g ${menu.key}`, title] as const],
  );
  const names = strings.keyNames;
  return (
    <Dialog title={strings.keyHelp} onClose={props.onClose}>
      <div class="key-help">
        <Keys
          title={strings.keyGroups.anywhere}
          keys={[
            ['Ctrl K', names.search],
            ['/', names.search],
            ['?', names.help],
            ['Esc', names.close],
          ]}
        />
        <Keys
          title={strings.keyGroups.lists}
          keys={[
            ['j', names.next],
            ['k', names.previous],
            ['Enter', names.open],
          ]}
        />
        <Keys title={strings.keyGroups.go} keys={goes} />
      </div>
    </Dialog>
  );
}

function Keys(props: {
  readonly title: string;
  readonly keys: readonly (readonly [string, string])[];
}): JSX.Element {
  return (
    <section>
      <h3>{props.title}</h3>
      <dl>
        {props.keys.map(([keys, name]) => (
          <div key={keys}>
            <dt>
              {keys.split(' ').map((key) => (
                <kbd key={key}>{key}</kbd>
              ))}
            </dt>
            <dd>{name}</dd>
          </div>
        ))}
      </dl>
    </section>
  );
}
