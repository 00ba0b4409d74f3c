// SPDX-License-Identifier: MPL-2.0
// Notify.*: creating, listing, testing and deleting notification targets.

import {
  AttentionItem,
  make,
  Notify_CountDenied,
  Notify_Delete,
  Notify_Get,
  Notify_List,
  Notify_Put,
  Notify_Test,
  type NotifyTarget,
  type NotifyTargetSpec,
  zeroTime,
} from '@serai/api';
import { AppError } from '#base';
import { checkTargetSpec, destinationOf, isPingTarget, newSigningSecret, sendNotification } from '#notify';
import {
  deleteNotifyTarget,
  isAnnouncedIn,
  limitQueuedNotifications,
  type NotifyTargetRow,
  queuedNotifications,
  recordPing,
  type StateReader,
  type Tx,
} from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import { withOrigin } from '../overview/attention/origin.ts';
import type { NotifyContext } from './context.ts';
import { receiverOf, sealTargetSecrets } from './receivers.ts';

/** Maximum number of notification targets in a region. */
const maxNotifyTargets = 64;

/** Returns the RPC endpoints of notifications. */
export function notifyEndpoints(context: NotifyContext): readonly Endpoint[] {
  const { store, writes, clock } = context;
  return [
    endpoint(Notify_List, () => {
      const state = store.snapshot();
      const Targets = [...state.list('notifyTargets')].map((row) => toApi(state, row));
      return { Targets, ...queryMetaAt(state.index) };
    }),
    endpoint(Notify_Get, ({ Name }) => {
      const state = store.snapshot();
      const row = state.get('notifyTargets', Name);
      return { Target: row ? toApi(state, row) : null, ...queryMetaAt(state.index) };
    }),
    endpoint(Notify_Put, async ({ Name, Target }, { guard }) => {
      requireReadOf(guard, Target);
      const { index, result } = await writes.write('put notification target', (tx) =>
        putTarget(context, tx, { name: Name, given: Target, guard }),
      );
      return { SigningSecret: result, Index: index };
    }),
    endpoint(Notify_Delete, async ({ Name }, { guard }) => {
      const { index } = await writes.write('delete notification target', (tx) =>
        deleteNotifyTarget(tx, ownTarget(tx, Name, guard).Name),
      );
      return { Index: index };
    }),
    endpoint(Notify_Test, async ({ Name }, { guard, signal }) => {
      const receiver = receiverOf(context.keyring, ownTarget(store.snapshot(), Name, guard));
      const item = make(AttentionItem, {
        Kind: 'test',
        Severity: 'low',
        What: `Test of notification target ${Name}`,
      });
      const notification = {
        ID: context.random.uuid(),
        Region: context.options.region,
        CreateMs: clock.nowMs(),
        Alerts: [
          {
            ...withOrigin(store.snapshot(), item),
            Since: clock.nowIso(),
            Count: 1,
            Status: 'firing' as const,
          },
        ],
      };
      await sendNotification(receiver, notification, { clock, signal });
      if (store.snapshot().get('notifyTargets', Name)?.LastError)
        await writes.write('record notification', (tx) => recordPing(tx, Name, { sentAt: clock.nowIso() }));
      return { Index: store.index };
    }),
    endpoint(Notify_CountDenied, () => ({ Count: context.denials.recentCount() })),
  ];
}

/** Whoever controls a target reads its messages. Those about the whole region include tokens and security findings. */
function requireReadOf(guard: AccessGuard, { Namespaces }: Pick<NotifyTarget, 'Namespaces'>): void {
  if (!Namespaces?.length) guard.demand({ on: 'management' });
  for (const namespace of Namespaces ?? []) guard.require('read-job', namespace);
}

function ownTarget(state: StateReader, name: string, guard: AccessGuard): NotifyTargetRow {
  const row = state.get('notifyTargets', name);
  if (!row) throw new AppError('not-found', `notification target ${JSON.stringify(name)} not found`);
  requireReadOf(guard, row);
  return row;
}

function toApi(state: StateReader, { Sealed: _, Announced, ...target }: NotifyTargetRow): NotifyTarget {
  return { ...target, Firing: Announced.length, Queued: queuedNotifications(state, target.Name).length };
}

/** Stores a target. A replaced one keeps its queue and signing secret. Returns the signing secret if it is new. */
function putTarget(
  { keyring, random }: NotifyContext,
  tx: Tx,
  {
    name,
    given,
    guard,
  }: { readonly name: string; readonly given: NotifyTargetSpec; readonly guard: AccessGuard },
): string {
  const before = tx.get('notifyTargets', name) && ownTarget(tx, name, guard);
  if (before && !given.Replace)
    throw new AppError(
      'conflict',
      `notification target "${name}" already exists; pass -replace to change it`,
    );
  if (!before && tx.count('notifyTargets') >= maxNotifyTargets)
    throw new AppError('invalid', `a region has at most ${maxNotifyTargets} notification targets`);
  const old = before && receiverOf(keyring, before);
  const {
    URL,
    Replace: _,
    ...settings
  } = checkTargetSpec(name, { ...given, URL: given.URL || (old?.url.reveal() ?? '') });
  const missing = settings.Namespaces?.find((namespace) => !tx.get('namespaces', namespace));
  if (missing !== undefined)
    throw new AppError('invalid', `namespace ${JSON.stringify(missing)} does not exist`);
  const kept = old?.signingSecret.reveal() ?? '';
  const created = settings.Format === 'webhook' && kept === '' ? newSigningSecret(random) : '';
  // A new receiver knows none of the open problems, except those that are still queued.
  const queued = queuedNotifications(tx, name);
  const announced = (before?.Announced ?? []).map(({ Resends: _resends, ...told }) =>
    URL === old?.url.reveal() || isAnnouncedIn(queued, told) ? told : { ...told, IsUndelivered: true },
  );
  tx.put('notifyTargets', {
    ...(before ?? { Name: name, Dropped: 0, LastSent: zeroTime, CreateIndex: tx.index }),
    ...settings,
    Announced: isPingTarget(settings) ? [] : announced,
    Destination: destinationOf(URL),
    Sealed: sealTargetSecrets(keyring, name, { URL, SigningSecret: kept || created }),
    LastError: '',
    ModifyIndex: tx.index,
  });
  // Whoever can read the remaining namespaces now controls the target, and with it the queue.
  if (settings.Namespaces?.length) limitQueuedNotifications(tx, name, settings.Namespaces);
  if (isPingTarget(settings)) limitQueuedNotifications(tx, name, []);
  return created;
}
