// SPDX-License-Identifier: MPL-2.0
// The Sessions tab of the access control page.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { client, ProblemNotice, useActor } from '../../app/index.ts';
import { Button, Empty, Loading, Table, Time, timeOf } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { shortId } from '../../objects/index.ts';
import { sessionTexts as texts } from '../../strings/security.ts';

/** Lists the signed-in browser sessions, each with a button to sign it out. */
export function Sessions(): JSX.Element {
  const { value, error, again } = useLive(routes.sessions.list, {}, { everyMs: 10_000 });
  const { act } = useActor();
  if (value === undefined)
    return error === undefined ? <Loading /> : <ProblemNotice error={error} again={again} whole />;
  const end = async (id: string): Promise<void> => {
    await act(() => client().value(routes.sessions.end, { params: { id } }), texts.ended);
    again();
  };
  return (
    <Table
      label={texts.columns.who}
      rows={value ?? []}
      keyOf={({ ID }) => ID}
      columns={[
        {
          key: 'who',
          title: texts.columns.who,
          cell: ({ TokenName, AccessorID, Current }) => (
            <>
              <b>{TokenName || shortId(AccessorID)}</b> {Current && <span class="tag">{texts.current}</span>}
            </>
          ),
        },
        { key: 'address', title: texts.columns.address, cell: ({ Address }) => Address, wide: true },
        {
          key: 'browser',
          title: texts.columns.browser,
          cell: ({ Browser }) => <span class="long">{Browser}</span>,
          wide: true,
        },
        {
          key: 'since',
          title: texts.columns.since,
          cell: ({ Created }) => <Time at={timeOf(Created)} />,
          end: true,
        },
        {
          key: 'ends',
          title: texts.columns.ends,
          cell: ({ Expires }) => <Time at={timeOf(Expires)} />,
          end: true,
          wide: true,
        },
        {
          key: 'end',
          title: '',
          end: true,
          cell: ({ ID }) => (
            <Button small onClick={() => void end(ID)}>
              {texts.end}
            </Button>
          ),
        },
      ]}
      empty={<Empty title={texts.none} />}
    />
  );
}
