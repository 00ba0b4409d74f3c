// SPDX-License-Identifier: MPL-2.0
// The server side of a msgpack-RPC stream: reads a call, runs its handler, replies and reads the next.

import type { Duplex } from 'node:stream';
import {
  AppError,
  type Clock,
  decodeMsgpack,
  isCanceled,
  type Logger,
  type Metrics,
  MsgpackError,
  MsgpackWriter,
  type ReasonCode,
  writeMsgpack,
} from '#base';
import type { RpcContext } from '../context.ts';
import type { Route, Router } from '../router.ts';
import { emptyBody, RequestHeader, ResponseHeader } from '../wire/envelope.ts';
import type { ObjectReader, WireObject } from '../wire/object-reader.ts';
import { finish, send } from '../wire/send.ts';
import { toWireText } from '../wire-error.ts';
import type { CallCounter } from './call-counter.ts';

/**
 * What serving the RPCs of one connection needs: the handlers, a clock, a logger, metrics and the count of running
 * calls.
 */
export interface ServeDependencies {
  readonly router: Router;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Handlers running for this connection. */
  readonly running: CallCounter;
}

/** An incoming RPC stream with its message reader and call context. */
export interface ServedStream {
  readonly stream: Duplex;
  readonly reader: ObjectReader;
  readonly context: RpcContext;
}

type Outcome = { readonly answer: Buffer; readonly goOn: boolean };

/** Serves msgpack-RPC calls on one stream until it ends. Never throws. */
export async function serveCalls(served: ServedStream, dependencies: ServeDependencies): Promise<void> {
  const { stream, reader, context } = served;
  try {
    for (;;) {
      const head = await reader.next();
      if (!head) break;
      const header = decodeMsgpack(RequestHeader, head.bytes, { origin: head.origin });
      const outcome = await serveCall(header, served, dependencies);
      if (!outcome) break;
      await send(stream, outcome.answer, context.signal);
      if (!outcome.goOn) break;
    }
  } catch (error) {
    // An invalid header or a broken connection leaves no way to reply.
    dependencies.log.debug('rpc stream ended', { error, remote: context.remoteAddress });
  }
  reader.discard();
  finish(stream, dependencies.clock, context.signal);
}

async function serveCall(
  header: RequestHeader,
  served: ServedStream,
  dependencies: ServeDependencies,
): Promise<Outcome | undefined> {
  const { router, metrics } = dependencies;
  metrics.incr('nomad.rpc.request');
  let body: WireObject | undefined;
  try {
    body = await served.reader.next();
    if (!body) return undefined;
    const route = router.find(header.ServiceMethod);
    if (!route) {
      metrics.incr('nomad.rpc.request_error');
      return { answer: failure(header, router.explainUnknown(header.ServiceMethod)), goOn: false };
    }
    const args = decodeMsgpack(route.method.request, body.bytes, { origin: body.origin });
    return { answer: await runCall({ header, route, args }, served, dependencies), goOn: true };
  } catch (error) {
    if (!(error instanceof MsgpackError)) throw error;
    metrics.incr('nomad.rpc.request_error');
    return { answer: failure(header, error.message), goOn: false };
  }
}

async function runCall(
  call: { readonly header: RequestHeader; readonly route: Route; readonly args: unknown },
  served: ServedStream,
  dependencies: ServeDependencies,
): Promise<Buffer> {
  const { header, route } = call;
  const { log, metrics, running } = dependencies;
  if (!running.enter()) {
    metrics.incr('nomad.rpc.request_error');
    return failure(header, toWireText(new AppError('limit', 'too many calls at once on this connection')));
  }
  try {
    const reply = await route.handler(call.args, served.context);
    const writer = new MsgpackWriter();
    writeMsgpack(writer, ResponseHeader, { Error: '', Seq: header.Seq, ServiceMethod: header.ServiceMethod });
    writer.sparse = route.method.sparse === true;
    writeMsgpack(writer, route.method.reply, reply);
    return writer.finish();
  } catch (error) {
    const isAbandoned = served.context.signal.aborted && isCanceled(error);
    if (!(error instanceof AppError) && !isAbandoned)
      log.error('rpc handler failed', { method: header.ServiceMethod, error });
    metrics.incr('nomad.rpc.request_error');
    const cause = AppError.from(error);
    return failure(header, toWireText(cause), cause.reasonCode);
  } finally {
    running.leave();
  }
}

function failure(header: RequestHeader, text: string, reason?: ReasonCode): Buffer {
  const writer = new MsgpackWriter();
  writeMsgpack(writer, ResponseHeader, { ...header, Error: text, ...(reason && { Reason: reason }) });
  writer.encoded(emptyBody);
  return writer.finish();
}
