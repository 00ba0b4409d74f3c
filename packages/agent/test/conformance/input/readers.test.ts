// SPDX-License-Identifier: MPL-2.0
// Tests every reader of user-supplied files against one table of common file variants.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { parsePolicy } from '#acl';
import { AppError, decodeTextFile, seededRandom } from '#base';
import { parseConfig } from '#config';
import { KeyringFile } from '#gossip';
import { Diagnostics } from '#hcl';
import { parseJob, parseNamespace, parseNodePool, parseQuota, parseVariable } from '#jobspec';
import { pemBlocks, pemText } from '#pki';
import { readInput } from '../../../src/cli/input.ts';
import { snapshotKey } from '../../../src/cli/snapshot-key.ts';
import { type Syntax, variants } from './variants.ts';

interface Reader {
  readonly name: string;
  readonly syntax: Syntax;
  readonly text: string;
  /** Returns the parsed content, without source positions and source text. */
  readonly read: (bytes: Uint8Array) => unknown;
}

const directory = mkdtempSync(join(tmpdir(), 'serai-readers-'));
after(() => rmSync(directory, { recursive: true, maxRetries: 10 }));
/** Writes the bytes to a file, for readers that open the file themselves. */
const saved = (bytes: Uint8Array): string => {
  const path = join(directory, 'file');
  writeFileSync(path, bytes);
  return path;
};

const random = seededRandom(1);
const document = (bytes: Uint8Array, json = false) => ({
  source: decodeTextFile(bytes),
  filename: 'file',
  json,
});
const pem = `-----BEGIN CERTIFICATE-----\n${'QUJD'.repeat(16)}\n${'QUJD'.repeat(4)}\n-----END CERTIFICATE-----\n`;
const job = (bytes: Uint8Array): unknown =>
  parseJob({ source: decodeTextFile(bytes), filename: 'file' }, { random }).job;
const withVariables = (bytes: Uint8Array): unknown => {
  const source = 'variable "owner" {}\njob "x" { meta = { owner = var.owner } }';
  const varFiles = [{ name: 'file', text: decodeTextFile(bytes) }];
  return parseJob({ source, filename: 'x', varFiles }, { random }).job;
};
const config = (bytes: Uint8Array): unknown => {
  const diagnostics = new Diagnostics();
  const node = parseConfig({ name: 'file', text: bytes }, diagnostics);
  diagnostics.throwIfErrors();
  return node.find('name')?.value;
};

const readers: readonly Reader[] = [
  { name: 'job', syntax: 'hcl', text: 'job "x" {\n  meta = { owner = "Zoé" }\n}\n', read: job },
  {
    name: "job in HCL's JSON",
    syntax: 'json',
    text: '{\n  "job" : { "x": { "meta": { "owner": "Zoé" } } }\n}\n',
    read: job,
  },
  {
    name: "job in the API's JSON",
    syntax: 'json',
    text: '{\n  "ID" : "x",\n  "Meta": { "owner": "Zoé" }\n}\n',
    read: job,
  },
  { name: 'values of variables', syntax: 'hcl', text: 'owner = "Zoé"\n', read: withVariables },
  {
    name: 'values of variables in JSON',
    syntax: 'json',
    text: '{\n  "owner" : "Zoé"\n}\n',
    read: withVariables,
  },
  {
    name: 'variable',
    syntax: 'hcl',
    text: 'path = "a"\nitems {\n  owner = "Zoé"\n}\n',
    read: (bytes) => parseVariable(document(bytes), random),
  },
  {
    name: 'variable in JSON',
    syntax: 'json',
    text: '{\n  "Path" : "a",\n  "Items": { "owner": "Zoé" }\n}\n',
    read: (bytes) => parseVariable(document(bytes, true), random),
  },
  {
    name: 'namespace',
    syntax: 'hcl',
    text: 'name = "dev"\ndescription = "Zoé"\n',
    read: (bytes) => parseNamespace(document(bytes), random),
  },
  {
    name: 'node pool',
    syntax: 'hcl',
    text: 'node_pool "dev" {\n  description = "Zoé"\n}\n',
    read: (bytes) => parseNodePool(document(bytes), random),
  },
  {
    name: 'quota in JSON',
    syntax: 'json',
    text: '{\n  "Name" : "dev",\n  "Description": "Zoé"\n}\n',
    read: (bytes) => parseQuota(document(bytes), random),
  },
  {
    name: 'policy',
    syntax: 'hcl',
    text: '# Zoé\nnamespace "dev" {\n  policy = "read"\n}\n',
    read: (bytes) =>
      parsePolicy(decodeTextFile(bytes), { name: 'file' }).rules.map(({ line: _line, ...rule }) => rule),
  },
  { name: 'agent configuration', syntax: 'hcl', text: 'name = "Zoé"\n', read: config },
  { name: 'agent configuration in JSON', syntax: 'json', text: '{\n  "name" : "Zoé"\n}\n', read: config },
  {
    name: 'PEM',
    syntax: 'pem',
    text: pem,
    read: (bytes) => pemBlocks(pemText(bytes), 'file').map(({ text }) => text),
  },
  {
    name: 'gossip keyring',
    syntax: 'key',
    text: `["${'QUJD'.repeat(8)}"]\n`,
    read: async (bytes) => (await KeyringFile.load(saved(bytes)))?.ring.keys.map((key) => key.text.reveal()),
  },
  {
    name: 'key of a snapshot',
    syntax: 'key',
    text: 'ein längerer Schlüssel\n',
    read: async (bytes) =>
      (await snapshotKey({ cwd: directory, env: {}, readInput }, saved(bytes)))?.reveal(),
  },
];

/** Copies a value without its prototypes. */
const plain = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

for (const { name, syntax, text, read } of readers) {
  test(`${name}: every common way to save the file is parsed correctly or rejected with a clear error`, async () => {
    const meant = plain(await read(Buffer.from(text)));
    for (const variant of variants) {
      if (variant.syntax && !variant.syntax.includes(syntax)) continue;
      const bytes = variant.save(text);
      if (variant.expect === 'same') assert.deepEqual(plain(await read(bytes)), meant, variant.name);
      else {
        const { expect } = variant;
        await assert.rejects(
          async () => read(bytes),
          (error) => expect.test(AppError.from(error).message),
          variant.name,
        );
      }
    }
  });
}
