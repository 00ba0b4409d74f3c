// SPDX-License-Identifier: MPL-2.0
// A server with ACLs on virtual time, asked over HTTP with whatever token.

import type { TestContext } from 'node:test';
import type { ACLTokenResponse } from '@serai/api';
import { noAcls, type ServerOptions } from '#server';
import { TestCluster } from './test-cluster.ts';
import { testHttp } from './test-http.ts';

/** Parsed body, or the text of an error. */
export interface AclAnswer {
  readonly status: number;
  readonly text: string;
  /** X-Request-Id: under which a refusal can be explained */
  readonly requestId: string;
  json<T>(): T;
}

export interface AclCluster {
  readonly cluster: TestCluster;
  /** of the HTTP API */
  readonly port: number;
  /** secret of the bootstrap token */
  readonly root: string;
  /** `as`: secret of a token; '' for none */
  ask(as: string, line: string, body?: object): Promise<AclAnswer>;
  /** @throws when the answer is an error */
  value<T>(as: string, line: string, body?: object): Promise<T>;
  /** A client token with these policies. */
  token(...policies: readonly string[]): Promise<ACLTokenResponse>;
}

export async function aclCluster(
  t: TestContext,
  options: {
    readonly acl?: Partial<ServerOptions['acl']>;
    readonly bootstrap?: boolean;
  } = {},
): Promise<AclCluster> {
  const cluster = await TestCluster.start(t, {
    options: { acl: { ...noAcls, enabled: true, ...options.acl } },
  });
  const http = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  const ask: AclCluster['ask'] = async (as, line, body) => {
    const answer = await http.ask(line, {
      headers: as === '' ? {} : { 'X-Nomad-Token': as },
      ...(body && { body: JSON.stringify(body) }),
    });
    const requestId = String(answer.headers['x-request-id'] ?? '');
    return { status: answer.status, text: answer.text, requestId, json: () => JSON.parse(answer.text) };
  };
  const value: AclCluster['value'] = async (as, line, body) => {
    const answer = await ask(as, line, body);
    if (answer.status !== 200) throw new Error(`${line}: ${answer.status} ${answer.text}`);
    return (answer.text === '' ? undefined : answer.json()) as never;
  };
  const root =
    options.bootstrap === false ? '' : (await value<ACLTokenResponse>('', 'PUT /v1/acl/bootstrap')).SecretID;
  const token: AclCluster['token'] = (...Policies) =>
    value(root, 'PUT /v1/acl/token', { Type: 'client', Policies });
  return { cluster, port: http.port, root, ask, value, token };
}
