// SPDX-License-Identifier: MPL-2.0
// Parses the `ingress.*` tags of a service. Pure.

import type { IngressMiddleware, IngressPolicy } from '@serai/api';
import { didYouMean, parseCidr, parseSize } from '#base';
import { isIngressHost, tcpPortOfHost } from './hosts.ts';
import { durationMsOfLabel } from './labels.ts';
import { isPasswordVariable, isSettableHeader } from './middleware-kinds.ts';
import { ingressPathPrefix, isIngressPath } from './paths.ts';
import { type IngressTagValues, middlewaresOfTags } from './tag-middlewares.ts';

/** Maximum number of values of one `ingress.*` tag, such as host names or allowed networks. More are rejected. */
const maxTagValues = 64;
/** Default timeout in milliseconds for a request through the ingress during which no data moves. `ingress.timeout` changes it. */
const defaultRequestTimeoutMs = 300_000;
/** Maximum value of `ingress.timeout`, in milliseconds. A higher one is rejected. */
export const maxRequestTimeoutMs = 3_600_000;
/** Default timeout in milliseconds for a stopping instance's requests to finish. `ingress.drain_timeout` changes it. */
export const defaultDrainTimeoutMs = 15_000;
/** Maximum value of `ingress.drain_timeout`, in milliseconds. A higher one is rejected. */
const maxDrainTimeoutMs = 120_000;

/**
 * The parsed `ingress.*` tags of a service: the hosts and paths under which the ingress exposes it, its protocol and
 * the routes' policy.
 */
export interface IngressPublication {
  /** The hosts of a Traefik rule that have a node's variables. They are not among `hosts`. */
  readonly hostTemplates?: readonly string[];
  /** Host names, and `tcp:<port>`. */
  readonly hosts: readonly string[];
  readonly paths: readonly string[];
  /** Host names that redirect to the first of `hosts`. */
  readonly redirectFrom: readonly string[];
  readonly protocol: 'http' | 'h2c' | 'https';
  readonly drainTimeoutMs: number;
  readonly policy: IngressPolicy;
  /** Set if it comes from a Traefik router. */
  readonly priority?: number;
  /** Set in a Compose project, for each of `hosts`. */
  readonly ranks?: ReadonlyMap<string, ProjectRank>;
}

/** How a route competes with the others of its Compose project. */
export interface ProjectRank {
  /** Undefined if the route's host and path imply it. */
  readonly priority: number | undefined;
  /** Whether a label sets the priority. */
  readonly isSet: boolean;
}

/** The result of parsing a service's `ingress.*` tags. There is no publication if there are errors or no such tags. */
interface ParsedIngressTags {
  readonly publication?: IngressPublication;
  readonly errors: readonly string[];
}

interface TagSyntax {
  readonly isValid: (value: string) => boolean;
  readonly expected: string;
  /** Whether the tag may be repeated and hold several values, separated by commas. */
  readonly isList?: true;
  /** Whether the tag may be repeated, with one value each. */
  readonly isRepeatable?: true;
  readonly isForTcp?: true;
}

const oneOf = (...words: readonly string[]): TagSyntax => ({
  isValid: (value) => words.includes(value),
  expected: `one of ${words.join(', ')}`,
});

const duration = (leastMs: number, mostMs: number): TagSyntax => ({
  isValid: (value) => durationMsOfLabel(value) >= leastMs && durationMsOfLabel(value) <= mostMs,
  expected: `a duration from ${leastMs / 1_000}s to ${mostMs / 60_000}m`,
});

/** The options that publish and guard a service. A tag that resembles one is never taken for another program's. */
const basicSyntax: ReadonlyMap<string, TagSyntax> = new Map(
  Object.entries<TagSyntax>({
    host: {
      isValid: (value) => isIngressHost(value.toLowerCase()),
      expected: 'a DNS name such as shop.example.com, without a scheme, port or path',
      isList: true,
    },
    path: {
      isValid: isIngressPath,
      expected:
        'a path prefix such as /api, /api* to include /api-docs, or /api$ for no other, without escapes',
      isList: true,
    },
    strip_path: oneOf('true', 'false'),
    redirect_from: {
      isValid: (value) => isIngressHost(value.toLowerCase()),
      expected: 'a DNS name such as www.example.com',
      isList: true,
    },
    protocol: oneOf('http', 'https', 'h2c', 'grpc'),
    tls: oneOf('auto', 'local', 'off'),
    allow: {
      isValid: (value) => value.length <= 49 && parseCidr(value, { prefixOptional: true }) !== undefined,
      expected: 'an IP address or a network such as 10.0.0.0/8',
      isList: true,
      isForTcp: true,
    },
    basic_auth: {
      isValid: (value) => /^[\w.@-]{1,64}:[0-9a-f]{64}$/.test(value),
      expected: 'user:<SHA-256 of the password>, as "serai ingress password <user>" prints it',
      isList: true,
    },
    max_body: {
      isValid: (value) => Number.isSafeInteger(parseSize(value)) && parseSize(value) !== 0,
      expected: 'a size such as 10MB',
    },
    rate_limit: {
      isValid: (value) => /^[1-9]\d{0,5}$/.test(value),
      expected: 'a number of requests per second and client address',
      isForTcp: true,
    },
    timeout: duration(1_000, maxRequestTimeoutMs),
    drain_timeout: { ...duration(0, maxDrainTimeoutMs), isForTcp: true },
    tcp: {
      isValid: (value) => tcpPortOfHost(`tcp:${value}`) !== undefined,
      expected: 'a port number',
      isForTcp: true,
    },
  }),
);

