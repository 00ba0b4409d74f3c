// SPDX-License-Identifier: MPL-2.0
// The security page.

import { type AttentionItem, type PostureFinding, type PostureReport, routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice, useTitle } from '../../app/index.ts';
import {
  Badge,
  Button,
  CopyButton,
  Loading,
  PageHeader,
  parseTimestamp,
  Section,
  Time,
  type Tone,
  useClipped,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { postureStrings as strings } from '../../strings/security.ts';
import { Credentials } from './credentials.tsx';

const tones: Readonly<Record<string, Tone>> = { high: 'bad', medium: 'warn', low: 'busy', note: 'busy' };
/** Number of a finding's locations that are listed at first. */
const firstPlaces = 5;

/** The security page: the score, findings with their fixes, and credentials that expire soon. */
export function Page(): JSX.Element {
  useTitle(strings.title);
  const { value: report, error, retry } = useLive(routes.operator.posture, {}, { everyMs: 10 * 60_000 });
  const findings = report?.Findings ?? [];
  return (
    <>
      <PageHeader
        title={strings.title}
        actions={
          <Button icon="restart" onClick={retry}>
            {strings.checkAgain}
          </Button>
        }
      />
      {!report && error === undefined && (
        <>
          <p class="muted">{strings.checking}</p>
          <Loading lines={6} />
        </>
      )}
      {error !== undefined && <ProblemNotice error={error} retry={retry} whole={!report} />}
      {report && <Score report={report} count={findings.length} />}
      <ul class="findings">
        {byCheck([...findings, ...(report?.Notes ?? [])]).map((group) => (
          <Finding key={group[0]?.Check} group={group} />
        ))}
      </ul>
      <Ending />
      {report && <Credentials />}
    </>
  );
}

function Score({ report, count }: { readonly report: PostureReport; readonly count: number }): JSX.Element {
  const tone = report.Score >= 90 ? 'good' : report.Score >= 60 ? 'warn' : 'bad';
  return (
    <div class={`score ${tone}`}>
      <strong>{report.Score}</strong>
      <span>{strings.score}</span>
      <p>
        {count === 0 ? strings.noFindings : strings.findings(count)}
        <span class="muted"> · {strings.count(report.Agents, report.Checks)}</span>
      </p>
    </div>
  );
}

/** Groups findings of the same check and severity. */
function byCheck(findings: readonly PostureFinding[]): (readonly PostureFinding[])[] {
  const groups = new Map<string, PostureFinding[]>();
  for (const finding of findings) {
    const key = `${finding.Severity} ${finding.Check}`;
    groups.set(key, [...(groups.get(key) ?? []), finding]);
  }
  return [...groups.values()];
}

function Finding({ group }: { readonly group: readonly PostureFinding[] }): JSX.Element | null {
  const [first] = group;
  const { shown: places, more } = useClipped(group, firstPlaces);
  if (!first) return null;
  return (
    <li>
      <details open={first.Severity === 'high'}>
        <summary>
          <Badge
            tone={tones[first.Severity] ?? 'warn'}
            label={strings.severities[first.Severity] ?? first.Severity}
          />
          <span>
            <span class="muted">
              {group.length === 1 ? first.Where : `${first.Where} ${strings.more(group.length - 1)}`}:{' '}
            </span>
            <b>{first.What}</b>
          </span>
        </summary>
        <p class="about">{strings.why}</p>
        <p>{first.Why}</p>
        <p class="about">{strings.fix}</p>
        <ul class="plain-list">
          {places.map(({ Where, What, Fix }) => (
            <li key={`${Where} ${What}`}>
              {group.length > 1 && <span class="muted">{Where}: </span>}
              {What !== first.What && `${What}. `}
              <code class="long">{Fix}</code> <CopyButton text={Fix} />
            </li>
          ))}
        </ul>
        {more}
      </details>
    </li>
  );
}

function Ending(): JSX.Element | null {
  const { value } = useLive(routes.overview.attention, {});
  if (!value) return null;
  const items = (value.Items ?? []).filter(({ Object: kind }) =>
    ['token', 'certificate', 'authority'].includes(kind),
  );
  const isPartial = (value.Hidden ?? []).length > 0;
  return (
    <Section title={strings.expiring}>
      {items.length > 0 && <ul class="findings">{items.map(ending)}</ul>}
      {isPartial && <p class="muted">{strings.expiringHidden}</p>}
      {!isPartial && items.length === 0 && <p class="muted">{strings.nothingExpiring}</p>}
    </Section>
  );
}

function ending(item: AttentionItem): JSX.Element {
  return (
    <li key={`${item.Kind} ${item.ID}`} class="row">
      <Badge
        tone={tones[item.Severity] ?? 'warn'}
        label={strings.severities[item.Severity] ?? item.Severity}
      />
      <b>{item.What}</b>
      <Time at={parseTimestamp(item.Until)} />
      <span class="muted">{item.Next}</span>
    </li>
  );
}
