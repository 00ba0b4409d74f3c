// SPDX-License-Identifier: MPL-2.0
// Renders entries of the cluster's change history.

import type { Change } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo } from '../app/index.ts';
import { parseTimestamp, StatusIcon, Time } from '../design/index.ts';
import { changeStrings as strings } from '../strings/objects.ts';
import { changeTone } from './state.ts';

/**
 * Whether a kind of object in the change history or audit log, such as `job`, belongs to a namespace. The web UI needs
 * this because requests about other kinds, such as nodes, name a namespace too.
 */
export const isNamespacedKind = (kind: string): boolean =>
  /^(app|job|scaling|variable|alloc|allocation|fs|deployment|volume|csi|service)s?$/.test(kind);

/** Returns a string that identifies an entry of the cluster's change history, for use as its Preact list key. */
export const changeKey = ({ Time: at, Operation, Object: name, What }: Change): string =>
  `${at} ${Operation} ${name} ${What}`;

/** One entry of the change history: what changed, who changed it, why and when. */
export function ChangeLine({ change }: { readonly change: Change }): JSX.Element {
  const { Kind, Object: name, Namespace, What, Who, Why, Time: at } = change;
  const link = Kind === 'app' ? linkTo.app : Kind === 'job' || Kind === 'scaling' ? linkTo.job : undefined;
  return (
    <li>
      <StatusIcon tone={changeTone(change)} />
      <div>
        <p>
          <span class="muted">{Kind}</span>{' '}
          {link ? <a href={link({ ID: name, Namespace })}>{name}</a> : <b>{name}</b>}{' '}
          {Namespace !== '' && isNamespacedKind(Kind) && <span class="tag">{Namespace}</span>} {What}
        </p>
        {(Who !== '' || Why !== '') && (
          <p class="muted long">
            {Who !== '' && `${strings.by} ${Who}`}
            {Who !== '' && Why !== '' && ' · '}
            {Why}
          </p>
        )}
      </div>
      <Time at={parseTimestamp(at)} />
    </li>
  );
}
