// SPDX-License-Identifier: MPL-2.0
// Parses an ACL policy in HCL or JSON into rules. Anything unknown is an error with its position, since a typo in a
// policy could grant or deny access by accident.

import {
  Body,
  type BodySchema,
  Diagnostics,
  formatHeadline,
  type HclLimits,
  inlineLimits,
  parseHcl,
  type RawBody,
  Scope,
} from '#hcl';
import type { ParsedPolicy } from '../policy.ts';
import { RuleReader } from './rule-reader.ts';

/** The name of the ACL policy that is being parsed, for use in error messages. */
export interface PolicySource {
  /** The policy's name, used as the file name in errors. */
  readonly name: string;
}

/** Policies are read on the event loop of a server. */
const policyLimits: HclLimits = inlineLimits;

const schema: BodySchema = {
  attributes: [],
  blocks: [
    { type: 'namespace', labels: ['name'] },
    { type: 'node_pool', labels: ['name'] },
    { type: 'host_volume', labels: ['name'] },
    ...['agent', 'node', 'operator', 'quota', 'plugin', 'keyring', 'sentinel'].map((type) => ({ type })),
    { type: 'variable' },
    { type: 'variables' },
  ],
};

/** Block types that identify a Consul or Vault policy, which are easily passed by mistake. */
const foreign: Readonly<Record<string, RegExp>> = {
  Consul:
    /^(key|node|service|session|query|event|identity)_prefix$|^(key|service|session|query|event|mesh|peering)$/,
  Vault: /^path$/,
};

function rejectForeignPolicy(body: RawBody, diagnostics: Diagnostics): void {
  for (const { type, typeRange } of body.everything().blocks) {
    const owner = Object.keys(foreign).find((each) => foreign[each]?.test(type));
    if (owner === undefined) continue;
    const detail = `The block ${type} belongs in a ${owner} policy. Pass this file to ${owner} instead.`;
    diagnostics.error(`${owner} policy`, detail, typeRange);
    diagnostics.throwIfErrors();
  }
}

/** Parses an ACL policy. An empty string is a policy without rules. @throws AppError `invalid` that lists all errors */
export function parsePolicy(text: string, source: PolicySource): ParsedPolicy {
  const diagnostics = new Diagnostics();
  const file = parseHcl({ name: source.name, text }, { diagnostics, limits: policyLimits, dialect: 'hcl1' });
  // HCL1 only warns about a duplicate key, but in a policy that is an error.
  const doubtful = diagnostics.warnings;
  for (const each of doubtful) diagnostics.add({ ...each, severity: 'error' });
  diagnostics.throwIfErrors();
  rejectForeignPolicy(file.body, diagnostics);
  const body = new Body(file.body, Scope.root({ diagnostics, limits: policyLimits }));
  const reader = new RuleReader(diagnostics);
  reader.read(body.content(schema).blocks);
  if (reader.rules.length === 0 && text.trim() !== '' && !diagnostics.hasErrors()) {
    diagnostics.error('Invalid policy', 'It has no rules. Only an empty policy may have none.', body.range);
  }
  diagnostics.throwIfErrors();
  return { name: source.name, rules: reader.rules, warnings: diagnostics.warnings.map(formatHeadline) };
}
