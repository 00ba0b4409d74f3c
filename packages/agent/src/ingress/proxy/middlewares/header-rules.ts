// SPDX-License-Identifier: MPL-2.0
// The middlewares that set headers: custom ones, those for security and CORS, and the cookie of sticky sessions.

import { createHash } from 'node:crypto';
import type { OutgoingHttpHeaders } from 'node:http';
import { isTrueLabel, listOfLabel } from '../../routes/labels.ts';
import { middlewarePattern } from '../../routes/patterns.ts';
import type { LocalResponse } from '../exchange.ts';
import { addCookie, addVary, type ChainRequest, removeHeader, type Step, type StepInput } from './step.ts';

type Options = StepInput['options'];
type Rules = readonly (readonly [name: string, value: string])[];

/** Maximum length in characters of an `Origin` that the ingress compares with a regular expression. Longer ones don't match. */
const maxOriginLength = 300;

const customRules = (options: Options, prefix: string): Rules =>
  Object.entries(options).flatMap(([key, value]) =>
    key.startsWith(prefix) ? [[key.slice(prefix.length), value] as const] : [],
  );

/** An empty value removes the header. */
function applyRules(headers: OutgoingHttpHeaders, rules: Rules): void {
  for (const [name, value] of rules) {
    removeHeader(headers, name);
    if (value !== '') headers[name] = value;
  }
}

const setRules = (values: Readonly<Record<string, string | false | undefined>>): Rules =>
  Object.entries(values).flatMap(([name, value]) => (value ? [[name, value] as const] : []));

function securityRules(options: Options, isSecure: boolean): Rules {
  const has = (option: string): boolean => isTrueLabel(options[option]);
  const seconds = Number(options['stsseconds'] ?? 0);
  const sts = `max-age=${seconds}${has('stsincludesubdomains') ? '; includeSubDomains' : ''}${has('stspreload') ? '; preload' : ''}`;
  return setRules({
    'strict-transport-security': seconds > 0 && (isSecure || has('forcestsheader')) && sts,
    'x-frame-options': options['customframeoptionsvalue'] || (has('framedeny') && 'DENY'),
    'x-content-type-options': has('contenttypenosniff') && 'nosniff',
    'x-xss-protection': options['custombrowserxssvalue'] || (has('browserxssfilter') && '1; mode=block'),
    'content-security-policy': options['contentsecuritypolicy'],
    'content-security-policy-report-only': options['contentsecuritypolicyreportonly'],
    'referrer-policy': options['referrerpolicy'],
    'permissions-policy': options['permissionspolicy'],
  });
}

/** Returns the step for a middleware's CORS options, if it has any. It responds to preflight requests itself. */
function corsStep(options: Options): ((request: ChainRequest) => LocalResponse | undefined) | undefined {
  const isSet = ([key, value]: readonly [string, string]): boolean =>
    /^(accesscontrol|addvaryheader)/.test(key) && !/^(false|)$/i.test(value);
  if (!Object.entries(options).some(isSet)) return undefined;
  const list = (option: string): string[] => listOfLabel(options[`accesscontrol${option}`]);
  const origins = list('alloworiginlist');
  const patterns = list('alloworiginlistregex').flatMap((text) => middlewarePattern(text) ?? []);
  const hasCredentials = isTrueLabel(options['accesscontrolallowcredentials']);
  // Browsers accept no wildcard with credentials.
  const allowed = (option: string, asked: string | undefined): string | undefined =>
    hasCredentials && list(option).includes('*') ? asked : list(option).join();
  const allowedOrigin = (origin = ''): string | false => {
    const listed = origins.find((each) => each === origin || each === '*');
    if (listed !== undefined) return hasCredentials ? origin : listed;
    return origin.length <= maxOriginLength && patterns.some((pattern) => pattern.test(origin)) && origin;
  };
  return ({ exchange: { method, headers }, onResponse }) => {
    const common = setRules({
      'access-control-allow-origin': allowedOrigin(headers.origin),
      'access-control-allow-credentials': hasCredentials && 'true',
      'access-control-expose-headers': allowed('exposeheaders', undefined),
    });
    const askedMethod = headers['access-control-request-method'];
    if (method === 'OPTIONS' && askedMethod && headers.origin) {
      const preflight = setRules({
        'access-control-allow-headers': allowed('allowheaders', headers['access-control-request-headers']),
        'access-control-allow-methods': allowed('allowmethods', askedMethod),
        'access-control-max-age': options['accesscontrolmaxage'],
      });
      return {
        status: 200,
        text: '',
        headers: Object.fromEntries([...common, ...preflight]),
        body: Buffer.alloc(0),
      };
    }
    onResponse.push((response) => {
      applyRules(response, common);
      if (isTrueLabel(options['addvaryheader'])) addVary(response, 'Origin');
    });
    return undefined;
  };
}

/** Sets and removes headers of requests and responses. */
export function headersStep({ options }: StepInput): Step {
  const ofRequest = customRules(options, 'customrequestheaders.');
  const host = ofRequest.find(([name]) => name === 'host')?.[1];
  const others = ofRequest.filter(([name]) => name !== 'host');
  const hookOf = (isSecure: boolean): ((headers: OutgoingHttpHeaders) => void) => {
    const rules = [...customRules(options, 'customresponseheaders.'), ...securityRules(options, isSecure)];
    return (headers) => applyRules(headers, rules);
  };
  const secure = hookOf(true);
  const plain = hookOf(false);
  const cors = corsStep(options);
  return (request) => {
    const preflight = cors?.(request);
    if (preflight) return preflight;
    applyRules(request.headers, others);
    if (host) request.authority = host;
    request.onResponse.push(request.origin.isSecure ? secure : plain);
    return undefined;
  };
}

/** Keeps a client on one instance with a cookie. Its value depends only on the instance, so all ingress nodes agree. */
export function stickyStep({ options, route }: StepInput): Step {
  const { Namespace, JobID, Path } = route.spec;
  // Routes that share a host may have different instances.
  const id = createHash('sha256').update(`${Namespace} ${JobID} ${Path}`).digest('hex').slice(0, 8);
  const [name = '', ...attributes] = (
    options['cookie'] ?? `serai_${id}; Path=/; HttpOnly; SameSite=Lax`
  ).split('; ');
  return (request) => {
    const given = String(request.exchange.headers.cookie ?? '')
      .split(';')
      .map((cookie) => cookie.trim())
      .find((cookie) => cookie.startsWith(`${name}=`))
      ?.slice(name.length + 1);
    request.preferred = given === undefined ? undefined : route.backendWithId(given);
    const secure = options['cookie'] === undefined && request.origin.isSecure ? ['Secure'] : [];
    request.onResponse.push((headers, backend) => {
      if (backend && backend.id !== given)
        addCookie(headers, [`${name}=${backend.id}`, ...attributes, ...secure].join('; '));
    });
    return undefined;
  };
}
