// SPDX-License-Identifier: MPL-2.0
// The one list of names that look secret. Audits and redaction use all of it. The built-in Sentinel policy and Compose
// reject jobs by a part each, and those parts must not grow, or a job that ran would be rejected.

/** The Sentinel policy's case-insensitive patterns. They have no backslashes, so they fit in a Sentinel string. */
export const plainSecret = {
  name: '(passw(or)?d|_pass$|_pwd$|secret|token|api_?key|private_?key|credential)',
  /** Names that match `name`, but say where a secret is or how long it lasts. */
  harmlessName: '(_(file|path|url|ttl)|proxy_pass)$',
  /** A value such as `postgres://user:password@host`, unless the password is interpolated. */
  urlWithPassword: '://[^/:@ ]*:[^/@$ ][^/@ ]*@',
} as const;

const policyName = new RegExp(plainSecret.name, 'i');
const harmlessName = new RegExp(plainSecret.harmlessName, 'i');
const composeName =
  /PASS(WORD|WD|PHRASE)|(?<!BY|COM|PROXY_?)PASS$|PWD?$|SECRET|TOKEN|CREDENTIAL|KEY(_BASE)?$/i;
/** The shell's directories, and keys that are public or only identify something. */
const publicName =
  /^(OLD)?PWD$|VALKEY$|(^|PUB|PUBLIC|PUBLISHABLE|SITE|CACHE|SORT|PARTITION|PRIMARY|FOREIGN|ROUTING|OBJECT)_?KEY$/i;

/** Whether Compose refuses to put a variable into a job as plain text because of its name. */
export const isComposeSecret = (name: string, value: string): boolean =>
  composeName.test(name) && !/_(FILE|PATH|DIR)$/i.test(name) && !/^(|true|false|yes|no|0|1)$/i.test(value);

/** Whether the security audit takes an environment variable for a secret because of its name. */
export function isNamedLikeSecret(name: string, value: string): boolean {
  if (value === '' || harmlessName.test(name)) return false;
  if (policyName.test(name)) return true;

  const isKeyFile = /\.[a-z]{2,4}$|^\/(secrets|local|run|etc)\//.test(value);
  return isComposeSecret(name, value) && !publicName.test(name) && !isKeyFile;
}

/** Whether the value of a field or environment variable with this name is redacted. Hiding too much is harmless. */
export function isRedactedName(name: string): boolean {
  if (policyName.test(name) || /encrypt_?key|authorization/i.test(name) || name.includes('AUTH')) return true;

  // The API's fields that end in `Key` are identifiers.
  const isVariable = name === name.toUpperCase();
  return isVariable && composeName.test(name) && !publicName.test(name);
}
