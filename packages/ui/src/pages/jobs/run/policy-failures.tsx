// SPDX-License-Identifier: MPL-2.0
// Sentinel policy failures in the job editor.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { usePermissions } from '../../../app/index.ts';
import { Checkbox, Notice } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { jobEditorStrings as strings } from '../../../strings/jobs.ts';
import { type PolicyFailure, parsePolicyFailures } from './messages.ts';
import type { JobDraft } from './submit.ts';

type Severity = 'bad' | 'warn';

/** Shows a job's errors or warnings, with one notice for each failed Sentinel policy. */
export function PolicyFailures({
  tone,
  text,
  title,
}: {
  readonly tone: Severity;
  readonly text: string;
  readonly title?: string;
}): JSX.Element {
  const { rest, failures } = parsePolicyFailures(text);
  const lines = <span class="lines">{rest}</span>;
  return (
    <>
      {rest !== '' && (
        <Notice tone={tone} title={title ?? lines}>
          {title === undefined ? undefined : lines}
        </Notice>
      )}
      {failures.map((failure) => (
        <Failure key={failure.policy} tone={tone} failure={failure} />
      ))}
    </>
  );
}

function Failure({
  tone,
  failure,
}: {
  readonly tone: Severity;
  readonly failure: PolicyFailure;
}): JSX.Element {
  const { policy, line, description, message, output, trace } = failure;
  // Without permission to read the policy, its failing line is not shown.
  const { value } = useLive(routes.sentinel.get, { params: { name: policy } });
  const source = line === undefined ? undefined : value?.Policy?.split('\n')[line - 1]?.trim();
  return (
    <Notice tone={tone} title={strings.policyFailed(policy)}>
      {description !== '' && <p>{description}</p>}
      {output !== '' && <pre class="lines long">{output}</pre>}
      <p>{message}</p>
      {source && (
        <p>
          {strings.policyLine(line ?? 0)} <code class="long">{source}</code>
        </p>
      )}
      {trace !== '' && (
        <details>
          <summary>{strings.trace}</summary>
          <pre class="lines long">{trace}</pre>
        </details>
      )}
    </Notice>
  );
}

/** The checkbox that overrides soft-mandatory Sentinel policies. It appears once one has failed. */
export function PolicyOverride(props: {
  readonly draft: JobDraft;
  readonly failure: string;
  readonly onChange: (draft: JobDraft) => void;
}): JSX.Element | null {
  const { draft, failure, onChange } = props;
  const permission = `sentinel-override on namespace ${draft.namespace}`;
  const denied = usePermissions([permission]).deniedReason(permission);
  if (draft.override === undefined && !failure.includes('(soft-mandatory')) return null;
  return (
    <div class="row">
      <Checkbox
        label={strings.override}
        checked={draft.override === true}
        onChange={(override) => onChange({ ...draft, override })}
      />
      {denied !== undefined && <span class="muted">{denied}</span>}
    </div>
  );
}
