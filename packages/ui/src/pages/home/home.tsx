// SPDX-License-Identifier: MPL-2.0
// The overview page.

import { type Attention, jobStates, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { ProblemNotice, to, useTitle } from '../../app/index.ts';
import {
  Empty,
  LinkButton,
  Loading,
  Notice,
  nowMs,
  PageHead,
  PartsBar,
  Section,
  Time,
  timeOf,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { ChangeLine, changeKey, jobState } from '../../objects/index.ts';
import { homeTexts as texts } from '../../strings/home.ts';
import { Item } from './item.tsx';

const hourMs = 3_600_000;
/** Number of recent changes shown. The Changes page has the rest. */
const maxChanges = 5;

/** The overview page: cluster health in one sentence, then the issues by severity, each with its fix. */
export function Page(): JSX.Element {
  const { value: attention, error, again, first } = useLive(routes.overview.attention, {});
  const total = Object.values(attention?.Totals ?? {}).reduce((sum, count) => sum + count, 0);
  const soon = total > 0 && total === (attention?.Totals?.['low'] ?? 0);
  const sentence =
    attention === undefined ? texts.title : total === 0 ? texts.well : texts.needs(total, soon);
  useTitle(total === 0 ? texts.title : `(${total}) ${texts.title}`);
  const quiet = timeOf(attention?.QuietSince);
  return (
    <>
      <PageHead title={sentence}>
        {total === 0 && quiet !== undefined && (
          <>
            {texts.wellSince} <Time at={quiet} exact />
          </>
        )}
      </PageHead>
      {error !== undefined && <ProblemNotice error={error} again={again} />}
      {first && <Loading lines={6} />}
      {attention && total > 0 && <Items attention={attention} total={total} />}
      <Jobs />
      {attention && <Changed />}
      {attention && <Hidden attention={attention} />}
    </>
  );
}

function Items({ attention, total }: { readonly attention: Attention; readonly total: number }): JSX.Element {
  const items = attention.Items ?? [];
  return (
    <>
      <ul class="attention">
        {items.map((item) => (
          <Item key={`${item.Kind} ${item.Namespace} ${item.ID} ${item.What}`} item={item} />
        ))}
      </ul>
      {total > items.length && <p class="muted">{texts.more(total - items.length)}</p>}
    </>
  );
}

/** Job counts by state, each linking to the filtered job list. */
function Jobs(): JSX.Element | null {
  const { value } = useLive(routes.overview.jobs, { options: { namespace: '*', perPage: 1 } });
  if (!value) return null;
  if (value.Total === 0)
    return (
      <Empty
        title={texts.noJobs}
        actions={
          <LinkButton kind="main" icon="play" href={to('jobs/run')}>
            {texts.run}
          </LinkButton>
        }
      >
        {texts.noJobsHint}
      </Empty>
    );
  const parts = jobStates.toReversed().map((state) => ({
    ...jobState(state),
    count: value.States?.[state] ?? 0,
    href: to('jobs', { state }),
  }));
  return (
    <Section title={<a href={to('jobs')}>{texts.jobCount(value.Total)}</a>}>
      <PartsBar label={texts.jobs} parts={parts} />
    </Section>
  );
}

/** The changes of the last hour, which are often the cause of an issue. */
function Changed(): JSX.Element | null {
  const since = useMemo(() => (nowMs() - hourMs) * 1e6, []);
  const { value } = useLive(routes.overview.changes, { query: { since } });
  if (!value) return null;
  const newest = value.filter((change) => (timeOf(change.Time) ?? 0) > nowMs() - hourMs).slice(0, maxChanges);
  return (
    <Section
      title={newest.length === 0 ? texts.unchanged : texts.changed}
      actions={
        <LinkButton small kind="quiet" href={to('changes')}>
          {texts.allChanges}
        </LinkButton>
      }
    >
      <ul class="timeline">
        {newest.map((change) => (
          <ChangeLine key={changeKey(change)} change={change} />
        ))}
      </ul>
    </Section>
  );
}

function Hidden({ attention }: { readonly attention: Attention }): JSX.Element | null {
  const parts = (attention.Hidden ?? []).map(({ Part, Needed }) => texts.hiddenPart(Part, Needed));
  return parts.length === 0 ? null : <Notice tone="off" title={texts.hidden(parts.join(', '))} />;
}
