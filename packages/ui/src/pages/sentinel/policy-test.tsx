// SPDX-License-Identifier: MPL-2.0
// Testing an unsaved Sentinel policy.

import { routes, type SentinelPolicy } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, ProblemNotice } from '../../app/index.ts';
import { Field, Notice, Select } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { inNamespace } from '../../strings/design.ts';
import { sentinelStrings as strings } from '../../strings/sentinel.ts';

/** Maximum number of jobs that the web UI offers for testing a Sentinel policy. */
const maxOfferedJobs = 200;

interface Outcome {
  readonly text: string | undefined;
  readonly job: string;
  readonly report?: string;
  readonly error?: unknown;
}

/**
 * Web UI panel that runs the Sentinel policy being edited against one of the cluster's jobs, and shows the result with
 * its trace.
 */
export function PolicyTest({ policy }: { readonly policy: SentinelPolicy }): JSX.Element {
  const [search, setSearch] = useState<string>();
  const list = useLive(routes.overview.jobs, {
    query: { sort: 'name', search: search ?? '' },
    options: { namespace: policy.Namespace || '*', perPage: maxOfferedJobs },
  });
  const jobs = new Map((list.value?.Jobs ?? []).map((job) => [inNamespace(job.ID, job.Namespace), job]));
  const [picked, setPicked] = useState('');
  const [outcome, setOutcome] = useState<Outcome>();
  const [first = ''] = jobs.keys();
  const chosen = jobs.has(picked) ? picked : first;
  const job = jobs.get(chosen);
  const run = (): void => {
    if (!job) return;
    const tested = { text: policy.Policy, job: chosen };
    const body = { Name: policy.Name.trim() || 'policy', Policy: policy.Policy ?? '', JobID: job.ID };
    client()
      .value(routes.sentinel.test, { body, options: { namespace: job.Namespace } })
      .then(
        ({ Report }) => setOutcome({ ...tested, report: Report }),
        (error: unknown) => setOutcome({ ...tested, error }),
      );
  };
  // A result for an earlier text or another job would mislead.
  const current = outcome?.text === policy.Policy && outcome?.job === chosen ? outcome : undefined;
  return (
    <section class="explained">
      <h2>{strings.test}</h2>
      <p class="muted">{strings.testHint}</p>
      {list.error !== undefined && <ProblemNotice error={list.error} retry={list.retry} />}
      {(Boolean(list.nextToken) || search !== undefined) && (
        <Field
          label={strings.findJob}
          hint={list.nextToken ? strings.moreJobs(maxOfferedJobs) : undefined}
          value={search ?? ''}
          onChange={setSearch}
        />
      )}
      <Select
        label={strings.job}
        value={chosen}
        options={[...jobs.keys()].map((name) => ({ value: name, text: name }))}
        onChange={setPicked}
      />
      <div class="actions">
        <GuardedButton
          permission="write on sentinel"
          disabledReason={job ? undefined : strings.noJobs}
          onClick={run}
        >
          {strings.run}
        </GuardedButton>
      </div>
      {current?.error !== undefined && <ProblemNotice error={current.error} />}
      {current?.report === '' && <Notice tone="good" title={strings.passes(chosen)} />}
      {current?.report && (
        <Notice tone="bad" title={strings.fails(chosen)}>
          <pre class="lines long">{current.report}</pre>
        </Notice>
      )}
    </section>
  );
}
