// SPDX-License-Identifier: MPL-2.0
// The browser's event stream. The visible tab that holds a Web Lock reads it and broadcasts to the other tabs.

import { type ApiClient, ApiError, JsonSplitter, routes } from '@serai/api';
import { type LiveEvent, parseEvents } from './event.ts';
import { managementTopics } from './event-filter.ts';

/**
 * The state of the web UI's connection to the agent's event stream. `polling` is the fallback when the token may not
 * read events.
 */
export type StreamState = 'connecting' | 'open' | 'polling' | 'hidden';

/**
 * The API client, start index and callbacks of the web UI's connection to the agent's event stream, which browser tabs
 * share.
 */
export interface EventFeedDependencies {
  readonly client: () => ApiClient;
  /** Identifies the user and region. Tabs with the same key share a stream. */
  readonly sessionKey: () => string;
  readonly isManagement?: boolean;
  /** The index to start at, or undefined for new events only. */
  readonly since: () => number | undefined;
  /** Whether the page's first fetches have finished, which determines the start index. */
  readonly isSettled: () => boolean;
  readonly onEvents: (events: readonly LiveEvent[]) => void;
  /** Called when events may have been missed. */
  readonly onGap: () => void;
  readonly onState: (state: StreamState) => void;
}

const allTopics = [
  'Job',
  'Allocation',
  'Deployment',
  'Evaluation',
  'Service',
  'Operation',
  'Check',
  'GitSource',
  'Node',
] as const;
/** Delay before reconnecting a broken stream, in milliseconds. */
const reopenMs = 2000;
/** Maximum wait for the first fetches, and the interval of checking for them, in milliseconds. */
const settleMs = 3000;
const settleStepMs = 50;
/** Polling interval when there is no stream, in milliseconds. */
const pollMs = 5000;

type Message =
  /** A new tab requests the stream's state. */
  | { readonly isNew: true }
  | { readonly events: readonly LiveEvent[] }
  | { readonly state: StreamState; readonly gap?: boolean };

/** One connection to the agent's event stream, shared by all visible tabs of the browser. */
export class EventFeed {
  readonly #parts: EventFeedDependencies;
  #abort: AbortController | undefined;
  #channel: BroadcastChannel | undefined;
  /** The stream's state if this tab reads it, or undefined if another tab does. */
  #own: StreamState | undefined;

  constructor(parts: EventFeedDependencies) {
    this.#parts = parts;
  }

  /** Connects, and from then on disconnects while the tab is hidden. Returns the function that disconnects for good. */
  start(): () => void {
    const follow = (): void => (document.hidden ? this.#stop() : this.#restart());
    document.addEventListener('visibilitychange', follow);
    if (!document.hidden) this.#restart();
    return () => {
      document.removeEventListener('visibilitychange', follow);
      this.#end();
    };
  }

  #restart(): void {
    this.#end();
    const abort = new AbortController();
    this.#abort = abort;
    const name = `serai.live.${this.#parts.sessionKey()}`;
    const channel = new BroadcastChannel(name);
    this.#channel = channel;
    channel.onmessage = ({ data }: MessageEvent<Message>) => this.#receive(data);
    this.#parts.onState('connecting');
    this.#own = undefined;
    channel.postMessage({ isNew: true } satisfies Message);
    // Web Locks require HTTPS or localhost. Without them, each visible tab opens its own stream.
    const led = navigator.locks
      ? navigator.locks.request(name, { signal: abort.signal }, () => this.#lead(abort.signal))
      : this.#lead(abort.signal);
    led.catch(() => {});
  }

  #stop(): void {
    this.#end();
    this.#parts.onState('hidden');
  }

  #end(): void {
    this.#abort?.abort();
    this.#channel?.close();
  }

  #receive(message: Message): void {
    if ('events' in message) this.#parts.onEvents(message.events);
    else if ('isNew' in message) {
      if (this.#own) this.#channel?.postMessage({ state: this.#own } satisfies Message);
    } else {
      this.#parts.onState(message.state);
      if (message.gap) this.#parts.onGap();
    }
  }

  /** Delivers a message to this tab and all others. */
  #broadcast(message: Message): void {
    if ('state' in message) this.#own = message.state;
    this.#receive(message);
    this.#channel?.postMessage(message);
  }

  async #lead(signal: AbortSignal): Promise<void> {
    for (let waited = 0; waited < settleMs && !this.#parts.isSettled(); waited += settleStepMs)
      await sleep(settleStepMs, signal);
    for (let gap = false; !signal.aborted; ) {
      try {
        await this.#read({ topics: await this.#topics(signal), gap }, signal);
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof ApiError && error.status === 403) return await this.#poll(signal);
      }
      gap = true;
      this.#broadcast({ state: 'connecting' });
      await sleep(reopenMs, signal);
    }
  }

  /** Asks for the permission first, since a refused stream would be a denial in the audit log. */
  async #topics(signal: AbortSignal): Promise<readonly string[]> {
    if (this.#parts.isManagement) return [...allTopics, ...managementTopics];
    const body = { Actions: ['read on node'] };
    const { Answers } = await this.#parts.client().value(routes.aclExplain.may, { body, signal });
    return allTopics.filter((topic) => topic !== 'Node' || Answers?.[0]?.Allowed);
  }

  /** `gap`: events may have been missed since the last stream. */
  async #read(
    { topics, gap }: { readonly topics: readonly string[]; readonly gap: boolean },
    signal: AbortSignal,
  ): Promise<void> {
    const index = this.#parts.since() ?? Number.MAX_SAFE_INTEGER;
    const response = await this.#parts.client().open(routes.events.stream, {
      query: { topic: topics, index: String(index) },
      options: { namespace: '*' },
      signal,
    });
    const splitter = new JsonSplitter();
    let isOpen = false;
    for await (const text of response.textChunks()) {
      const events = splitter.push(text).flatMap(parseEvents);
      if (!isOpen) this.#broadcast({ state: 'open', gap });
      isOpen = true;
      if (events.length > 0) this.#broadcast({ events });
    }
  }

  async #poll(signal: AbortSignal): Promise<void> {
    this.#broadcast({ state: 'polling' });
    while (!signal.aborted) {
      await sleep(pollMs, signal);
      if (!signal.aborted) this.#broadcast({ state: 'polling', gap: true });
    }
  }
}

function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms);
    signal.addEventListener('abort', () => {
      clearTimeout(timer);
      resolve();
    });
  });
}
