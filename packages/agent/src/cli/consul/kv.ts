// SPDX-License-Identifier: MPL-2.0
// `consul kv …`

import { any, bool, float, list, opt, ptr, type Schema, type Static, str, struct } from '@serai/api';
import { UsageError } from '#base';
import type { FlagSpecs, Flags } from '../flags.ts';
import {
  type ConsulApi,
  ConsulError,
  type ConsulQuery,
  consulCommand,
  encodeKeyPath,
  given,
  readArgumentBytes,
  validated,
} from './api.ts';
import { columns } from './format.ts';

/** A key's flags: an unsigned 64-bit integer, which is raw JSON if a number would round it. */
const KeyFlags = any;

/** Parses JSON, keeping all digits of `Flags` and `flags`. */
function parseWithExactFlags(text: string): unknown {
  const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown };
  return JSON.parse(text, (name, value: unknown, parsed?: { readonly source?: string }) =>
    /^[Ff]lags$/.test(name) && typeof value === 'number' && !Number.isSafeInteger(value) && parsed?.source
      ? rawJSON(parsed.source)
      : value,
  );
}

const digitsOf = (flags: unknown): string =>
  typeof flags === 'object' ? JSON.stringify(flags) : String(flags);

const Pair = struct('Pair', {
  Key: str,
  Flags: KeyFlags,
  Value: ptr(str),
  LockIndex: float,
  Session: opt(str),
  CreateIndex: float,
  ModifyIndex: float,
});
type Pair = Static<typeof Pair>;

/** Space between the columns of `kv get -detailed`. */
const wide = 6;