const matching = (pattern: RegExp, expected: string): TagSyntax => ({
  isValid: (value) => pattern.test(value),
  expected,
});
const url = matching(/^https?:\/\/\S+$/, 'a URL such as http://auth/verify');
const headerRule: TagSyntax = {
  isValid: (value) => value.includes(':') && isSettableHeader(value.slice(0, value.indexOf(':'))),
  expected: '"Name: value", or "Name:" to remove it, for a header that does not describe the connection',
  isRepeatable: true,
};
const reference = matching(/^[^\s.,=@]{1,128}(@\w{1,32})?$/, 'a name such as sso or sso@file');
/** The syntax of `ingress.middleware.<name>.<kind>.<option>`. The kind checks the value. */
const definition: TagSyntax = { isValid: () => true, expected: '' };

const syntax: ReadonlyMap<string, TagSyntax> = new Map([
  ...basicSyntax,
  ...Object.entries<TagSyntax>({
    basic_auth_variable: { isValid: isPasswordVariable, expected: 'the path of a variable below ingress/' },
    forward_auth: url,
    forward_auth_headers: { isValid: isSettableHeader, expected: 'a header name', isList: true },
    forward_auth_signin: url,
    request_header: headerRule,
    response_header: headerRule,
    redirect: {
      ...matching(/^\S+ +\S+( +permanent)?$/, 'a regular expression, a URL, and optionally "permanent"'),
      isRepeatable: true,
    },
    compress: oneOf('true', 'false'),
    pass_host_header: oneOf('true', 'false'),
    sticky: matching(
      /^[\w.-]{1,64}(; [\w-]{1,32}(=[!-:<-~]{1,256})?){0,8}$/,
      'true, or the name of a cookie with its attributes, such as "node; Path=/; Secure"',
    ),
    middlewares: { ...reference, isList: true },
    transport: reference,
    proxy_protocol: { ...oneOf('1', '2'), isForTcp: true },
  }),
]);

const prefix = 'ingress.';
/** Whether a service tag is meant for the ingress. A misspelled prefix counts, so that a restriction is never ignored. */
export const isIngressTag = (tag: string): boolean => /^\s*ingress\s*\./i.test(tag);
/** Whether a service tag names an option of the ingress, or looks like a misspelling of one. */
export function isIngressOption(tag: string): boolean {
  const key = /^\s*ingress\s*\.\s*(\w{1,64})\s*(?:=|$)/i.exec(tag)?.[1]?.toLowerCase();
  return key !== undefined && (basicSyntax.has(key) || didYouMean(key, basicSyntax.keys()) !== '');
}
const none: ParsedIngressTags = { errors: [] };
const parsed = new WeakMap<readonly string[], ParsedIngressTags>();

/** Parses the `ingress.*` tags among a service's tags. Results are cached by the identity of the list. */
export function parseIngressTags(tags: readonly string[] | null): ParsedIngressTags {
  if (!tags?.some(isIngressTag)) return none;
  const result = parsed.get(tags) ?? parse(tags.filter(isIngressTag));
  parsed.set(tags, result);
  return result;
}

function parse(tags: readonly string[]): ParsedIngressTags {
  const values = new Map<string, string[]>();
  const errors: string[] = [];
  for (const tag of tags) {
    const problem = addTag(values, tag);
    if (problem === undefined) continue;
    if (errors.push(`tag ${JSON.stringify(tag.slice(0, 120))}: ${problem}`) >= 10) break;
  }
  if (errors.length === 0) errors.push(...combinationProblems(values));
  if (errors.length > 0) return { errors };
  const { chain, errors: problems } = middlewaresOfTags(values);
  return problems.length > 0 ? { errors: problems } : { errors, publication: publicationOf(values, chain) };
}

