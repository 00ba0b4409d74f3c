// SPDX-License-Identifier: MPL-2.0
// The allow and deny lists of the `options` map, under their present and their old names.

/**
 * Returns a predicate for whether a client may use a task driver or fingerprinter (`kind` is "driver" or
 * "fingerprint"), from the allowlist and denylist in `client.options`. Without an allowlist, all that are not on the
 * denylist are allowed.
 */
export function nameFilter(
  options: Readonly<Record<string, string>>,
  kind: string,
): (name: string) => boolean {
  const allowed = names(options[`${kind}.allowlist`] ?? options[`${kind}.whitelist`]);
  const denied = names(options[`${kind}.denylist`] ?? options[`${kind}.blacklist`]);
  return (name) => (allowed.size === 0 || allowed.has(name)) && !denied.has(name);
}

function names(text: string | undefined): Set<string> {
  return new Set((text ?? '').split(',').flatMap((name) => name.trim() || []));
}
