// SPDX-License-Identifier: MPL-2.0
// Finds volumes for the backup commands, and follows the operations that they start.

import {
  ApiError,
  type BackupOperation,
  type BackupOverview,
  type BackupSource,
  backupEffectText,
  backupOperationText,
  routes,
} from '@serai/api';
import { counted } from '#base';
import { unqualifiedVolumeName } from '#model';
import type { Api } from '../../connection/api.ts';
import type { FlagSpecs } from '../../flags.ts';
import { lostTrack, outageMs } from '../../operations/follow.ts';
import { elapsedSince, ProgressDisplay, type Terminal } from '../../operations/progress.ts';
import { formatBytes, formatDuration, formatTime, shortId } from '../../output/format.ts';
import type { Ui } from '../../terminal.ts';
import { namesVolume } from '../volume/find.ts';

/** The flag of the commands that start an operation. */
export const detachFlag = {
  detach: { kind: 'bool', help: 'Return at once. "serai backup list" shows the outcome.' },
} as const satisfies FlagSpecs;

const pollMs = 250;

/** Returns the backups of the selected namespace, or by default of all that the token can read. */
export async function readOverview({ client, namespace, namespaceGiven }: Api): Promise<BackupOverview> {
  return await client.value(routes.backup.list, { options: { namespace: namespaceGiven ? namespace : '*' } });
}

/** Names a volume, or the state, in messages. */
export const sourceName = ({ Namespace, Name }: BackupSource): string =>
  `${Namespace === '' || Namespace === 'default' ? '' : `${Namespace}/`}${unqualifiedVolumeName(Name, Namespace)}`;

/** Finds a volume by name or ID prefix. A name means a deleted volume, or unless `mayBeLost` a lost one, only if no other has it. */
export function findSource(
  { Sources }: BackupOverview,
  input: string,
  { mayBeLost = false } = {},
): BackupSource {
  const volumes = (Sources ?? []).filter(({ Kind }) => Kind !== 'state');
  const matches =
    [
      volumes.filter((each) => namesVolume(input, each)),
      volumes.filter((each) => each.Replicated && namesVolume(`${input}[0]`, each)),
    ].find(({ length }) => length > 0) ?? volumes.filter(({ ID }) => input !== '' && ID.startsWith(input));

  const existing = matches.filter(({ NodeID }) => NodeID !== '');
  const present = existing.filter(({ NodeName }) => mayBeLost || NodeName !== '');
  const [found, other] = [present, existing].find(({ length }) => length > 0) ?? matches;
  if (!found)
    throw new Error(`No volume with the ID or name ${JSON.stringify(input)}: see "serai backup list"`);
  if (!other) return found;
  const lines = matches.map(
    (each) => `  ${each.ID}  ${sourceName(each)} on ${each.NodeName || 'no node'} has ${backupsText(each)}`,
  );
  throw new Error(
    `${matches.length} volumes match ${JSON.stringify(input)}: specify one by ID\n${lines.join('\n')}`,
  );
}

function backupsText({ Backups }: BackupSource): string {
  const [last, ...earlier] = Backups ?? [];
  if (!last) return 'no backup';
  return `${counted(earlier.length + 1, 'backup')}, the last of ${formatTime(Date.parse(last.Time))} with ${formatBytes(last.Bytes)}`;
}

/** Points to the backups of the deleted volumes that had a volume's name, as before a project was purged. */
export function warnOfDeletedNamesakes(
  ui: Pick<Ui, 'warn'>,
  { Sources }: BackupOverview,
  { ID, Namespace, Name }: BackupSource,
): void {
  for (const other of Sources ?? []) {
    const isNamesake = other.ID !== ID && other.Namespace === Namespace && other.Name === Name;
    if (isNamesake && other.NodeID === '' && other.Backups?.length)
      ui.warn(
        `Another, deleted volume ${sourceName(other)} has ${backupsText(other)}: see "serai backup list ${shortId(other.ID)}"`,
      );
  }
}

/** Announces an operation and, unless `detach`, follows it to its end. Returns whether it did not fail. */
export async function followBackup(
  terminal: Terminal,
  api: Api,
  of: { readonly operation: BackupOperation; readonly detach?: boolean },
): Promise<boolean> {
  const { clock } = terminal;
  const { operation, detach = false } = of;
  const display = new ProgressDisplay(terminal);
  const what = backupOperationText(operation);
  const beganMs = clock.monotonicMs();
  await display.print('output', `==> Started the ${what}`);
  if (detach) return true;

  const ended = await untilEnded(terminal, { api, operation, display })
    .catch(async (error: unknown) => {
      throw await lostTrack(terminal, api, { operation: { ...operation, Description: what } }, error);
    })
    .finally(() => display.clear(operation.ID));
  if (ended.Status === 'failed') {
    const errors = (ended.Errors ?? []).map((line) => `    ${line}`);
    const heading = `==> The ${backupOperationText(ended)} ${ended.Canceled ? 'was canceled' : 'failed'}:`;
    await display.print('error', [heading, ...errors].join('\n'));
    return false;
  }

  const effect = backupEffectText(ended, (ns) => formatDuration(ns / 1e6));
  await display.print(
    'output',
    `==> The ${backupOperationText(ended)} succeeded in ${elapsedSince(terminal, beganMs)}${effect}`,
  );
  return true;
}

/** Polls a backup operation until it ends, and shows its notes and progress. It retries through outages. */
async function untilEnded(
  { clock, signal }: Terminal,
  { api, operation, display }: { api: Api; operation: BackupOperation; display: ProgressDisplay },
): Promise<BackupOperation> {
  const request = { params: { id: operation.ID }, options: { namespace: operation.Namespace || 'default' } };
  let notes = 0;
  for (let respondedMs = clock.monotonicMs(); ; await clock.sleep(pollMs, signal)) {
    const now = await api.client.value(routes.backup.operation, request).catch((error: unknown) => {
      if ((error instanceof ApiError && error.status < 500) || clock.monotonicMs() - respondedMs > outageMs)
        throw error;
    });
    if (!now) continue;
    respondedMs = clock.monotonicMs();

    for (const note of now.Notes?.slice(notes) ?? []) await display.print('output', `==> ${note}`);
    notes = now.Notes?.length ?? notes;
    if (now.Status === 'succeeded' || now.Status === 'failed') return now;
    const Step = now.WaitingFor ? `waiting for ${now.WaitingFor}` : 'waiting';
    const waiting = { Name: operation.Subject, Step, DoneBytes: 0, TotalBytes: 0 };
    await display.show(now.Progress?.length ? now.Progress : [waiting], operation.ID);
  }
}
