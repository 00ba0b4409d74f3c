// SPDX-License-Identifier: MPL-2.0
import {
  formatDuration,
  type routes,
  type Variable,
  type VariableLock,
  type VariableMetadata,
  Variables_Apply,
  Variables_List,
  Variables_Read,
  Variables_RenewLock,
  type WriteRequest,
} from '@serai/api';
import { AppError } from '#base';
import type { Call, HandlersOf } from '../request/call.ts';
import { empty, json, type Outcome } from '../response/outcome.ts';
import { listed, notFound } from './found.ts';

/** Durations as text, as Nomad writes them. */
function shown<T extends { readonly Lock?: VariableLock | null }>(variable: T): object {
  const { Lock: lock, ...rest } = variable;
  if (!lock) return rest;
  const Lock = {
    ...(lock.ID === '' ? {} : { ID: lock.ID }),
    TTL: formatDuration(lock.TTL),
    LockDelay: formatDuration(lock.LockDelay),
  };
  return { ...rest, Lock };
}

/** HTTP handlers for variables, the cluster's encrypted key-value items. */
export const variableHandlers: HandlersOf<typeof routes.variables> = {
  list: async (call) => {
    const reply = await call.services.rpc.call(Variables_List, call.read(), call);
    return listed(
      (reply.Data ?? []).map((each: VariableMetadata) => shown(each)),
      reply,
    );
  },

  get: async (call) => {
    const args = { ...call.read(), Path: call.params.path };
    const reply = await call.services.rpc.call(
      Variables_Read,
      call.query.by_name ? { ...args, ByName: true } : args,
      call,
    );
    if (!reply.Data) throw notFound(reply, 'variable not found');
    return json(shown(reply.Data), reply);
  },

  put: async (call) => {
    const { cas, 'lock-acquire': acquire, 'lock-renew': renew, 'lock-release': release } = call.query;
    const { path } = call.params;
    if (call.body.Path !== '' && call.body.Path !== path)
      throw new AppError('invalid', 'variable path does not match request path');
    const given = [acquire, renew, release, cas !== undefined].filter(Boolean).length;
    if (given > 1)
      throw new AppError('invalid', 'specify at most one of: cas, lock-acquire, lock-renew, lock-release');
    if (renew) return await renewLock(call, path);
    if (acquire) return await apply(call, { op: 'lock-acquire', variable: call.body, path });
    if (release) return await apply(call, { op: 'lock-release', variable: call.body, path });
    if (!call.body.Items) throw new AppError('invalid', 'variable missing required Items object');
    if (cas === undefined) return await apply(call, { op: 'set', variable: call.body, path });
    return await apply(call, { op: 'cas', variable: { ...call.body, ModifyIndex: cas }, path });
  },

  delete: async (call) => {
    const { cas } = call.query;
    const { path } = call.params;
    const op = cas === undefined ? 'delete' : 'delete-cas';
    const outcome = await apply(call, { op, variable: { ModifyIndex: cas ?? 0 }, path });
    return outcome.kind === 'json' && outcome.status === 409 ? outcome : { ...empty(), status: 204 };
  },
};

type Write = Pick<Call, 'write' | 'named' | 'services' | 'signal'>;

/** Some clients name the namespace in the body alone. */
function requestOf(call: Write, inBody: string | undefined): WriteRequest {
  const request = call.write();
  return inBody && call.named().namespace === '' ? { ...request, Namespace: inBody } : request;
}

async function apply(
  call: Write,
  change: { readonly op: string; readonly variable: Partial<Variable>; readonly path: string },
): Promise<Outcome> {
  const request = requestOf(call, change.variable.Namespace);
  const Var: Variable = {
    Namespace: request.Namespace,
    CreateIndex: 0,
    CreateTime: 0,
    ModifyIndex: 0,
    ModifyTime: 0,
    Items: null,
    ...definedOf(change.variable),
    Path: change.path,
  };
  if (Var.Namespace !== request.Namespace)
    throw new AppError('invalid', 'variable namespace does not match the namespace of the request');
  const reply = await call.services.rpc.call(Variables_Apply, { ...request, Op: change.op, Var }, call);
  const meta = { Index: reply.Index };
  if (reply.Conflict) return { kind: 'json', value: shown(reply.Conflict), meta, status: 409 };
  // As in Nomad, releasing a lock returns no items.
  const output =
    reply.Output && change.op === 'lock-release' ? { ...reply.Output, Items: null } : reply.Output;
  return json(output ? shown(output) : null, meta);
}

/** A body that names no namespace means that of the request. */
function definedOf(variable: Partial<Variable>): Partial<Variable> {
  const { Namespace, ...rest } = variable;
  return Namespace ? { ...rest, Namespace } : rest;
}

async function renewLock(call: Write & { readonly body: Variable }, path: string): Promise<Outcome> {
  const request = requestOf(call, call.body.Namespace);
  const args = { ...request, Path: path, LockID: call.body.Lock?.ID ?? '' };
  const reply = await call.services.rpc.call(Variables_RenewLock, args, call);
  return json(reply.VarMeta ? shown(reply.VarMeta) : null, { Index: reply.Index });
}
