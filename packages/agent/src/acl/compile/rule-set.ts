// SPDX-License-Identifier: MPL-2.0
// Holds all of an identity's ACL rules and finds the one that decides an action. Both the decision and its explanation
// use it.

import type { ResourceType } from '../capabilities.ts';
import type { Action } from '../contract.ts';
import type { Pattern } from '../pattern.ts';
import type { ParsedPolicy } from '../policy.ts';
import { type AclEntry, mergeAclEntries } from './entry.ts';
import { NameTable } from './name-table.ts';
import { VariableTable } from './variable-table.ts';

type ActionOn<On extends Action['on']> = Extract<Action, { on: On }>;

/** All ACL rules of one identity, indexed by resource type. */
export class AclRuleSet {
  readonly namespaces: NameTable;
  readonly #nodePools: NameTable;
  readonly #hostVolumes: NameTable;
  readonly variables: VariableTable;
  readonly #coarse = new Map<string, AclEntry>();
  /** Permissions implied by a workload identity. A policy rule for the exact path or a deny rule overrides them. */
  readonly #own: VariableTable;

  constructor(policies: readonly ParsedPolicy[], own?: ParsedPolicy) {
    const entries = mergeAclEntries(policies);
    const of = (on: ResourceType): readonly AclEntry[] => entries.get(on) ?? [];
    this.namespaces = new NameTable(of('namespace'));
    this.#nodePools = new NameTable(of('node-pool'));
    this.#hostVolumes = new NameTable(of('host-volume'));
    this.variables = new VariableTable(of('variable'));
    this.#own = new VariableTable(own ? (mergeAclEntries([own]).get('variable') ?? []) : []);
    for (const [on, [entry]] of entries) if (entry) this.#coarse.set(on, entry);
  }

  /** Returns the rule that applies to an action. Use `grants` to find out whether it allows the action. */
  deciding(action: Action): AclEntry | undefined {
    switch (action.on) {
      case 'namespace':
        if (action.namespace !== '*') return this.namespaces.find(action.namespace);
        return this.namespaces.entries.find((each) => each.grants.has(action.capability));
      case 'any-of-namespace':
        return this.#anyOfNamespace(action.namespace);
      case 'variable':
        return this.#variable(action);
      case 'node-pool':
        return this.#nodePools.find(action.name);
      case 'host-volume':
        return this.#hostVolumes.find(action.name);
      case 'management':
        return undefined;
      case 'keyring':
        return this.#coarse.get('keyring') ?? this.#coarse.get('agent');
      default:
        return this.#coarse.get(action.on);
    }
  }

  grants(action: Action): boolean {
    const entry = this.deciding(action);
    if (!entry || entry.denied) return false;
    switch (action.on) {
      case 'namespace':
      case 'variable':
      case 'node-pool':
      case 'host-volume':
        return entry.grants.has(action.capability);
      case 'any-of-namespace':
        return entry.grants.size > 0;
      case 'management':
        return false;
      case 'keyring':
        return entry.grants.has(this.#coarse.has('keyring') ? wordOf(action.access) : 'write');
      case 'plugin':
        return entry.grants.has(action.access);
      default:
        return entry.grants.has(wordOf(action.access));
    }
  }

  #anyOfNamespace(namespace: string): AclEntry | undefined {
    const anywhere = namespace === '*';
    const rule = anywhere
      ? this.namespaces.entries.find((each) => each.grants.size > 0)
      : this.namespaces.find(namespace);
    if (rule && (rule.denied || rule.grants.size > 0)) return rule;
    const variables = anywhere ? this.variables.entries : this.variables.within(namespace);
    return variables.find((each) => each.grants.size > 0) ?? rule;
  }

  #variable(action: ActionOn<'variable'>): AclEntry | undefined {
    const namespace = this.namespaces.find(action.namespace);
    if (namespace?.denied && action.namespace !== '*') return namespace;
    if (action.namespace === '*' || action.path === '*') return this.#someVariable(action);
    const rule = this.variables.find(action.namespace, action.path);
    if (rule && (rule.exact || rule.denied || rule.grants.has(action.capability))) return rule;
    return this.#own.find(action.namespace, action.path) ?? rule;
  }

  /** Returns the most specific rule that grants the capability on any matching variable. */
  #someVariable(action: ActionOn<'variable'>): AclEntry | undefined {
    const { namespace, path } = action;
    return [...this.variables.entries, ...this.#own.entries].find(
      (each) =>
        each.grants.has(action.capability) &&
        (namespace === '*' || each.name.matches(namespace)) &&
        (path === '*' || each.path.matches(path)) &&
        !this.#isDenied(each.name),
    );
  }

  /** A pattern may match namespaces that are not denied, so only a name can be. */
  #isDenied(namespace: Pattern): boolean {
    return namespace.exact && this.namespaces.find(namespace.text)?.denied === true;
  }
}

/** Maps `list` to `read`, since only plugins have a separate list permission. */
function wordOf(access: string): string {
  return access === 'list' ? 'read' : access;
}
