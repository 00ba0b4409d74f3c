// SPDX-License-Identifier: MPL-2.0
// Files of `namespace apply`, `node pool apply` and `quota apply`: HCL, or the API's JSON.

import {
  DecodeError,
  decode,
  EgressGrant,
  Namespace,
  NamespaceCapabilities,
  NamespaceEgress,
  NamespaceNodePoolConfiguration,
  NodePool,
  NodePoolSchedulerConfiguration,
  parseExactJson,
  QuotaLimit,
  QuotaResources,
  QuotaSpec,
  QuotaStorage,
  type Schema,
  type StructSchema,
} from '@serai/api';
import { AppError, closestMatch, parseSize, type Random } from '#base';
import {
  type Attribute,
  Body,
  Diagnostics,
  formatHeadline,
  looksLikeJson,
  parseHcl,
  Scope,
  schemaOf,
  standardFunctions,
} from '#hcl';
import { misspelledDenials, quotaWarnings } from '#model';
import { type BlockSpec, blockSpec, type Fields, many, one } from './decode/block-spec.ts';
import { Decoder } from './decode/decoder.ts';

/** Maximum number of unknown fields of a JSON specification file that get a warning. Further ones are omitted. */
const maxUnknownFields = 20;

/** A specification file of a namespace, node pool, quota, volume or variable. */
export interface SpecFileInput {
  readonly source: string;
  /** The file name for messages. */
  readonly filename: string;
  /** Forces the API's JSON format. If false, the format is detected from the content. */
  readonly json: boolean;
  /** Receives warnings about input that may not mean what the author intended. */
  readonly warn?: (text: string) => void;
}

const poolSchedulerSpec: BlockSpec = blockSpec(NodePoolSchedulerConfiguration, {
  attributes: {
    scheduler_algorithm: 'SchedulerAlgorithm',
    memory_oversubscription_enabled: 'MemoryOversubscriptionEnabled',
  },
});
const poolSpec: BlockSpec = blockSpec(NodePool, {
  labelField: 'Name',
  attributes: { description: 'Description', node_identity_ttl: 'NodeIdentityTTL' },
  maps: { meta: 'Meta' },
  blocks: { scheduler_config: one('SchedulerConfiguration', () => poolSchedulerSpec) },
});

const capabilitiesSpec: BlockSpec = blockSpec(NamespaceCapabilities, {
  attributes: {
    enabled_task_drivers: 'EnabledTaskDrivers',
    disabled_task_drivers: 'DisabledTaskDrivers',
    enabled_network_modes: 'EnabledNetworkModes',
    disabled_network_modes: 'DisabledNetworkModes',
    allowed_users: 'AllowedUsers',
  },
});
const poolRulesSpec: BlockSpec = blockSpec(NamespaceNodePoolConfiguration, {
  attributes: { default: 'Default', allowed: 'Allowed', denied: 'Denied' },
});
const grantSpec: BlockSpec = blockSpec(EgressGrant, {
  required: ['to'],
  attributes: { to: 'To', ports: 'Ports' },
});
const egressSpec: BlockSpec = blockSpec(NamespaceEgress, {
  attributes: { internet: 'Internet', confined_only: 'ConfinedOnly' },
  blocks: { allow: many('Allow', () => grantSpec) },
});
const namespaceSpec: BlockSpec = blockSpec(Namespace, {
  required: ['name'],
  attributes: { name: 'Name', description: 'Description', quota: 'Quota' },
  maps: { meta: 'Meta' },
  blocks: {
    capabilities: one('Capabilities', () => capabilitiesSpec),
    egress: one('Egress', () => egressSpec),
    node_pool_config: one('NodePoolConfiguration', () => poolRulesSpec),
  },
});

const storageFields = {
  variables: 'VariablesMB',
  host_volumes: 'HostVolumesMB',
  images: 'ImagesMB',
} as const;

/** Reads a size in MiB that is written as a number, or as text with a unit, which is rounded up. */
function mebibytesOf(attribute: Attribute): number | null | undefined {
  const value = attribute.evaluate();
  if (typeof value !== 'string' || /^-?\d+$/.test(value)) return attribute.integer();
  const bytes = parseSize(value);
  if (bytes !== undefined) return Math.ceil(bytes / 2 ** 20);
  attribute.error('Invalid size', 'Write a number of MiB, or a size such as "10 GiB".');
  return undefined;
}

