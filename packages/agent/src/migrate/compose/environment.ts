// SPDX-License-Identifier: MPL-2.0
// Converts a Compose service's environment. Secrets reach the task through a template instead of the job file.

import { AppError } from '#base';
import { attribute, type HclNode } from './hcl.ts';
import { isSecretVariable } from './secrets.ts';
import type { ServiceContext } from './service-context.ts';
import { keyValuePairs, mappingOf, scalarString, type YamlMapping } from './values.ts';

/** The names that a template with `env = true` can set. */
const templateEnvName = /^[A-Za-z_][\w./]*$/;

/** The environment of one Compose service's task. */
export class ServiceEnvironment {
  readonly #context: ServiceContext;
  readonly #plain = new Map<string, string>();
  readonly #secret = new Map<string, string>();

  constructor(service: YamlMapping, context: ServiceContext) {
    this.#context = context;
    const interpolated = [...context.secretVariables.values()];
    for (const [name, value] of variablesOf(service, context)) {
      const isSecret = isSecretVariable(name, value) || interpolated.some((each) => value.includes(each));
      if (isSecret && !templateEnvName.test(name))
        throw new AppError(
          'invalid',
          `the variable ${name} looks like a secret, but a template cannot set that name: rename it, or use Compose "secrets"`,
        );
      (isSecret ? this.#secret : this.#plain).set(name, value);
    }
  }

  /** Replaces the secrets in a command's arguments with variables, which the client expands when the task starts. */
  conceal(words: readonly string[]): string[] {
    const secrets = [...this.#context.secretVariables].sort(([, a], [, b]) => b.length - a.length);
    const replace = (text: string, from: number): string => {
      const at = secrets.findIndex(([, value], index) => index >= from && text.includes(value));
      const [name, value] = secrets[at] ?? [];
      if (name === undefined || value === undefined) return text;
      const variable = this.#secret.get(name) === value ? name : `COMPOSE_${name}`;
      this.#secret.set(variable, value);
      return text
        .split(value)
        .map((part) => replace(part, at + 1))
        .join(`\${${variable}}`);
    };
    return words.map((word) => replace(word, 0));
  }

  /** Returns the task's `env` and the template for its secrets. Call it after `conceal`. */
  toHcl(): HclNode[] {
    const { secrets, remark } = this.#context;
    const env = attribute('env', Object.fromEntries(this.#plain));
    if (this.#secret.size === 0) return [...env];
    remark(`treated as secrets and read from the job's variable: ${[...this.#secret.keys()].join(', ')}`);
    const lines = [...this.#secret].map(
      ([name, value]) => `${name}={{ .${secrets.add(name, { value })}.Value | toJSON }}\n`,
    );
    return [...env, secrets.template('secrets/.env', `\n${lines.join('')}`, attribute('env', true))];
  }
}

function variablesOf(service: YamlMapping, context: ServiceContext): Map<string, string> {
  const values = new Map<string, string>();
  for (const entry of [service['env_file'] ?? []].flat()) {
    const path = scalarString(entry) ?? scalarString(mappingOf(entry)['path']) ?? '';
    const isOptional = scalarString(mappingOf(entry)['required']) === 'false';
    const read = context.envFile(path);
    if (!read && !isOptional) throw new AppError('invalid', `its env_file ${path} does not exist`);
    for (const [name, value] of Object.entries(read ?? {})) values.set(name, value);
  }
  for (const [name, given] of Object.entries(keyValuePairs(service['environment']))) {
    const value = given ?? context.variable(name);
    if (value === undefined) context.remark(`its variable ${name} has no value here and is left out`);
    else values.set(name, value);
  }
  return values;
}
