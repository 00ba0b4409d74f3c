// SPDX-License-Identifier: MPL-2.0
// The tail of an allocation's logs, which usually explains a failure.

import { type AllocListStub, failingTask } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { client } from '../../app/index.ts';
import { logStrings as strings } from '../../strings/logs.ts';
import { parseAnsi } from './ansi.ts';
import { LogBuffer } from './log-buffer.ts';
import { LogFeed } from './log-feed.ts';

const maxShown = 12;
/** Bytes read from the end of each log. */
const back = 4096;

interface LastLinesProps {
  readonly alloc: Pick<AllocListStub, 'ID' | 'JobID' | 'Namespace' | 'TaskStates'>;
}

/**
 * Shows the last log lines of an allocation's failing task, or of all its tasks if none is to blame. Renders nothing if
 * the logs are empty or unreadable.
 */
export function LastLines({ alloc }: LastLinesProps): JSX.Element | null {
  const { ID: allocation, JobID: job, Namespace: namespace } = alloc;
  const task = failingTask(alloc) ?? '';
  const [buffer, setBuffer] = useState<LogBuffer>();
  useEffect(() => {
    const abort = new AbortController();
    const found = new LogBuffer();
    const feed = new LogFeed({ client: client(), buffer: found, signal: abort.signal, changed: () => {} });
    feed
      .read({ job, namespace, allocations: [allocation], group: '', task, back, follow: false })
      .then(() => setBuffer(found))
      .catch(() => {});
    return () => abort.abort();
  }, [job, namespace, allocation, task]);
  if (!buffer || buffer.length === 0) return null;
  return (
    <figure class="last-lines">
      <figcaption>{strings.last(allocation.slice(0, 8), task)}</figcaption>
      <pre>
        {buffer.shown.slice(-maxShown).map((at) => (
          <span key={at}>
            {parseAnsi(buffer.line(at)?.text ?? '').map(({ text, style }, i) => (
              <span key={i} class={style || undefined}>
                {text}
              </span>
            ))}
            {'\n'}
          </span>
        ))}
      </pre>
    </figure>
  );
}
