// SPDX-License-Identifier: MPL-2.0
// The page of one operation.

import { isOperationOpen, type Operation, type OperationProgress, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type PageProps, to, useTitle } from '../../app/index.ts';
import {
  Badge,
  capitalize,
  DescriptionList,
  formatBytes,
  Meter,
  Notice,
  PageHeader,
  parseTimestamp,
  Section,
  Time,
  type Tone,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { CancelOperation, Loaded, operationActivity, operationBadge } from '../../objects/index.ts';
import { readableErrors } from '../../strings/error-list.ts';
import { operationStrings as strings } from '../../strings/operations.ts';
import { pageTitles } from '../../strings/pages.ts';

/** The page that follows an operation: its steps, progress and log, and what it waits for. */
export function Page({ params, query }: PageProps): JSX.Element {
  const request = {
    params: { id: params['id'] ?? '' },
    options: { namespace: query.get('namespace') ?? 'default' },
  };
  const [last, setLast] = useState<Operation>();
  const ended = last?.ID.startsWith(request.params.id) ? last : undefined;
  const result = useLive(routes.operation.get, ended ? undefined : request, { everyMs: 2_000 });
  useEffect(() => {
    if (result.value && !isOperationOpen(result.value)) setLast(result.value);
  }, [result.value]);
  useTitle(capitalize((ended ?? result.value)?.Description ?? ''), pageTitles.operations);
  if (ended) return <Details operation={ended} />;
  return <Loaded result={result}>{(operation) => <Details operation={operation} />}</Loaded>;
}

function Details({ operation }: { readonly operation: Operation }): JSX.Element {
  const {
    ID,
    Namespace,
    Description,
    Status,
    StartedBy,
    Created,
    Ended,
    Error: error,
    UndoError,
    Steps,
    Progress,
    Log,
  } = operation;
  const activity = operationActivity(operation);
  return (
    <>
      <PageHeader
        title={capitalize(Description)}
        crumbs={[{ text: pageTitles.operations, href: to('operations') }]}
        marks={
          <>
            <Badge {...operationBadge(operation)} />
            {Namespace && <span class="tag">{Namespace}</span>}
          </>
        }
        actions={<CancelOperation key={ID} operation={operation} />}
      />
      {error && <Notice tone={Status === 'canceled' ? 'off' : 'bad'} title={readableErrors(error)} />}
      {UndoError && (
        <Notice tone="bad" title={strings.notUndone}>
          {UndoError}
        </Notice>
      )}
      {activity && <Notice tone="busy" title={activity} />}
      {Progress?.map((each) => (
        <ProgressLine key={each.Name} progress={each} />
      ))}
      <DescriptionList
        items={[
          [strings.startedBy, StartedBy || strings.servers],
          [strings.started, <Time at={parseTimestamp(Created)} />],
          isOperationOpen(operation) ? undefined : [strings.ended, <Time at={parseTimestamp(Ended)} />],
          [strings.id, <code title={ID}>{ID.slice(0, 8)}</code>],
        ]}
      />
      <Section title={strings.steps}>
        <ul class="versions">
          {Steps?.map((step, at) => (
            <li key={step.Name} class="version-line">
              <Badge plain {...stepBadge(operation, at)} />
              {step.Description}
            </li>
          ))}
        </ul>
      </Section>
      {Log?.length ? (
        <Section title={strings.log}>
          <pre class="block lines long">{Log.map(({ Text }) => Text).join('\n')}</pre>
        </Section>
      ) : null}
    </>
  );
}

function stepBadge(
  { Position, Status }: Operation,
  at: number,
): { readonly tone: Tone; readonly label: string } {
  const { done, open, current, stopped } = strings.stepStates;
  if (at < Position) return { tone: 'good', label: done };
  if (at > Position || Status === 'queued') return { tone: 'off', label: open };
  return Status === 'running' ? { tone: 'busy', label: current } : { tone: 'warn', label: stopped };
}

function ProgressLine({
  progress: { Name, Step, DoneBytes, TotalBytes },
}: {
  readonly progress: OperationProgress;
}): JSX.Element {
  const label = `${Name}: ${Step}`;
  const done = formatBytes(DoneBytes);
  if (TotalBytes === 0) return <p>{DoneBytes > 0 ? `${label} (${done})` : label}</p>;
  return (
    <Meter
      progress
      label={label}
      share={DoneBytes / TotalBytes}
      text={strings.bytes(done, formatBytes(TotalBytes))}
    />
  );
}
