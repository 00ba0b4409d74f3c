// SPDX-License-Identifier: MPL-2.0

import { AppError } from '#base';

/** The fields of a catalog service, or of its definition, that say whether it is a Connect proxy. */
interface MaybeConnectProxy {
  readonly Kind?: string | undefined;
  readonly Proxy: unknown;
}

/** Returns the name of the service that a Connect proxy accepts connections for, or undefined for any other service. */
export function proxyDestination({ Kind, Proxy: proxy }: MaybeConnectProxy): string | undefined {
  const name = (proxy as { readonly DestinationServiceName?: unknown } | null)?.DestinationServiceName;
  return Kind === 'connect-proxy' && typeof name === 'string' && name !== '' ? name : undefined;
}

/** Rejects a Connect proxy without a destination. @throws AppError `invalid` with Consul's message */
export function requireProxyDestination(service: MaybeConnectProxy): void {
  if (service.Kind === 'connect-proxy' && proxyDestination(service) === undefined)
    throw new AppError(
      'invalid',
      'Proxy.DestinationServiceName must be non-empty for Connect proxy services',
    );
}