function addTag(values: Map<string, string[]>, tag: string): string | undefined {
  if (!tag.startsWith(prefix)) return `it must start with "${prefix}", in lowercase and without spaces`;
  const at = tag.includes('=') ? tag.indexOf('=') : tag.length;
  const given = tag.slice(prefix.length, at).trim();
  const text = tag.slice(at + 1).trim();
  const isDefinition = /^middleware\.[^\s.,@]{1,128}\.\S{1,256}$/.test(given);
  const key = isDefinition ? given.toLowerCase() : given;
  const rule = isDefinition ? definition : syntax.get(key);
  if (!rule) {
    const hint = didYouMean(key.slice(0, 64), syntax.keys());
    return `the ingress has no such option.${hint || ` Its options are ${[...syntax.keys()].join(', ')}.`}`;
  }
  // A replacement refers to the groups of its regular expression as ${1} or ${name}.
  const variable = /^redirect$|\.replacement$/.test(key) ? /\$\{(NOMAD_|\w+\.)/ : /\$\{/;
  if (variable.test(text))
    return "runtime variables are not supported here, except the job's meta and names: use those, an HCL variable or a fixed value";
  const added = rule.isList ? text.split(',', maxTagValues + 1).map((each) => each.trim()) : [text];
  const all = [...(values.get(key) ?? []), ...added];
  if (!rule.isList && !rule.isRepeatable && all.length > 1) return 'it is set twice: remove one';
  if (all.length > maxTagValues) return `it has more than ${maxTagValues} values: remove some`;
  if (!added.every(rule.isValid)) return `the value must be ${rule.expected}`;
  values.set(key, all);
  return undefined;
}

function* combinationProblems(values: IngressTagValues): Generator<string> {
  const hosts = (values.get('host') ?? []).map((host) => host.toLowerCase());
  if (values.has('tcp')) {
    for (const key of values.keys())
      if (!syntax.get(key)?.isForTcp)
        yield `ingress.${key} does not apply to ingress.tcp: remove it, or move it to a second service`;
    return;
  }
  if (hosts.length === 0)
    yield 'its ingress tags publish nothing: add ingress.host=<name> or ingress.tcp=<port>';
  if (values.get('strip_path')?.[0] === 'true' && !values.has('path'))
    yield 'ingress.strip_path has no effect without ingress.path: add one, or remove it';
  if (
    values.get('strip_path')?.[0] === 'true' &&
    values.get('path')?.some((path) => ingressPathPrefix(path) !== path)
  )
    yield 'ingress.strip_path removes whole segments: remove the * or $ from ingress.path';
  for (const key of ['forward_auth_headers', 'forward_auth_signin'])
    if (values.has(key) && !values.has('forward_auth'))
      yield `ingress.${key} has no effect without ingress.forward_auth: add that, or remove it`;
  if (values.has('transport') && values.get('protocol')?.[0] !== 'https')
    yield 'ingress.transport has no effect without ingress.protocol=https: add that, or remove it';
  if (values.has('proxy_protocol')) yield 'ingress.proxy_protocol applies only to ingress.tcp: remove it';
  const redirected = values.get('redirect_from') ?? [];
  if (redirected.length > 0 && hosts[0]?.startsWith('*.'))
    yield 'ingress.redirect_from redirects to the first ingress.host, which is a wildcard: put a plain name first';
  for (const host of redirected.filter((each) => hosts.includes(each.toLowerCase())))
    yield `${host} is in both ingress.host and ingress.redirect_from: remove it from one`;
  if (values.get('tls')?.[0] !== 'off') return;
  for (const key of ['basic_auth', 'basic_auth_variable'].filter((each) => values.has(each)))
    yield `ingress.${key} with ingress.tls=off would send passwords unencrypted: remove one`;
  if (values.get('protocol')?.[0] === 'grpc')
    yield 'the ingress accepts gRPC only over TLS: remove ingress.tls=off';
}

function publicationOf(
  values: IngressTagValues,
  Middlewares: readonly IngressMiddleware[],
): IngressPublication {
  const one = (key: string): string | undefined => values.get(key)?.[0];
  const names = (key: string): string[] => [...new Set(values.get(key)?.map((name) => name.toLowerCase()))];
  const ms = (key: string, fallback: number): number =>
    values.has(key) ? Math.round(durationMsOfLabel(one(key) ?? '')) : fallback;
  const protocol = one('protocol') ?? 'http';
  return {
    hosts: values.has('tcp') ? [`tcp:${one('tcp')}`] : names('host'),
    paths: [...new Set((values.get('path') ?? ['/']).map((path) => path.replace(/(?<=.)\/$/, '')))],
    redirectFrom: names('redirect_from'),
    protocol: protocol === 'http' || protocol === 'https' ? protocol : 'h2c',
    drainTimeoutMs: ms('drain_timeout', defaultDrainTimeoutMs),
    policy: {
      TLS: values.has('tcp') ? 'off' : (one('tls') ?? 'auto'),
      StripPath: one('strip_path') === 'true',
      Allow: values.get('allow') ?? [],
      BasicAuth: values.get('basic_auth') ?? [],
      MaxBodyBytes: parseSize(one('max_body') ?? '0') ?? 0,
      RateLimit: Number(one('rate_limit') ?? 0),
      TimeoutMs: ms('timeout', defaultRequestTimeoutMs),
      ...(Middlewares.length > 0 && { Middlewares }),
    },
  };
}
