// SPDX-License-Identifier: MPL-2.0
// Saved state files. The code that reads them is part of the agent, which other commands must not load.

import type { Readable } from 'node:stream';
import { type ApiClient, routes } from '@serai/api';
import type { ArchiveFacts } from '#agent';
import { Secret, writeFileAtomic } from '#base';
import type { CommandContext } from '../command.ts';
import { readDocument } from '../common-flags.ts';
import type { FlagSpecs, Flags } from '../flags.ts';

export const keyFileFlag = {
  'key-file': {
    kind: 'text',
    hint: 'path',
    help: 'File with the key of an encrypted snapshot: 32 bytes in base64, or a passphrase. SERAI_SNAPSHOT_KEY may hold it instead.',
  },
} satisfies FlagSpecs;

/** undefined: none was given */
export async function snapshotKey(
  context: Pick<CommandContext, 'cwd' | 'env' | 'readInput'>,
  keyFile: string,
): Promise<Secret | undefined> {
  const text =
    keyFile === '' ? context.env['SERAI_SNAPSHOT_KEY'] : await readDocument(context, keyFile, 'key file');
  return text === undefined || text.trim() === '' ? undefined : new Secret(text.trim());
}

export const snapshotKeyOf = (context: CommandContext, flags: Flags): Promise<Secret | undefined> =>
  snapshotKey(context, flags.text('key-file'));

export async function inspectArchiveFile(path: string, key?: Secret): Promise<ArchiveFacts> {
  const agent = await import('#agent');
  return agent.inspectArchiveFile(path, key);
}

export async function openArchiveFile(path: string, key?: Secret): Promise<Readable> {
  const agent = await import('#agent');
  return agent.openArchiveFile(path, key);
}

export interface SaveOptions {
  readonly path: string;
  readonly stale: boolean;
  /** encrypts it */
  readonly key: Secret | undefined;
}

/** Saves the state to a new file that only its owner can read, and reads it again before it gets its name. */
export async function saveArchive(
  client: ApiClient,
  { path, stale, key }: SaveOptions,
): Promise<ArchiveFacts> {
  const { sealArchive } = await import('#agent');
  const response = await client.open(routes.operator.snapshotSave, { options: { stale } });
  const pieces = key ? sealArchive(response.chunks(), key) : response.chunks();
  const facts = Promise.withResolvers<ArchiveFacts>();
  await writeFileAtomic(path, pieces, {
    verify: async (written) => facts.resolve(await inspectArchiveFile(written, key)),
  });
  return facts.promise;
}
