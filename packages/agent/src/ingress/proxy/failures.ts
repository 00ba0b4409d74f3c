// SPDX-License-Identifier: MPL-2.0
// Why requests fail in the ingress process, in words that say what to do.

import type { IngressRoute } from '@serai/api';
import { AppError, type Clock } from '#base';
import { ingressConnectionKey, ingressFailureKey } from '../routes/backends.ts';

/** The number of a route's requests in a row that must fail before it is reported. */
const reportedStreak = 3;
/** The same for the service's own 5xx responses, of which one broken page can cause a few. */
const reportedErrorStreak = 10;
/** The number of paths that must fail with a 5xx status for a route to count as failing, while another path has worked. */
const reportedErrorPaths = 3;
/** Time in milliseconds after its last failed request for which a route is reported. It may have recovered unnoticed. */
const rememberedMs = 300_000;

/** The reason of a request that its client ended after a long wait. */
export const abandonedReason = 'visitors gave up waiting for a response';

/** The reason of a request to which the service responded with a 5xx status. */
export const serverErrorReason = 'the service responds to every request with a 5xx status: see its logs';

/** Explanations by the code or message of a TLS error. The first that matches applies. */
const tlsAdvice: readonly (readonly [RegExp, string])[] = [
  [
    /^(UNABLE_TO_(VERIFY_LEAF|GET_ISSUER)|(DEPTH_ZERO_)?SELF_SIGNED_CERT)/,
    "its certificate is self-signed or from an unknown CA: in the definitions, add the CA to a serversTransport's rootCAs",
  ],
  [
    /^ERR_TLS_CERT_ALTNAME_INVALID/,
    "its certificate is for another name: use that name in its URL, or as a serversTransport's serverName",
  ],
  [/^CERT_HAS_EXPIRED/, 'its certificate has expired: renew it'],
  [/^CERT_NOT_YET_VALID/, 'its certificate is not valid yet: check the clocks of both machines'],
  [
    /wrong.version.number|packet.length.too.long/i,
    'it does not speak TLS on this port: use http instead of https, or its TLS port',
  ],
  [
    /before secure TLS connection/,
    'it closed the connection during the TLS handshake: if it speaks plain HTTP, use http instead of https',
  ],
  [
    /alert.certificate.required/i,
    'it requires a client certificate, which the ingress does not have: turn that requirement off',
  ],
  [
    /^ERR_SSL_|SSL routines/,
    'the TLS connection failed: it must offer TLS 1.2 or 1.3, know the requested name, and need no client certificate',
  ],
];

/** Explains an error of a connection to an HTTPS backend. Node's own messages are meant for programmers. */
export function explainTlsFailure(error: unknown): string {
  const { message } = AppError.from(error);
  const text = `${(error as NodeJS.ErrnoException).code} ${message}`;
  return tlsAdvice.find(([pattern]) => pattern.test(text))?.[1] ?? message;
}

interface Streak {
  readonly spec: IngressRoute;
  readonly count: number;
  readonly reason: string;
  readonly lastMs: number;
  /** The first few paths that have failed. */
  readonly paths: ReadonlySet<string>;
}

const pathOf = (target: string): string => target.split('?', 1)[0] ?? '';

interface Routed {
  readonly spec: IngressRoute;
}

/** Whether a streak still describes a route. A service that fails every request is no better for losing an instance. */
function outlasts({ spec, reason }: Streak, next: IngressRoute): boolean {
  const known = new Set(spec.Backends?.map(ingressConnectionKey));
  const hasNoNewBackend = (next.Backends ?? []).every((each) => known.has(ingressConnectionKey(each)));
  const Backends = reason === serverErrorReason && hasNoNewBackend ? next.Backends : spec.Backends;
  return JSON.stringify({ ...spec, Backends }) === JSON.stringify(next);
}

/** The routes whose latest requests have all failed, at whatever stage. */
export class FailingRoutes {
  readonly #clock: Clock;
  readonly #streaks = new Map<Routed, Streak>();
  readonly #lastSuccess = new WeakMap<Routed, { readonly target: string; readonly atMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  failed(route: Routed, reason: string, target = ''): void {
    const before = this.#current(route);
    const paths = new Set([...(before?.paths ?? []), pathOf(target)].slice(0, reportedErrorPaths));
    const count = (before?.count ?? 0) + 1;
    this.#streaks.set(route, { spec: route.spec, count, reason, paths, lastMs: this.#clock.monotonicMs() });
  }

  succeeded(route: Routed, target: string): void {
    this.#lastSuccess.set(route, { target, atMs: this.#clock.monotonicMs() });
    if (this.#streaks.size === 0) return;
    // Those who browse a site leave its long polls behind, which may have a route of their own.
    for (const [each, { reason }] of this.#streaks)
      if (each === route || (reason === abandonedReason && each.spec.Host === route.spec.Host))
        this.#streaks.delete(each);
  }

  /** Returns the failure key and the reason of each route that keeps failing. */
  list(): (readonly [key: string, reason: string])[] {
    return [...this.#streaks.keys()].flatMap((route) => {
      const streak = this.#current(route);
      return streak && this.#isFailing(route, streak)
        ? [[ingressFailureKey(route.spec), streak.reason] as const]
        : [];
    });
  }

  /** Whether a streak stands for the whole route. One broken page says nothing about the others that have worked. */
  #isFailing(route: Routed, { count, reason, paths, lastMs }: Streak): boolean {
    if (reason !== serverErrorReason) return count >= reportedStreak;
    const good = this.#lastSuccess.get(route);
    const hasWorkingPath = good && lastMs - good.atMs <= rememberedMs && !paths.has(pathOf(good.target));
    return count >= reportedErrorStreak && (!hasWorkingPath || paths.size >= reportedErrorPaths);
  }

  /** Returns a route's streak, and forgets one that is old or from before the route changed. */
  #current(route: Routed): Streak | undefined {
    const streak = this.#streaks.get(route);
    if (!streak) return undefined;
    const isSame = streak.spec === route.spec || outlasts(streak, route.spec);
    if (!isSame || this.#clock.monotonicMs() - streak.lastMs > rememberedMs) this.#streaks.delete(route);
    else if (streak.spec !== route.spec) this.#streaks.set(route, { ...streak, spec: route.spec });
    return this.#streaks.get(route);
  }
}
