// SPDX-License-Identifier: MPL-2.0
// The details of one evaluation.

import { type AllocMetric, type Evaluation, routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice, pageOf } from '../../app/index.ts';
import { Facts, Loading, Notice, nanosecondsOf, Section, Time, timeOf } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { listTexts, evaluationTexts as texts } from '../../strings/lists.ts';

/** Shows an evaluation's trigger, status, related evaluations and placement failures. */
export function EvaluationDetails({ id }: { readonly id: string }): JSX.Element {
  const { value, error, again } = useLive(routes.evaluations.get, {
    params: { id },
    query: { related: true },
  });
  if (error !== undefined) return <ProblemNotice error={error} again={again} />;
  if (!value) return <Loading />;
  const placed = Object.entries(value.FailedTGAllocs ?? {});
  return (
    <Section card title={`${texts.one} ${value.ID.slice(0, 8)}`}>
      <Facts
        facts={[
          [
            listTexts.job,
            <a href={pageOf.job({ ID: value.JobID, Namespace: value.Namespace })}>{value.JobID}</a>,
          ],
          [listTexts.state, texts.states[value.Status] ?? value.Status],
          [texts.cause, texts.causes[value.TriggeredBy] ?? value.TriggeredBy],
          [listTexts.created, <Time at={nanosecondsOf(value.CreateTime)} />],
          [texts.waitsUntil, timeOf(value.WaitUntil) && <Time at={timeOf(value.WaitUntil)} />],
          [
            texts.waits,
            value.BlockedEval === '' ? undefined : (
              <a href={pageOf.evaluation(value.BlockedEval)}>{value.BlockedEval.slice(0, 8)}</a>
            ),
          ],
          [texts.related, <Related evaluation={value} />],
        ]}
      />
      {value.StatusDescription !== '' && <p>{value.StatusDescription}</p>}
      {placed.map(([group, metric]) => (
        <Notice key={group} tone="warn" title={texts.notPlaced(group)}>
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
          <a href={pageOf.evaluation(ID)}>{ID.slice(0, 8)}</a>{' '}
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
    ...most(metric.ConstraintFiltered).map(([why, count]) => texts.filtered(count, why)),
    ...most(metric.DimensionExhausted).map(([what, count]) => texts.exhausted(count, what)),
  ];
  if (found.length === 0 && metric.NodesEvaluated === 0) found.push(texts.noNodes);
  return metric.CoalescedFailures > 0 ? [...found, texts.more(metric.CoalescedFailures)] : found;
}