/** No key begins with a slash, but people write one. */
const keyOf = (text: string | undefined): string => (text ?? '').replace(/^\//, '');

async function read<T>(
  of: Schema<T>,
  api: ConsulApi,
  key: string,
  query: ConsulQuery = {},
): Promise<readonly T[]> {
  try {
    const response = await api.send('GET', `kv/${encodeKeyPath(key)}`, { query });
    return validated(list(of), parseWithExactFlags((await response.text()).trim() || 'null')) ?? [];
  } catch (error) {
    if (error instanceof ConsulError && error.status === 404) return [];
    throw error;
  }
}

/** As bytes, which need not be text. */
const bytesOf = ({ Value }: Pair, flags: Flags<'base64'>): Buffer =>
  flags.bool('base64') ? Buffer.from(Value ?? '') : Buffer.from(Value ?? '', 'base64');

function detailed(pair: Pair, flags: Flags<'base64'>): string {
  const rows = Object.entries({
    CreateIndex: pair.CreateIndex,
    Flags: digitsOf(pair.Flags),
    Key: pair.Key,
    LockIndex: pair.LockIndex,
    ModifyIndex: pair.ModifyIndex,
    Session: pair.Session || '-',
    Value: bytesOf(pair, flags).toString('utf8'),
  });
  return columns(
    rows.map(([name, value]) => [name, String(value)]),
    wide,
  ).replace(/^Value +$/m, 'Value');
}

/** The `serai consul kv get` command. */
export const get = consulCommand({
  usage: 'kv get [options] [key or prefix]',
  help: 'Prints the value of a key, or with -recurse or -keys the entries under a prefix.',
  flags: {
    base64: { kind: 'bool', help: 'Print values in base64.' },
    detailed: { kind: 'bool', help: 'Also print indexes, flags and who holds the lock.' },
    keys: { kind: 'bool', help: 'Print the names only, up to the next separator.' },
    recurse: { kind: 'bool', help: 'Print all keys with the prefix.' },
    separator: { kind: 'text', default: '/', hint: 'text', help: 'Separator for -keys.' },
  },
  run: async ({ api, flags, args, print, context }) => {
    const key = keyOf(args[0]);
    if (args.length > 1) throw new Error(`Too many arguments (expected 1, got ${args.length})`);
    if (flags.bool('keys')) {
      const query = { keys: true, separator: flags.text('separator') };
      const names = await read(str, api, key, query);
      if (names.length > 0) print(names.join('\n'));
      return 0;
    }
    if (flags.bool('recurse')) {
      const found = await read(Pair, api, key, { recurse: true });
      if (flags.bool('detailed')) {
        if (found.length > 0) print(found.map((pair) => detailed(pair, flags)).join('\n\n'));
        return 0;
      }
      for (const pair of found)
        await context.ui.write(
          Buffer.concat([Buffer.from(`${pair.Key}:`), bytesOf(pair, flags), Buffer.from('\n')]),
        );
      return 0;
    }
    if (key === '') throw new UsageError('Error! Missing KEY argument');
    const [pair] = await read(Pair, api, key);
    if (!pair) throw new Error(`Error! No key exists at: ${key}`);
    if (flags.bool('detailed')) print(detailed(pair, flags));
    else await context.ui.write(Buffer.concat([bytesOf(pair, flags), Buffer.from('\n')]));
    return 0;
  },
});

const casFlags = {
  cas: { kind: 'bool', help: 'Check-and-set: proceed only if the key is unchanged since -modify-index.' },
  'modify-index': {
    kind: 'int',
    help: 'Index that -cas compares with. With kv put, 0 means that the key must not exist.',
  },
} satisfies FlagSpecs;

function casOf(flags: Flags<'cas' | 'modify-index'>): string | undefined {
  if (flags.bool('cas')) return String(flags.int('modify-index'));
  if (flags.has('modify-index')) throw new UsageError('Cannot specify -modify-index without -cas!');
  return undefined;
}

/** The `serai consul kv put` command. */
export const put = consulCommand({
  usage: 'kv put [options] <key> [value]',
  help: 'Writes a key. The value is the argument, @file for the content of a file, or - for standard input.',
  flags: {
    ...casFlags,
    base64: { kind: 'bool', help: 'The value is in base64.' },
    flags: { kind: 'text', default: '0', hint: 'number', help: 'A number to store with the key.' },
    acquire: { kind: 'bool', help: 'Acquire the key’s lock for -session.' },
    release: { kind: 'bool', help: 'Release the key’s lock held by -session.' },
    session: { kind: 'text', hint: 'id', help: 'Session that the lock belongs to.' },
  },
  run: async ({ api, flags, args, print, context }) => {
    const key = keyOf(args[0]);
    if (args.length > 2) throw new Error(`Error! Too many arguments (expected 1 or 2, got ${args.length})`);
    if (key === '') throw new UsageError('Error! Missing KEY argument');
    const acquire = flags.bool('acquire');
    const release = flags.bool('release');
    const session = flags.text('session');
    if ((acquire || release) && session === '')
      throw new Error(`Error! Missing -session (required with -${acquire ? 'acquire' : 'release'})`);
    if (flags.bool('cas') && !flags.has('modify-index'))
      throw new Error('Must specify -modify-index with -cas!');
    const raw = await readArgumentBytes(context, args[1] ?? '');
    const body = flags.bool('base64') ? Buffer.from(Buffer.from(raw).toString('utf8'), 'base64') : raw;
    const query = {
      flags: flags.text('flags') === '0' ? undefined : flags.text('flags'),
      cas: casOf(flags),
      acquire: acquire ? session : undefined,
      release: release ? session : undefined,
    };
    const done = await api.write(bool, `kv/${encodeKeyPath(key)}`, { query, body });
    if (acquire || release) {
      if (!done) throw new Error(`Error! Did not ${acquire ? 'acquire' : 'release'} lock`);
      print(`Success! Lock ${acquire ? 'acquired on' : 'released on'}: ${key}`);
      return 0;
    }
    if (!done) throw new Error(`Error! Did not write to ${key}: CAS failed`);
    print(`Success! Data written to: ${key}`);
    return 0;
  },
});

/** The `serai consul kv delete` command. */
export const remove = consulCommand({
  usage: 'kv delete [options] <key or prefix>',
  help: 'Deletes a key, or with -recurse all keys with a prefix.',
  flags: { ...casFlags, recurse: { kind: 'bool', help: 'Delete all keys with the prefix.' } },
  run: async ({ api, flags, args, print }) => {
    const key = keyOf(args[0]);
    const recurse = flags.bool('recurse');
    if (args.length > 1) throw new Error(`Error! Too many arguments (expected 1, got ${args.length})`);
    if (key === '' && !recurse) throw new UsageError('Error! Missing KEY argument');
    if (recurse && flags.bool('cas')) throw new Error('Cannot specify both -cas and -recurse!');
    if (flags.bool('cas') && flags.int('modify-index') === 0)
      throw new Error('Must specify -modify-index with -cas and a value > 0!');
    const done = await api.delete(`kv/${encodeKeyPath(key)}`, {
      query: { recurse, cas: casOf(flags) },
    });
    if (!done) throw new Error(`Error! Did not delete key ${key}: CAS failed`);
    print(recurse ? `Success! Deleted keys with prefix: ${key}` : `Success! Deleted key: ${key}`);
    return 0;
  },
});

const Exported = struct('Exported', { key: str, flags: KeyFlags, value: str });
type Exported = Static<typeof Exported>;

/** The `serai consul kv export` command. */
export const exportKeys = consulCommand({
  usage: 'kv export [prefix]',
  help: 'Prints all keys with a prefix as JSON, for "kv import".',
  run: async ({ api, args, print }) => {
    const found = await read(Pair, api, keyOf(args[0]), { recurse: true });
    const written: Exported[] = found.map(({ Key, Flags: flags, Value }) => ({
      key: Key,
      flags,
      value: Value ?? '',
    }));
    print(JSON.stringify(written, null, '\t'));
    return 0;
  },
});

/** The `serai consul kv import` command. */
export const importKeys = consulCommand({
  usage: 'kv import <json, @file or ->',
  help: 'Writes the keys that "kv export" has printed.',
  run: async ({ api, args, print, context }) => {
    if (args.length !== 1) throw new UsageError('Missing DATA argument');
    const text = await given(context, args[0] ?? '');
    let entries: readonly Exported[] | null;
    try {
      const parsed = parseWithExactFlags(text);
      if (!Array.isArray(parsed)) throw new Error('expected a JSON array');
      entries = validated(list(Exported), parsed);
    } catch (error) {
      throw new Error(`Cannot unmarshal data: ${error instanceof Error ? error.message : String(error)}`);
    }
    for (const { key, flags, value } of entries ?? []) {
      const query = { flags: flags ? digitsOf(flags) : undefined };
      await api.put(`kv/${encodeKeyPath(key)}`, { query, body: Buffer.from(value, 'base64') });
      print(`Imported: ${key}`);
    }
    return 0;
  },
});
