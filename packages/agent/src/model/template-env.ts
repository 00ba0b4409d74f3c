// SPDX-License-Identifier: MPL-2.0
// The names of the environment variables that a template can set. Pure.

/** The characters of such a name, for messages. */
export const templateEnvCharacters = 'letters, digits and "_-./:[]"';

/** Whether a template with `env = true` can set a name. Nomad rejects .NET's `Db:Password` and Spring's `keys[0]`. */
export const isTemplateEnvName = (name: string): boolean => /^\w[\w./:[\]-]*$/.test(name);

/** Says why a Compose service can't have a variable with such a name. */
export const unsettableNameError = (name: string): string =>
  `the value of ${JSON.stringify(name)} can't be encrypted: use only ${templateEnvCharacters} in its name`;
