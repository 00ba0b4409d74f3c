// SPDX-License-Identifier: MPL-2.0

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

/** Returns Consul's error message for a Connect proxy without a destination, or undefined for any other service. */
export function proxyProblem(service: MaybeConnectProxy): string | undefined {
  return service.Kind === 'connect-proxy' && proxyDestination(service) === undefined
    ? 'Proxy.DestinationServiceName must be non-empty for Connect proxy services'
    : undefined;
}
