// SPDX-License-Identifier: MPL-2.0
// The keyboard shortcuts dialog.

import type { JSX } from 'preact';
import { Dialog } from '../design/index.ts';
import { frameTexts as texts } from '../strings/frame.ts';
import type { PageEntry } from './page.ts';

/** Dialog that lists all keyboard shortcuts. */
export function KeyHelp(props: {
  readonly pages: readonly PageEntry[];
  readonly onClose: () => void;
}): JSX.Element {
  const goes = props.pages.flatMap(({ title, menu }) =>
    menu?.key === undefined ? [] : [[`g ${menu.key}`, title] as const],
  );
  const names = texts.keyNames;
  return (
    <Dialog title={texts.keyHelp} onClose={props.onClose}>
      <div class="key-help">
        <Keys
          title={texts.keyGroups.anywhere}
          keys={[
            ['Ctrl K', names.search],
            ['/', names.search],
            ['?', names.help],
            ['Esc', names.close],
          ]}
        />
        <Keys
          title={texts.keyGroups.lists}
          keys={[
            ['j', names.next],
            ['k', names.previous],
            ['Enter', names.open],
          ]}
        />
        <Keys title={texts.keyGroups.go} keys={goes} />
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