const storageSpec: BlockSpec = blockSpec(QuotaStorage, {
  extraAttributes: Object.keys(storageFields),
  finish: (_, { content }) =>
    Object.fromEntries(
      Object.entries(storageFields).flatMap(([name, field]) => {
        const attribute = content.attribute(name);
        return attribute ? [[field, mebibytesOf(attribute) ?? 0]] : [];
      }),
    ),
});
const regionLimitSpec: BlockSpec = blockSpec(QuotaResources, {
  attributes: { cpu: 'CPU', cores: 'Cores', memory: 'MemoryMB', memory_max: 'MemoryMaxMB' },
  blocks: { storage: one('Storage', () => storageSpec) },
});
const quotaLimitSpec: BlockSpec = blockSpec(QuotaLimit, {
  required: ['region'],
  attributes: { region: 'Region', count: 'CountLimit', variables_limit: 'VariablesLimit' },
  blocks: { region_limit: one('RegionLimit', () => regionLimitSpec) },
});
const quotaSpec: BlockSpec = blockSpec(QuotaSpec, {
  required: ['name'],
  attributes: { name: 'Name', description: 'Description' },
  blocks: { limit: many('Limits', () => quotaLimitSpec) },
});

/**
 * Parses a node pool specification (`node_pool "gpu" { … }`).
 * @throws AppError that lists each error with its position
 */
export function parseNodePool(input: SpecFileInput, random: Random): NodePool {
  if (isApiForm(input)) return named(fromJson(NodePool, input), input);
  return fromHcl(NodePool, { input, random }, (root, diagnostics) => {
    const [block, second] = root.content(schemaOf([], { node_pool: ['name'] })).blocksOf('node_pool');
    if (!block) {
      diagnostics.error(
        'Missing node_pool block',
        'The file needs a block node_pool "name" { … }.',
        root.endRange,
      );
      return null;
    }
    if (second) {
      diagnostics.error(
        'Duplicate node_pool block',
        `A file describes one node pool only. Another was defined at ${block.headRange}.`,
        second.headRange,
      );
    }
    return new Decoder().block(block, poolSpec);
  });
}

/** Parses a namespace specification, which has `name = "dev"` at the top level. */
export function parseNamespace(input: SpecFileInput, random: Random): Namespace {
  const namespace = isApiForm(input)
    ? named(fromJson(Namespace, input), input)
    : fromHcl(Namespace, { input, random }, (root) => new Decoder().body(root, namespaceSpec));
  rejectIneffective(input, misspelledDenials(namespace));
  return namespace;
}

/** Parses a quota specification, which has `name = "small"` at the top level and one `limit` block per region. */
export function parseQuota(input: SpecFileInput, random: Random): QuotaSpec {
  const quota = isApiForm(input)
    ? named(fromJson(QuotaSpec, input), input)
    : fromHcl(QuotaSpec, { input, random }, (root) => new Decoder().body(root, quotaSpec));
  rejectIneffective(input, quotaWarnings(quota));
  return quota;
}

/** Rejects restrictions that would restrict nothing. The HTTP API accepts them, as Nomad's does. */
function rejectIneffective({ filename }: SpecFileInput, problems: readonly string[]): void {
  if (problems.length > 0)
    throw new AppError('invalid', problems.map((text) => `${filename}: ${text}`).join('\n'));
}

