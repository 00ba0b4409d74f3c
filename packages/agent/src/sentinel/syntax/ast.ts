// SPDX-License-Identifier: MPL-2.0
// The tree of a policy. `at` and `end`: its place in the text.

export interface Place {
  readonly at: number;
  readonly end: number;
}

export type Comparison =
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
export type Arithmetic = '+' | '-' | '*' | '/' | '%';
export type Logic = 'and' | 'or' | 'xor';
export type Quantifier = 'all' | 'any' | 'filter' | 'map';

export type Expression = Place &
  (
    | { readonly kind: 'literal'; readonly value: string | bigint | number }
    | { readonly kind: 'name'; readonly name: string }
    | { readonly kind: 'list'; readonly items: readonly Expression[] }
    | { readonly kind: 'map'; readonly pairs: readonly (readonly [Expression, Expression])[] }
    | { readonly kind: 'sign'; readonly operator: '+' | '-'; readonly operand: Expression }
    | { readonly kind: 'not'; readonly operand: Expression }
    | {
        readonly kind: 'arithmetic';
        readonly operator: Arithmetic;
        readonly left: Expression;
        readonly right: Expression;
      }
    | { readonly kind: 'else'; readonly left: Expression; readonly right: Expression }
    | {
        readonly kind: 'comparison';
        readonly operator: Comparison;
        readonly left: Expression;
        readonly right: Expression;
      }
    | {
        readonly kind: 'logic';
        readonly operator: Logic;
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

export interface FunctionExpression extends Place {
  readonly kind: 'func';
  readonly params: readonly string[];
  readonly body: readonly Statement[];
}

export interface RuleExpression extends Place {
  readonly kind: 'rule';
  readonly when: Expression | undefined;
  readonly body: Expression;
}

export interface QuantifierExpression extends Place {
  readonly kind: 'quantifier';
  readonly form: Quantifier;
  readonly over: Expression;
  /** of one name: the value, or a map's key; of two: index or key, and value */
  readonly names: readonly [string] | readonly [string, string];
  readonly body: Expression;
}

export type Statement = Place &
  (
    | {
        readonly kind: 'assign';
        readonly target: Expression;
        /** undefined: `=` */
        readonly operator: Arithmetic | undefined;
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

export interface CaseBranch {
  readonly values: readonly Expression[];
  readonly body: readonly Statement[];
}

export interface ImportDeclaration extends Place {
  readonly path: string;
  readonly name: string;
}

export interface ParameterDeclaration extends Place {
  readonly name: string;
  readonly fallback: Expression | undefined;
}

export interface PolicyTree {
  readonly imports: readonly ImportDeclaration[];
  readonly params: readonly ParameterDeclaration[];
  readonly body: readonly Statement[];
}
