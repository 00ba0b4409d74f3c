// SPDX-License-Identifier: MPL-2.0
// The syntax tree. Every node has its source range.

import type { Range } from '../source.ts';
import type { HclNumber } from '../value/number.ts';

interface Node {
  readonly range: Range;
}

/** An HCL literal expression: null, true, false or a number. Strings are parsed as templates instead. */
export interface Literal extends Node {
  readonly kind: 'literal';
  readonly value: null | boolean | HclNumber;
  /** The source text of a number that would print differently, such as 007 or 1.10. */
  readonly written?: string;
}

/** An HCL string template of literal and interpolated parts. A plain string has at most one literal part. */
export interface Template extends Node {
  readonly kind: 'template';
  readonly parts: readonly TemplatePart[];
}

/** An HCL string that is exactly one interpolation, "${x}". The value passes through with its type. */
export interface TemplateWrap extends Node {
  readonly kind: 'template-wrap';
  readonly wrapped: Expression;
}

/** A literal, interpolation or directive in an HCL string template. */
export type TemplatePart =
  | { readonly kind: 'text'; readonly text: string; readonly range: Range }
  | { readonly kind: 'interpolation'; readonly expression: Expression; readonly range: Range }
  | TemplateIf
  | TemplateFor;

/** An `%{ if }` directive in an HCL string template. */
export interface TemplateIf extends Node {
  readonly kind: 'if';
  readonly condition: Expression;
  readonly then: readonly TemplatePart[];
  readonly otherwise: readonly TemplatePart[];
}

/** A `%{ for }` directive in an HCL string template. */
export interface TemplateFor extends Node {
  readonly kind: 'for';
  readonly keyName: string | undefined;
  readonly valueName: string;
  readonly collection: Expression;
  readonly body: readonly TemplatePart[];
}

/** One constant attribute or index access in an HCL expression: `.name`, `["text"]`, `[3]` or `.3`. */
export interface Step extends Node {
  readonly key: string | number;
  /** How it was written: an attribute name or an index. */
  readonly form: 'attribute' | 'index';
}

/** An HCL variable reference followed only by constant attribute or index accesses, such as `root.a["b"]`. */
export interface Traversal extends Node {
  readonly kind: 'traversal';
  readonly root: string;
  readonly rootRange: Range;
  readonly steps: readonly Step[];
}

/** An HCL expression that applies constant attribute or index accesses to something other than a variable: `f(x).a`. */
export interface RelativeTraversal extends Node {
  readonly kind: 'relative-traversal';
  readonly source: Expression;
  readonly steps: readonly Step[];
}

/** An HCL index expression with a computed key: `collection[key]`. */
export interface Index extends Node {
  readonly kind: 'index';
  readonly collection: Expression;
  readonly key: Expression;
}

/**
 * An HCL splat expression, `source[*].a` or `source.*.a`. `each` holds what follows, applied to every element through
 * `splat-item`.
 */
export interface Splat extends Node {
  readonly kind: 'splat';
  readonly source: Expression;
  readonly each: Expression;
}

/** The syntax tree node that stands for the current list element in an HCL splat expression such as `list[*].a`. */
export interface SplatItem extends Node {
  readonly kind: 'splat-item';
}

/** An HCL function call expression. */
export interface FunctionCall extends Node {
  readonly kind: 'call';
  readonly name: string;
  readonly nameRange: Range;
  readonly args: readonly Expression[];
  /** The last argument is followed by `...`. */
  readonly expandFinal: boolean;
}

/** An HCL expression with a prefix operator: `-a` or `!a`. */
export interface Unary extends Node {
  readonly kind: 'unary';
  readonly operator: '-' | '!';
  readonly operand: Expression;
}

/** An infix operator of HCL: logical, comparison or arithmetic. */
export type BinaryOperator =
  | '||'
  | '&&'
  | '=='
  | '!='
  | '<'
  | '<='
  | '>'
  | '>='
  | '+'
  | '-'
  | '*'
  | '/'
  | '%';

/** An HCL expression with an infix operator, such as `a + b`. */
export interface Binary extends Node {
  readonly kind: 'binary';
  readonly operator: BinaryOperator;
  readonly left: Expression;
  readonly right: Expression;
}

/** An HCL conditional expression: `a ? b : c`. */
export interface Conditional extends Node {
  readonly kind: 'conditional';
  readonly condition: Expression;
  readonly then: Expression;
  readonly otherwise: Expression;
}

/** An HCL `for` expression: `[for k, v in c : value if cond]` or `{for k, v in c : key => value... if cond}`. */
export interface For extends Node {
  readonly kind: 'for';
  readonly keyName: string | undefined;
  readonly valueName: string;
  readonly collection: Expression;
  /** Present for the `{}` form only. */
  readonly key: Expression | undefined;
  readonly value: Expression;
  readonly condition: Expression | undefined;
  readonly group: boolean;
}

/** An HCL tuple expression: `[a, b]`. */
export interface Tuple extends Node {
  readonly kind: 'tuple';
  readonly items: readonly Expression[];
}

/** One key-value pair of an HCL object expression. */
export interface ObjectItem {
  /** A bare word is already a plain string here; `(word)` is an expression. */
  readonly key: Expression;
  readonly value: Expression;
}

/** An HCL object expression: `{ key = value }`. */
export interface ObjectExpression extends Node {
  readonly kind: 'object';
  readonly items: readonly ObjectItem[];
}

/** A parenthesized HCL expression. */
export interface Parentheses extends Node {
  readonly kind: 'parentheses';
  readonly inner: Expression;
}

/** Any HCL expression node. */
export type Expression =
  | Literal
  | Template
  | TemplateWrap
  | Traversal
  | RelativeTraversal
  | Index
  | Splat
  | SplatItem
  | FunctionCall
  | Unary
  | Binary
  | Conditional
  | For
  | Tuple
  | ObjectExpression
  | Parentheses;

/** An HCL attribute: `name = value`. */
export interface AttributeNode extends Node {
  readonly name: string;
  readonly nameRange: Range;
  readonly value: Expression;
}

/** A label of an HCL block, such as `"web"` in `job "web" {}`. */
export interface Label {
  readonly text: string;
  readonly range: Range;
}

/** An HCL block with its type, labels and body. */
export interface BlockNode extends Node {
  readonly type: string;
  readonly typeRange: Range;
  readonly labels: readonly Label[];
  readonly body: BodyNode;
}

/** The attributes and blocks of an HCL file or block. */
export interface BodyNode extends Node {
  readonly attributes: readonly AttributeNode[];
  readonly blocks: readonly BlockNode[];
  /** Where a missing item is reported: the closing brace, or the end of the file. */
  readonly endRange: Range;
}
