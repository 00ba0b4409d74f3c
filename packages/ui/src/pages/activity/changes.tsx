// SPDX-License-Identifier: MPL-2.0
// The change history page.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { type PageProps, ProblemNotice, setQuery, useTitle } from '../../app/index.ts';
import { Button, EmptyState, Loading, nowMs, Pager, Select } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { ChangeLine, changeKey } from '../../objects/index.ts';
import { changeStrings as strings } from '../../strings/security.ts';
import { ActivityHeader } from './tabs.tsx';

const hoursOf: Readonly<Record<string, number>> = { '1h': 1, '24h': 24, '168h': 168, '2160h': 2160 };
/** The kinds that the filter always offers. */
const usualKinds = ['app', 'job', 'scaling', 'deployment', 'node', 'variable', 'policy', 'token'];

/** The page that lists changes to jobs, scaling, nodes, variables and permissions, newest first. */
export function Page({ query }: PageProps): JSX.Element {
  useTitle(strings.title);
  const span = query.get('since') || '24h';
  const kind = query.get('kind') ?? '';
  const since = useMemo(() => Math.floor(nowMs() - (hoursOf[span] ?? 24) * 3_600_000) * 1e6, [span]);
  const after = query.get('after') ?? '';
  const job = query.get('job') ?? '';
  const { value, error, retry, nextToken } = useLive(routes.overview.changes, {
    query: { since, kind, job },
    options: { namespace: query.get('namespace') || '*', nextToken: after },
  });
  const shown = value ?? [];
  const kinds = [...new Set([...usualKinds, ...shown.map(({ Kind }) => Kind), kind])].filter(Boolean).sort();
  return (
    <>
      <ActivityHeader current="changes" />
      <div class="filters">
        <Select
          bare
          label={strings.kinds}
          value={kind}
          options={[
            { value: '', text: strings.anyKind },
            ...kinds.map((each) => ({ value: each, text: each })),
          ]}
          onChange={(next) => setQuery({ kind: next, after: '' })}
        />
        <Select
          bare
          label={strings.since}
          value={span}
          options={Object.entries(strings.durations).map(([key, text]) => ({ value: key, text }))}
          onChange={(next) => setQuery({ since: next, after: '' })}
        />
        {job && (
          <Button small icon="close" onClick={() => setQuery({ job: '', namespace: '', after: '' })}>
            {job}
          </Button>
        )}
      </div>
      {value === undefined &&
        (error === undefined ? <Loading lines={8} /> : <ProblemNotice error={error} retry={retry} whole />)}
      {value !== undefined && shown.length === 0 && <EmptyState title={strings.none} />}
      <ul class="timeline">
        {shown.map((change) => (
          <ChangeLine key={changeKey(change)} change={change} />
        ))}
      </ul>
      <Pager
        first={after === '' ? undefined : () => setQuery({ after: '' }, { replace: false })}
        next={nextToken ? () => setQuery({ after: nextToken }, { replace: false }) : undefined}
      />
    </>
  );
}
