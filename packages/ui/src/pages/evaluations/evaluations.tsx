// SPDX-License-Identifier: MPL-2.0
// The evaluation list.

import { type Evaluation, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, type PageProps, to } from '../../app/index.ts';
import { Badge, type Column, nanosecondsToMs, Time, type Tone } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { listStrings, evaluationStrings as strings } from '../../strings/lists.ts';
import { ListPage, parseListQuery } from '../../widgets/lists/index.ts';
import { EvaluationDetails } from './details.tsx';

const tones: Readonly<Record<string, Tone>> = {
  blocked: 'warn',
  pending: 'busy',
  failed: 'bad',
  complete: 'good',
};

const columns: readonly Column<Evaluation>[] = [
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
    end: true,
    cell: ({ ModifyTime }) => <Time at={nanosecondsToMs(ModifyTime)} />,
  },
];

/** The page that lists all evaluations, with the details of the one selected by `?id=`. */
export function Page({ query }: PageProps): JSX.Element {
  const chosen = parseListQuery(query, 'Status');
  const answer = useLive(routes.evaluations.list, {
    query: { sort: chosen.sort.by },
    options: chosen.options,
  });
  const id = query.get('id') ?? '';
  return (
    <ListPage
      title={strings.title}
      chosen={chosen}
      answer={answer}
      states={strings.states}
      columns={columns}
      keyOf={({ ID }) => ID}
      href={({ ID }) => to('evaluations', { id: ID })}
      none={{ title: strings.none, hint: strings.noneHint }}
    >
      {id !== '' && <EvaluationDetails id={id} />}
    </ListPage>
  );
}
