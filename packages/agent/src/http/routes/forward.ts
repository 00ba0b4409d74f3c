// SPDX-License-Identifier: MPL-2.0
// Serves the routes that only forward one RPC.

import { type Forwarding, Lookup, type QueryMeta, type Route } from '@serai/api';
import type { Call } from '../request/call.ts';
import { empty, json, type Meta, type Outcome } from '../response/outcome.ts';
import { found } from './found.ts';

/** Calls a route's RPC and builds the HTTP response, both as the route's mapping declares. */
export async function forwardCall(route: Route & Forwarding, call: Call): Promise<Outcome> {
  const { params, query, body } = call;
  const common = route.by.effect === 'read' ? call.read() : call.write();
  const own = route.args?.({ params, query, body, namespace: call.named().namespace });
  const reply = (await call.services.rpc.call(route.by, Object.assign(common, own), call)) as QueryMeta;
  if (route.response.kind === 'empty') return empty(metaOf(route, reply));
  const result = route.result ? route.result(reply) : reply;
  if (result instanceof Lookup) return found(result.value, reply, result.missing);
  return json(result, metaOf(route, reply));
}

function metaOf({ by, meta }: Forwarding, reply: QueryMeta): Meta | undefined {
  if (meta === 'none' || !by.reply.fields?.['Index']) return undefined;
  return meta === 'index' ? { Index: reply.Index } : reply;
}
