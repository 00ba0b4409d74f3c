// SPDX-License-Identifier: MPL-2.0
// The template data source for variables and services. It authenticates with the task's workload identity, so the
// task's policies apply.

import {
  make,
  ServiceRegistration_GetService,
  ServiceRegistration_List,
  Variables_List,
  Variables_Read,
} from '@serai/api';
import { AppError, Semaphore, shellQuote } from '#base';
import type { RpcCaller } from '#rpc';
import { type Dependency, dependencyKey, type SourceReading, type TemplateSource } from '#template';
import type { IdentityToken } from './identity-token.ts';
import { VariableList } from './variable-list.ts';

/** Time in milliseconds beyond a blocking query's wait after which the call is treated as lost. */
const callMarginMs = 30_000;
const nsPerMs = 1_000_000;

/**
 * Maximum number of variables that a task's templates watch with one blocking query each. Further ones are watched
 * through prefix listings.
 */
export const maxOpenVariables = 16;
/** Number of path segments in the prefix of such a listing, as in `nomad/jobs/web`. */
const listDepth = 3;
/** Maximum number of concurrent non-blocking reads for one task's templates. Further ones wait. */
const maxReads = 64;

/**
 * The task's namespace and job, and the blocking query wait time, for a template's queries of Nomad variables and
 * services.
 */
export interface NomadSourceOptions {
  readonly namespace: string;
  readonly job: string;
  readonly blockQueryWaitMs: number;
}

/** The RPC client and workload identity token with which a task's templates query Nomad variables and services. */
export interface NomadSourceDependencies {
  readonly rpc: RpcCaller;
  readonly token: IdentityToken;
}

interface Query {
  readonly Region: string;
  readonly Namespace: string;
  readonly AuthToken: string;
  readonly MinQueryIndex: number;
  readonly MaxQueryTime: number;
}

/** Watches variables and services for one task's templates. */
export class NomadSource implements TemplateSource {
  readonly #options: NomadSourceOptions;
  readonly #deps: NomadSourceDependencies;
  readonly #slots = new Semaphore(maxReads);
  /** Variables that have their own blocking query. */
  readonly #own = new Set<string>();
  readonly #lists = new Map<string, VariableList>();

  constructor(options: NomadSourceOptions, dependencies: NomadSourceDependencies) {
    this.#options = options;
    this.#deps = dependencies;
  }

  async *watch(dependency: Dependency, signal: AbortSignal): AsyncIterable<SourceReading> {
    const key = dependencyKey(dependency);
    try {
      for (let known = 0, index = 0; !signal.aborted; ) {
        const reading = await this.#allowed(dependency, index, signal);
        // The servers reverted to an earlier state, so the caller must restart the watch.
        if (reading.index < known) return;
        if (reading.index > known || known === 0) yield reading;
        known = Math.max(1, reading.index);
        index = (await this.#waitForListedChange(dependency, reading, signal)) ? 0 : known;
      }
    } finally {
      this.#own.delete(key);
    }
  }

  /** Retries with a new token if access is denied, since its key may be gone or the allocation was not yet known. */
  async #allowed(dependency: Dependency, index: number, signal: AbortSignal): Promise<SourceReading> {
    const ask = async (refresh: boolean): Promise<SourceReading> => {
      const token = await this.#deps.token(signal, refresh);
      const work = (): Promise<SourceReading> => this.#ask(dependency, { index, token }, signal);
      // Blocking queries stay open, so they do not take a slot.
      return index === 0 ? await this.#slots.run(signal, work) : await work();
    };
    try {
      return await ask(false);
    } catch (error) {
      if (AppError.from(error).code !== 'denied') throw error;
    }
    try {
      return await ask(true);
    } catch (error) {
      const cause = AppError.from(error);
      throw cause.code === 'denied' ? this.#refused(cause, dependency) : cause;
    }
  }

