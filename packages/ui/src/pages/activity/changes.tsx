// SPDX-License-Identifier: MPL-2.0
// The change history page.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { type PageProps, ProblemNotice, setQuery, useTitle } from '../../app/index.ts';
import { EmptyState, Loading, nowMs, Select } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { ChangeLine, changeKey } from '../../objects/index.ts';
import { changeStrings as strings } from '../../strings/security.ts';
import { ActivityHeader } from './tabs.tsx';

const hoursOf: Readonly<Record<string, number>> = { '1h': 1, '24h': 24, '168h': 168 };

/** The page that lists changes to jobs, scaling, nodes, variables and permissions, newest first. */
export function Page({ query }: PageProps): JSX.Element {
  useTitle(strings.title);
  const span = query.get('since') || '24h';
  const kind = query.get('kind') ?? '';
  const since = useMemo(() => Math.floor(nowMs() - (hoursOf[span] ?? 24) * 3_600_000) * 1e6, [span]);
  const { value, error, retry } = useLive(routes.overview.changes, { query: { since } });
  const changes = value ?? [];
  const kinds = [...new Set(changes.map(({ Kind }) => Kind))].sort();
  const shown = changes.filter(({ Kind }) => kind === '' || Kind === kind);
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
          onChange={(next) => setQuery({ kind: next })}
        />
        <Select
          bare
          label={strings.since}
          value={span}
          options={Object.entries(strings.durations).map(([key, text]) => ({ value: key, text }))}
          onChange={(next) => setQuery({ since: next })}
        />
      </div>
      {value === undefined &&
        (error === undefined ? <Loading lines={8} /> : <ProblemNotice error={error} retry={retry} whole />)}
      {value !== undefined && shown.length === 0 && <EmptyState title={strings.none} />}
      <ul class="timeline">
        {shown.map((change) => (
          <ChangeLine key={changeKey(change)} change={change} />
        ))}
      </ul>
    </>
  );
}
