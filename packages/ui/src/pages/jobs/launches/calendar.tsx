// SPDX-License-Identifier: MPL-2.0
// The launch calendar.

import { type JobLaunchTimes, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, type PageProps, ProblemNotice, setQuery, to } from '../../../app/index.ts';
import {
  Button,
  EmptyState,
  formatDateTime,
  nowMs,
  PageHeader,
  Section,
  Time,
  useClipped,
  usePreference,
  type Zone,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { jobStrings, launchStrings as strings } from '../../../strings/jobs.ts';
import { type Day, formatMonth, parseMonth, weeksOf, withLaunches } from './month.ts';

/** Maximum number of launches listed per day. */
const named = 4;

/** The page that shows the upcoming launches of all periodic jobs in a monthly calendar. */
export function Page({ query }: PageProps): JSX.Element {
  const zone = usePreference('zone');
  const now = nowMs();
  const month = parseMonth(query.get('month'), now, zone);
  const weeks = weeksOf(month, zone);
  const from = weeks[0]?.[0]?.startMs ?? 0;
  const until = weeks.at(-1)?.at(-1)?.endMs ?? 0;
  // Past launches are on each job's page.
  const start = Math.max(from, Math.floor(now / 60_000) * 60_000);
  const { value, error, retry } = useLive(
    routes.overview.launchTimes,
    until > start
      ? { query: { from: start / 1000, until: until / 1000 }, options: { namespace: '*' } }
      : undefined,
  );
  const jobs = value ?? [];
  const days = withLaunches(weeks, jobs);
  const often = jobs.filter(({ More }) => More);
  const isQuiet = days.flat().every(({ launches }) => launches.length === 0);
  const step = (by: number) => () => setQuery({ month: formatMonth(month, by) });
  return (
    <>
      <PageHeader
        title={strings.title}
        crumbs={[{ text: jobStrings.title, href: to('jobs') }]}
        marks={<span class="tag">{formatMonth(month)}</span>}
        actions={
          <>
            <Button repeatable icon="left" label={strings.previousMonth} onClick={step(-1)} />
            <Button onClick={() => setQuery({ month: '' })}>{strings.thisMonth}</Button>
            <Button repeatable icon="right" label={strings.nextMonth} onClick={step(1)} />
          </>
        }
      >
        {strings.hint}
      </PageHeader>
      {error !== undefined && <ProblemNotice error={error} retry={retry} />}
      {often.length > 0 && <Often jobs={often} />}
      <MonthTable weeks={days} now={now} zone={zone} />
      {isQuiet && value !== undefined && often.length === 0 && <EmptyState title={strings.noneThisMonth} />}
    </>
  );
}

/** Jobs in different namespaces can have the same name. */
const labelOf = ({ Name, Namespace }: Pick<JobLaunchTimes, 'Name' | 'Namespace'>): string =>
  Namespace === 'default' ? Name : `${Name} (${Namespace})`;

function MonthTable(props: {
  readonly weeks: readonly (readonly Day[])[];
  readonly now: number;
  readonly zone: Zone;
}): JSX.Element {
  return (
    <table class="calendar" aria-label={strings.month}>
      <thead>
        <tr>
          {strings.weekdays.map((day) => (
            <th key={day} scope="col">
              {day}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {props.weeks.map((days) => (
          <tr key={days[0]?.startMs}>
            {days.map((day) => (
              <DayCell key={day.startMs} day={day} now={props.now} zone={props.zone} />
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function DayCell({
  day,
  now,
  zone,
}: {
  readonly day: Day;
  readonly now: number;
  readonly zone: Zone;
}): JSX.Element {
  const { shown, more } = useClipped(day.launches, named);
  const isToday = now >= day.startMs && now < day.endMs;
  const marks = [!day.isInside && 'outside', isToday && 'today', day.launches.length === 0 && 'quiet'];
  return (
    <td class={marks.filter(Boolean).join(' ')}>
      <span class="day">{day.date}</span>
      <ul>
        {shown.map(({ atMs, job }) => (
          <li key={`${atMs} ${job.Namespace} ${job.ID}`}>
            <b>{formatDateTime(atMs, zone).slice(11, 16)}</b>
            <a href={linkTo.job(job)}>{labelOf(job)}</a>
          </li>
        ))}
      </ul>
      {more}
    </td>
  );
}

/** Lists the jobs that launch too often to fit in the calendar. */
function Often({ jobs }: { readonly jobs: readonly JobLaunchTimes[] }): JSX.Element {
  return (
    <Section title={strings.tooFrequent}>
      <ul>
        {jobs.map((job) => (
          <li key={`${job.Namespace} ${job.ID}`}>
            <a href={linkTo.job(job)}>{labelOf(job)}</a> <code>{job.Specs?.join(', ')}</code>{' '}
            <span class="muted">
              <Time at={(job.Times?.[0] ?? 0) * 1000} />
            </span>
          </li>
        ))}
      </ul>
    </Section>
  );
}
