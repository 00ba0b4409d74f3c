// SPDX-License-Identifier: MPL-2.0
// The Definition tab of a job.

import { ApiError, routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice, setQuery } from '../../../app/index.ts';
import {
  CopyButton,
  DescriptionList,
  Loading,
  Notice,
  Section,
  SegmentedControl,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { jobRouteInput } from '../../../objects/job-actions/target.ts';
import { jobStrings, definitionStrings as strings } from '../../../strings/jobs.ts';
import { Editor } from '../../../widgets/editor/index.ts';
import type { JobTabProps } from './view.ts';

/** Shows the current version's job file, or the parsed job as JSON. */
export function Definition({ job, query }: JobTabProps): JSX.Element {
  const source = useLive(routes.jobs.submission, { ...jobRouteInput(job), query: { version: job.Version } });
  const isMissing = source.error instanceof ApiError && source.error.status === 404;
  if (source.first || source.old) return <Loading lines={10} />;
  const asJson = query.get('as') === 'json' || !source.value;
  const text = asJson ? JSON.stringify(job, undefined, 2) : (source.value?.Source ?? '');
  const variables = asJson ? '' : (source.value?.Variables ?? '');
  const flags = asJson ? [] : Object.entries(source.value?.VariableFlags ?? {});
  return (
    <>
      <div class="filters">
        {source.value && (
          <SegmentedControl
            label={jobStrings.tabs.definition}
            value={asJson ? 'json' : 'source'}
            onChange={(value) => setQuery({ as: value === 'json' ? 'json' : '' })}
            options={[
              { value: 'source', text: strings.source },
              { value: 'json', text: strings.json },
            ]}
          />
        )}
        <CopyButton text={text} />
      </div>
      {source.error !== undefined && !isMissing && (
        <ProblemNotice error={source.error} retry={source.retry} />
      )}
      {isMissing && <Notice tone="off" title={strings.noSource} />}
      <Editor label={jobStrings.tabs.definition} value={text} />
      {variables !== '' && (
        <>
          <h2>{strings.variables}</h2>
          <Editor label={strings.variables} value={variables} lines={3} />
        </>
      )}
      {flags.length > 0 && (
        <Section title={strings.flags}>
          <p class="muted">{strings.flagsHint}</p>
          <DescriptionList items={flags} />
        </Section>
      )}
    </>
  );
}