  /** Returns true once a prefix listing has shown a change, or false if the variable needs its own blocking query. */
  async #waitForListedChange(
    of: Dependency,
    { value, index }: SourceReading,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (of.kind !== 'nomad.var' || value === null) return false;
    const key = dependencyKey(of);
    if (this.#own.has(key) || this.#own.size < maxOpenVariables) {
      this.#own.add(key);
      return false;
    }
    const { namespace, region } = of;
    const prefix = of.path.split('/').slice(0, -1).slice(0, listDepth).join('/');
    const listKey = `${region} ${namespace} ${prefix}`;
    const known = this.#lists.get(listKey);
    const list =
      known ??
      new VariableList((since, until) =>
        this.#allowed({ kind: 'nomad.vars', prefix, namespace, region }, since, until),
      );
    this.#lists.set(listKey, list);
    return await list.change(of.path, index, signal);
  }

  #refused(cause: AppError, of: Dependency): AppError {
    const { namespace, job } = this.#options;
    const name = `${namespace}-${job}-reads`.replace(/[^a-zA-Z0-9-]/g, '-').slice(0, 128);
    const hint = `echo ${shellQuote(missingRule(of, namespace))} | serai acl policy apply -namespace ${namespace} -job ${shellQuote(job)} ${name} -`;
    const text = `${cause.message}: the task may read it after \`${hint}\` (if that policy exists, add the rule to it)`;
    return new AppError('denied', text, { cause });
  }

  async #ask(
    of: Dependency,
    { index, token }: { readonly index: number; readonly token: string },
    signal: AbortSignal,
  ): Promise<SourceReading> {
    const { rpc } = this.#deps;
    const { blockQueryWaitMs, namespace } = this.#options;
    const options = { signal, timeoutMs: blockQueryWaitMs + callMarginMs };
    const query: Query = {
      Region: 'region' in of ? of.region : '',
      Namespace: 'namespace' in of ? of.namespace : namespace,
      AuthToken: token,
      MinQueryIndex: index,
      MaxQueryTime: blockQueryWaitMs * nsPerMs,
    };
    switch (of.kind) {
      case 'nomad.var': {
        const args = make(Variables_Read.request, { ...query, Path: of.path });
        const reply = await rpc.call(Variables_Read, args, options);
        return { index: reply.Index, value: reply.Data };
      }
      case 'nomad.vars': {
        const args = make(Variables_List.request, { ...query, Prefix: of.prefix });
        const reply = await rpc.call(Variables_List, args, options);
        return { index: reply.Index, value: reply.Data ?? [] };
      }
      case 'nomad.service': {
        const named = { ServiceName: of.name, Choose: of.choose };
        const args = make(ServiceRegistration_GetService.request, { ...query, ...named });
        const reply = await rpc.call(ServiceRegistration_GetService, args, options);
        return { index: reply.Index, value: reply.Services ?? [] };
      }
      case 'nomad.services': {
        const args = make(ServiceRegistration_List.request, query);
        const reply = await rpc.call(ServiceRegistration_List, args, options);
        return {
          index: reply.Index,
          value: (reply.Services ?? []).flatMap(({ Services }) => Services ?? []),
        };
      }
      default:
        throw new AppError('invalid', `the Nomad source does not support "${of.kind}"`);
    }
  }
}

/** Returns the ACL rule that allows a template's lookup. */
function missingRule(of: Dependency, own: string): string {
  if (of.kind !== 'nomad.var' && of.kind !== 'nomad.vars')
    return `namespace "${own}" { capabilities = ["read-job"] }`;
  const [path, capability] = of.kind === 'nomad.var' ? [of.path, 'read'] : [`${of.prefix}*`, 'list'];
  // A path may come from a secret, which the client would not recognize and redact once its quotes are escaped.
  const quoted = (text: string): string => (/^[\w~*/.-]*$/.test(text) ? `"${text}"` : '"<name>"');
  return `namespace ${quoted(of.namespace || own)} { variables { path ${quoted(path)} { capabilities = ["${capability}"] } } }`;
}
