// SPDX-License-Identifier: MPL-2.0
// The tail of an allocation's logs, which usually explains a failure.

import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { client } from '../../app/index.ts';
import { logTexts as texts } from '../../strings/logs.ts';
import { spansOf } from './ansi.ts';
import { LogBook } from './log-book.ts';
import { LogFeed } from './log-feed.ts';

const maxShown = 12;
/** Bytes read from the end of each log. */
const back = 4096;

interface LastLinesProps {
  readonly job: string;
  readonly namespace: string;
  readonly allocation: string;
}

/** Shows the last log lines of an allocation. Renders nothing if the logs are empty or unreadable. */
export function LastLines({ job, namespace, allocation }: LastLinesProps): JSX.Element | null {
  const [book, setBook] = useState<LogBook>();
  useEffect(() => {
    const gone = new AbortController();
    const found = new LogBook();
    const feed = new LogFeed({ client: client(), book: found, signal: gone.signal, changed: () => {} });
    feed
      .read({ job, namespace, allocation, group: '', task: '', back, follow: false })
      .then(() => setBook(found))
      .catch(() => {});
    return () => gone.abort();
  }, [job, namespace, allocation]);
  if (!book || book.length === 0) return null;
  return (
    <figure class="last-lines">
      <figcaption>{texts.last(allocation.slice(0, 8))}</figcaption>
      <pre>
        {book.shown.slice(-maxShown).map((at) => (
          <span key={at}>
            {spansOf(book.line(at)?.text ?? '').map(({ text, look }, i) => (
              <span key={i} class={look || undefined}>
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
