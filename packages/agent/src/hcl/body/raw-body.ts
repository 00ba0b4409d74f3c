// SPDX-License-Identifier: MPL-2.0
// An unevaluated body, with the same interface for native and JSON syntax.

import type { Diagnostics } from '../diagnostic.ts';
import type { Range } from '../source.ts';
import type { Expression, Label } from '../syntax/ast.ts';
import type { BodySchema } from './schema.ts';

/** An unevaluated HCL attribute. */
export interface RawAttribute {
  readonly name: string;
  readonly nameRange: Range;
  readonly range: Range;
  readonly expression: Expression;
}

/** An unevaluated HCL block. */
export interface RawBlock {
  readonly type: string;
  readonly typeRange: Range;
  readonly labels: readonly Label[];
  /** Type and labels, for messages about the block as a whole. */
  readonly headRange: Range;
  readonly body: RawBody;
}

/** The unevaluated attributes and nested blocks of an HCL file or block. */
export interface RawContent {
  readonly attributes: readonly RawAttribute[];
  readonly blocks: readonly RawBlock[];
}

/** An unevaluated HCL body in native or JSON syntax. */
export interface RawBody {
  readonly syntax: 'native' | 'json';
  readonly range: Range;
  /** Where a missing item is reported. */
  readonly endRange: Range;
  /** Returns the content in the schema, and reports anything else unless `partial` is set. */
  content(schema: BodySchema, diagnostics: Diagnostics, options?: { partial?: boolean }): RawContent;
  /** All attributes; a block is an error. */
  justAttributes(diagnostics: Diagnostics): readonly RawAttribute[];
  /** Everything without a schema. In JSON, everything is an attribute. */
  everything(): RawContent;
}
