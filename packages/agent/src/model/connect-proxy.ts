// SPDX-License-Identifier: MPL-2.0

/** The fields of a catalog service, or of its definition, that say whether it is a Connect proxy. */
export interface MaybeConnectProxy {
  readonly Kind?: string | undefined;
  readonly Proxy: unknown;
}

/** Returns the name of the service that a Connect proxy accepts connections for, or undefined for any other service. */
export function proxyDestination({ Kind, Proxy: proxy }: MaybeConnectProxy): string | undefined {
  const name = (proxy as { readonly DestinationServiceName?: unknown } | null)?.DestinationServiceName;
  return Kind === 'connect-proxy' && typeof name === 'string' && name !== '' ? name : undefined;
}
