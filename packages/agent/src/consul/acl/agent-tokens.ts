// SPDX-License-Identifier: MPL-2.0
// An agent's own Consul tokens, from its configuration or set through the API.

import { readFile } from 'node:fs/promises';
import { decode, map, str } from '@serai/api';
import { AppError, type Logger, Secret, writeFileAtomic } from '#base';

/** The purposes for which a Consul agent has its own token. */
export const agentTokenKinds = [
  'default',
  'agent',
  'agent_recovery',
  'replication',
  'config_file_service_registration',
] as const;
/** The purpose of one of a Consul agent's own ACL tokens. */
export type AgentTokenKind = (typeof agentTokenKinds)[number];

const older: Readonly<Record<string, AgentTokenKind>> = {
  agent_master: 'agent_recovery',
  recovery: 'agent_recovery',
  acl_token: 'default',
  acl_agent_token: 'agent',
  acl_agent_master_token: 'agent_recovery',
  acl_replication_token: 'replication',
};

/** A Consul agent's own ACL tokens as set in its configuration, keyed by their purpose. */
export type ConfiguredTokens = Readonly<Partial<Record<AgentTokenKind, Secret | null>>>;

/**
 * The source of a Consul agent's own ACL tokens: those from its configuration, and the file that persists those set
 * through the API.
 */
export interface AgentTokensOptions {
  readonly configured: ConfiguredTokens;
  /** The file that persists tokens set through the API. Without it, they are lost on restart. */
  readonly path: string | undefined;
}

/** Holds an agent's own Consul tokens. Those set through the API override the configured ones. */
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
      const stored = decode(map(str), JSON.parse(await readFile(this.#path, 'utf8')));
      for (const kind of agentTokenKinds) {
        const value = stored?.[kind];
        if (value !== undefined) this.#given[kind] = new Secret(value);
      }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        this.#log.warn('failed to read persisted agent tokens', {
          path: this.#path,
          error: AppError.from(error).message,
        });
    }
  }

  /** Replaces the configured tokens on reload. Tokens set through the API still override them. */
  configure(configured: ConfiguredTokens): void {
    this.#configured = configured;
  }

  /** Returns the token's secret, or '' if none is set. */
  get(kind: AgentTokenKind): string {
    return (this.#given[kind] ?? this.#configured[kind])?.reveal() ?? '';
  }

  /** Sets a token and persists it. @throws AppError `not-found` for an unknown kind */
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
