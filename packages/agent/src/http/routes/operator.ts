// SPDX-License-Identifier: MPL-2.0
import {
  formatDuration,
  ImportReport,
  make,
  Operator_AutopilotGetConfiguration,
  Operator_AutopilotSetConfiguration,
  Operator_Import,
  Operator_RaftRemovePeerByAddress,
  Operator_RaftRemovePeerByID,
  Operator_SchedulerSetConfiguration,
  Operator_ServerHealth,
  Operator_SnapshotRestore,
  Operator_SnapshotSave,
  Operator_TransferLeadershipToPeer,
  type routes,
  type SnapshotSaveResponse,
} from '@serai/api';
import { AppError } from '#base';
import { frameError, type RpcStream } from '#rpc';
import type { HandlersOf } from '../request/call.ts';
import { empty, json } from '../response/outcome.ts';
import { uploaded } from './upload.ts';

/** HTTP handlers for cluster administration under `/v1/operator`. */
export const operatorHandlers: HandlersOf<typeof routes.operator> = {
  raftRemovePeer: async (call) => {
    const { id: ID = '', address: Address = '' } = call.query;
    if (ID === '' && Address === '')
      throw new AppError(
        'invalid',
        "Must specify either ?id with the server's ID or ?address with IP:port of peer to remove",
      );
    if (ID !== '' && Address !== '')
      throw new AppError('invalid', 'Must specify only one of ?id or ?address');
    const method = ID === '' ? Operator_RaftRemovePeerByAddress : Operator_RaftRemovePeerByID;
    await call.services.rpc.call(method, { ...call.write(), ID, Address }, call);
    return empty();
  },

  transferLeadership: async (call) => {
    const { id: ID = '', address: Address = '' } = call.query;
    if ((ID === '') === (Address === ''))
      throw new AppError('invalid', 'must specify either the id or the address of the new leader');
    const args = { ...call.write(), ID, Address };
    const reply = await call.services.rpc.call(Operator_TransferLeadershipToPeer, args, call);
    return json(reply, { Index: reply.Index });
  },

  autopilotConfiguration: async (call) => {
    const config = await call.services.rpc.call(Operator_AutopilotGetConfiguration, call.read(), call);
    return json({
      ...config,
      ServerStabilizationTime: formatDuration(config.ServerStabilizationTime),
      LastContactThreshold: formatDuration(config.LastContactThreshold),
    });
  },

  setAutopilotConfiguration: async (call) => {
    const { cas } = call.query;
    const Config = cas === undefined ? call.body : { ...call.body, ModifyIndex: cas };
    const args = { ...call.write(), Datacenter: '', Config, CAS: cas !== undefined };
    return json(await call.services.rpc.call(Operator_AutopilotSetConfiguration, args, call));
  },

  autopilotHealth: async (call) => {
    const reply = await call.services.rpc.call(Operator_ServerHealth, call.read(), call);
    const Servers = (reply.Servers ?? []).map((server) => ({
      ...server,
      LastContact: formatDuration(server.LastContact),
    }));
    return { kind: 'json', value: { ...reply, Servers }, status: reply.Healthy ? 200 : 429 };
  },

  setSchedulerConfiguration: async (call) => {
    const { cas } = call.query;
    const Config = cas === undefined ? call.body : { ...call.body, ModifyIndex: cas };
    const args = { ...call.write(), Config, CAS: cas !== undefined };
    const reply = await call.services.rpc.call(Operator_SchedulerSetConfiguration, args, call);
    return json(reply, { Index: reply.Index });
  },

  snapshotSave: async (call) => {
    const stream = await call.services.rpc.stream(Operator_SnapshotSave, call.read(), {
      signal: call.signal,
    });
    const frames = stream.frames()[Symbol.asyncIterator]();
    const first = await frames.next();
    if (first.done) throw new AppError('internal', 'the server sent no snapshot');
    const failure = frameError(first.value);
    if (failure) throw failure;
    const { SnapshotChecksum } = first.value as SnapshotSaveResponse;
    return {
      kind: 'stream',
      source: archive(frames, stream),
      contentType: 'application/gzip',
      headers: { Digest: SnapshotChecksum },
    };
  },

  snapshotRestore: async (call) => {
    await uploaded(call, Operator_SnapshotRestore, call.write());
    return empty();
  },

  import: async (call) => {
    const frame = await uploaded(call, Operator_Import, { ...call.write(), Trial: call.query.trial });
    return json(make(ImportReport, frame as ImportReport));
  },
};

async function* archive(frames: AsyncIterator<unknown>, stream: RpcStream): AsyncGenerator<Uint8Array> {
  try {
    for (let next = await frames.next(); !next.done; next = await frames.next())
      yield next.value as Uint8Array;
  } finally {
    stream.close();
  }
}
