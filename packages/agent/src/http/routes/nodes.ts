// SPDX-License-Identifier: MPL-2.0
import {
  type DrainStrategy,
  type Node,
  Node_GetAllocs,
  Node_GetNode,
  Node_List,
  Node_UpdateDrain,
  Node_UpdateEligibility,
  type routes,
  zeroTime,
} from '@serai/api';
import { AppError } from '#base';
import type { HandlersOf } from '../request/call.ts';
import { allWithLegacyFields } from '../response/legacy-fields.ts';
import { json } from '../response/outcome.ts';
import { listed, notFound } from './found.ts';

/** HTTP handlers for the client nodes in the servers' state. */
export const nodeHandlers: HandlersOf<typeof routes.nodes> = {
  list: async (call) => {
    const { resources, os, allocated, sort: Sort = '' } = call.query;
    const Fields =
      resources || os || allocated
        ? { Resources: resources, OS: os, ...(allocated ? { Allocated: true } : {}) }
        : null;
    const reply = await call.services.rpc.call(Node_List, { ...call.read(), Fields, Sort }, call);
    return listed(reply.Nodes, reply);
  },

  get: async (call) => {
    const args = { ...call.read(), NodeID: call.params.id, SecretID: '' };
    const reply = await call.services.rpc.call(Node_GetNode, args, call);
    if (!reply.Node) throw notFound(reply, 'node not found');
    return json(publicNode(reply.Node, call.secure), reply);
  },

  allocations: async (call) => {
    const args = { ...call.read(), NodeID: call.params.id, SecretID: '' };
    const reply = await call.services.rpc.call(
      Node_GetAllocs,
      { ...args, BriefJobs: call.query.brief_jobs },
      call,
    );
    return listed(reply.Allocs && allWithLegacyFields(reply.Allocs), reply);
  },

  drain: async (call) => {
    const { NodeID, DrainSpec, MarkEligible, Meta } = call.body;
    checkId(NodeID, call.params.id);
    const DrainStrategy: DrainStrategy | null = DrainSpec && {
      ...DrainSpec,
      ForceDeadline: zeroTime,
      StartedAt: zeroTime,
    };
    const reply = await call.services.rpc.call(
      Node_UpdateDrain,
      {
        ...call.write(),
        NodeID: call.params.id,
        DrainStrategy,
        MarkEligible,
        Meta,
        NodeEvent: null,
        UpdatedAt: 0,
      },
      call,
    );
    return json(reply, { Index: reply.Index });
  },

  eligibility: async (call) => {
    const { NodeID, Eligibility } = call.body;
    checkId(NodeID, call.params.id);
    if (Eligibility !== 'eligible' && Eligibility !== 'ineligible')
      throw new AppError('invalid', `invalid scheduling eligibility ${JSON.stringify(Eligibility)}`);
    const reply = await call.services.rpc.call(
      Node_UpdateEligibility,
      { ...call.write(), NodeID: call.params.id, Eligibility, NodeEvent: null, UpdatedAt: 0 },
      call,
    );
    return json(reply, { Index: reply.Index });
  },
};

/** The ID in the body is optional. */
function checkId(bodyId: string, pathId: string): void {
  if (bodyId !== '' && bodyId !== pathId) throw new AppError('invalid', 'Node ID does not match');
}

/**
 * Removes a node's secret and adds the legacy `Drain` field. Nomad's CLI sends its token to a node's address, so a TLS
 * caller gets no plaintext address and goes through the servers instead.
 */
function publicNode(node: Node, secure: boolean): Node & { readonly Drain: boolean } {
  const HTTPAddr = secure && !node.TLSEnabled ? '' : node.HTTPAddr;
  return { ...node, HTTPAddr, SecretID: '', Drain: node.DrainStrategy !== null };
}