/** Whether a source is the API's JSON, whose keys are capitalized, unlike those of HCL's JSON syntax. */
function isApiForm({ json, source }: SpecFileInput): boolean {
  return json || (looksLikeJson(source) && /^\s*\{\s*"[A-Z]/.test(source));
}

function named<T extends { readonly Name: string }>(object: T, { filename }: SpecFileInput): T {
  if (object.Name !== '') return object;
  throw new AppError('invalid', `${filename}: it has no name. Add "Name": "…"`);
}

/** Decodes the HCL specification file of an object such as a namespace, node pool or quota into its API struct. */
export function fromHcl<F>(
  schema: StructSchema<F>,
  of: {
    readonly input: SpecFileInput;
    readonly random: Random;
    /** Keeps references such as `${node.class}` for run-time interpolation. */
    readonly keepsUnknown?: boolean;
  },
  read: (root: Body, diagnostics: Diagnostics) => Fields | null,
): ReturnType<typeof decode<StructSchema<F>>> {
  const diagnostics = new Diagnostics();
  const { source, filename, warn } = of.input;
  const file = parseHcl({ name: filename, text: source }, { diagnostics });
  diagnostics.throwIfErrors();
  const functions = standardFunctions({ random: of.random });
  const fields = read(
    new Body(
      file.body,
      Scope.root({ diagnostics, functions, ...(of.keepsUnknown ? { unknown: 'text' } : {}) }),
    ),
    diagnostics,
  );
  diagnostics.throwIfErrors();
  for (const warning of diagnostics.warnings) warn?.(formatHeadline(warning));
  return decode(schema, fields ?? {});
}

/** Decodes the JSON specification file of an object such as a namespace, node pool or quota into its API struct. */
export function fromJson<F>(
  schema: StructSchema<F>,
  input: SpecFileInput,
  prepare: (value: unknown) => unknown = (value) => value,
): ReturnType<typeof decode<StructSchema<F>>> {
  const { filename } = input;
  const value = readJson(input);
  try {
    const prepared = prepare(value);
    const decoded = decode(schema, prepared);
    for (const message of unknownFieldMessages(schema, prepared).take(maxUnknownFields))
      input.warn?.(`${filename}: ${message}`);
    return decoded;
  } catch (error) {
    if (error instanceof DecodeError)
      throw new AppError('invalid', `${filename}: ${error.message}`, { cause: error });
    throw error;
  }
}

function readJson({ source, filename }: SpecFileInput): unknown {
  if (!looksLikeJson(source))
    throw new AppError('invalid', `${filename} is not valid JSON: without -json it is read as HCL`);
  try {
    return parseExactJson(source);
  } catch (error) {
    // The HCL parser can report the error's position.
    const diagnostics = new Diagnostics();
    parseHcl({ name: filename, text: source }, { diagnostics, syntax: 'json' });
    const reason = diagnostics.hasErrors() ? diagnostics.toError().message : AppError.from(error).message;
    throw new AppError('invalid', `${filename} is not valid JSON: ${reason}`, { cause: error });
  }
}

/** Files that `node pool init` writes when no other name is given. */
export const exampleNodePoolFilename = { hcl: 'pool.nomad.hcl', json: 'pool.nomad.json' } as const;

/** The example node pool specification that `node pool init` writes, in HCL. */
export const exampleNodePoolHcl = `# A node pool is a set of nodes that only jobs which ask for it may use. Nodes join
# one with node_pool in the client block of their configuration, jobs name one with
# node_pool in the job block.
#
# Create or change it with:   serai node pool apply pool.nomad.hcl

node_pool "example" {

  # Shown in lists.
  description = "Example node pool"

  # Whatever you want to note about it.
  # meta {
  #   owner       = "sre"
  #   environment = "prod"
  # }

  # Settings of the scheduler that differ in this pool from those of the region.
  # scheduler_config {
  #   scheduler_algorithm             = "spread"
  #   memory_oversubscription_enabled = true
  # }
}
`;

/** The example node pool specification that `node pool init` writes, in JSON. */
export const exampleNodePoolJson = `{
  "Name": "example",
  "Description": "Example node pool",
  "Meta": {
    "environment": "prod",
    "owner": "sre"
  },
  "SchedulerConfiguration": {
    "SchedulerAlgorithm": "spread",
    "MemoryOversubscriptionEnabled": true
  }
}
`;

/** Files that `quota init` writes when no other name is given. */
export const exampleQuotaFilename = { hcl: 'spec.hcl', json: 'spec.json' } as const;

/** The example quota specification that `quota init` writes, in HCL. */
export const exampleQuotaHcl = `# What the namespaces that name this quota may take together.
#
# Create or change it with:   serai quota apply spec.hcl
# Put a namespace under it:   serai namespace apply -quota default-quota <namespace>

name        = "default-quota"
description = "Limit the shared default namespace"

# One limit for each region. What is left out, or 0, has no limit; a number below 0 allows nothing.
limit {
  region = "global"

  # Allocations at the same time.
  count = 20

  region_limit {
    cpu        = 2500 # MHz
    memory     = 1000 # MB
    memory_max = 1000 # MB
  }
}
`;

/** The example quota specification that `quota init` writes, in JSON. */
export const exampleQuotaJson = `{
  "Name": "default-quota",
  "Description": "Limit the shared default namespace",
  "Limits": [
    {
      "Region": "global",
      "CountLimit": 20,
      "RegionLimit": {
        "CPU": 2500,
        "MemoryMB": 1000,
        "MemoryMaxMB": 1000
      }
    }
  ]
}
`;

/** Yields a message for each field of a JSON value that has content but is not in its schema. Names ignore case, as in Go. */
function* unknownFieldMessages(schema: Schema, value: unknown, path = ''): Generator<string> {
  if (value === null || typeof value !== 'object') return;
  const of = schema.of?.();
  if (of && schema.kind === 'pointer') {
    yield* unknownFieldMessages(of, value, path);
    return;
  }
  const names = Object.keys(schema.fields ?? {});
  for (const [key, inner] of Object.entries(value)) {
    const place = path === '' ? key : `${path}.${key}`;
    const name = names.find((each) => each.toLowerCase() === key.toLowerCase());
    const known = name === undefined ? of : schema.fields?.[name];
    if (known) yield* unknownFieldMessages(known, inner, place);
    else if (schema.fields && inner) {
      const near = closestMatch(key, names);
      yield `the unknown field ${JSON.stringify(place)} is ignored${near === undefined ? '' : `; did you mean "${near}"?`}`;
    }
  }
}
