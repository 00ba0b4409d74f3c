// SPDX-License-Identifier: MPL-2.0
// Takes secrets out of what a debug bundle holds. The bundle goes to other people: values that users write into jobs are
// left out altogether, and secrets that this command was given itself are removed wherever they appear.

const hidden = '<redacted>';
/** Shorter texts are no secrets, and removing them would damage everything. Characters. */
const minSecretLength = 6;

/** Fields whose values users fill in as they like. Of maps and objects the keys stay. */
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

/** Texts of jobs: their source, their payload, arguments of checks and scripts. */
const userTexts: ReadonlySet<string> = new Set(['Args', 'Body', 'Command', 'Payload', 'Source']);

const secretName = /token|secret|password|passwd|credential|api_?key|encrypt_?key|authorization/i;
/** Names that only sound so. */
const harmlessName = /(file|path|dir|ttl|tokenid|index|enabled|policies|type)$/i;

export class Redactor {
  readonly #secrets: readonly string[];

  /** @param secrets tokens and passwords that this command knows */
  constructor(secrets: readonly string[]) {
    this.#secrets = [...new Set(secrets)]
      .filter((secret) => secret.length >= minSecretLength)
      .sort((a, b) => b.length - a.length);
  }

  /** Plain text: a log. */
  text(text: string): string {
    let out = text;
    for (const secret of this.#secrets) out = out.replaceAll(secret, hidden);
    return out;
  }

  /** An answer of the API as JSON, or as the text it is. */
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
  if (secretName.test(key) && !harmlessName.test(key)) return blank(value);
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

/** Of /v1/agent/host: an agent of Serai hides what is secret itself; others may not. */
function redactEnvironment(value: unknown): unknown {
  if (value === null || typeof value !== 'object') return value;
  const shown = /^(PATH|HOME|LANG|LC_\w+|PWD|SHELL|TERM|TZ|USER|HOSTNAME)$/;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [key, shown.test(key) ? inner : hidden]),
  );
}
