// SPDX-License-Identifier: MPL-2.0
// Finds volumes for the backup commands, and follows the operations that they start.

import {
  type BackupOperation,
  type BackupOverview,
  type BackupSource,
  backupOperationText,
  routes,
} from '@serai/api';
import { counted } from '#base';
import { unqualifiedVolumeName } from '#model';
import type { Api } from '../../connection/api.ts';
import type { FlagSpecs } from '../../flags.ts';
import { followOperation, reportOutcome } from '../../operations/follow.ts';
import type { Terminal } from '../../operations/progress.ts';
import { formatBytes, formatTime, shortId } from '../../output/format.ts';
import { namesVolume } from '../volume/find.ts';

/** The flag of the commands that start an operation. */
export const detachFlag = {
  detach: { kind: 'bool', help: 'Return at once. "serai backup list" shows the outcome.' },
} as const satisfies FlagSpecs;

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

/** Returns hints about the backups of deleted volumes, which have no node, with the same name as this volume. */
export function deletedNamesakeLines(
  { Sources }: BackupOverview,
  { ID, Namespace, Name }: BackupSource,
): string[] {
  return (Sources ?? [])
    .filter((other) => other.ID !== ID && other.Namespace === Namespace && other.Name === Name)
    .filter((other) => other.NodeID === '' && other.Backups?.length)
    .map(
      (other) =>
        `Another, deleted volume ${sourceName(other)} has ${backupsText(other)}: see "serai backup list ${shortId(other.ID)}"`,
    );
}

/** Announces an operation and, unless `detach`, follows it to its end. Returns the exit code. */
export async function followBackup(
  terminal: Terminal,
  api: Api,
  { operation, detach = false }: { readonly operation: BackupOperation; readonly detach?: boolean },
): Promise<number> {
  const Description = backupOperationText(operation);
  terminal.ui.output(`==> Started the ${Description}`);
  if (detach) return 0;
  const following = { operation: { ...operation, Description }, prefix: '==> ', printsWaits: true };
  return reportOutcome(terminal, await followOperation(terminal, api, following));
}
