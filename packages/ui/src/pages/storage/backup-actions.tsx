// SPDX-License-Identifier: MPL-2.0
// The buttons and dialogs of the page of backups.

import { type BackupSource, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, useClusterActions } from '../../app/index.ts';
import { ConfirmDialog, Field, formatDateTime, Notice, Select, usePreference } from '../../design/index.ts';
import { backupStrings as strings } from '../../strings/backups.ts';
import { inNamespace } from '../../strings/design.ts';

/** The properties of a component for one volume, or for the cluster state. */
export interface SourceProps {
  readonly source: BackupSource;
}

/** The buttons of one volume. */
export function Actions({
  source,
  hasTarget,
}: SourceProps & { readonly hasTarget: boolean }): JSX.Element | null {
  if (source.Kind === 'state') return null;
  return (
    <div class="actions cell-actions">
      {hasTarget && source.NodeID !== '' && source.Mode !== 'off' && <Start route="run" source={source} />}
      <Restore source={source} />
      <Dismiss source={source} />
    </div>
  );
}

/** Backs up or verifies one volume, or else the whole cluster. */
export function Start({
  route,
  source,
}: Partial<SourceProps> & { readonly route: 'run' | 'verify' }): JSX.Element {
  const { act } = useClusterActions();
  const request = {
    body: { VolumeIDs: source ? [source.ID] : [] },
    options: { namespace: source?.Namespace ?? 'default' },
  };
  return (
    <GuardedButton
      permission={
        source
          ? `host-volume-create on namespace ${JSON.stringify(source.Namespace)}`
          : 'snapshot-save on operator'
      }
      small
      onClick={() => void act(() => client().value(routes.backup[route], request), strings.started[route])}
    >
      {strings[route]}
    </GuardedButton>
  );
}

function Restore({ source }: SourceProps): JSX.Element | null {
  const [isOpen, setOpen] = useState(false);
  if (!source.Backups?.length && !source.Copies?.some(({ Pending }) => !Pending)) return null;
  return (
    <>
      <GuardedButton
        permission={`host-volume-delete on namespace ${JSON.stringify(source.Namespace)}`}
        small
        onClick={() => setOpen(true)}
      >
        {strings.restore}
      </GuardedButton>
      {isOpen && <RestoreDialog source={source} onClose={() => setOpen(false)} />}
    </>
  );
}

function RestoreDialog({
  source: { ID: VolumeID, Name, Namespace: namespace, Backups, Copies, CutOff, Replicated },
  onClose,
}: SourceProps & { readonly onClose: () => void }): JSX.Element {
  const [node, setNode] = useState('');
  const [As, setAs] = useState('');
  const { change } = useClusterActions();
  const zone = usePreference('zone');
  const timeOf = (text: string): string => formatDateTime(Date.parse(text), zone);
  const options = [
    ...(Backups ?? []).map(({ ID, Time: time }) => ({ value: ID, text: strings.backupOf(timeOf(time)) })),
    ...(Copies ?? []).flatMap(({ ID, Time: time, Pending, Member }) =>
      Pending ? [] : [{ value: ID, text: strings.copyOf(timeOf(time), Member) }],
    ),
  ];
  const full = inNamespace(Name, namespace);
  // The choice is fixed when the dialog opens, so that a backup that arrives meanwhile does not replace it.
  const [Backup, setBackup] = useState(options[0]?.value ?? '');
  return (
    <ConfirmDialog
      danger
      title={strings.restoreTitle(full)}
      action={strings.restore}
      typed={As === '' ? { text: Name, label: strings.typeToRestore(Name) } : undefined}
      run={() => {
        const request = { body: { VolumeID, Backup, Node: node.trim() }, options: { namespace } };
        const clone = { ...request, body: { ...request.body, As: As.trim() } };
        return change(
          () =>
            As === ''
              ? client().value(routes.backup.restore, request)
              : client().value(routes.backup.clone, clone),
          strings.restoring(full),
        );
      }}
      onClose={onClose}
    >
      <p>{As === '' ? strings.restoreHint : strings.cloneHint}</p>
      {Replicated && As === '' && <p>{strings.replicatedHint}</p>}
      {CutOff && As === '' && (
        <Notice tone="warn" title={strings.cutOff}>
          {strings.cutOffHint}
        </Notice>
      )}
      <Select label={strings.restoreFrom} value={Backup} options={options} onChange={setBackup} />
      <Field label={strings.node} hint={strings.nodeHint} value={node} onChange={setNode} />
      <Field label={strings.restoreAs} hint={strings.restoreAsHint} value={As} onChange={setAs} />
    </ConfirmDialog>
  );
}

function Dismiss({ source }: SourceProps): JSX.Element | null {
  const { ID: VolumeID, Name, Namespace: namespace, Kind, NodeID, NodeName, BeforeShrink, Copies } = source;
  const [isOpen, setOpen] = useState(false);
  const { change } = useClusterActions();
  const isLost = Kind !== 'host' && NodeID !== '' && NodeName === '';
  if (!isLost && !BeforeShrink && !Copies?.some(({ Diverged }) => Diverged)) return null;
  const request = { body: { VolumeID, Item: 'all' }, options: { namespace } };
  return (
    <>
      <GuardedButton
        permission={`host-volume-delete on namespace ${JSON.stringify(namespace)}`}
        small
        onClick={() => setOpen(true)}
      >
        {strings.dismiss}
      </GuardedButton>
      {isOpen && (
        <ConfirmDialog
          danger
          title={strings.dismissTitle(inNamespace(Name, namespace))}
          action={strings.dismiss}
          run={() => change(() => client().value(routes.backup.dismiss, request), strings.dismissed)}
          onClose={() => setOpen(false)}
        >
          <p>{strings.dismissHint}</p>
        </ConfirmDialog>
      )}
    </>
  );
}

/** Cancels an operation. Its namespace is '' if it covers the whole cluster. */
export function Cancel({ id, namespace }: { readonly id: string; readonly namespace: string }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const { change } = useClusterActions();
  const request = { params: { id }, options: { namespace: namespace || 'default' } };
  return (
    <>
      <GuardedButton
        permission={
          namespace
            ? `host-volume-create on namespace ${JSON.stringify(namespace)}`
            : 'snapshot-save on operator'
        }
        small
        onClick={() => setOpen(true)}
      >
        {strings.cancel}
      </GuardedButton>
      {isOpen && (
        <ConfirmDialog
          title={strings.cancelTitle}
          action={strings.cancelAction}
          run={() => change(() => client().value(routes.operation.cancel, request), strings.canceled)}
          onClose={() => setOpen(false)}
        >
          <p>{strings.cancelHint}</p>
        </ConfirmDialog>
      )}
    </>
  );
}
