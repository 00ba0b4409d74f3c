// SPDX-License-Identifier: MPL-2.0
// Formats ACL rules as HCL.

import { operatorCapabilities } from './capabilities.ts';

/** The contents of a `namespace` block in an ACL policy. */
export interface NamespaceBlock {
  readonly name: string;
  readonly capabilities: readonly string[];
  /** Capabilities by path. */
  readonly variables: ReadonlyMap<string, readonly string[]>;
}

/** Formats the `namespace` block of an ACL policy as HCL. */
export function namespaceText({ name, capabilities, variables }: NamespaceBlock): string {
  const lines = capabilities.length > 0 ? [`  ${capabilitiesText(capabilities)}`] : [];
  if (variables.size > 0) {
    const paths = Array.from(
      variables,
      ([path, words]) => `    path ${JSON.stringify(path)} {\n      ${capabilitiesText(words)}\n    }`,
    );
    lines.push(`  variables {\n${paths.join('\n')}\n  }`);
  }
  return `namespace ${JSON.stringify(name)} {\n${lines.join('\n')}\n}\n`;
}

/** Formats the policy block of a node pool or a host volume as HCL. */
export function formatNamedBlock(type: string, name: string, capabilities: readonly string[]): string {
  return `${type} ${JSON.stringify(name)} {\n  ${capabilitiesText(capabilities)}\n}\n`;
}

/** Formats a policy block that has only a `policy` value, such as `node` or `agent`, as HCL. */
export function formatCoarseBlock(type: string, ...words: readonly string[]): string {
  const capabilities = words.filter((word) => operatorCapabilities.includes(word));
  const policy = words.find((word) => !capabilities.includes(word));
  const lines = [
    ...(policy === undefined ? [] : [`policy = ${JSON.stringify(policy)}`]),
    ...(capabilities.length === 0 ? [] : [capabilitiesText(capabilities)]),
  ];
  return `${type} {\n  ${lines.join('\n  ')}\n}\n`;
}

function capabilitiesText(words: readonly string[]): string {
  return `capabilities = [${words.map((each) => JSON.stringify(each)).join(', ')}]`;
}
