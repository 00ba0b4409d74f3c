// SPDX-License-Identifier: MPL-2.0
// One issue on the overview page.

import { type AttentionItem, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, IfPermitted, linkTo, to, useClusterActions } from '../../app/index.ts';
import { Button, CopyButton, LinkButton, parseTimestamp, StatusIcon, Time } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { isEventIssue, issueTone, PromoteDeployment, RevertJob, rescheduleJob } from '../../objects/index.ts';
import { homeStrings as strings } from '../../strings/home.ts';
import { actionStrings } from '../../strings/objects.ts';

/**
 * One row of the web UI's list of cluster problems: what is wrong, why, for how long, and a button for the next step.
 */
export function AttentionRow({ item }: { readonly item: AttentionItem }): JSX.Element {
  const href = detailsLink(item);
  const since = parseTimestamp(item.Since);
  const until = parseTimestamp(item.Until);
  const lasts = until === undefined && !isEventIssue(item);
  return (
    <li>
      <StatusIcon tone={issueTone(item)} />
      <div>
        <p class="attention-title">
          <span class="unseen">{strings.severities[item.Severity]}:</span>
          {href === undefined ? <strong>{item.What}</strong> : <a href={href}>{item.What}</a>}
          <span class="muted">
            {item.Namespace !== '' && `${item.Namespace} · `}
            {until !== undefined ? strings.expires : lasts && strings.duration}{' '}
            <Time at={until ?? since} bare={lasts} />
          </span>
        </p>
        <p>{item.Why}</p>
        {item.Next !== '' && (
          <p class="muted">
            {strings.next} {item.Next}
          </p>
        )}
      </div>
      <div class="actions">
        <NextStep item={item} />
        {href !== undefined && (
          <LinkButton small href={href}>
            {strings.details}
          </LinkButton>
        )}
        {item.Command !== '' && (
          <CopyButton text={item.LastLines?.Command ?? item.Command} label={strings.command} />
        )}
      </div>
    </li>
  );
}

function detailsLink({ Object: kind, ID, Namespace, IsProject }: AttentionItem): string | undefined {
  switch (kind) {
    case 'job':
      return IsProject ? linkTo.app({ ID, Namespace }) : linkTo.job({ ID, Namespace });
    case 'node':
      return linkTo.node(ID);
    case 'operation':
      return linkTo.operation({ ID, Namespace });
    case 'backup':
      return to('backups');
    case 'git-source':
      return to('git-sources');
    case 'server':
      return to('servers');
    case 'token':
      return to('access-control/tokens');
    case 'certificate':
    case 'authority':
      return to('certificates');
    default:
      return undefined;
  }
}

/** The permissions with which operations are started. A token without any of them can't dismiss one. */
const operationWrites = (namespace: string): string[] =>
  namespace === ''
    ? ['write on operator', 'write on node']
    : ['submit-job', 'scale-job', 'host-volume-create', 'host-volume-write'].map(
        (each) => `${each} on namespace ${namespace}`,
      );

/** The button that fixes or investigates the issue directly. */
function NextStep({ item }: { readonly item: AttentionItem }): JSX.Element | null {
  const [open, setOpen] = useState(false);
  const { act } = useClusterActions();
  const job = { ID: item.ID, Namespace: item.Namespace || 'default' };
  const permission = `submit-job on namespace ${job.Namespace}`;
  const close = (): void => setOpen(false);
  const dismiss = (): Promise<unknown> =>
    client().value(routes.operation.resolve, {
      params: { id: item.ID },
      options: { namespace: job.Namespace },
    });
  switch (item.Kind) {
    case 'job-incomplete':
    case 'evaluation-failed':
      return (
        <GuardedButton
          permission={permission}
          small
          icon="restart"
          onClick={() => void act(() => rescheduleJob(job), actionStrings.rescheduling)}
        >
          {actionStrings.reschedule}
        </GuardedButton>
      );
    case 'operation-failed':
      return (
        <IfPermitted anyOf={operationWrites(item.Namespace)}>
          <Button small icon="close" onClick={() => void act(dismiss, strings.dismissed)}>
            {strings.dismiss}
          </Button>
        </IfPermitted>
      );
    case 'task-crashing':
    case 'check-failing':
    case 'check-flapping':
    case 'route-degraded':
    case 'requests-failing':
    case 'deployment-unhealthy':
    case 'deployment-rolled-back':
      return <Logs item={item} />;
    case 'ingress-route-unreachable':
      return item.Service === '' ? null : <Logs item={item} />;
    case 'deployment-failed':
      // The server suggests `job revert` only if there is a stable version to roll back to.
      return !/ job revert /.test(item.Command) ? (
        <Logs item={item} />
      ) : (
        <>
          <GuardedButton permission={permission} small icon="revert" onClick={() => setOpen(true)}>
            {actionStrings.revert}
          </GuardedButton>
          {open && <RevertJob job={job} onClose={close} />}
        </>
      );
    case 'deployment-promote':
      return (
        <>
          <GuardedButton
            permission={permission}
            small
            kind="main"
            icon="deploy"
            onClick={() => setOpen(true)}
          >
            {actionStrings.promote}
          </GuardedButton>
          {open && <Promote job={job} onClose={close} />}
        </>
      );
    default:
      return null;
  }
}

interface JobName {
  readonly ID: string;
  readonly Namespace: string;
}

function Logs({ item }: { readonly item: AttentionItem }): JSX.Element {
  const { ID: job, Namespace: namespace, Service: service, IsProject } = item;
  const release = item.Kind === 'deployment-rolled-back' ? 'failed' : '';
  const live = IsProject ? linkTo.app(item, 'logs', { service, release }) : to('logs', { job, namespace });
  const href = item.LastLines ? linkTo.lastLines(item, item.LastLines) : live;
  return (
    <IfPermitted anyOf={[`read-logs on namespace ${namespace}`, `read-fs on namespace ${namespace}`]}>
      <LinkButton small icon="logs" href={href}>
        {strings.logs}
      </LinkButton>
    </IfPermitted>
  );
}

function Promote(props: { readonly job: JobName; readonly onClose: () => void }): JSX.Element | null {
  const { ID, Namespace } = props.job;
  const { value } = useLive(routes.jobs.deployment, {
    params: { id: ID },
    options: { namespace: Namespace },
  });
  return value ? <PromoteDeployment deployment={value} onClose={props.onClose} /> : null;
}
