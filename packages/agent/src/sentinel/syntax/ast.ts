// SPDX-License-Identifier: MPL-2.0
// The syntax tree of a Sentinel policy.

/** The start and end offsets of a syntax tree node in a Sentinel policy's source. */
export interface SourceRange {
  readonly at: number;
  readonly end: number;
}

/** A comparison operator of the Sentinel policy language, including membership tests and `matches`. */
export type ComparisonOperator =
  | 'is'
  | 'is not'
  | '<'
  | '<='
  | '>'
  | '>='
  | 'in'
  | 'not in'
  | 'contains'
  | 'not contains'
  | 'matches'
  | 'not matches';
/** An arithmetic operator of the Sentinel policy language. */
export type ArithmeticOperator = '+' | '-' | '*' | '/' | '%';
/** A binary logical operator of the Sentinel policy language. */
export type LogicalOperator = 'and' | 'or' | 'xor';
/** A Sentinel keyword that iterates over a collection. */
export type Quantifier = 'all' | 'any' | 'filter' | 'map';

/** An expression node of a Sentinel syntax tree. */
export type Expression = SourceRange &
  (
    | { readonly kind: 'literal'; readonly value: string | bigint | number }
    | { readonly kind: 'name'; readonly name: string }
    | { readonly kind: 'list'; readonly items: readonly Expression[] }
    | { readonly kind: 'map'; readonly pairs: readonly (readonly [Expression, Expression])[] }
    | { readonly kind: 'sign'; readonly operator: '+' | '-'; readonly operand: Expression }
    | { readonly kind: 'not'; readonly operand: Expression }
    | {
        readonly kind: 'arithmetic';
        readonly operator: ArithmeticOperator;
        readonly left: Expression;
        readonly right: Expression;
      }
    | { readonly kind: 'else'; readonly left: Expression; readonly right: Expression }
    | {
        readonly kind: 'comparison';
        readonly operator: ComparisonOperator;
        readonly left: Expression;
        readonly right: Expression;
      }
    | {
        readonly kind: 'logic';
        readonly operator: LogicalOperator;
        readonly left: Expression;
        readonly right: Expression;
      }
    | {
        readonly kind: 'test';
        readonly what: 'empty' | 'defined';
        readonly negated: boolean;
        readonly operand: Expression;
      }
    | { readonly kind: 'field'; readonly of: Expression; readonly name: string }
    | { readonly kind: 'index'; readonly of: Expression; readonly index: Expression }
    | {
        readonly kind: 'slice';
        readonly of: Expression;
        readonly low: Expression | undefined;
        readonly high: Expression | undefined;
      }
    | { readonly kind: 'call'; readonly callee: Expression; readonly args: readonly Expression[] }
    | FunctionExpression
    | RuleExpression
    | QuantifierExpression
  );

/** A function literal in a Sentinel syntax tree: `func(params) { body }`. */
export interface FunctionExpression extends SourceRange {
  readonly kind: 'func';
  readonly params: readonly string[];
  readonly body: readonly Statement[];
}

/** A rule in a Sentinel syntax tree: `rule [when condition] { body }`. */
export interface RuleExpression extends SourceRange {
  readonly kind: 'rule';
  readonly when: Expression | undefined;
  readonly body: Expression;
}

/** A quantifier expression in a Sentinel syntax tree, such as `all items as item { body }`. */
export interface QuantifierExpression extends SourceRange {
  readonly kind: 'quantifier';
  readonly form: Quantifier;
  readonly over: Expression;
  /** One variable binds a list's value or a map's key. Two bind the index or key, and the value. */
  readonly names: readonly [string] | readonly [string, string];
  readonly body: Expression;
}

/** A statement node of a Sentinel syntax tree. */
export type Statement = SourceRange &
  (
    | {
        readonly kind: 'assign';
        readonly target: Expression;
        /** The operator of a compound assignment, or undefined for a plain `=`. */
        readonly operator: ArithmeticOperator | undefined;
        readonly value: Expression;
      }
    | { readonly kind: 'function'; readonly name: string; readonly value: FunctionExpression }
    | {
        readonly kind: 'if';
        readonly condition: Expression;
        readonly then: readonly Statement[];
        readonly otherwise: readonly Statement[];
      }
    | {
        readonly kind: 'case';
        readonly subject: Expression | undefined;
        readonly branches: readonly CaseBranch[];
        readonly otherwise: readonly Statement[];
      }
    | {
        readonly kind: 'for';
        readonly over: Expression;
        readonly names: readonly [string] | readonly [string, string];
        readonly body: readonly Statement[];
      }
    | { readonly kind: 'break' | 'continue' }
    | { readonly kind: 'return'; readonly value: Expression }
    | { readonly kind: 'expression'; readonly value: Expression }
  );

/** One `when` branch of a `case` statement in a Sentinel syntax tree. */
export interface CaseBranch {
  readonly values: readonly Expression[];
  readonly body: readonly Statement[];
}

/** An import declaration in a Sentinel syntax tree: `import "path" [as name]`. */
export interface ImportDeclaration extends SourceRange {
  readonly path: string;
  readonly name: string;
}

/** A parameter declaration in a Sentinel syntax tree: `param name [default fallback]`. */
export interface ParameterDeclaration extends SourceRange {
  readonly name: string;
  readonly fallback: Expression | undefined;
}

/** The syntax tree of a whole Sentinel policy. */
export interface PolicyTree {
  readonly imports: readonly ImportDeclaration[];
  readonly params: readonly ParameterDeclaration[];
  readonly body: readonly Statement[];
}
