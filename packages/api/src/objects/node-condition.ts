// SPDX-License-Identifier: MPL-2.0
// The problems that an agent reports about itself. A node's travel as its attributes, so that servers of any version store
// them. A server sends its own to the other servers in the same form.

const kinds = [
  'failure',
  'pressure',
  'critical',
  'warning',
  'notice',
  'protection',
  'operation',
  'exposure',
] as const;

/** A problem of an agent or its host that an operator can fix. */
export interface NodeCondition {
  /**
   * The agent can't do its work, is running out of a resource, or has a feature that fails or will. Or, from the host check: a
   * protection of tasks is not in effect, something can't work on this host, or ports are open in spite of the firewall.
   */
  readonly kind: (typeof kinds)[number];
  /** Names the problem, such as `cgroups`. */
  readonly id: string;
  readonly what: string;
  /** A command or setting. */
  readonly fix: string;
  /** The one command that fixes or explains it. */
  readonly command?: string;
  /** In Unix milliseconds. */
  readonly sinceMs?: number;
}

type Attributes = Readonly<Record<string, string>>;

/** `unique.` keeps conditions out of the node's computed class. */
const prefix = 'unique.condition.';

/** Returns the attributes that report conditions. */
export function conditionAttributes(conditions: readonly NodeCondition[]): Record<string, string> {
  const attributes: Record<string, string> = {};
  for (const { kind, id, what, fix, command, sinceMs } of conditions) {
    const name = `${prefix}${kind}.${id.replaceAll('.', '_')}`;
    attributes[name] = what;
    attributes[`${name}.fix`] = fix;
    if (command) attributes[`${name}.command`] = command;
    if (sinceMs) attributes[`${name}.since`] = new Date(sinceMs).toISOString();
  }
  return attributes;
}

/** The scheduler asks for each placement, and stored attributes never change. */
const parsed = new WeakMap<Attributes, readonly NodeCondition[]>();

/** Returns the conditions that an agent reports in its attributes. */
export function nodeConditions(attributes: Attributes | null): readonly NodeCondition[] {
  if (!attributes) return [];
  const known = parsed.get(attributes) ?? parse(attributes);
  parsed.set(attributes, known);
  return known;
}

function parse(attributes: Attributes): NodeCondition[] {
  const names = Object.keys(attributes).filter((name) => name.startsWith(prefix));
  return names.flatMap((name): NodeCondition[] => {
    const [word, id, ...rest] = name.slice(prefix.length).split('.');
    const kind = kinds.find((each) => each === word);
    if (!kind || !id || rest.length > 0) return [];
    const field = (suffix: string): string => attributes[name + suffix] ?? '';
    const command = field('.command');
    const sinceMs = Date.parse(field('.since'));
    const details = { ...(command !== '' && { command }), ...(sinceMs > 0 && { sinceMs }) };
    return [{ kind, id, what: field(''), fix: field('.fix'), ...details }];
  });
}

/** Whether a node reports a condition of this kind. */
export const hasCondition = (
  node: { readonly Attributes: Attributes | null },
  kind: NodeCondition['kind'],
): boolean => nodeConditions(node.Attributes).some((each) => each.kind === kind);

/**
 * The labels of the host check's notes on the network. `machine add` finds them in what `up` and `join` print on a
 * machine, which may run another release, so they must not change.
 */
export const networkNoteLabels = {
  cluster: 'Cluster ports',
  published: 'Published ports',
  tunnel: 'Tunnel',
} as const;
