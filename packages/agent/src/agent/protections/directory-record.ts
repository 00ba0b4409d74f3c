// SPDX-License-Identifier: MPL-2.0
// Records in the data directory which protections it has been served with. Their list only grows.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { decode, list, ptr, str, struct } from '@serai/api';
import { AppError, makeDirectory, writeFileAtomic } from '#base';
import type { Protection } from '#config';
import type { AgentOptions } from '../options.ts';
import { inferProtections } from './legacy.ts';
import { activeProtections, lostProtections, requireProtections } from './protections.ts';
import {
  refusedWorkloadChanges,
  WorkloadSettings,
  workloadChanges,
  workloadSettings,
} from './workload-settings.ts';

const ProtectionsRecord = struct('ProtectionsRecord', {
  protections: list(str),
  workloads: ptr(WorkloadSettings),
});
interface StoredRecord {
  readonly protections: readonly string[];
  readonly workloads: WorkloadSettings | null;
}

const recordFile = 'protections.json';

/**
 * Checks that the agent's options keep the security settings (ACLs, TLS) that its directories record as previously
 * enabled, and that other configuration files do not change which tasks it accepts.
 * @throws AppError `invalid` if they drop a required one
 */
export function checkRecordedProtections(options: AgentOptions): void {
  for (const directory of directoriesOf(options)) {
    requireProtections(`the data directory "${directory}"`, requiredBy(directory), options);
    requireWorkloadSettings(directory, options);
  }
}

function requireWorkloadSettings(directory: string, options: AgentOptions): void {
  const before = readRecord(directory)?.workloads;
  const refused = before ? refusedWorkloadChanges(before, options) : [];
  if (refused.length === 0) return;
  const keys = [...(options.allowedDowngrades ?? []), ...refused.map(({ key }) => key)];
  throw new AppError(
    'invalid',
    `the data directory "${directory}" was last used with ${before?.files?.join(', ') || 'another configuration'}, ` +
      `and this agent's configuration ${refused.map(({ description }) => description).join(' and ')}. ` +
      `To keep the previous behavior, set ${refused.map(({ previous }) => previous).join(' and ')}. ` +
      `To confirm the change, start once with allow_security_downgrade = [${keys.map((key) => `"${key}"`).join(', ')}] ` +
      `or the agent flag -allow-security-downgrade=${keys.join(',')}`,
  );
}

/** Returns a warning for each accepted change that makes the agent run tasks that it did not run before. */
export function workloadWarnings(options: AgentOptions): string[] {
  const before = readRecord(options.dataDir)?.workloads;
  return (before ? workloadChanges(before, options) : []).map(
    ({ description, previous }) =>
      `the configuration now ${description}: if that is not intended, set ${previous}`,
  );
}

/**
 * Notes in a data directory's security record that its configuration file is being regenerated, so that the new file
 * does not count as an edit of the one that the agent last used.
 */
export async function forgetConfigFiles(dataDir: string): Promise<void> {
  const record = readRecord(dataDir);
  if (record?.workloads)
    await writeRecord(dataDir, { ...record, workloads: { ...record.workloads, files: [] } });
}

/**
 * Returns the security settings (ACLs, TLS) that the agent's directories record as required and that these options turn
 * off, so that the agent would refuse to start.
 */
export function refusedDowngrades(options: AgentOptions): string[] {
  const before = readRecord(options.dataDir)?.workloads;
  return [
    ...lostProtections(directoriesOf(options).flatMap(requiredBy), options),
    ...(before ? refusedWorkloadChanges(before, options) : []).map(({ key }) => key),
  ];
}

function requiredBy(directory: string): readonly Protection[] {
  return (readRecord(directory)?.protections ?? inferProtections(directory)) as readonly Protection[];
}

/**
 * Records the agent's enabled security settings (ACLs, TLS) in its directories, so that a later start can't silently
 * turn them off.
 */
export async function recordProtections(options: AgentOptions): Promise<void> {
  for (const directory of directoriesOf(options)) {
    const recorded = readRecord(directory);
    const protections = [
      ...new Set([...(recorded?.protections ?? inferProtections(directory)), ...activeProtections(options)]),
    ];
    const record = { protections, workloads: workloadSettings(options, recorded?.workloads ?? null) };
    if (!isDeepStrictEqual(record, recorded)) await writeRecord(directory, record);
  }
}

async function writeRecord(directory: string, record: StoredRecord): Promise<void> {
  makeDirectory(directory, 0o700);
  await writeFileAtomic(join(directory, recordFile), `${JSON.stringify(record)}\n`, { mode: 0o600 });
}

/**
 * Whether a data directory records the security settings (ACLs, TLS) that it was used with. New directories and those
 * that `legacy.ts` describes have no such record.
 */
export function hasProtectionsRecord(dataDir: string): boolean {
  return existsSync(join(dataDir, recordFile));
}

/** A `client.state_dir` elsewhere can be combined with another data directory, so it has its own record. */
function directoriesOf({ dataDir, client }: AgentOptions): string[] {
  return client && !client.stateDir.startsWith(`${dataDir}/`) ? [dataDir, client.stateDir] : [dataDir];
}

/** Names that this version does not know are kept for the version that wrote them. */
function readRecord(directory: string): StoredRecord | undefined {
  const path = join(directory, recordFile);
  try {
    const { protections, workloads } = decode(ProtectionsRecord, JSON.parse(readFileSync(path, 'utf8')));
    if (protections) return { protections, workloads };
    throw new Error('it has no list of protections');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined;
    throw new AppError(
      'invalid',
      `cannot read "${path}", which records the security settings of this data: ${message}. Restore the file, or check the acl and tls blocks and delete it`,
    );
  }
}
