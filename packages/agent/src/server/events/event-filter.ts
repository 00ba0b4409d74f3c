// SPDX-License-Identifier: MPL-2.0
// Filters events by topic, key and namespace.

import { AppError } from '#base';
import type { Event } from './event.ts';

/** Maximum number of topics in one event subscription. More get a 400. */
export const maxTopics = 64;
/** Maximum total number of keys in one event subscription. More get a 400. */
export const maxTopicKeys = 1024;

const any = '*';

/** Selects the events that a subscriber receives. */
export interface EventFilter {
  /** Equal for filters that match the same events. */
  readonly signature: string;
  matches(event: Event): boolean;
}

/** The namespaces whose events a subscriber may see. */
export interface EventScope {
  /** Called for namespaced events only. */
  readonly visible: (event: Pick<Event, 'topic' | 'namespace' | 'key'>) => boolean;
  /** Returns a key that is equal while the same objects are visible. */
  readonly view: () => string;
}

/** Builds an event filter from keys by topic. `*` matches every topic or key, and no topics match everything. */
export function eventFilter(
  topics: Readonly<Record<string, readonly string[] | null>> | null,
  { visible, view }: EventScope,
): EventFilter {
  const wanted = new Map<string, ReadonlySet<string>>();
  const entries = Object.entries(topics ?? {});
  checkSizes(entries);
  for (const [topic, keys] of entries) wanted.set(topic, new Set(keys?.length ? keys : [any]));
  if (wanted.size === 0) wanted.set(any, new Set([any]));
  const ofAll = wanted.get(any);
  const topicKeys = signatureOf(wanted);
  return {
    get signature() {
      return `${view()} ${topicKeys}`;
    },
    matches: (event) => {
      if (event.namespace !== '' && !visible(event)) return false;
      const keys = wanted.get(event.topic);
      return (
        (keys !== undefined && hasKey(keys, event)) ||
        (ofAll !== undefined && !event.isOptIn && hasKey(ofAll, event))
      );
    },
  };
}

function hasKey(keys: ReadonlySet<string>, event: Event): boolean {
  if (keys.has(any) || keys.has(event.key)) return true;
  return event.filterKeys?.some((key) => key !== '' && keys.has(key)) ?? false;
}

function checkSizes(entries: readonly (readonly [string, readonly string[] | null])[]): void {
  const keys = entries.reduce((sum, [, list]) => sum + (list?.length ?? 0), 0);
  if (entries.length > maxTopics)
    throw new AppError('invalid', `a subscription may name ${maxTopics} topics, not ${entries.length}`);
  if (keys > maxTopicKeys)
    throw new AppError('invalid', `a subscription may name ${maxTopicKeys} keys, not ${keys}`);
}

function signatureOf(wanted: ReadonlyMap<string, ReadonlySet<string>>): string {
  const topics = [...wanted].map(([topic, keys]) => [topic, [...keys].sort()] as const);
  return JSON.stringify(topics.sort(([a], [b]) => (a < b ? -1 : 1)));
}
