// SPDX-License-Identifier: MPL-2.0
// The details of one evaluation.

import { type AllocMetric, type Evaluation, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, ProblemNotice } from '../../app/index.ts';
import {
  DescriptionList,
  Loading,
  Notice,
  nanosecondsToMs,
  parseTimestamp,
  Section,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { listStrings, evaluationStrings as strings } from '../../strings/lists.ts';

/** Shows an evaluation's trigger, status, related evaluations and placement failures. */
export function EvaluationDetails({ id }: { readonly id: string }): JSX.Element {
  const { value, error, retry } = useLive(routes.evaluations.get, {
    params: { id },
    query: { related: true },
  });
  if (error !== undefined) return <ProblemNotice error={error} retry={retry} />;
  if (!value) return <Loading />;
  const placed = Object.entries(value.FailedTGAllocs ?? {});
  return (
    <Section card title={`${strings.one} ${value.ID.slice(0, 8)}`}>
      <DescriptionList
        items={[
          [
            listStrings.job,
            <a href={linkTo.job({ ID: value.JobID, Namespace: value.Namespace })}>{value.JobID}</a>,
          ],
          [listStrings.state, strings.states[value.Status] ?? value.Status],
          [strings.trigger, strings.triggers[value.TriggeredBy] ?? value.TriggeredBy],
          [listStrings.created, <Time at={nanosecondsToMs(value.CreateTime)} />],
          [
            strings.waitsUntil,
            parseTimestamp(value.WaitUntil) && <Time at={parseTimestamp(value.WaitUntil)} />,
          ],
          [
            strings.blockedEvaluation,
            value.BlockedEval === '' ? undefined : (
              <a href={linkTo.evaluation(value.BlockedEval)}>{value.BlockedEval.slice(0, 8)}</a>
            ),
          ],
          [strings.related, <Related evaluation={value} />],
        ]}
      />
      {value.StatusDescription !== '' && <p>{value.StatusDescription}</p>}
      {placed.map(([group, metric]) => (
        <Notice key={group} tone="warn" title={strings.notPlaced(group)}>
          <ul class="bullets">
            {obstaclesOf(metric).map((text) => (
              <li key={text}>{text}</li>
            ))}
          </ul>
        </Notice>
      ))}
    </Section>
  );
}

function Related({ evaluation }: { readonly evaluation: Evaluation }): JSX.Element | undefined {
  const others = (evaluation.RelatedEvals ?? []).filter(({ ID }) => ID !== evaluation.ID);
  if (others.length === 0) return undefined;
  return (
    <>
      {others.map(({ ID }) => (
        <span key={ID}>
          <a href={linkTo.evaluation(ID)}>{ID.slice(0, 8)}</a>{' '}
        </span>
      ))}
    </>
  );
}

/** Lists the reasons for a placement failure, starting with those that exclude the most nodes. */
function obstaclesOf(metric: AllocMetric): string[] {
  const most = (counts: Readonly<Record<string, number>> | null): [string, number][] =>
    Object.entries(counts ?? {}).sort(([, a], [, b]) => b - a);
  const found = [
    ...(metric.WaitingFor ? [metric.WaitingFor.Message] : []),
    ...(metric.QuotaExhausted ?? []).map(strings.quotaExhausted),
    ...most(metric.ConstraintFiltered).map(([why, count]) => strings.filtered(count, why)),
    ...most(metric.DimensionExhausted).map(([what, count]) => strings.exhausted(count, what)),
  ];
  if (found.length === 0 && metric.NodesEvaluated === 0) found.push(strings.noNodes);
  return metric.CoalescedFailures > 0 ? [...found, strings.more(metric.CoalescedFailures)] : found;
}
