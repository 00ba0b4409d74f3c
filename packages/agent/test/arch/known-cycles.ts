// SPDX-License-Identifier: MPL-2.0
// The import cycles that remain outside server/, type imports included. These lists may only shrink.

type Cycles = readonly (readonly string[])[];

export const knownFileCycles: Cycles = [
  ['cli/command-table.ts', 'cli/consul/table.ts'],
  [
    'client/consul/build-consul.ts',
    'client/fingerprint/detectors/consul.ts',
    'client/fingerprint/fingerprinter.ts',
    'client/options.ts',
  ],
  ['http/dependencies.ts', 'http/request/rates.ts'],
  [
    'jobspec/decode/attribute-value.ts',
    'jobspec/decode/block-spec.ts',
    'jobspec/decode/decoder.ts',
    'jobspec/decode/free-form.ts',
  ],
  [
    'model/validate/service/check.ts',
    'model/validate/service/connect.ts',
    'model/validate/service/service.ts',
  ],
  ['scheduler/contract.ts', 'scheduler/fleet/fleet.ts'],
  ['scheduler/reconcile/canaries.ts', 'scheduler/reconcile/group.ts', 'scheduler/reconcile/reconciler.ts'],
];

/** A part is a directory or a file directly below its module. */
export const knownPartCycles: Cycles = [
  ['cli/command-table.ts', 'cli/commands', 'cli/completion', 'cli/consul'],
  ['cli/command.ts', 'cli/connection', 'cli/exec', 'cli/output'],
  [
    'client/consul',
    'client/devices',
    'client/fingerprint',
    'client/identity',
    'client/node',
    'client/options.ts',
    'client/services',
    'client/task-runner',
    'client/templates',
    'client/vault',
    'client/volumes',
  ],
  ['hcl/eval', 'hcl/functions'],
  ['http/dependencies.ts', 'http/request'],
  ['scheduler/contract.ts', 'scheduler/fleet'],
];
