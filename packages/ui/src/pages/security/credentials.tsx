// SPDX-License-Identifier: MPL-2.0
// The security page's table of credentials.

import { type CredentialSummary, routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice } from '../../app/index.ts';
import { CopyButton, parseTimestamp, Section, Table, Time } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { credentialStrings as strings } from '../../strings/security.ts';

const timeOr = (time: CredentialSummary['Oldest'], otherwise: string): JSX.Element =>
  time ? <Time at={parseTimestamp(time)} /> : <span class="muted">{otherwise}</span>;

/** Each kind of credential with its age, its next rotation and the command that rotates it. */
export function Credentials(): JSX.Element {
  const { value, error, retry } = useLive(routes.operator.credentials, {}, { everyMs: 60_000 });
  return (
    <Section title={strings.title}>
      {error !== undefined && <ProblemNotice error={error} retry={retry} />}
      {value && (
        <Table
          label={strings.title}
          rows={value}
          keyOf={({ Kind }) => Kind}
          columns={[
            { key: 'kind', title: strings.kind, cell: ({ Kind }) => <b>{Kind}</b> },
            { key: 'count', title: strings.count, cell: ({ Count }) => Count },
            { key: 'oldest', title: strings.oldest, cell: ({ Oldest }) => timeOr(Oldest, strings.unknown) },
            {
              key: 'next',
              title: strings.next,
              cell: ({ NextRotation, Oldest }) =>
                timeOr(NextRotation, Oldest ? strings.onRequest : strings.unknown),
            },
            {
              key: 'command',
              title: strings.command,
              cell: ({ Command }) => (
                <>
                  <code class="long">{Command}</code> <CopyButton text={Command} />
                </>
              ),
            },
          ]}
        />
      )}
    </Section>
  );
}
