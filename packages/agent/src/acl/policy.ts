// SPDX-License-Identifier: MPL-2.0
// The types of a parsed ACL policy.

import type { Subject } from './capabilities.ts';

export interface ParsedPolicy {
  readonly name: string;
  readonly rules: readonly PolicyRule[];
  /** What was taken in another way than it is written. One text each, with file, line and column. */
  readonly warnings: readonly string[];
}

export interface PolicyRule {
  readonly on: Subject;
  /** Name or pattern of the namespace, node pool or host volume; '' where there is none. */
  readonly name: string;
  /** Path or pattern of a variable; '' for everything else. */
  readonly path: string;
  /** Capabilities; `deny` stands alone. Coarse words are already taken apart. */
  readonly grants: ReadonlySet<string>;
  /** As the policy has it: `namespace "prod"`. */
  readonly block: string;
  /** From 1. */
  readonly line: number;
}
