// SPDX-License-Identifier: MPL-2.0
// Checks the block tables against the API's objects and against the job file that uses every field.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { BlockSpec } from '../decode/block-spec.ts';
import { jobSpec } from './job.ts';

const everything = readFileSync(
  new URL('../../../test/golden/jobspec/everything.nomad.hcl', import.meta.url),
  'utf8',
);

/** Returns every table that is reachable from a job file, with its path. */
function allSpecs(): Map<BlockSpec, string> {
  const found = new Map<BlockSpec, string>();
  const visit = (spec: BlockSpec, path: string): void => {
    if (found.has(spec)) return;
    found.set(spec, path);
    for (const [name, nested] of Object.entries(spec.blocks)) visit(nested.spec(), `${path}.${name}`);
  };
  visit(jobSpec, 'job');
  return found;
}

test('every name in a block table maps to an existing field', () => {
  for (const [spec, path] of allSpecs()) {
    const fields = spec.schema.fields ?? {};
    const nested = Object.values(spec.blocks).map((each) => each.field);
    const targets = [spec.attributes, spec.maps, spec.free].flatMap((table) => Object.values(table));
    for (const field of [...targets, ...nested]) assert.ok(field in fields, `${path}: no field ${field}`);
  }
});

test('every name in a block table appears in the full-coverage job file', () => {
  for (const [spec, path] of allSpecs()) {
    const names = [spec.attributes, spec.maps, spec.free, spec.blocks, spec.extraBlocks].flatMap((table) =>
      Object.keys(table),
    );
    for (const name of [...names, ...spec.extraAttributes]) {
      assert.match(everything, new RegExp(`^\\s*${name}\\b`, 'm'), `${path}.${name}`);
    }
  }
});

/** Fields that are set by servers and API clients, never by a job file. */
const notWritten: Readonly<Record<string, readonly string[]>> = {
  Job: [
    'Stop',
    'ParentID',
    'Dispatched',
    'DispatchIdempotencyToken',
    'Payload',
    'ConsulNamespace',
    'VaultNamespace',
    'NomadTokenID',
    'Status',
    'StatusDescription',
    'Stable',
    'Version',
    'SubmitTime',
    'ConfinedAs',
    'ConfinedUsers',
    'OneOff',
    'OneOffMode',
    'CreateIndex',
    'ModifyIndex',
    'JobModifyIndex',
    'VersionTag',
    'Origin',
    'Release',
  ],
  TaskGroup: ['StoppedCount'],
  VolumeRequest: ['FromImage'],
  Task: ['Identity', 'PreStop'],
  Service: ['Namespace'],
  ServiceCheck: ['Header'],
  NetworkResource: ['ReservedPorts', 'DynamicPorts'],
  ScalingPolicy: ['ID', 'Type', 'Target', 'CreateIndex', 'ModifyIndex'],
  PeriodicConfig: ['SpecType'],
};

test('every API field can be set in a job file, except those that servers populate', () => {
  for (const [spec, path] of allSpecs()) {
    const name = spec.schema.name ?? '';
    const written = new Set([
      ...[spec.attributes, spec.maps, spec.free].flatMap((table) => Object.values(table)),
      ...Object.values(spec.blocks).map((each) => each.field),
      ...(spec.labelField === undefined ? [] : [spec.labelField]),
      ...(notWritten[name] ?? []),
    ]);
    for (const field of Object.keys(spec.schema.fields ?? {}))
      assert.ok(written.has(field), `${path}: nothing fills ${name}.${field}`);
  }
});
