// SPDX-License-Identifier: MPL-2.0
// Query parameters of a route, declared by type.

/**
 * The type of a query parameter. `uint` and `int` reject non-integers and values that a number can't hold exactly.
 * `time` is Unix nanoseconds with microsecond precision. `strings` may be repeated.
 */
export type QueryKind = 'string' | 'bool' | 'int' | 'uint' | 'time' | 'strings';

/** The declaration of one URL query parameter of an HTTP route. */
export interface QueryParam<K extends QueryKind = QueryKind> {
  readonly kind: K;
  /** Value when the parameter is missing or empty; without one the parameter stays undefined. */
  readonly fallback?: string | boolean | number;
  /** Flags only: the name alone, as in `?full`, means true. */
  readonly bare?: true;
}

/** A route's query parameters by name. */
export type QuerySpec = Readonly<Record<string, QueryParam>>;

interface QueryTypes {
  string: string;
  bool: boolean;
  int: number;
  uint: number;
  time: number;
  strings: readonly string[];
}

type ValueOf<P> = P extends QueryParam<infer K> ? QueryTypes[K] : never;
type DefaultedKeys<Q> = {
  [K in keyof Q]: Q[K] extends { readonly fallback: string | boolean | number } ? K : never;
}[keyof Q];

/** The parsed query parameters that a route's handler receives. */
export type QueryOf<Q> = { readonly [K in DefaultedKeys<Q>]: ValueOf<Q[K]> } & {
  readonly [K in Exclude<keyof Q, DefaultedKeys<Q>>]?: ValueOf<Q[K]> | undefined;
};

/** The query parameters that a caller passes to a route, all optional. */
export type QueryInput<Q> = { readonly [K in keyof Q]?: ValueOf<Q[K]> | undefined };

/** Declares a string query parameter of an HTTP route. */
export const text: QueryParam<'string'> = { kind: 'string' };
/** Declares a string query parameter of an HTTP route that may be repeated. */
export const texts: QueryParam<'strings'> = { kind: 'strings' };
/** Declares a non-negative integer query parameter of an HTTP route. */
export const whole: QueryParam<'uint'> = { kind: 'uint' };
/** Declares a query parameter of an HTTP route that holds a time in Unix nanoseconds. */
export const time: QueryParam<'time'> = { kind: 'time' };
/** Declares a signed integer query parameter of an HTTP route. */
export const signedWhole: QueryParam<'int'> = { kind: 'int' };
/** Declares a boolean query parameter of an HTTP route that defaults to false. */
export const flag: QueryParam<'bool'> & { readonly fallback: boolean } = { kind: 'bool', fallback: false };
/**
 * Declares a boolean query parameter of an HTTP route that defaults to false and is true when given without a value.
 */
export const bareFlag: QueryParam<'bool'> & { readonly fallback: boolean } = {
  kind: 'bool',
  fallback: false,
  bare: true,
};
/** Declares a boolean query parameter of an HTTP route that defaults to true. */
export const flagOn: QueryParam<'bool'> & { readonly fallback: boolean } = { kind: 'bool', fallback: true };
/** Declares a string query parameter of an HTTP route, with a default value. */
export function textOr(fallback: string): QueryParam<'string'> & { readonly fallback: string } {
  return { kind: 'string', fallback };
}
/** Declares a non-negative integer query parameter of an HTTP route, with a default value. */
export function wholeOr(fallback: number): QueryParam<'uint'> & { readonly fallback: number } {
  return { kind: 'uint', fallback };
}
