// SPDX-License-Identifier: MPL-2.0
// The action buttons of the node page.

import { type ResponseOf, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, useActor } from '../../../app/index.ts';
import { Button, Check, Confirm, Field, Select } from '../../../design/index.ts';
import { oneNodeTexts as texts } from '../../../strings/nodes.ts';
import { ImpactView } from './impact-view.tsx';

type Shown = ResponseOf<typeof routes.nodes.get>;

interface ActionsProps {
  readonly node: Shown;
  readonly refused: string | undefined;
}

/** Buttons to drain a node or change its eligibility. A drain shows its impact first. */
export function NodeActions({ node, refused }: ActionsProps): JSX.Element {
  const [open, setOpen] = useState<'drain' | 'stop' | undefined>();
  const { act } = useActor();
  const close = (): void => setOpen(undefined);
  const isEligible = node.SchedulingEligibility === 'eligible';
  const setEligible = (Eligibility: 'eligible' | 'ineligible'): Promise<void> =>
    act(
      () =>
        client().value(routes.nodes.eligibility, {
          params: { id: node.ID },
          body: { NodeID: node.ID, Eligibility },
        }),
      Eligibility === 'eligible' ? texts.enabled(node.Name) : texts.disabled(node.Name),
    );
  return (
    <>
      {node.DrainStrategy ? (
        <Button icon="revert" refused={refused} onClick={() => setOpen('stop')}>
          {texts.stopDrain}
        </Button>
      ) : (
        <>
          <Button refused={refused} onClick={() => void setEligible(isEligible ? 'ineligible' : 'eligible')}>
            {isEligible ? texts.disable : texts.enable}
          </Button>
          <Button icon="download" refused={refused} onClick={() => setOpen('drain')}>
            {texts.drain}
          </Button>
        </>
      )}
      {open === 'drain' && <Drain node={node} onClose={close} />}
      {open === 'stop' && <StopDrain node={node} onClose={close} />}
    </>
  );
}

const hourNs = 3_600_000_000_000;
/** Drain deadlines in nanoseconds. 0 means no deadline, and a negative value forces the drain immediately. */
const deadlines: Readonly<Record<keyof typeof texts.deadlines, number>> = {
  '1h': hourNs,
  '4h': 4 * hourNs,
  '24h': 24 * hourNs,
  none: 0,
  now: -1,
};

function Drain({ node, onClose }: { readonly node: Shown; readonly onClose: () => void }): JSX.Element {
  const [deadline, setDeadline] = useState<keyof typeof texts.deadlines>('1h');
  const [keepsSystem, setKeepsSystem] = useState(false);
  const [reason, setReason] = useState('');
  const { change } = useActor();
  const run = (): Promise<unknown> =>
    change(
      () =>
        client().value(routes.nodes.drain, {
          params: { id: node.ID },
          body: {
            NodeID: node.ID,
            DrainSpec: { Deadline: deadlines[deadline], IgnoreSystemJobs: keepsSystem },
            MarkEligible: false,
            Meta: reason === '' ? null : { message: reason },
          },
        }),
      texts.drained(node.Name),
    );
  return (
    <Confirm
      title={texts.drainTitle(node.Name)}
      action={texts.drainAction}
      danger
      run={run}
      onClose={onClose}
    >
      <p>{texts.drainHint}</p>
      <ImpactView query={{ action: 'drain', node: node.ID }} />
      <Select
        label={texts.deadline}
        value={deadline}
        options={Object.entries(texts.deadlines).map(([value, text]) => ({ value, text }))}
        onChange={(value) => setDeadline(value as keyof typeof texts.deadlines)}
      />
      <Check label={texts.keepSystem} checked={keepsSystem} onChange={setKeepsSystem} />
      <Field label={texts.reason} value={reason} onChange={setReason} />
    </Confirm>
  );
}

function StopDrain({ node, onClose }: { readonly node: Shown; readonly onClose: () => void }): JSX.Element {
  const { change } = useActor();
  const run = (): Promise<unknown> =>
    change(
      () =>
        client().value(routes.nodes.drain, {
          params: { id: node.ID },
          body: { NodeID: node.ID, DrainSpec: null, MarkEligible: true, Meta: null },
        }),
      texts.drainStopped(node.Name),
    );
  return (
    <Confirm title={texts.stopDrainTitle(node.Name)} action={texts.stopDrain} run={run} onClose={onClose}>
      <p>{texts.stopDrainHint}</p>
    </Confirm>
  );
}
