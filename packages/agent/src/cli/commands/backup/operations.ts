// SPDX-License-Identifier: MPL-2.0
// Finds volumes for the backup commands, and follows the operations that they start.

import { ApiError, type BackupOperation, type BackupOverview, type BackupSource, routes } from '@serai/api';
import { unqualifiedVolumeName } from '#model';
import type { Api } from '../../connection/api.ts';
import type { FlagSpecs } from '../../flags.ts';
import { elapsedSince, ProgressDisplay, type Terminal } from '../../operations/progress.ts';
import { formatDuration } from '../../output/format.ts';

/** The flag of the commands that start an operation. */
export const detachFlag = {
  detach: { kind: 'bool', help: 'Return at once. "serai backup list" shows the outcome.' },
} as const satisfies FlagSpecs;

const pollMs = 250;
/** Milliseconds for which an operation is followed through errors, such as those of a leader change. */
const outageMs = 60_000;

/** Returns the backups of the selected namespace, or by default of all that the token can read. */
export async function readOverview({ client, namespace, namespaceGiven }: Api): Promise<BackupOverview> {
  return await client.value(routes.backup.list, { options: { namespace: namespaceGiven ? namespace : '*' } });
}

/** Names a volume, or the state, in messages. */
export const sourceName = ({ Namespace, Name }: BackupSource): string =>
  `${Namespace === '' || Namespace === 'default' ? '' : `${Namespace}/`}${unqualifiedVolumeName(Name, Namespace)}`;

/** Finds a volume by name or ID prefix. A name means a deleted volume only if no other has it. */
export function findSource({ Sources }: BackupOverview, input: string): BackupSource {
  const volumes = (Sources ?? []).filter(({ Kind }) => Kind !== 'state');
  const named = volumes.filter(({ Name, Namespace }) => {
    const short = unqualifiedVolumeName(Name, Namespace);
    return input === short || input === `${Namespace}/${short}`;
  });
  const matches = named.length > 0 ? named : volumes.filter(({ ID }) => input !== '' && ID.startsWith(input));
  const existing = matches.filter(({ NodeID }) => NodeID !== '');
  const [found, other] = existing.length > 0 ? existing : matches;
  if (!found)
    throw new Error(`No volume with the ID or name ${JSON.stringify(input)}: see "serai backup list"`);
  if (!other) return found;
  const lines = matches.map((each) => `  ${each.ID}  ${sourceName(each)} on ${each.NodeName || 'no node'}`);
  throw new Error(
    `${matches.length} volumes match ${JSON.stringify(input)}: specify one by ID\n${lines.join('\n')}`,
  );
}

/** Describes an operation, such as `restore of volume db from backup 1a2b3c4d on node m2`. */
export function operationText({ Kind, Subject, Backup, NodeName }: BackupOperation): string {
  if (Kind === 'move') return `move of ${Subject} to node ${NodeName}`;
  if (Kind !== 'restore') return `${Kind === 'verify' ? 'verification' : Kind} of ${Subject}`;
  return `restore of ${Subject} ${Backup === 'empty' ? 'as empty' : `from ${Backup.slice(0, 8)}`} on node ${NodeName}`;
}

/** Announces an operation and, unless `detach`, follows it to its end. Returns whether it did not fail. */
export async function followOperation(
  terminal: Terminal,
  api: Api,
  of: { readonly operation: BackupOperation; readonly detach?: boolean; readonly display?: ProgressDisplay },
): Promise<boolean> {
  const { clock, signal } = terminal;
  const { operation, detach = false, display = new ProgressDisplay(terminal) } = of;
  const [what, beganMs] = [operationText(operation), clock.monotonicMs()];
  await display.print('output', `==> Started the ${what}`);
  if (detach) return true;
  const ended = await untilEnded(terminal, { api, operation, display })
    .catch((error: unknown) => {
      if (!signal.aborted) throw error;
      throw new Error(`Interrupted. The ${what} continues: see "serai backup list"`);
    })
    .finally(() => display.clear(operation.ID));
  if (ended.Status === 'failed') {
    const errors = (ended.Errors ?? []).map((line) => `    ${line}`);
    await display.print('error', [`==> The ${what} failed:`, ...errors].join('\n'));
    return false;
  }
  const pause = ended.Pause > 0 ? `; tasks paused for ${formatDuration(ended.Pause / 1e6)}` : '';
  await display.print('output', `==> The ${what} succeeded in ${elapsedSince(terminal, beganMs)}${pause}`);
  return true;
}

async function untilEnded(
  { clock, signal }: Terminal,
  { api, operation, display }: { api: Api; operation: BackupOperation; display: ProgressDisplay },
): Promise<BackupOperation> {
  const request = { params: { id: operation.ID }, options: { namespace: operation.Namespace || 'default' } };
  const waiting = { Name: operation.Subject, Step: 'waiting', DoneBytes: 0, TotalBytes: 0 };
  for (let heardMs = clock.monotonicMs(); ; await clock.sleep(pollMs, signal)) {
    const now = await api.client.value(routes.backup.operation, request).catch((error: unknown) => {
      if ((error instanceof ApiError && error.status < 500) || clock.monotonicMs() - heardMs > outageMs)
        throw error;
    });
    if (!now) continue;
    heardMs = clock.monotonicMs();
    if (now.Status === 'succeeded' || now.Status === 'failed') return now;
    await display.show(now.Progress?.length ? now.Progress : [waiting], operation.ID);
  }
}
