// SPDX-License-Identifier: MPL-2.0
// What a user should know about a Compose project's job, by importance. Pure.

import { AppError } from '#base';

/** A note about a Compose project. */
export interface Finding {
  /**
   * An `error` prevents the release of its service. A `risk` can cost data or open access. A `difference` behaves
   * unlike Compose. A `detail` says how something is done.
   */
  readonly kind: 'error' | 'risk' | 'difference' | 'detail';
  readonly text: string;
}

const kinds: readonly Finding['kind'][] = ['error', 'risk', 'difference', 'detail'];

/** Makes findings of one kind. */
export const findingsOf = (kind: Finding['kind'], texts: readonly string[]): Finding[] =>
  texts.map((text) => ({ kind, text }));

/** Sorts findings by importance, and drops repeated ones. */
export function rankedFindings(findings: readonly Finding[]): Finding[] {
  const unique = [...new Map(findings.map((finding) => [finding.text, finding])).values()];
  return unique.sort((a, b) => kinds.indexOf(a.kind) - kinds.indexOf(b.kind));
}

/** Returns the findings to show, the most important first. Services with the same note share one. */
export function shownFindings(findings: readonly Finding[], { verbose = false } = {}): Finding[] {
  const parts = rankedFindings(findings)
    .filter(({ kind }) => verbose || kind !== 'detail')
    .map(({ kind, text }) => {
      const service = /^[\w.-]+(?=: )/.exec(text)?.[0] ?? '';
      return { kind, service, rest: text.slice(service.length) };
    });
  return [...Map.groupBy(parts, ({ rest }) => rest)].map(([rest, same]) => ({
    kind: same[0]?.kind ?? 'risk',
    text: same.map(({ service }) => service).join(', ') + rest,
  }));
}

/** @throws AppError `invalid` with the findings that are errors, if there are any */
export function checkNoErrors(findings: readonly Finding[]): void {
  const errors = shownFindings(findings).flatMap(({ kind, text }) => (kind === 'error' ? text : []));
  if (errors.length > 0)
    throw new AppError('invalid', ['edit the Compose file first:', ...errors].join('\n  * '));
}
