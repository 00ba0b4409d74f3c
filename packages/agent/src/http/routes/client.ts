// SPDX-License-Identifier: MPL-2.0
// Statistics of and actions on a client. The server finds the node and passes the call on.

import {
  ClientAllocations_GarbageCollectAll,
  ClientAllocations_Restart,
  ClientStats_Stats,
  NodeIdentity_Get,
  NodeIdentity_Renew,
  NodeMeta_Apply,
  NodeMeta_Read,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import type { AgentInfo } from '../dependencies.ts';
import type { HandlersOf } from '../request/call.ts';
import { empty, json } from '../response/outcome.ts';
import { execOutcome, parseCommand } from './exec.ts';

/** HTTP handlers for node statistics and operations on running allocations. */
export const clientHandlers: HandlersOf<typeof routes.client> = {
  stats: async (call) => {
    const NodeID = nodeId(call.query.node_id, call.services.agent);
    const args = { ...call.read(), NodeID, SecretID: '' };
    const reply = await call.services.rpc.call(ClientStats_Stats, args, call);
    return json(reply.HostStats);
  },

  readMeta: async (call) => {
    const NodeID = nodeId(call.query.node_id, call.services.agent);
    const args = { ...call.read(), NodeID, SecretID: '' };
    const { Meta, Dynamic, Static } = await call.services.rpc.call(NodeMeta_Read, args, call);
    return json({ Meta, Dynamic, Static });
  },

  applyMeta: async (call) => {
    const { NodeID: named, Meta } = call.body;
    const NodeID = nodeId(named === '' ? call.query.node_id : named, call.services.agent);
    if (Object.keys(Meta ?? {}).length === 0) throw new AppError('invalid', 'missing required Meta object');
    const args = { ...call.read(), NodeID, Meta };
    return json(await call.services.rpc.call(NodeMeta_Apply, args, call));
  },

  identity: async (call) => {
    const NodeID = nodeId(call.query.node_id, call.services.agent);
    return json(await call.services.rpc.call(NodeIdentity_Get, { ...call.read(), NodeID }, call));
  },

  renewIdentity: async (call) => {
    const NodeID = nodeId(call.body?.NodeID || call.query.node_id, call.services.agent);
    return json(await call.services.rpc.call(NodeIdentity_Renew, { ...call.read(), NodeID }, call));
  },

  gc: async (call) => {
    const NodeID = nodeId(call.query.node_id, call.services.agent);
    await call.services.rpc.call(
      ClientAllocations_GarbageCollectAll,
      { ...call.read(), NodeID, SecretID: '' },
      call,
    );
    return empty();
  },

  allocRestart: async (call) => {
    const { TaskName = '', AllTasks = false } = call.body ?? {};
    if (TaskName !== '' && AllTasks)
      throw new AppError('invalid', 'Can\'t provide "TaskName" and "AllTasks" at the same time');
    const args = { ...call.read(), AllocID: call.params.id, TaskName, AllTasks };
    return json(await call.services.rpc.call(ClientAllocations_Restart, args, call));
  },

  allocExec: (call) => {
    const { task = '', command = '', tty, ws_handshake } = call.query;
    if (task === '') throw new AppError('invalid', 'must provide task name');
    const Cmd = parseCommand(command);
    const target = { AllocID: call.params.id, Task: task, Tty: tty, Cmd, JobID: '', Action: '' };
    return execOutcome(call, target, ws_handshake);
  },

  allocContainer: (call) => {
    const { task: Task = '', command = '', tty: Tty, user = '', workdir = '', attach } = call.query;
    if (Task === '') throw new AppError('invalid', 'must provide task name');
    const Container = {
      Cmd: attach ? ['attach'] : parseCommand(command),
      User: user,
      WorkDir: workdir,
      Attach: attach,
    };
    return execOutcome(
      call,
      { AllocID: call.params.id, Task, Tty, Container, Cmd: [], JobID: '', Action: '' },
      false,
    );
  },

  allocPortForward: (call) => {
    const { task: Task = '', port: Port = '' } = call.query;
    if (Task === '' || Port === '') throw new AppError('invalid', 'must provide task name and port');
    const target = { AllocID: call.params.id, Task, Port, Tty: false, Cmd: [], JobID: '', Action: '' };
    return execOutcome(call, target, false);
  },
};

/** The node that was named, else the one that runs in this agent. */
function nodeId(named: string | undefined, agent: AgentInfo): string {
  const id = named ?? agent.nodeId();
  if (id === undefined) throw new AppError('invalid', 'No local Node and node_id not provided');
  return id;
}
