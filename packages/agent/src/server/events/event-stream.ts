// SPDX-License-Identifier: MPL-2.0
// Event.Stream: one subscription over one open call.

import { Event_Stream, type RequestOf, type Requirement } from '@serai/api';
import type { Action } from '#acl';
import { AppError, type Clock } from '#base';
import type { RpcStream } from '#rpc';
import type { AccessGuard } from '../authz/guard.ts';
import { type ServerCall, type StreamEndpoint, streamEndpoint } from '../core/endpoint.ts';
import { namespaceOf } from '../core/query.ts';
import type { EventContext } from './context.ts';
import type { EventBroker } from './event-broker.ts';
import { type EventScope, eventFilter } from './event-filter.ts';
import { heartbeatFrame } from './event-frames.ts';
import type { EventDelivery, Subscription } from './subscription.ts';

/** Interval between heartbeats on an event stream, in milliseconds. */
export const eventHeartbeatMs = 30_000;

/** Returns the Event.Stream endpoint. */
export function eventEndpoints(context: EventContext): readonly StreamEndpoint[] {
  return [
    streamEndpoint(Event_Stream, async (args, stream, rpc) => {
      const { events, clock } = context;
      if (!events) throw new AppError('internal', 'EventBroker not configured');
      await new EventStream(events, { stream, clock }).run(args, rpc);
    }),
  ];
}

/** The permission for each topic. `*` and unlisted topics require a management token. */
const needs: ReadonlyMap<string, Requirement> = new Map<string, Requirement>([
  ['Job', 'read-job'],
  ['Evaluation', 'read-job'],
  ['Allocation', 'read-job'],
  ['Deployment', 'read-job'],
  ['Service', 'read-job'],
  ['Operation', 'read-job'],
  ['Check', 'read-job'],
  ['GitSource', 'read-job'],
  ['Node', 'node:read'],
  ['HostVolume', 'host-volume-read'],
  ['CSIVolume', 'csi-read-volume'],
  ['CSIPlugin', 'plugin:read'],
  // Checked by path instead.
  ['Variable', 'none'],
]);

const needOf = (topic: string): Requirement => needs.get(topic) ?? 'management';

const toList = (namespace: string, path: string): Action => ({
  on: 'variable',
  namespace,
  path,
  capability: 'list',
});

function checkTopics(args: RequestOf<typeof Event_Stream>, guard: AccessGuard): void {
  const topics = Object.keys(args.Topics ?? {});
  if (topics.includes('Variable')) guard.demand(toList(namespaceOf(args), '*'));
  const asked = new Set((topics.length > 0 ? topics : ['*']).map(needOf));
  for (const need of asked) guard.require(need);
}

/** Checks each event against its topic's permission in the event's namespace. */
function visibleTo(guard: AccessGuard): EventScope['visible'] {
  const byNeed = new Map<Requirement, ReturnType<AccessGuard['listFilter']>>();
  return ({ topic, namespace, key }) => {
    if (topic === 'Variable' && !guard.allows(toList(namespace, key))) return false;
    const need = needOf(topic);
    const visible = byNeed.get(need) ?? guard.listFilter(need);
    byNeed.set(need, visible);
    return visible({ Namespace: namespace });
  };
}

class EventStream {
  readonly #broker: EventBroker;
  readonly #stream: RpcStream;
  readonly #clock: Clock;

  constructor(broker: EventBroker, over: { readonly stream: RpcStream; readonly clock: Clock }) {
    this.#broker = broker;
    this.#stream = over.stream;
    this.#clock = over.clock;
  }

  async run(args: RequestOf<typeof Event_Stream>, rpc: ServerCall): Promise<void> {
    const { guard } = rpc;
    checkTopics(args, guard);
    const filter = eventFilter(args.Topics, { visible: visibleTo(guard), view: () => guard.cacheKey });
    const subscription = this.#broker.subscribe(filter, args.Index);
    const gone = (): void => subscription.end(new AppError('canceled', 'the subscriber is gone'));
    rpc.signal.addEventListener('abort', gone, { once: true });
    try {
      if (rpc.signal.aborted) return;
      await this.#deliver(subscription);
    } finally {
      rpc.signal.removeEventListener('abort', gone);
      gone();
    }
  }

  /** Delivers events until the subscription or the stream throws. */
  async #deliver(subscription: Subscription): Promise<never> {
    await this.#send(heartbeatFrame);
    let nextHeartbeatMs = this.#clock.monotonicMs() + eventHeartbeatMs;
    for (;;) {
      const leftMs = nextHeartbeatMs - this.#clock.monotonicMs();
      if (leftMs <= 0) {
        await this.#send(heartbeatFrame);
        nextHeartbeatMs = this.#clock.monotonicMs() + eventHeartbeatMs;
        continue;
      }
      const delivery = subscription.take();
      if (delivery) await this.#sendAll(delivery, subscription);
      else await this.#ready(subscription, leftMs);
    }
  }

  async #sendAll(delivery: EventDelivery, subscription: Subscription): Promise<void> {
    for (const frame of this.#broker.frames.of(delivery, subscription.filter.signature)) {
      await this.#send(frame);
    }
  }

  #ready(subscription: Subscription, waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.after(waitMs, resolve, { unref: true });
      subscription.onReady(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  #send(data: Uint8Array): Promise<void> {
    return this.#stream.send({ Error: null, Event: { Data: data } });
  }
}
