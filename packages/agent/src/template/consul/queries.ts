// SPDX-License-Identifier: MPL-2.0
// Parses the query strings of template functions into dependencies, and formats dependencies for users.

import { createHash } from 'node:crypto';
import type { Dependency } from '../source/dependency.ts';

/**
 * The task's namespace and region, which apply when the argument of a template function such as `nomadVar` or
 * `nomadService` names none.
 */
export interface QueryDefaults {
  readonly namespace: string;
  readonly region: string;
}

type Of<Kind extends Dependency['kind']> = Extract<Dependency, { readonly kind: Kind }>;

function parts(what: string, form: RegExp, text: string): readonly (string | undefined)[] {
  const match = form.exec(text.trim());
  if (!match) throw new Error(`${what}: invalid format`);
  return match.slice(1);
}

/** Parses the argument of `nomadVar`: `path`, `path@namespace` or `path@namespace.region`. */
export function variableQuery(text: string, defaults: QueryDefaults): Of<'nomad.var'> {
  const [path = '', namespace = defaults.namespace, region = defaults.region] = parts(
    'nomad.var.get',
    /^\/*([^@/](?:[^@]*[^@/])?)\/*(?:@([\w-]+)(?:\.([\w-]+))?)?$/,
    text,
  );
  return { kind: 'nomad.var', path, namespace, region };
}

/** Parses the argument of `nomadVarList`: `prefix[@namespace[.region]]`. */
export function variablesQuery(text: string, defaults: QueryDefaults): Of<'nomad.vars'> {
  const [prefix = '', namespace = defaults.namespace, region = defaults.region] = parts(
    'nomad.var.list',
    /^\/?([^@]*)(?:@([\w-]+|\*)(?:\.([\w-]+))?)?$/,
    text,
  );
  return { kind: 'nomad.vars', prefix, namespace, region };
}

/** Parses the argument of `nomadService`: `[tag.]name[@region]`. */
export function serviceQuery(text: string, choose: string, defaults: QueryDefaults): Of<'nomad.service'> {
  const [tag = '', name = '', region = defaults.region] = parts(
    'nomad.service',
    /^(?:([\w=:.-]+)\.)?([\w-]+)(?:@([\w.-]+))?$/,
    text,
  );
  return { kind: 'nomad.service', name, tag, region, choose };
}

/** Parses the argument of `nomadServices`: `[@region]`. */
export function servicesQuery(text: string, defaults: QueryDefaults): Of<'nomad.services'> {
  const [region = defaults.region] = parts('nomad.services', /^(?:@([\w.-]+))?$/, text);
  return { kind: 'nomad.services', region };
}

/**
 * Formats a template's data dependency as consul-template does, such as `kv.block(app/key)`. `waits` selects the
 * blocking form.
 */
export function dependencyLabel(of: Dependency, waits: boolean): string {
  const action = waits ? 'block' : 'get';
  switch (of.kind) {
    case 'nomad.var':
      return `${of.kind}.${action}(${of.path}@${of.namespace}.${of.region})`;
    case 'nomad.vars':
      return `${of.kind.slice(0, -1)}.list(${of.prefix}@${of.namespace}.${of.region})`;
    case 'nomad.service': {
      const name = of.tag === '' ? of.name : `${of.tag}.${of.name}`;
      return `${of.kind}(${name}@${of.region}${of.choose === '' ? '' : `:${of.choose.split('|', 1)[0]}`})`;
    }
    case 'nomad.services':
      return `${of.kind}(@${of.region})`;
    case 'local.file':
      return `file(${of.path})`;
    case 'vault.read':
    case 'vault.list':
    case 'vault.pki':
      return `${of.kind}(${of.path})`;
    case 'vault.write':
      return `vault.write(${of.path} -> ${digest(of.data)})`;
    case 'consul.key':
      return `kv.${action}(${of.query})`;
    case 'consul.keys':
      return `kv.list(${of.query})`;
    case 'consul.service':
    case 'consul.connect':
      return `health.${of.kind.slice(7)}(${of.query})`;
    default:
      return `catalog.${of.kind.slice(7)}(${of.query})`;
  }
}

/** A short hash that distinguishes Vault writes without revealing their data. */
function digest(data: Readonly<Record<string, string>>): string {
  return createHash('sha256')
    .update(JSON.stringify(Object.entries(data).sort()))
    .digest('hex')
    .slice(0, 8);
}
