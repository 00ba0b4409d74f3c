// SPDX-License-Identifier: MPL-2.0
// Simulated users who read and write registers through all servers and record the history for a linearizability check.
// Half of the registers are variables. The others are jobs without allocations, which hold the value in their meta
// block.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '#base';
import {
  findLinearizabilityViolation,
  type RegisterOperation,
} from '../../../../src/testing/register-history.ts';
import type { Api } from './api.ts';

/** Number of operations on a register before the next one is used, which keeps each history quick to check. */
const operationsPerRegister = 150;
/** Concurrent users per register. More would make the history expensive to check. */
const usersPerRegister = 3;
/** After a server fails to respond, only one in this many operations may pick it, until it responds again. */
const patientUsers = 16;
/** Response timeout in milliseconds. After it, the operation's outcome is unknown. */
const defaultAnswerMs = 2_500;

export interface RegisterFigures {
  readonly operations: number;
  readonly unanswered: number;
  /** Operations that were not checked because their register had too many concurrent ones. */
  readonly unchecked: number;
  readonly perSecond: number;
}

export class RegisterUsers {
  readonly #apis: readonly Api[];
  readonly #histories = new Map<string, RegisterOperation[]>();
  readonly #over = new AbortController();
  readonly #work: Promise<void>[];
  readonly #startMs = performance.now();
  readonly #registersAtOnce: number;
  readonly #pauseMs: number;
  #begun = 0;
  /** Numbers of the servers whose last request got no response. */
  readonly #silent = new Set<number>();
  readonly #written: { readonly startMs: number; readonly endMs: number }[] = [];

  constructor(
    apis: readonly Api[],
    options: {
      readonly users: number;
      readonly random: (user: number) => Random;
      /** A user's longest pause between two operations. It leaves CPU time for servers that are starting. */
      readonly pauseMs?: number;
      readonly answerMs?: number;
    },
  ) {
    const { answerMs = defaultAnswerMs } = options;
    this.#apis = apis.map((api) => api.hasty(answerMs));
    this.#pauseMs = options.pauseMs ?? 20;
    this.#registersAtOnce = Math.ceil(options.users / usersPerRegister);
    this.#work = Array.from({ length: options.users }, (_, user) => this.#use(user, options.random(user)));
  }

  /** Returns when a write that began after this time was first acknowledged, or undefined if none has been. */
  firstBegunAfter(sinceMs: number): number | undefined {
    const later = this.#written.filter(({ startMs }) => startMs > sinceMs);
    return later.length === 0 ? undefined : Math.min(...later.map(({ endMs }) => endMs));
  }

  /** Returns the longest period since `sinceMs` in which no write was acknowledged, in milliseconds. */
  longestSilence(sinceMs: number): number {
    const ends = this.#written.map(({ endMs }) => endMs).filter((endMs) => endMs > sinceMs);
    const times = [sinceMs, ...ends.toSorted((a, b) => a - b), performance.now()];
    return Math.max(...times.slice(1).map((time, i) => time - (times[i] ?? time)));
  }

  /** Stops all users and checks the recorded history. */
  async stop(): Promise<{
    readonly figures: RegisterFigures;
    readonly violations: readonly RegisterOperation[];
  }> {
    this.#over.abort();
    await Promise.all(this.#work);
    const all = [...this.#histories.values()];
    const answered = all.flat().filter(({ endMs }) => endMs !== Infinity).length;
    const perSecond = Math.round((answered / (performance.now() - this.#startMs)) * 1_000);
    const violations: RegisterOperation[] = [];
    let unchecked = 0;
    for (const history of all) {
      try {
        violations.push(...(findLinearizabilityViolation(history) ?? []));
      } catch {
        unchecked += history.length;
      }
    }
    return {
      violations,
      figures: {
        operations: answered,
        unchecked,
        perSecond,
        unanswered: all.flat().length - answered,
      },
    };
  }

  /**
   * Picks a server. Most operations go to responsive servers, as real users' would. The rest test what a partitioned
   * server returns.
   */
  #choose(random: Random): number {
    const all = [...this.#apis.keys()];
    const answering = all.filter((server) => !this.#silent.has(server));
    const among = answering.length === 0 || random.int(patientUsers) === 0 ? all : answering;
    return among[random.int(among.length)] ?? 0;
  }

  async #use(user: number, random: Random): Promise<void> {
    for (let i = 0; !this.#over.signal.aborted; i++) {
      const round = Math.floor(this.#begun++ / (operationsPerRegister * this.#registersAtOnce));
      const at = random.int(this.#registersAtOnce);
      const register = `${at % 2 === 0 ? 'var' : 'job'}-${round}-${at}`;
      const server = this.#choose(random);
      const api = this.#apis[server];
      if (!api) continue;
      const kind = random.float() < 0.5 ? 'write' : 'read';
      const wrote = `${user}-${i}`;
      const startMs = performance.now();
      let value = wrote;
      let endMs = Infinity;
      try {
        if (kind === 'write') await writeRegister(api, register, wrote);
        else value = await readRegister(api, register);
        endMs = performance.now();
        this.#silent.delete(server);
        if (kind === 'write') this.#written.push({ startMs, endMs });
      } catch {
        // The operation's outcome is unknown.
        this.#silent.add(server);
      }
      const history = this.#histories.get(register) ?? [];
      history.push({ kind, value, startMs, endMs, by: `user ${user} at server ${server + 1}` });
      this.#histories.set(register, history);
      await sleep(random.int(this.#pauseMs));
    }
  }
}

/** Writes a register by name. Names that start with `job-` are jobs. */
export async function writeRegister(api: Api, name: string, value: string): Promise<void> {
  if (!name.startsWith('job-')) {
    await api.put(`/v1/var/${name}`, { Path: name, Items: { value } });
    return;
  }
  const group = {
    Name: 'g',
    Count: 0,
    Tasks: [{ Name: 't', Driver: 'raw_exec', Config: { command: 'true' } }],
  };
  const job = {
    ID: name,
    Name: name,
    Type: 'service',
    Datacenters: ['*'],
    Meta: { value },
    TaskGroups: [group],
  };
  await api.put('/v1/jobs', { Job: job });
}

/** Returns a register's value, or '' if it has never been written. */
export async function readRegister(api: Api, name: string): Promise<string> {
  try {
    if (name.startsWith('job-'))
      return (await api.get<{ readonly Meta: { readonly value: string } }>(`/v1/job/${name}`)).Meta.value;
    return (await api.get<{ readonly Items: { readonly value: string } }>(`/v1/var/${name}`)).Items.value;
  } catch (error) {
    if (String(error).includes(': 404 ')) return '';
    throw error;
  }
}

/** Returns the names of all registers that have been written. */
export async function allRegisters(api: Api): Promise<readonly string[]> {
  const variables = await api.get<readonly { readonly Path: string }[]>('/v1/vars');
  const jobs = await api.get<readonly { readonly ID: string }[]>('/v1/jobs?prefix=job-');
  return [...variables.map(({ Path }) => Path), ...jobs.map(({ ID }) => ID)].toSorted();
}
