// SPDX-License-Identifier: MPL-2.0
// The launch calendar.

import { type JobLaunchTimes, routes } from '@serai/api';
import type { JSX } from 'preact';
import { type PageProps, ProblemNotice, pageOf, setQuery, to } from '../../../app/index.ts';
import {
  Button,
  Empty,
  exactText,
  nowMs,
  PageHead,
  Section,
  Time,
  usePreference,
  type Zone,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { jobTexts, launchTexts as texts } from '../../../strings/jobs.ts';
import { type Day, monthText, readMonth, weeksOf, withLaunches } from './month.ts';

/** Maximum number of launches listed per day. */
const named = 4;

/** The page that shows the upcoming launches of all periodic jobs in a monthly calendar. */
export function Page({ query }: PageProps): JSX.Element {
  const zone = usePreference('zone');
  const now = nowMs();
  const month = readMonth(query.get('month'), now, zone);
  const weeks = weeksOf(month, zone);
  const [from = 0, until = 0] = [weeks[0]?.[0]?.startMs, weeks.at(-1)?.at(-1)?.endMs];
  // Past launches are on each job's page.
  const start = Math.max(from, Math.floor(now / 60_000) * 60_000);
  const { value, error, again } = useLive(
    routes.overview.launchTimes,
    until > start
      ? { query: { from: start / 1000, until: until / 1000 }, options: { namespace: '*' } }
      : undefined,
  );
  const jobs = value ?? [];
  const days = withLaunches(weeks, jobs);
  const often = jobs.filter(({ More }) => More);
  const isQuiet = days.flat().every(({ launches }) => launches.length === 0);
  const step = (by: number) => () => setQuery({ month: monthText(month, by) });
  return (
    <>
      <PageHead
        title={texts.title}
        crumbs={[{ text: jobTexts.title, href: to('jobs') }]}
        marks={<span class="tag">{monthText(month)}</span>}
        actions={
          <>
            <Button icon="left" label={texts.previous} onClick={step(-1)} />
            <Button onClick={() => setQuery({ month: '' })}>{texts.today}</Button>
            <Button icon="right" label={texts.following} onClick={step(1)} />
          </>
        }
      >
        {texts.hint}
      </PageHead>
      {error !== undefined && <ProblemNotice error={error} again={again} />}
      {often.length > 0 && <Often jobs={often} />}
      <MonthTable weeks={days} now={now} zone={zone} />
      {isQuiet && value !== undefined && often.length === 0 && <Empty title={texts.noTimes} />}
    </>
  );
}

function MonthTable(props: {
  readonly weeks: readonly (readonly Day[])[];
  readonly now: number;
  readonly zone: Zone;
}): JSX.Element {
  return (
    <table class="calendar" aria-label={texts.month}>
      <thead>
        <tr>
          {texts.weekdays.map((day) => (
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
  const isToday = now >= day.startMs && now < day.endMs;
  const marks = [!day.isInside && 'outside', isToday && 'today', day.launches.length === 0 && 'quiet'];
  return (
    <td class={marks.filter(Boolean).join(' ')}>
      <span class="day">{day.date}</span>
      <ul>
        {day.launches.slice(0, named).map(({ atMs, job }) => (
          <li key={`${atMs} ${job.Namespace} ${job.ID}`}>
            <b>{exactText(atMs, zone).slice(11, 16)}</b>
            <a href={pageOf.job(job)}>{job.Name}</a>
          </li>
        ))}
      </ul>
      {day.launches.length > named && <small class="muted">{texts.more(day.launches.length - named)}</small>}
    </td>
  );
}

/** Lists the jobs that launch too often to fit in the calendar. */
function Often({ jobs }: { readonly jobs: readonly JobLaunchTimes[] }): JSX.Element {
  return (
    <Section title={texts.often}>
      <ul>
        {jobs.map((job) => (
          <li key={`${job.Namespace} ${job.ID}`}>
            <a href={pageOf.job(job)}>{job.Name}</a> <code>{job.Specs?.join(', ')}</code>{' '}
            <span class="muted">
              <Time at={(job.Times?.[0] ?? 0) * 1000} />
            </span>
          </li>
        ))}
      </ul>
    </Section>
  );
}
