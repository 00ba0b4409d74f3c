// SPDX-License-Identifier: MPL-2.0
// The evaluation list.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { type PageProps, to } from '../../app/index.ts';
import { useLive } from '../../live/index.ts';
import { evaluationColumns } from '../../objects/index.ts';
import { evaluationStrings as strings } from '../../strings/lists.ts';
import { ListPage, parseListQuery } from '../../widgets/lists/index.ts';
import { EvaluationDetails } from './evaluation-details.tsx';
import { ActivityHeader } from './tabs.tsx';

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
      header={<ActivityHeader current="evaluations" />}
      chosen={chosen}
      answer={answer}
      states={strings.states}
      columns={evaluationColumns}
      keyOf={({ ID }) => ID}
      href={({ ID }) => to('evaluations', { id: ID })}
      none={{ title: strings.none, hint: strings.noneHint }}
    >
      {id !== '' && <EvaluationDetails id={id} />}
    </ListPage>
  );
}
