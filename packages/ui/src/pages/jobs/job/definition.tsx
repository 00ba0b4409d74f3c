// SPDX-License-Identifier: MPL-2.0
// The Definition tab of a job.

import { ApiError, routes } from '@serai/api';
import type { JSX } from 'preact';
import { setQuery } from '../../../app/index.ts';
import { CopyButton, Loading, Notice, Segments } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { jobTexts, definitionTexts as texts } from '../../../strings/jobs.ts';
import { Editor } from '../../../widgets/editor/index.ts';
import { ofJob, type ViewProps } from './view.ts';

/** Shows the current version's job file, or the parsed job as JSON. */
export function Definition({ job, query }: ViewProps): JSX.Element {
  const source = useLive(routes.jobs.submission, { ...ofJob(job), query: { version: job.Version } });
  const isMissing = source.error instanceof ApiError && source.error.status === 404;
  if (source.first) return <Loading lines={10} />;
  const asJson = query.get('as') === 'json' || !source.value;
  const text = asJson ? JSON.stringify(job, undefined, 2) : (source.value?.Source ?? '');
  const variables = asJson ? '' : (source.value?.Variables ?? '');
  return (
    <>
      <div class="filters">
        {source.value && (
          <Segments
            label={jobTexts.tabs.definition}
            value={asJson ? 'json' : 'source'}
            onChange={(value) => setQuery({ as: value === 'json' ? 'json' : '' })}
            options={[
              { value: 'source', text: texts.source },
              { value: 'json', text: texts.json },
            ]}
          />
        )}
        <CopyButton text={text} />
      </div>
      {isMissing && <Notice tone="off" title={texts.noSource} />}
      <Editor label={jobTexts.tabs.definition} value={text} />
      {variables !== '' && (
        <>
          <h2>{texts.variables}</h2>
          <Editor label={texts.variables} value={variables} lines={3} />
        </>
      )}
    </>
  );
}
