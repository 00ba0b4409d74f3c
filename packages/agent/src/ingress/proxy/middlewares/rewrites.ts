// SPDX-License-Identifier: MPL-2.0
// The middlewares that redirect a request or change its path.

import { must } from '#base';
import { isTrueLabel, listOfLabel } from '../../routes/labels.ts';
import { middlewarePattern, replaceMatches } from '../../routes/patterns.ts';
import type { LocalResponse } from '../exchange.ts';
import { matchedPath } from '../route-table.ts';
import type { ChainRequest, Step, StepInput } from './step.ts';

/** Maximum length in characters of a URL on a route with a regular expression. Longer ones get 414. */
const maxMatchedUrlLength = 8_192;

const tooLong: LocalResponse = {
  status: 414,
  text: `the URL is longer than ${maxMatchedUrlLength} characters`,
};

function redirect(
  { exchange }: ChainRequest,
  location: string,
  options: StepInput['options'],
): LocalResponse {
  const [ofGet, ofOthers] = isTrueLabel(options['permanent']) ? ([301, 308] as const) : ([302, 307] as const);
  return { status: exchange.method === 'GET' ? ofGet : ofOthers, text: location, headers: { location } };
}

/** Redirects the URLs that match a regular expression. */
export function redirectRegexStep({ options }: StepInput): Step {
  const pattern = must(middlewarePattern(options['regex'] ?? ''), 'pattern');
  return (request) => {
    const url = `${request.origin.isSecure ? 'https' : 'http'}://${request.authority}${request.target}`;
    if (url.length > maxMatchedUrlLength) return tooLong;
    const location = replaceMatches(pattern, url, options['replacement'] ?? '') ?? url;
    return location === url ? undefined : redirect(request, location, options);
  };
}

/** Redirects to another scheme or port. */
export function redirectSchemeStep({ options, route }: StepInput): Step {
  const { scheme = '', port = '' } = options;
  const withoutDefault = (of: string, authority: string): string =>
    authority.replace(of === 'https' ? /:(443)?$/ : /:(80)?$/, '');
  return (request) => {
    // Traefik has such a router only on its HTTP port, where it passes nothing on.
    if (request.isTls && scheme === 'https' && route.spec.Policy.TLS === 'off')
      return { status: 404, text: 'no service is published at this path over HTTPS' };
    const current = request.origin.isSecure ? 'https' : 'http';
    const authority = withoutDefault(scheme, `${request.authority.replace(/:\d+$/, '')}:${port}`);
    const isThere =
      current === scheme && (port === '' || authority === withoutDefault(current, request.authority));
    return isThere ? undefined : redirect(request, `${scheme}://${authority}${request.target}`, options);
  };
}

const pathOf = ({ target }: ChainRequest): string => target.split('?', 1)[0] ?? '';

/** Gives a request a new path. Taking `/api` from `/api../x` must not leave a way out of the application's root. */
function rewrite(request: ChainRequest, path: string): LocalResponse | undefined {
  request.target = `${path.startsWith('/') ? '' : '/'}${path}${request.target.slice(pathOf(request).length)}`;
  return matchedPath(request.target) === undefined
    ? { status: 400, text: 'the path must have no "." or ".." segments' }
    : undefined;
}

/** Removes the first of several prefixes that the path has. */
export function stripPrefixStep({ options }: StepInput): Step {
  const prefixes = listOfLabel(options['prefixes']);
  return (request) => {
    const path = pathOf(request);
    const matched = matchedPath(request.target) ?? '';
    const prefix = prefixes.find((each) => path.startsWith(each) || matched.startsWith(each));
    if (prefix === undefined) return undefined;
    if (!path.startsWith(prefix)) return { status: 400, text: `the path must start with exactly ${prefix}` };
    request.headers['x-forwarded-prefix'] = prefix;
    return rewrite(request, path.slice(prefix.length).replace(/^\/+/, '/'));
  };
}

/** Removes what the first of several regular expressions matches at the start of the path. */
export function stripPrefixRegexStep({ options }: StepInput): Step {
  const patterns = listOfLabel(options['regex']).map((each) => must(middlewarePattern(each), 'pattern'));
  return (request) => {
    const path = pathOf(request);
    if (path.length > maxMatchedUrlLength) return tooLong;
    for (const pattern of patterns) {
      const matcher = pattern.matcher(path);
      if (!matcher.lookingAt() || matcher.end() === 0) continue;
      request.headers['x-forwarded-prefix'] = path.slice(0, matcher.end());
      return rewrite(request, path.slice(matcher.end()).replace(/^\/+/, '/'));
    }
    return undefined;
  };
}

/** Puts a prefix before the path. */
export function addPrefixStep({ options: { prefix = '' } }: StepInput): Step {
  return (request) => rewrite(request, prefix + pathOf(request));
}

/** Replaces the path, or the parts of it that match a regular expression. */
export function replacePathStep({ options: { path: fixed, regex, replacement = '' } }: StepInput): Step {
  const pattern = regex === undefined ? undefined : must(middlewarePattern(regex), 'pattern');
  return (request) => {
    const before = pathOf(request);
    if (pattern && before.length > maxMatchedUrlLength) return tooLong;
    const path = pattern ? replaceMatches(pattern, before, replacement) : fixed;
    if (path === undefined) return undefined;
    request.headers['x-replaced-path'] = before;
    return rewrite(request, path.replaceAll('?', '%3F'));
  };
}
