// SPDX-License-Identifier: MPL-2.0
// The Sessions tab of the access control page.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { client, ProblemNotice, useClusterActions } from '../../app/index.ts';
import { Button, EmptyState, Loading, parseTimestamp, Table, Time } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { shortId } from '../../objects/index.ts';
import { sessionStrings as strings } from '../../strings/security.ts';

/** Lists the signed-in browser sessions, each with a button to sign it out. */
export function Sessions(): JSX.Element {
  const { value, error, retry } = useLive(routes.sessions.list, {}, { everyMs: 10_000 });
  const { act } = useClusterActions();
  if (value === undefined)
    return error === undefined ? <Loading /> : <ProblemNotice error={error} retry={retry} whole />;
  const end = async (id: string): Promise<void> => {
    await act(() => client().value(routes.sessions.end, { params: { id } }), strings.signedOut);
    retry();
  };
  return (
    <Table
      label={strings.columns.token}
      rows={value ?? []}
      keyOf={({ ID }) => ID}
      columns={[
        {
          key: 'who',
          title: strings.columns.token,
          cell: ({ TokenName, AccessorID, Current }) => (
            <>
              <b>{TokenName || shortId(AccessorID)}</b>{' '}
              {Current && <span class="tag">{strings.current}</span>}
            </>
          ),
        },
        { key: 'address', title: strings.columns.address, cell: ({ Address }) => Address, wide: true },
        {
          key: 'browser',
          title: strings.columns.browser,
          cell: ({ Browser }) => <span class="long">{Browser}</span>,
          wide: true,
        },
        {
          key: 'since',
          title: strings.columns.since,
          cell: ({ Created }) => <Time at={parseTimestamp(Created)} />,
          end: true,
        },
        {
          key: 'ends',
          title: strings.columns.expires,
          cell: ({ Expires }) => <Time at={parseTimestamp(Expires)} />,
          end: true,
          wide: true,
        },
        {
          key: 'end',
          title: '',
          end: true,
          cell: ({ ID }) => (
            <Button small onClick={() => void end(ID)}>
              {strings.signOut}
            </Button>
          ),
        },
      ]}
      empty={<EmptyState title={strings.none} />}
    />
  );
}
