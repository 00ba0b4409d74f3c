// SPDX-License-Identifier: MPL-2.0
// Reads the unvalidated values of a task's `config` block and the attributes of a node, for privilege requests. Pure.

type Config = Readonly<Record<string, unknown>>;
type Attributes = Readonly<Record<string, string>>;

/**
 * Maximum length in characters of a job's value that a message about a privilege request quotes. Longer values are
 * truncated.
 */
const maxShown = 80;

/**
 * Returns a predicate that tests whether the named node attribute, such as `driver.docker.volumes.enabled`, is true in
 * a node's attributes.
 */
export const isOn =
  (name: string) =>
  (attributes: Attributes): boolean =>
    isTrue(attributes[name]);

/**
 * Whether a value in a task's driver `config` or a node attribute means true: `true`, 1, or the string "1", "t" or
 * "true" in any case.
 */
export function isTrue(value: unknown): boolean {
  return value === true || value === 1 || (typeof value === 'string' && /^(1|t|true)$/i.test(value));
}

/**
 * Returns the strings in an unvalidated value or list of a task's driver `config`, except those with `${…}`, which are
 * known only on the client.
 */
export function strings(value: unknown): string[] {
  const all = Array.isArray(value) ? value : value === undefined || value === null ? [] : [value];
  return all.filter((each) => typeof each === 'string' && !each.includes('${'));
}

/**
 * Returns an unvalidated nested block of a task's driver `config`, which may be one object or a list, as a list of
 * objects.
 */
export function records(value: unknown): Config[] {
  const all = Array.isArray(value) ? value.flat() : [value];
  return all.filter((each): each is Config => typeof each === 'object' && each !== null);
}

/**
 * Quotes and truncates a value from a task's driver `config`, for the message that a client does not allow that
 * setting.
 */
export function quoted(value: unknown): string {
  const text = String(value ?? '');
  return JSON.stringify(text.length > maxShown ? `${text.slice(0, maxShown)}…` : text);
}

/** The driver setting that allows privileged containers, and the options that amount to one. */
export const privilegedSetting = 'allow_privileged = true';
