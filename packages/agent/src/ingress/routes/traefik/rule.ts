// SPDX-License-Identifier: MPL-2.0
// Parses the rule of a Traefik router into the hosts and paths that it covers. Pure.

import { isIngressHost } from '../hosts.ts';
import { isHostTemplate } from '../node-hosts.ts';
import { isIngressPath } from '../paths.ts';

/** Maximum length in characters of a Traefik rule that the ingress reads. The router of a longer one is not served. */
const maxRuleLength = 2_000;
/** Maximum number of host and path pairs that one Traefik rule may expand to. The router of a larger one is not served. */
const maxRuleMatches = 64;

/** One alternative of a Traefik rule. Without a host it applies to all, and without a path to all paths. */
export interface RuleMatch {
  readonly host?: string;
  /** An `ingress.path`. */
  readonly path?: string;
}

/** What a Traefik rule covers. */
interface ParsedRule {
  readonly matches: readonly RuleMatch[];
  /** If false, the rule tests something else too, or is invalid. The matches then cover more than it does. */
  readonly isExact: boolean;
}

/** Returns what one matcher covers for one of its values, or undefined if the ingress can't test that. */
function matchOf(matcher: string, value: string, hasNodes: boolean): RuleMatch | undefined {
  if (matcher === 'host' && hasNodes && isHostTemplate(value)) return { host: value };
  if (matcher === 'host')
    return isIngressHost(value.toLowerCase()) ? { host: value.toLowerCase() } : undefined;
  if ((matcher !== 'path' && matcher !== 'pathprefix') || /[*$]/.test(value)) return undefined;
  // `PathPrefix` compares text, so `/api` also matches `/api-docs`.
  const prefix = value.endsWith('/') ? value.replace(/(?<=.)\/$/, '') : `${value}*`;
  const path = matcher === 'path' ? `${value}$` : prefix;
  return isIngressPath(path) ? { path } : undefined;
}

/** Returns the hosts that a rule mentions, or a match for all hosts if it has none. */
function mentionedHosts(rule: string, hasNodes: boolean): RuleMatch[] {
  const matches = [...rule.matchAll(/\bHost\(([^()]*)\)/gi)].flatMap(([, list = '']) =>
    list.split(',').flatMap((each) => matchOf('host', each.replace(/[`"'\s]/g, ''), hasNodes) ?? []),
  );
  return matches.length > 0 ? matches : [{}];
}

/** Parses the rule of a Traefik router. @param hasNodes whether a host may have a node's variables */
export function parseTraefikRule(rule: string, hasNodes = false): ParsedRule {
  const tokens: string[] =
    (rule.length <= maxRuleLength && rule.match(/`[^`]*`|"[^"]*"|&&|\|\||\w+|\S/g)) || [];
  const take = (token: string): boolean => tokens[0] === token && tokens.shift() !== undefined;
  let isExact = true;
  const anything = (): RuleMatch => {
    isExact = false;
    return {};
  };
  const both = (a: RuleMatch, b: RuleMatch): RuleMatch => {
    if ((a.host && b.host) || (a.path && b.path)) isExact = false;
    return { ...b, ...a };
  };
  const anyOf = (): RuleMatch[] | undefined => {
    const first = allOf();
    if (!first || !take('||')) return first;
    const rest = anyOf();
    return rest && [...first, ...rest];
  };
  const allOf = (): RuleMatch[] | undefined => {
    const first = matcher();
    if (!first || !take('&&')) return first;
    const rest = allOf();
    if (!rest || first.length * rest.length > maxRuleMatches) return undefined;
    return first.flatMap((a) => rest.map((b) => both(a, b)));
  };
  const matcher = (): RuleMatch[] | undefined => {
    if (take('!')) return matcher() && [anything()];
    if (take('(')) {
      const inner = anyOf();
      return take(')') ? inner : undefined;
    }
    const name = tokens.shift()?.toLowerCase() ?? '';
    if (!take('(')) return undefined;
    const values: (string | undefined)[] = [];
    do values.push(/^[`"](.*)[`"]$/.exec(tokens.shift() ?? '')?.[1]);
    while (take(','));
    if (!take(')') || values.includes(undefined)) return undefined;
    return values.map((value = '') => matchOf(name, value, hasNodes) ?? anything());
  };
  const matches = anyOf();
  if (matches && tokens.length === 0 && matches.length <= maxRuleMatches) return { matches, isExact };
  return { matches: mentionedHosts(rule, hasNodes), isExact: false };
}
