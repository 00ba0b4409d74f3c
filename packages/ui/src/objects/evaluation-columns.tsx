// SPDX-License-Identifier: MPL-2.0
// The columns of evaluation tables.

import type { Evaluation } from '@serai/api';
import { linkTo } from '../app/index.ts';
import { Badge, type Column, nanosecondsToMs, Time, type Tone } from '../design/index.ts';
import { listStrings, evaluationStrings as strings } from '../strings/lists.ts';

const tones: Readonly<Record<string, Tone>> = {
  blocked: 'warn',
  pending: 'busy',
  failed: 'bad',
  complete: 'good',
};

/** The columns of a table of scheduler evaluations. */
export const evaluationColumns: readonly Column<Evaluation>[] = [
  { key: 'id', title: strings.id, cell: ({ ID }) => <code>{ID.slice(0, 8)}</code> },
  {
    key: 'state',
    title: listStrings.state,
    sort: 'status',
    cell: ({ Status }) => (
      <Badge plain tone={tones[Status] ?? 'off'} label={strings.states[Status] ?? Status} />
    ),
  },
  {
    key: 'job',
    title: listStrings.job,
    sort: 'job',
    cell: ({ JobID, Namespace }) => <a href={linkTo.job({ ID: JobID, Namespace })}>{JobID}</a>,
  },
  {
    key: 'cause',
    title: strings.trigger,
    sort: 'cause',
    cell: ({ TriggeredBy }) => strings.triggers[TriggeredBy] ?? TriggeredBy,
    wide: true,
  },
  {
    key: 'priority',
    title: strings.priority,
    sort: 'priority',
    end: true,
    cell: ({ Priority }) => Priority,
    wide: true,
  },
  {
    key: 'changed',
    title: listStrings.modified,
    sort: 'changed',
    wide: true,
    end: true,
    cell: ({ ModifyTime }) => <Time at={nanosecondsToMs(ModifyTime)} />,
  },
];
