// SPDX-License-Identifier: MPL-2.0
// Redacts debug bundles, which are shared with other people. Values that users write into jobs are removed entirely, and
// the secrets that this command was given are removed wherever they appear.

import { isRedactedName } from '@serai/api';

const hidden = '<redacted>';
/** Minimum length of a secret to redact. Replacing shorter strings would garble the output. */
const minSecretLength = 6;

/** Fields with arbitrary user values. The keys of maps and objects are kept. */
const userValues: ReadonlySet<string> = new Set([
  'Config',
  'ConsulToken',
  'EmbeddedTmpl',
  'Env',
  'GetterHeaders',
  'GetterOptions',
  'GetterSource',
  'Header',
  'Items',
  'Meta',
  'NomadTokenID',
  'Secrets',
  'VariableFlags',
  'Variables',
  'VaultToken',
]);

/** Job fields with user content: source, payload, and the commands of checks and scripts. */
const userTexts: ReadonlySet<string> = new Set(['Args', 'Body', 'Command', 'Payload', 'Source']);

/** Field names that only look secret. */
const harmlessName = /(file|path|dir|ttl|tokenid|index|enabled|policies|type)$/i;

/** Returns the values of the environment variables whose names look secret. */
export const environmentSecrets = (env: Readonly<Record<string, string | undefined>>): string[] =>
  Object.entries(env).flatMap(([name, value = '']) => (isRedactedName(name) ? [value] : []));

/** Removes secrets and user-provided values from the logs and API responses in a debug bundle. */
export class Redactor {
  readonly #secrets: readonly string[];

  /** @param secrets the tokens and passwords to remove wherever they appear */
  constructor(secrets: readonly string[]) {
    this.#secrets = [...new Set(secrets)]
      .filter((secret) => secret.length >= minSecretLength)
      .sort((a, b) => b.length - a.length);
  }

  /** Redacts the known secrets in plain text, such as a log. */
  text(text: string): string {
    let out = text;
    for (const secret of this.#secrets) out = out.replaceAll(secret, hidden);
    return out;
  }

  /** Redacts an API response, field by field if it is JSON. */
  json(text: string): string {
    let value: unknown;
    try {
      value = JSON.parse(text);
    } catch {
      return this.text(text);
    }
    return this.text(`${JSON.stringify(redactValue(value), null, 2)}\n`);
  }
}

function redactValue(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(redactValue);
  if (value === null || typeof value !== 'object') return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, redactField(key, inner)]));
}

function redactField(key: string, value: unknown): unknown {
  if (key === 'Environment') return redactEnvironment(value);
  if (userValues.has(key)) return blank(value);
  if (userTexts.has(key) && (typeof value === 'string' || Array.isArray(value))) return blank(value);
  if (isRedactedName(key) && !harmlessName.test(key)) return blank(value);
  return redactValue(value);
}

/** Keeps which keys there are, and whether there is a value at all. */
function blank(value: unknown): unknown {
  if (value === null || value === '' || typeof value === 'boolean') return value;
  if (Array.isArray(value)) return value.length === 0 ? value : [hidden];
  if (typeof value === 'object')
    return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, blank(inner)]));
  return hidden;
}

/** Redacts the environment in /v1/agent/host, which Nomad agents may not have done. */
function redactEnvironment(value: unknown): unknown {
  if (value === null || typeof value !== 'object') return value;
  const shown = /^(PATH|HOME|LANG|LC_\w+|PWD|SHELL|TERM|TZ|USER|HOSTNAME)$/;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [key, shown.test(key) ? inner : hidden]),
  );
}
