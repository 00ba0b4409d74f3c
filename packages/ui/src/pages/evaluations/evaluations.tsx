// SPDX-License-Identifier: MPL-2.0
// The evaluation list.

import { type Evaluation, routes } from '@serai/api';
import type { JSX } from 'preact';
import { type PageProps, pageOf, to } from '../../app/index.ts';
import { Badge, type Column, nanosecondsOf, Time, type Tone } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { listTexts, evaluationTexts as texts } from '../../strings/lists.ts';
import { chosenOf, ListPage } from '../../widgets/lists/index.ts';
import { EvaluationDetails } from './details.tsx';

const tones: Readonly<Record<string, Tone>> = {
  blocked: 'warn',
  pending: 'busy',
  failed: 'bad',
  complete: 'good',
};

const columns: readonly Column<Evaluation>[] = [
  { key: 'id', title: texts.id, cell: ({ ID }) => <code>{ID.slice(0, 8)}</code> },
  {
    key: 'state',
    title: listTexts.state,
    sort: 'status',
    cell: ({ Status }) => <Badge plain tone={tones[Status] ?? 'off'} word={texts.states[Status] ?? Status} />,
  },
  {
    key: 'job',
    title: listTexts.job,
    sort: 'job',
    cell: ({ JobID, Namespace }) => <a href={pageOf.job({ ID: JobID, Namespace })}>{JobID}</a>,
  },
  {
    key: 'cause',
    title: texts.cause,
    sort: 'cause',
    cell: ({ TriggeredBy }) => texts.causes[TriggeredBy] ?? TriggeredBy,
    wide: true,
  },
  {
    key: 'priority',
    title: texts.priority,
    sort: 'priority',
    end: true,
    cell: ({ Priority }) => Priority,
    wide: true,
  },
  {
    key: 'changed',
    title: listTexts.changed,
    sort: 'changed',
    end: true,
    cell: ({ ModifyTime }) => <Time at={nanosecondsOf(ModifyTime)} />,
  },
];

/** The page that lists all evaluations, with the details of the one selected by `?id=`. */
export function Page({ query }: PageProps): JSX.Element {
  const chosen = chosenOf(query, 'Status');
  const answer = useLive(routes.evaluations.list, {
    query: { sort: chosen.sort.by },
    options: chosen.options,
  });
  const id = query.get('id') ?? '';
  return (
    <ListPage
      title={texts.title}
      chosen={chosen}
      answer={answer}
      states={texts.states}
      columns={columns}
      keyOf={({ ID }) => ID}
      href={({ ID }) => to('evaluations', { id: ID })}
      none={{ title: texts.none, hint: texts.noneHint }}
    >
      {id !== '' && <EvaluationDetails id={id} />}
    </ListPage>
  );
}
