// SPDX-License-Identifier: MPL-2.0
// The names of the cluster network, which the DNS proxy answers itself. Pure.

/**
 * Returns the key under which a zone of the cluster network lists a name: `db` for `db` and `db.service.consul`, and
 * `db.service.prod.ns` for `db.service.prod.ns.consul`.
 */
export function clusterNameKey(name: string, domains: readonly string[]): string {
  const domain = domains.map((each) => `.${each.replace(/\.$/, '')}`).find((each) => name.endsWith(each));
  const rest = domain === undefined ? '' : name.slice(0, -domain.length);
  return /\.service(\.[^.]+\.ns)?$/.test(rest) ? rest.replace(/\.service$/, '') : name;
}
