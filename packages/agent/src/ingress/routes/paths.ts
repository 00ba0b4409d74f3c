// SPDX-License-Identifier: MPL-2.0
// Matches request paths against `ingress.path`. A path covers whole segments, unless it ends in `*`, which also covers
// partial ones, or in `$`, which covers nothing below it.

import type { IngressRoute } from '@serai/api';

/** Whether a string is a valid `ingress.path`. */
export const isIngressPath = (text: string): boolean =>
  text.length <= 256 && /^(?=\/)(\/(?!\.\.?(\/|$))[\w.~@:+-]+)*([/*]|\/?\$)?$/.test(text);

/** Whether a route's path covers only itself. */
export const isExactIngressPath = (routePath: string): boolean => routePath.endsWith('$');

/** Returns the text that all requests of a route's path start with. */
export const ingressPathPrefix = (routePath: string): string =>
  routePath.endsWith('*') || isExactIngressPath(routePath) ? routePath.slice(0, -1) : routePath;

/** Whether a route's path covers a request's path. */
export function ingressPathCovers(routePath: string, path: string): boolean {
  if (routePath === '/') return true;
  if (routePath.endsWith('*')) return path.startsWith(ingressPathPrefix(routePath));
  if (isExactIngressPath(routePath)) return path === ingressPathPrefix(routePath);
  return path.startsWith(routePath) && (path[routePath.length] ?? '/') === '/';
}

/** Whether a route's path covers every request of another route's path. */
export function ingressPathIncludes(routePath: string, other: string): boolean {
  if (isExactIngressPath(routePath)) return routePath === other;
  return ingressPathCovers(routePath, isExactIngressPath(other) ? ingressPathPrefix(other) : other);
}

/** Returns the rank of a route's path: among those that cover a request, the highest wins. */
export function ingressPathRank(routePath: string): number {
  if (isExactIngressPath(routePath)) return routePath.length - 0.75;
  return routePath.endsWith('*') ? routePath.length - 1.5 : routePath.length;
}

/** Returns the priority that Traefik would give a route of `ingress.*` tags: the length of the rule for it. */
export function impliedRoutePriority({ Host, Path }: Pick<IngressRoute, 'Host' | 'Path'>): number {
  return `Host(\`${Host}\`)${Path === '/' ? '' : ` && PathPrefix(\`${ingressPathPrefix(Path)}\`)`}`.length;
}
