// SPDX-License-Identifier: MPL-2.0
// What the pages of operations and apps share.

import { isOperationOpen, type Operation, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, useClusterActions } from '../app/index.ts';
import { Button, ConfirmDialog, capitalize, type Tone } from '../design/index.ts';
import { inNamespace } from '../strings/design.ts';
import { operationStrings as strings } from '../strings/operations.ts';

const tones: Readonly<Record<string, Tone>> = {
  healthy: 'good',
  succeeded: 'good',
  successful: 'good',
  completed: 'good',
  live: 'good',
  queued: 'busy',
  running: 'busy',
  releasing: 'busy',
  pending: 'busy',
  starting: 'busy',
  undoing: 'warn',
  degraded: 'warn',
  incomplete: 'warn',
  unhealthy: 'bad',
  crashing: 'bad',
  failing: 'bad',
  down: 'bad',
  failed: 'bad',
};

/** Returns the badge for the status of an operation, an app, a service, a release or an item of an environment. */
export const statusBadge = (status: string): { readonly tone: Tone; readonly label: string } => ({
  tone: tones[status] ?? 'off',
  label: capitalize(status),
});

/** Returns the badge of an operation. One that has left something not in effect does not count as a success. */
export const operationBadge = ({ Status, IsPartial }: Pick<Operation, 'Status' | 'IsPartial'>) =>
  statusBadge(Status === 'succeeded' && IsPartial ? 'incomplete' : Status);

/** Describes what an open operation is doing. */
export function operationActivity({ Status, WaitingFor, Steps, Position }: Operation): string {
  if (Status === 'undoing')
    return [strings.undoing, WaitingFor && strings.waitingFor(WaitingFor)].filter(Boolean).join('. ');
  if (WaitingFor !== '') return strings.waitingFor(WaitingFor);
  return Status === 'running' ? (Steps?.[Position]?.Description ?? '') : '';
}

/** The button that cancels an open operation, with its confirmation. */
export function CancelOperation({ operation }: { readonly operation: Operation }): JSX.Element | null {
  const [isAsking, setAsking] = useState(false);
  const { change } = useClusterActions();
  const { ID, Namespace, Description, Status, Cancelable } = operation;
  if (!isOperationOpen(operation)) return null;
  const request = { params: { id: ID }, options: { namespace: Namespace || 'default' } };
  return (
    <>
      <Button
        kind="danger"
        disabledReason={Cancelable ? undefined : strings.tooLate}
        onClick={() => setAsking(true)}
      >
        {strings.cancel}
      </Button>
      {isAsking && (
        <ConfirmDialog
          danger
          title={strings.cancelTitle(Namespace ? inNamespace(Description, Namespace) : Description)}
          action={strings.cancel}
          revision={Status}
          run={() => change(() => client().value(routes.operation.cancel, request), strings.canceling)}
          onClose={() => setAsking(false)}
        >
          <p>{Status === 'queued' ? strings.cancelQueued : strings.cancelRunning}</p>
        </ConfirmDialog>
      )}
    </>
  );
}
