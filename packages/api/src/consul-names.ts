// SPDX-License-Identifier: MPL-2.0
// Names and IDs that have a fixed meaning in the Consul-compatible catalog.

/** Accessor ID of Consul's anonymous ACL token, which applies to requests without a token. */
export const consulAnonymousTokenId = '00000000-0000-0000-0000-000000000002';

/**
 * Returns `<name>_ns_<namespace>`, the name under which the Consul catalog lists a job's service when the plain name
 * refers to a service of another namespace or outside jobs. It has no dot, which consul-template would read as a tag.
 */
export const qualifiedServiceName = (name: string, namespace: string): string => `${name}_ns_${namespace}`;

/** Splits a catalog service name of the form `<name>_ns_<namespace>`. Returns undefined for any other name. */
export function splitQualifiedServiceName(
  text: string,
): { readonly name: string; readonly namespace: string } | undefined {
  const [, name, namespace] = /^(.+)_ns_([a-zA-Z0-9-]+)$/.exec(text) ?? [];
  return name === undefined || namespace === undefined ? undefined : { name, namespace };
}
