// SPDX-License-Identifier: MPL-2.0
// The calls that "serai join" makes to a server before it uses up its token.

import {
  Join_Advertise,
  Join_Check,
  Join_DialBack,
  Join_Turn,
  make,
  type ReplyOf,
  type RequestOf,
  type RpcMethod,
} from '@serai/api';
import { type Clock, joinHostPort, nullLogger, splitHostPort } from '#base';
import type { JoinToken } from '#pki';
import { type JoinDialOptions, joinDial } from '#rpc';
import type { OwnPort } from './ports.ts';

/** How long a server has for the handshake, and for a response, in milliseconds. */
const responseMs = 5_000;

interface Joiner {
  readonly token: JoinToken;
  readonly region: string;
  readonly etcdVersions: string[];
  readonly hasIngress: boolean;
}

interface Dependencies {
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

type Route = Pick<JoinDialOptions, 'address' | 'localAddress'>;

/** A server advertises only the address at which a call arrives, and its host name may have several. */
const routeTo = (server: string, reached: string): Route => ({
  address: joinHostPort(reached, splitHostPort(server)?.port ?? 0),
});

/** Calls servers of the cluster whose CA a join token pins. Each call has its own connection. */
export class JoinCalls {
  readonly #joiner: Joiner;
  readonly #deps: Dependencies;

  constructor(joiner: Joiner, dependencies: Dependencies) {
    this.#joiner = joiner;
    this.#deps = dependencies;
  }

  check(address: string, reached: string): Promise<ReplyOf<typeof Join_Check>> {
    const { etcdVersions, hasIngress } = this.#joiner;
    const args = { Address: reached, EtcdVersions: etcdVersions, Ingress: hasIngress };
    return this.#call(routeTo(address, reached), Join_Check, args);
  }

  dialBack(route: Route, ports: readonly OwnPort[]): Promise<ReplyOf<typeof Join_DialBack>> {
    const numbers = (wanted: string): number[] =>
      ports.filter(({ protocol }) => protocol === wanted).map(({ port }) => port);
    const Own = route.localAddress ?? '';
    return this.#call(route, Join_DialBack, { TCP: numbers('TCP'), UDP: numbers('UDP'), Own });
  }

  /** Asks the leader for this server's turn to join. */
  async takeTurn(address: string, NodeName: string): Promise<ReplyOf<typeof Join_Turn>> {
    const reply = await this.#call({ address }, Join_Turn, { NodeName });
    return reply.Leader === '' ? reply : await this.#call({ address: reply.Leader }, Join_Turn, { NodeName });
  }

  async advertise(address: string, reached: string): Promise<void> {
    await this.#call(routeTo(address, reached), Join_Advertise, { Address: reached });
  }

  async #call<M extends RpcMethod>(
    route: Route,
    method: M,
    args: Partial<RequestOf<M>>,
  ): Promise<ReplyOf<M>> {
    const { token, region } = this.#joiner;
    const { clock, signal } = this.#deps;
    const options = { ...route, trust: { pin: token.pin }, region, timeoutMs: responseMs };
    const channel = await joinDial(options, { clock, signal, log: nullLogger });
    try {
      const request = make(method.request, {
        ...args,
        Region: region,
        TokenID: token.id,
        Secret: token.secret.reveal(),
      });
      return await channel.call(method, request as RequestOf<M>, { signal, timeoutMs: responseMs });
    } finally {
      channel.close();
    }
  }
}
