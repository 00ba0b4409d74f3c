// SPDX-License-Identifier: MPL-2.0
// Tokens that an agent has itself: from its configuration, or given to it while it runs.

import { readFile } from 'node:fs/promises';
import { AppError, type Logger, Secret, writeFileAtomic } from '#base';

export const agentTokenKinds = [
  'default',
  'agent',
  'agent_recovery',
  'replication',
  'config_file_service_registration',
] as const;
export type AgentTokenKind = (typeof agentTokenKinds)[number];

const older: Readonly<Record<string, AgentTokenKind>> = {
  agent_master: 'agent_recovery',
  recovery: 'agent_recovery',
  acl_token: 'default',
  acl_agent_token: 'agent',
  acl_agent_master_token: 'agent_recovery',
  acl_replication_token: 'replication',
};

export type ConfiguredTokens = Readonly<Partial<Record<AgentTokenKind, Secret | null>>>;

export interface AgentTokensOptions {
  readonly configured: ConfiguredTokens;
  /** where those that are given are kept; undefined: they are forgotten with the agent */
  readonly path: string | undefined;
}

export class AgentTokens {
  readonly #path: string | undefined;
  readonly #log: Logger;
  #configured: ConfiguredTokens;
  #given: Partial<Record<AgentTokenKind, Secret>> = {};

  constructor({ configured, path }: AgentTokensOptions, { log }: { readonly log: Logger }) {
    this.#configured = configured;
    this.#path = path;
    this.#log = log;
  }

  async load(): Promise<void> {
    if (this.#path === undefined) return;
    try {
      const kept = JSON.parse(await readFile(this.#path, 'utf8')) as Record<string, unknown>;
      for (const kind of agentTokenKinds) {
        const value = kept[kind];
        if (typeof value === 'string') this.#given[kind] = new Secret(value);
      }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        this.#log.warn('kept tokens can not be read', {
          path: this.#path,
          error: AppError.from(error).message,
        });
    }
  }

  /** After a reload; what was given goes on counting. */
  configure(configured: ConfiguredTokens): void {
    this.#configured = configured;
  }

  /** '' : none */
  get(kind: AgentTokenKind): string {
    return (this.#given[kind] ?? this.#configured[kind])?.reveal() ?? '';
  }

  /** @throws AppError `not-found` for another kind */
  async set(kind: string, token: string): Promise<void> {
    const known =
      agentTokenKinds.find((each) => each === kind) ?? (Object.hasOwn(older, kind) ? older[kind] : undefined);
    if (known === undefined) throw new AppError('not-found', `Token ${JSON.stringify(kind)} is unknown`);
    this.#given = { ...this.#given, [known]: new Secret(token) };
    if (this.#path === undefined) return;
    const kept = Object.fromEntries(
      Object.entries(this.#given).map(([name, secret]) => [name, secret.reveal()]),
    );
    await writeFileAtomic(this.#path, JSON.stringify(kept), { directoryMode: 0o700 });
  }
}
