// SPDX-License-Identifier: MPL-2.0
// The types of a parsed ACL policy.

import type { ResourceType } from './capabilities.ts';

/** An ACL policy parsed into rules. */
export interface ParsedPolicy {
  readonly name: string;
  readonly rules: readonly PolicyRule[];
  /** Warnings about rules that were reinterpreted, each with file, line and column. */
  readonly warnings: readonly string[];
}

/** One rule of an ACL policy: a resource pattern and the capabilities granted on it. */
export interface PolicyRule {
  readonly on: ResourceType;
  /** Name or pattern of the namespace, node pool or host volume; '' where there is none. */
  readonly name: string;
  /** Path or pattern of a variable; '' for everything else. */
  readonly path: string;
  /** The capabilities, with `policy` values expanded. If it contains `deny`, it contains nothing else. */
  readonly grants: ReadonlySet<string>;
  /** The block's header, such as `namespace "prod"`. */
  readonly block: string;
  /** From 1. */
  readonly line: number;
}
